/**
 * Tracks the pending calls of one client, independently of connections and nodes. Calls submitted in the same
 * event-loop iteration are sent in one batch. Each call is resent on every new connection until it completes or its
 * deadline passes.
 *
 * A call costs no fiber and no timer. Retries are safe: acquires, releases and renewals that change the TTL carry a
 * sequence number, other renewals are idempotent, and the client ends a surplus session.
 */
import type { SessionId } from "../../api/FieldSchemas.ts"
import type { Group, Operation, Outcome, Problem } from "../../api/rpc/StreamProtocol.ts"
import { ShortLivedMap } from "../../data/ShortLivedMap.ts"
import type { LeaseClock } from "../LeaseClock.ts"
import type { SessionNotice } from "../transport/ClientTransport.ts"
import type { Outbox } from "./Outbox.ts"
import { OverdueCalls, withinLease } from "./OverdueCalls.ts"
import type { Call, CallOptions, CallSession } from "./PendingCall.ts"

export interface DispatcherOptions {
  readonly clock: LeaseClock["Service"]
  /** Returns a random number between 0 and 1. */
  readonly random: () => number
  readonly outbox: Outbox
  /** Called when a call becomes pending. From then on `tick` must be called until the dispatcher is idle. */
  readonly onBusy: () => void
  /** Called when the node reports that it cannot reach a leader, or keeps ending waits because it lags behind. */
  readonly onNoLeader: () => void
  /** Called when the node reports the leader's address. */
  readonly onLeader: (address: string | null) => void
  /** Called when a renewal may return a revocation notice: for this session, or else for any session. */
  readonly onRenewNow: (session?: SessionId) => void
  /**
   * Called when the node rejects the connection's access key. The handler must either reconnect with a newer key or
   * call `failUnauthenticated`.
   */
  readonly onKeyRejected: () => void
  /** Called with a session that was opened by a superseded attempt, or by the loser of a hedge. */
  readonly onSurplusSession: (session: SessionId) => void
  /** Called when a background call keeps being rejected. No caller receives that error. */
  readonly onRepeatedRejection: (problem: Problem) => void
}

export type Batch = ReadonlyArray<Group>

/** How often `tick` is called while any call is pending. */
export const tickMillis = 50

/** Extra time allowed for the response to a blocking call, because the node starts timing when the request arrives. */
export const graceMillis = 1_000

/** How long a non-blocking request is retried before it fails with `Unavailable`. */
export const requestTimeoutMillis = 10_000

/** The client's limit on pending calls. It is below the node's 131,072, to leave capacity for releases and renewals. */
const callsMax = 130_000

const transientRetryMillis = 100

/** A rejected call is retried every second at first. Then it is reported, and backs off unless it is a renewal. */
const rejectedRetryMillis = 1_000
const rejectedRetryMillisMax = 8_000
const quickRetriesMax = 5

/** If each waiter needs its own connection, a failover resends this many at once, and the others at 200 per second. */
const resendBurst = 32
const resendIntervalMillis = 5

/** The maximum time that the client waits for an unresponsive node before switching to another node. */
const unresponsiveMillisMax = 3_000

/** The time after which a non-blocking call is presumed lost and resent. It exceeds a node's own request timeout. */
export const responseMillisMax = 15_000

/**
 * A blocking acquire is resent at this interval, without losing its position in the queue. This is necessary because a
 * node limits each wait to one hour, and `fetch` in Node.js limits each request to five minutes.
 */
const blockingResendMillis = 120_000

export class Dispatcher {
  readonly options: DispatcherOptions
  /** Maps each node address that was tried to the reason why the node did not respond. */
  readonly nodeErrors = new Map<string, string>()
  readonly overdue = new OverdueCalls(tickMillis)
  /** All pending calls, keyed by the ID of their latest attempt. */
  readonly #pending = new ShortLivedMap<number, Call>()
  #lastId = 0
  #isConnected = false
  #isClosed = false
  #hasTimedOut = false
  /** The number of ticks for which a call has been in flight without any message from the node. */
  #silentTicks = 0
  /** How long the node may go without responding, as computed in the last tick. */
  #nodeTimeout = Infinity

