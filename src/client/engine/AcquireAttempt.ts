/**
 * One acquire request to the cluster, from when it is first sent until it is granted, rejected or canceled. Concurrent
 * acquires with the same explicit owner and parameters share one attempt and its grant.
 *
 * When the last caller cancels, or a rejection leaves the outcome open, the attempt cleans up in the background: it
 * removes the waiter from the queue, and releases any grant that was already on its way.
 */
import { Struct } from "effect"
import { SessionExpired, WaitTimeout } from "../../api/Problems.ts"
import type { Acquire, Outcome, Problem } from "../../api/rpc/StreamProtocol.ts"
import { isProxyRejection } from "../ClientErrors.ts"
import { longPollMillis } from "../transport/ClientTransport.ts"
import { type AcquireRequest, heldLocksMax, waitMillisMax } from "./AcquireRequestParams.ts"
import type { ClientSession } from "./ClientSession.ts"
import { type Grant, HeldLock } from "./HeldLock.ts"
import { lostFraction } from "./LeaseFractions.ts"
import type { Call, CallResult, TimedOut } from "./PendingCall.ts"
import { graceMillis } from "./PendingCalls.ts"
import type { PerOwnerSerializer } from "./PerOwnerSerializer.ts"
import type { Waiter } from "./SequenceWindow.ts"
import type { Withdrawals } from "./Withdrawals.ts"

/** An acquire that waits for the result of an attempt. */
export interface AttemptCaller {
  readonly request: AcquireRequest
  readonly startedAt: number
  readonly deadline: number
  readonly granted: (lock: HeldLock) => void
  /** Called if the grant was released or reached `maxHold` before the response arrived. The session may be intact. */
  readonly missed: () => void
  /** Called when the acquire is rejected. `isFresh` is false if this caller may have joined after the rejection. */
  readonly failed: (problem: Problem, isFresh: boolean) => void
  /** Called when the caller's deadline passes. `problem` is the last error from a node, or null. */
  readonly timedOut: (problem: Problem | null) => void
}

type Granted = Extract<Outcome, { readonly _tag: "Granted" }>

/** After waiting this long, an acquire sends the caller's held locks for deadlock detection. Most waits are shorter. */
const deadlockCheckMillis = 1_000

/** The earliest time at which the transport may have resent an acquire, allowing for a fast clock on the node. */
const unnoticedResendMillisMin = longPollMillis * 2 / 3

type Phase =
  /** No node has seen the acquire. */
  | "unsent"
  /** The cluster may have queued the acquire or granted the lock. */
  | "sent"
  /** The cluster has granted the lock, and the client is confirming the remaining `maxHold` time. */
  | "confirming"
  /** The attempt has ended after it was sent. */
  | "over"
  /** The attempt has ended before it was sent, so it has left nothing in the cluster. */
  | "dropped"

export class AcquireAttempt implements Waiter {
  seq: number
  readonly #session: ClientSession
  readonly #request: AcquireRequest
  readonly #owner: string
  /** The state shared with other acquires by the same owner. Null unless the caller specified the owner. */
  readonly #claim: PerOwnerSerializer | null
  readonly #withdrawals: Withdrawals
  readonly #callers = new Set<AttemptCaller>()
  #call: Call | null = null
  #phase: Phase = "unsent"
  #requestCount = 0
  /** The time at which the node will stop waiting for the lock on behalf of this attempt. */
  #waitsUntil = 0

  constructor(
    session: ClientSession,
    request: AcquireRequest,
    claim: PerOwnerSerializer | null,
    withdrawals: Withdrawals,
    now: number
  ) {
    this.#session = session
    this.#request = request
    this.#owner = request.owner ?? session.owners.next(now)
    this.#claim = claim
    this.#withdrawals = withdrawals
    this.seq = session.seqs.next()
    if (this.isWaiting) session.seqs.addWaiter(this)
  }

  /** Whether the attempt is in the lock's queue or about to join it. */
  get isWaiting(): boolean {
    return this.#request.waitMillis !== null && !this.#isOver
  }