  constructor(options: DispatcherOptions) {
    this.options = options
  }

  /** The current time, for timestamps and scheduling. It may lag after a system suspend, so leases use `exactNow`. */
  get now(): number {
    return this.options.clock.atLeast()
  }

  /** The current time including any system suspend. Used to decide whether a lease has expired. */
  get exactNow(): number {
    return this.options.clock.now()
  }

  /** Whether the number of pending calls is close to a node's limit for one connection. */
  get isFull(): boolean {
    return this.#pending.size >= callsMax
  }

  /** Whether a request to open a session or to force-release a lock is in flight. */
  get hasUnrepeatableCall(): boolean {
    return this.#calls().some((call) => (call.opensSession === true || call.hedge === "never") && isInFlight(call))
  }

  get isIdle(): boolean {
    return this.#pending.size === 0
  }

  /** The transient error that is causing a pending call to be retried, or null. */
  get problem(): Problem | null {
    return this.#calls().map((call) => this.#problemOf(call)).find((problem) => problem !== null) ?? null
  }

  /** Whether a response is likely: the client is connected, and no node has timed out since the last response. */
  get isResponsive(): boolean {
    return this.#isConnected && !this.#hasTimedOut
  }

  /** Whether the dispatcher has been closed and no longer sends calls. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Queues a call for sending. If the dispatcher is closed, the call is dropped and never completes. */
  submit(options: CallOptions): Call {
    // V8 builds a literal much faster than a spread, and all calls then have the same shape.
    const call = {
      session: options.session,
      operation: options.operation,
      settle: options.settle,
      deadline: options.deadline,
      isBlocking: options.isBlocking,
      hedge: options.hedge,
      canSend: options.canSend,
      opensSession: options.opensSession,
      hasLocalDeadline: options.hasLocalDeadline,
      updateAt: options.updateAt,
      retryOn: options.retryOn,
      onRejected: options.onRejected,
      isCleanup: options.isCleanup,
      id: -1,
      sentAt: -1,
      waitedMillis: 0,
      rejectedSince: Infinity,
      rejections: 0,
      retryAt: Infinity,
      isInOutbox: false,
      isUpdated: false,
      problem: null,
      authFailure: null
    } satisfies Required<Call>
    if (!this.#isClosed) this.#enqueue(call)
    return call
  }

  /** Removes a pending call without invoking its callback. */
  drop(call: Call): void {
    this.#pending.delete(call.id)
  }

  /** Sends the call again, unless it has already completed. */
  resend(call: Call): void {
    if (this.#pending.delete(call.id)) this.#enqueue(call)
  }

  /** Whether the call's latest attempt has been sent and has no outcome yet. */
  isAwaiting(call: Call): boolean {
    return this.#isPending(call) && isInFlight(call) && !call.isInOutbox && isReady(call)
  }

  /** Whether the current node has failed to complete the call so far: it has not responded, or has rejected it. */
  isOutstanding(call: Call): boolean {
    return isRejected(call) ? this.#isPending(call) && isReady(call) : this.isAwaiting(call)
  }

  /** Builds a duplicate of one of the call's attempts. */
  copyOf(call: Call, id: number): Batch {
    return batchOf(new Map([[call.session, [call.operation(id, this.now)]]]))
  }

  /** Sends the calls that were waiting for this session to open. */
  resendCallsOf(session: CallSession): void {
    for (const call of this.#calls()) if (call.session === session) this.resend(call)
  }

  /** Called when a new connection is open. Resends all pending calls, and paces the waiters on a pooled connection. */
  connected(isPooled = false): void {
    this.#isConnected = true
    this.#silentTicks = 0
    const { now } = this
    let waiters = 0
    for (const call of this.#calls().toSorted(renewalsFirst)) {
      call.rejectedSince = Infinity
      const isPaced = isPooled && call.isBlocking && call.sentAt >= 0 && ++waiters > resendBurst
      const pacedAt = now + (waiters - resendBurst) * resendIntervalMillis
      if (isPaced && pacedAt + graceMillis < call.deadline) {
        call.retryAt = pacedAt
        call.authFailure = null
      } else this.resend(call)
    }
  }

  disconnected(): void {
    this.#isConnected = false
  }

  /** Times out all pending calls. */
  close(): void {
    this.#isClosed = true
    for (const call of this.#calls()) if (this.#isPending(call)) this.#timeOut(call)
  }

  /** Empties the outbox into batches and marks the calls as sent. Skips calls that have completed or are not ready. */
  takeBatches(): ReadonlyArray<Batch> {
    const sendable = this.options.outbox.takeAll().filter((call) => isReady(call) && this.#isPending(call))
    return packBatches(sendable, this.now)
  }

  receive(outcomes: ReadonlyArray<Outcome | SessionNotice>): void {
    this.#silentTicks = 0
    this.#hasTimedOut = false
    // Updates the clock once for all outcomes: a grant is void if the system was suspended past the end of its lease.
    const now = this.options.clock.now()
    for (const outcome of outcomes) {
      if (outcome._tag === "Leader") this.options.onLeader(outcome.address)
      else if (outcome._tag === "RenewNow") this.options.onRenewNow("session" in outcome ? outcome.session : undefined)
      else this.#settle(outcome, now)
    }
  }

  /** Fails the calls whose access key was rejected. Used when the application has no newer key. */
  failUnauthenticated(): void {
    for (const call of this.#calls()) {
      if (call.authFailure !== null && this.#isPending(call)) this.#fail(call, call.authFailure)
    }
  }

  /** Fails the calls of a session that has ended. Its cleanup calls can continue, with or without their callers. */
  failCallsOf(session: CallSession, problem: Problem, cleanup: "fail" | "continue" | "background"): void {
    for (const call of this.#calls()) {
      if (call.session !== session || !this.#isPending(call)) continue
      if (call.isCleanup !== true || cleanup === "fail") this.reject(call, problem)
      else if (cleanup === "background") call.onRejected?.(problem)
    }
  }

  /** Fails a call, unless it has already completed. */
  reject(call: Call, problem: Problem): void {
    if (this.#pending.delete(call.id)) call.settle({ _tag: "Failed", id: call.id, problem })
  }

  /**
   * Times out expired calls, resends calls that are due, reports overdue calls, and pings a silent node.
   * Returns true if the node is unresponsive and the client should switch to another node.
   */
  tick(): boolean {
    const now = this.now
    let nodeTimeout = Infinity
    const calls = this.#calls()
    for (const call of calls) {
      if (!this.#isPending(call)) continue
      if (call.deadline + this.#graceFor(call) <= now) this.#timeOut(call)
      else if (!call.isUpdated && call.updateAt !== undefined && call.updateAt <= now) this.#update(call)
      else if (call.retryAt <= now || isPresumedLost(call, now)) this.resend(call)
      else if (isInFlight(call)) nodeTimeout = Math.min(nodeTimeout, nodeTimeoutFor(call))
    }
    this.overdue.tick(calls.filter((call) => this.isOutstanding(call)), now)
    // If a call with a shorter TTL was just sent, the earlier silence does not count against its timeout.
    const isShorter = nodeTimeout < this.#nodeTimeout
    this.#nodeTimeout = nodeTimeout
    if (!this.#isConnected || nodeTimeout === Infinity || isShorter) this.#silentTicks = 0
    else this.#silentTicks += 1
    if (this.#silentTicks * tickMillis >= nodeTimeout) return this.#hasTimedOut = true
    const ticksPerPing = Math.max(1, Math.round(nodeTimeout / 3 / tickMillis))
    if (this.#silentTicks > 0 && this.#silentTicks % ticksPerPing === 0) this.#ping()
    return false
  }

  // The grace period also covers an acquire that is about to be sent. Otherwise a short wait would fail on a free lock.
  #graceFor(call: Call): number {
    const isQueued = this.#isConnected && call.isBlocking && call.retryAt === Infinity &&
      call.session?.isRetryingOpen !== true
    return isQueued && call.hasLocalDeadline?.() !== true ? graceMillis : 0
  }

  /** Returns a copy of the pending calls. Completing a call may remove others, so check `#isPending` in loops. */
  #calls(): ReadonlyArray<Call> {
    return [...this.#pending.values()]
  }

  #isPending(call: Call): boolean {
    return this.#pending.get(call.id) === call
  }

  #update(call: Call): void {
    call.isUpdated = true
    this.resend(call)
  }

  #ping(): void {
    this.submit({
      session: null,
      operation: (id) => ({ _tag: "Ping", id }),
      deadline: this.now + unresponsiveMillisMax,
      isBlocking: false,
      settle: () => {}
    })
  }

  #enqueue(call: Call): void {
    this.#lastId += 1
    call.id = this.#lastId
    if (!isRejected(call)) call.waitedMillis = 0
    call.retryAt = Infinity
    call.authFailure = null
    this.#pending.set(call.id, call)
    // The outbox is not drained while disconnected, and the next connection resends all pending calls anyway.
    if (this.#isConnected) this.options.outbox.add(call)
    this.options.onBusy()
  }

  #settle(outcome: Exclude<Outcome, { readonly _tag: "Leader" | "RenewNow" }>, now: number): void {
    const isProgress = outcome._tag === "Failed" ? !isTransient(outcome.problem) : outcome._tag !== "Pong"
    if (isProgress) this.overdue.progress(now)
    const call = this.#pending.get(outcome.id)
    if (call === undefined) {
      // The response belongs to a superseded attempt.
      if (outcome._tag === "SessionOpened") this.options.onSurplusSession(outcome.session)
      return
    }
    if (outcome._tag !== "Failed") {
      this.#pending.delete(call.id)
      return call.settle(outcome)
    }
    const { problem } = outcome
    if (isTransient(problem)) return this.#scheduleRetry(call, problem)
    if (problem._tag !== "Unauthenticated") return this.#fail(call, problem)
    call.authFailure = problem
    call.retryAt = this.now + responseMillisMax
    return this.options.onKeyRejected()
  }

  #fail(call: Call, problem: Problem): void {
    if (call.retryOn?.(problem) !== true) return this.reject(call, problem)
    call.authFailure = null
    call.rejections += 1
    const doublings = call.hedge === "renewal" ? 0 : Math.max(0, call.rejections - quickRetriesMax)
    this.#retryIn(call, Math.min(rejectedRetryMillisMax, rejectedRetryMillis * 2 ** doublings))
    if (call.rejections === quickRetriesMax) this.options.onRepeatedRejection(problem)
    return call.onRejected?.(problem)
  }

  #scheduleRetry(call: Call, problem: TransientProblem): void {
    // A single `OutcomeUnknown` may only mean that a late duplicate has superseded the attempt.
    const keepsEndingWait = call.isBlocking && isRejected(call) && problem._tag === "OutcomeUnknown" &&
      call.problem?._tag === "OutcomeUnknown"
    call.problem = problem
    const hasDelay = "retryAfterMs" in problem && problem._tag === "Overloaded"
    const jitter = this.options.random()
    this.#retryIn(
      call,
      hasDelay ? withinLease(call, problem.retryAfterMs) * (1 + jitter / 2) : transientRetryMillis * (0.5 + jitter)
    )
    if (problem._tag === "NoLeader" || keepsEndingWait) this.options.onNoLeader()
  }

  #retryIn(call: Call, millis: number): void {
    call.retryAt = this.now + millis
    call.rejectedSince = Math.min(call.rejectedSince, call.sentAt)
  }

  #timeOut(call: Call): void {
    const problem = this.#problemOf(call)
    this.#pending.delete(call.id)
    call.settle({ _tag: "TimedOut", problem, isConnected: this.#isConnected })
  }

  /** The error that keeps a call from completing. An outage is over once the node makes progress again. */
  #problemOf(call: Call): Problem | null {
    const isOutageOver = call.isBlocking && call.problem?._tag !== "Overloaded" && this.isAwaiting(call) &&
      this.overdue.hasProgressSince(call)
    return isOutageOver ? null : call.problem ?? call.session?.openProblem ?? null
  }
}

type TransientProblem = Extract<Problem, { readonly _tag: "NoLeader" | "OutcomeUnknown" | "Overloaded" }>

const isTransient = (problem: Problem): problem is TransientProblem =>
  problem._tag === "NoLeader" || problem._tag === "OutcomeUnknown" || problem._tag === "Overloaded"

const isReady = ({ canSend, session }: Call): boolean =>
  (session === null || session.id !== null) && canSend?.() !== false

const isInFlight = ({ retryAt, sentAt }: Call): boolean => sentAt >= 0 && retryAt === Infinity

/** A lease must not depend on how long the node takes to resume thousands of waits. */
const renewalsFirst = (a: Call, b: Call): number => Number(b.hedge === "renewal") - Number(a.hedge === "renewal")

const isRejected = ({ rejectedSince }: Call): boolean => rejectedSince !== Infinity

const isPresumedLost = (call: Call, now: number): boolean =>
  isInFlight(call) && now - call.sentAt >= (call.isBlocking ? blockingResendMillis : responseMillisMax)

/**
 * The timeout for an unresponsive node: at most a quarter of the TTL, during which the client sends two pings. Renewals
 * start at a third of the TTL, which leaves about the same time again to renew through another node.
 */
const nodeTimeoutFor = ({ session }: Call): number =>
  session === null ? unresponsiveMillisMax : Math.min(unresponsiveMillisMax, session.ttlMillis / 4)

/** The size limit of a request batch, well below the 1 MiB frame limit of a node. */
const batchBytesMax = 512 * 1024

/** Splits calls into batches that fit in a frame. Within a batch, sessions are ordered by their first call. */
const packBatches = (calls: ReadonlyArray<Call>, now: number): ReadonlyArray<Batch> => {
  const batches: Array<Batch> = []
  let bySession = new Map<CallSession | null, Array<Operation>>()
  let bytes = 0
  for (const call of calls) {
    const operation = call.operation(call.id, now)
    bytes += estimateBytes(operation)
    if (bytes > batchBytesMax && bySession.size > 0) {
      batches.push(batchOf(bySession))
      bySession = new Map()
      bytes = estimateBytes(operation)
    }
    const operations = bySession.get(call.session)
    if (operations === undefined) bySession.set(call.session, [operation])
    else operations.push(operation)
    call.sentAt = now
  }
  if (bySession.size > 0) batches.push(batchOf(bySession))
  return batches
}

const batchOf = (bySession: ReadonlyMap<CallSession | null, ReadonlyArray<Operation>>): Batch => {
  // A loop, because `Array.from` with a callback is slow for a map.
  const batch: Array<Batch[number]> = []
  for (const [session, operations] of bySession) {
    const id = session?.id ?? null
    batch.push(id === null ? { operations } : { session: id, seqDone: session!.seqDone, operations })
  }
  return batch
}

const operationOverheadBytes = 96
const heldLockOverheadBytes = 32

/** Estimates an operation's encoded size. A UTF-16 code unit takes at most three bytes in UTF-8. */
const estimateBytes = (operation: Operation): number => {
  let bytes = operationOverheadBytes
  if ("lock" in operation) bytes += 3 * operation.lock.length
  if ("owner" in operation) bytes += 3 * operation.owner.length
  if (operation._tag === "Acquire") {
    const { holding, traceparent = "", value = "" } = operation
    bytes += traceparent.length + 3 * value.length
    if (holding !== undefined) { for (const { name } of holding) bytes += heldLockOverheadBytes + 3 * name.length }
  } else if (operation._tag === "OpenSession" || operation._tag === "Free") {
    bytes += 3 * (operation.label?.length ?? 0)
    if (operation._tag === "Free") bytes += 3 * (operation.reason?.length ?? 0)
  }
  return bytes
}