  /** An open that exceeds a limit other than the load must not hold back the acquires of other sessions. */
  get awaitsSession(): boolean {
    const { isReady, openProblem } = this.#session
    return !isReady && (openProblem?._tag !== "Overloaded" || openProblem.limit === "load")
  }

  /** Whether the given request can share this attempt instead of sending its own. */
  satisfies({ params, waitMillis }: AcquireRequest): boolean {
    return waitMillis !== null && this.isWaiting && JSON.stringify(params) === JSON.stringify(this.#request.params)
  }

  join(caller: AttemptCaller): void {
    this.#callers.add(caller)
    if (this.#call === null) {
      this.#submit()
      this.#claim?.addAttempt(this)
    } else if (caller.deadline < this.#call.deadline) this.#submit()
    else if (this.#phase !== "unsent" && caller.deadline > this.#waitsUntil) this.resend()
  }

  /** Removes a caller that no longer wants the lock. Calls `done` when nothing remains in the cluster on its behalf. */
  leave(caller: AttemptCaller, done: () => void): void {
    this.#callers.delete(caller)
    if (this.#callers.size === 0 && !this.#isOver) this.#withdraw(done)
    else done()
  }

  resend(): void {
    if (this.#call !== null) this.#session.calls.resend(this.#call)
  }

  /** Cuts the backoff of a rejected withdrawal short, because another acquire is waiting for its result. */
  retryWithdrawal(): void {
    if (this.#session.rejectedWithdrawals.has(this.seq)) this.resend()
  }

  reject(problem: Problem): void {
    if (this.#call !== null) this.#session.calls.reject(this.#call, problem)
  }

  renumber(seq: number): void {
    this.seq = seq
    this.resend()
  }

  get #isOver(): boolean {
    return this.#phase === "over" || this.#phase === "dropped"
  }

  /** Whether the next request waits for the lock. */
  get #blocks(): boolean {
    return this.isWaiting && this.#phase !== "confirming"
  }

  get #isCurrent(): boolean {
    return this.#claim?.isCurrent(this) !== false
  }

  /** Submits a call with the earliest deadline among the callers. After a timeout, the remaining callers continue. */
  #submit(): void {
    const session = this.#session
    const { calls } = session
    const isBlocking = this.#blocks
    const [first] = this.#callers
    let deadline = Infinity
    for (const caller of this.#callers) deadline = Math.min(deadline, caller.deadline)
    if (this.#call !== null) calls.drop(this.#call)
    this.#call = calls.submit({
      session,
      operation: (id, now) => this.#operation(id, now),
      deadline: this.#phase === "confirming" ? Math.max(deadline, calls.now) + graceMillis : deadline,
      isBlocking,
      kind: "acquire",
      updateAt: isBlocking && first?.request.heldLocks?.().length ? first.startedAt + deadlockCheckMillis : undefined,
      canSend: () => session.maySendAcquire(this.seq) && this.#isCurrent,
      hasLocalDeadline: () => this.#waitsUntil > deadline || !this.#isCurrent,
      settle: (result) => this.#settle(result)
    })
  }

  #operation(id: number, now: number): Acquire {
    if (this.#phase === "unsent") this.#phase = "sent"
    this.#requestCount += 1
    const [first] = this.#callers
    for (const { deadline } of this.#callers) this.#waitsUntil = Math.max(this.#waitsUntil, deadline)
    const waits = first !== undefined && this.#blocks
    const { name: lock, params, traceparent } = this.#request
    return {
      _tag: "Acquire",
      lock,
      id,
      owner: this.#owner,
      seq: this.seq,
      waitMs: waits ? Math.ceil(Math.max(1, Math.min(this.#waitsUntil - now, waitMillisMax))) : 0,
      ...(waits ? holdingOf(first, now) : undefined),
      ...(this.#isOver ? withoutSideEffects(params) : params),
      ...(traceparent === undefined ? undefined : { traceparent })
    }
  }

  #settle(result: CallResult): void {
    if (result._tag === "TimedOut") return this.#timedOut(result)
    if (this.#session.check.isFirst(this.seq)) this.#session.check.pass()
    if (result._tag === "Granted" && this.#phase === "sent" && this.#needsConfirmation(result)) {
      this.#phase = "confirming"
      return this.#submit()
    }
    if (result._tag === "Granted" || !this.#blocks) this.#session.calls.countAcquire()
    this.#end()
    if (result._tag === "Failed") return this.#fail(result.problem)
    if (result._tag !== "Granted") throw new Error(`broken invariant: Acquire returned ${result._tag}`)
    this.#grant(result)
    return this.#claim?.removeAttempt(this)
  }

  #timedOut({ isConnected, problem }: TimedOut): void {
    const { isClosed, now } = this.#session.calls
    const expired = [...this.#callers].filter(({ deadline }) => deadline <= now || isClosed)
    const isCurrent = this.#isCurrent
    for (const caller of expired) this.#callers.delete(caller)
    if (this.#callers.size === 0) this.#withdraw()
    else this.#submit()
    for (const caller of expired) {
      // The node reports no timeout for this caller if other callers wait longer, or if this attempt was still queued.
      const wasNodeDue = this.#waitsUntil <= caller.deadline && isCurrent
      caller.timedOut(problem ?? (wasNodeDue || !isConnected ? null : new WaitTimeout({})))
    }
  }

  /** Marks the attempt as finished, so that no more callers can join. */
  #end(): void {
    if (!this.#isOver) this.#phase = this.#phase === "unsent" ? "dropped" : "over"
    this.#session.seqs.removeWaiter(this)
  }

  // Each caller is checked separately, because one caller may release the grant before the next is notified.
  #grant(granted: Granted): void {
    const session = this.#session
    session.seqs.done(this.seq)
    if (session.isKnownOver) this.#discardGrant(this.#grantOf(granted))
    for (const caller of this.#callers) {
      if (session.isKnownOver) caller.failed(new SessionExpired({}), true)
      else if (granted.expiresInMs === 0 || this.#claim?.hasReleased(granted.token) === true) caller.missed()
      else caller.granted(new HeldLock(this.#grantOf(granted)))
    }
  }

  // Later callers may have joined after the node rejected the request, so all but the first retry on their own.
  #fail(problem: Problem): void {
    const session = this.#session
    // In a lingering or dropped session, a waiter or grant would block other acquires.
    const needsWithdrawal = session.isLingering || session.isDropped ||
      (this.#isInconclusive(problem) && !session.isKnownOver)
    if (needsWithdrawal) this.#withdraw()
    else session.seqs.done(this.seq)
    if (problem._tag === "SessionExpired") session.expired(problem)
    if (problem._tag === "RequestStale") session.check.hasFoundCopy = true
    if (session.check.hasFoundCopy && session.check.isFirst(this.seq) && session.isIdle) session.drop()
    const [first] = this.#callers
    for (const caller of this.#callers) caller.failed(problem, caller === first)
    if (!needsWithdrawal) this.#claim?.removeAttempt(this)
  }

  /**
   * Whether an error says nothing about earlier requests of the same acquire, which may have been queued or granted.
   * After `Forbidden`, the node has removed the waiter, but an earlier grant lasts as long as the session.
   */
  #isInconclusive(problem: Problem): boolean {
    if (problem._tag !== "Forbidden") return problem._tag === "Unauthenticated" || isProxyRejection(problem)
    const { calls, isKnownOver, isLingering } = this.#session
    const wasResent = this.#requestCount > 1 || calls.now - this.#call!.sentAt >= unnoticedResendMillisMin
    return wasResent && (!isKnownOver || isLingering)
  }

  // The response reports the remaining `maxHold` as of an unknown time after the request was sent. After a long wait, a
  // second request gives a tighter bound. There is no third request, because on a slow network it would not help.
  #needsConfirmation({ holdEndsInMs }: Granted): boolean {
    if (holdEndsInMs === undefined) return false
    return this.#session.calls.now - this.#call!.sentAt > this.#marginOf(holdEndsInMs) / 2
  }

  // The acquire that first obtained this grant may have had a longer `maxHold` than this one.
  #marginOf(holdEndsInMs: number): number {
    return Math.max(holdEndsInMs, this.#request.params.maxHoldMs ?? 0) * (1 - lostFraction)
  }

  #grantOf({ holdEndsInMs: left, token }: Granted): Grant {
    const holdLostAt = left === undefined ? Infinity : this.#call!.sentAt + left - this.#marginOf(left)
    return {
      session: this.#session,
      name: this.#request.name,
      params: this.#request.params,
      owner: this.#owner,
      claim: this.#claim,
      token,
      holdLostAt,
      maxHoldMillis: this.#request.params.maxHoldMs,
      // With a claim, the limit may be the `maxHold` of the owner's earlier acquire.
      isRevoked: left !== undefined && this.#request.params.maxHoldMs === undefined && this.#claim === null
    }
  }

  /** Cancels the attempt by sending a non-blocking acquire, which dequeues the waiter or reveals a late grant. */
  #withdraw(done = () => {}): void {
    const session = this.#session
    const claim = this.#claim
    this.#end()
    if (this.#call !== null) session.calls.drop(this.#call)
    // If a node has rejected every request as overloaded, a withdrawal would only add to its load.
    if (this.#phase === "dropped" || this.#call?.overloads === this.#requestCount) {
      session.seqs.done(this.seq)
      claim?.removeAttempt(this)
      return done()
    }
    const unblock = this.#announceWithdrawal()
    const complete = () => {
      unblock()
      done()
    }
    this.#call = session.calls.submit({
      session,
      operation: (id, now) => this.#operation(id, now),
      deadline: session.cleanupDeadline,
      isBlocking: false,
      retryOn: (problem) => this.#isInconclusive(problem),
      isCleanup: true,
      onRejected: (problem) => {
        session.rejectedWithdrawals.add(this.seq)
        claim?.rejectQueued(problem)
        // The rejection may be permanent.
        unblock()
      },
      settle: (result) => {
        session.rejectedWithdrawals.delete(this.seq)
        session.seqs.done(this.seq)
        if (result._tag === "Granted" && result.expiresInMs > 0) this.#discardGrant(this.#grantOf(result), complete)
        else complete()
        claim?.removeAttempt(this)
      }
    })
    return undefined
  }

  /** Makes later acquires of the lock wait for the withdrawal. Returns an idempotent function that ends the wait. */
  #announceWithdrawal(): () => void {
    const { check, options } = this.#session
    const unblock = this.#withdrawals.add(this.#request.name)
    if (!check.isFirst(this.seq)) return unblock
    // The session may be dropped. A closing client then sends no `EndSession`, and must await the withdrawal instead.
    const ended = options.endRequests.add()
    let isPending = true
    return () => {
      unblock()
      if (isPending) ended()
      isPending = false
    }
  }

  #discardGrant(grant: Grant, done = () => {}): void {
    if (this.#session.isDropped) return this.#session.releaseInBackground(grant, done)
    if (this.#session.isKnownOver) this.#session.releaseIfUnused(grant, this.#claim)
    else if (this.#claim?.hasReleased(grant.token) !== true) return new HeldLock(grant).discard(done)
    return done()
  }
}

/** If the cluster has never seen the acquire, its withdrawal must not revoke another grant or resize a semaphore. */
const withoutSideEffects = (params: AcquireRequest["params"]) => Struct.omit(params, ["takeBackMs", "resize"])

const holdingOf = ({ request, startedAt }: AttemptCaller, now: number): Pick<Acquire, "holding"> | undefined => {
  if (request.heldLocks === undefined || now - startedAt < deadlockCheckMillis) return undefined
  const holding = request.heldLocks().slice(0, heldLocksMax)
  return holding.length === 0 ? undefined : { holding }
}
