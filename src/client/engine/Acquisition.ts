/**
 * One caller's acquire, from its start until it is granted, rejected or canceled. If an `AcquireAttempt` ends without a
 * result, for example because its session expired, the acquisition starts a new attempt.
 */
import { LockHeld, WaitTimeout } from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import { type AcquireError, Unavailable } from "../ClientErrors.ts"
import { Ticket } from "../window/Ticket.ts"
import { AcquireAttempt, type AttemptCaller } from "./AcquireAttempt.ts"
import type { AcquireRequest } from "./AcquireRequestParams.ts"
import { closedError, errorOf, unavailableError } from "./CallErrors.ts"
import type { HeldLock } from "./HeldLock.ts"
import { type PendingCalls, requestTimeoutMillis } from "./PendingCalls.ts"
import type { PerOwnerSerializer } from "./PerOwnerSerializer.ts"
import type { SessionPool } from "./SessionPool.ts"
import type { NewAcquire } from "./WindowDriver.ts"

/** An acquire that does not wait is held back for at most this long, which leaves time for its request. */
const heldBackMillisMax = requestTimeoutMillis - 2_000

export interface AcquireListener {
  readonly granted: (lock: HeldLock) => void
  readonly rejected: (error: AcquireError) => void
}

export class Acquisition implements AttemptCaller, NewAcquire {
  readonly request: AcquireRequest
  readonly startedAt: number
  readonly deadline: number
  readonly #calls: PendingCalls
  readonly #sessions: SessionPool
  readonly #listener: AcquireListener
  readonly #earlierResponses: number
  /** Identifies the lock's withdrawals that were pending at the start, until the acquire has waited for them. */
  #lastWithdrawalId: number | null
  readonly #ticket = new Ticket<NewAcquire>(this)
  #attempt: AcquireAttempt | null = null
  #isOver = false

  constructor(calls: PendingCalls, sessions: SessionPool, request: AcquireRequest, listener: AcquireListener) {
    this.#calls = calls
    this.#sessions = sessions
    this.request = request
    this.#listener = listener
    this.#earlierResponses = calls.observations.activeResponses
    this.#lastWithdrawalId = sessions.withdrawals.lastIdFor(request.name)
    this.startedAt = calls.now
    this.deadline = this.startedAt + (request.waitMillis ?? requestTimeoutMillis)
    // An owner that already holds or awaits the lock must share that grant, and so is not held back.
    if (sessions.hasClaim(request)) this.proceed()
    else {
      const limitMillis = request.waitMillis ?? heldBackMillisMax
      sessions.window.enter(this.#ticket, this.startedAt, limitMillis, locksHeld(request))
    }
  }

  get awaitsSession(): boolean {
    return this.#attempt?.awaitsSession === true
  }

  get isNodeSilent(): boolean {
    return this.#calls.observations.activeResponses === this.#earlierResponses
  }

  proceed(): void {
    if (this.#isOver) return
    if (this.#calls.isFull) this.#sessions.window.refuseAsFull(this.#ticket)
    else this.#start()
  }

  refuse(problem: Problem): void {
    this.#reject(problem)
  }

  /** Cancels the acquire, unless it has been granted or rejected. Calls `done` when the waiter has left the queue. */
  cancel(done = () => {}): void {
    const attempt = this.#isOver ? null : this.#attempt
    this.#isOver = true
    if (attempt === null) done()
    else attempt.leave(this, done)
    this.#sessions.window.leave(this.#ticket)
  }

  granted(lock: HeldLock): void {
    if (lock.loss !== null) {
      // The grant was already too close to its `maxHold` limit to be useful.
      lock.release(() => {})
      return this.missed()
    }
    // The conflict may have been confirmed only after a failover had taken this acquire to the other cluster.
    if (this.#sessions.refusal !== null) {
      lock.discard()
      return this.#reject(new Unavailable({ message: this.#sessions.refusal }))
    }
    this.#isOver = true
    this.#sessions.window.leave(this.#ticket)
    return this.#listener.granted(lock)
  }

  missed(): void {
    if (!this.#isPastDeadline) return this.#start()
    return this.timedOut(this.request.waitMillis === null ? null : new WaitTimeout({}))
  }

  failed(problem: Problem, isFresh: boolean): void {
    if (this.#sessions.isClosed) return this.#reject(closedError())
    // The waiter is no longer queued, but its caller still waits.
    if (problem._tag === "LockHeld" && this.request.waitMillis !== null) return this.missed()
    // The attempt in a dropped session may hold the lock until it has been withdrawn.
    if (problem._tag === "SessionExpired") {
      this.#lastWithdrawalId = this.#sessions.withdrawals.lastIdFor(this.request.name)
    }
    const isRetryable = problem._tag === "SessionExpired" || problem._tag === "RequestStale" ||
      problem._tag === "WaitTimeout"
    if ((isRetryable || !isFresh) && !this.#isPastDeadline) return this.#start()
    const isConflict = problem._tag === "LockHeld" || problem._tag === "ModeConflict"
    if (isConflict && this.#lastWithdrawalId !== null) return this.#awaitWithdrawals(this.#lastWithdrawalId, problem)
    // The holder may be an abandoned session of this client that is about to end.
    if (problem._tag === "LockHeld" && this.#sessions.endRequests.wait(() => this.#retry(problem))) return undefined
    // A bounded wait fails with `WaitTimeout` whether or not it was part of a deadlock.
    const isBounded = problem._tag === "Deadlock" && this.request.waitMillis !== Infinity
    return this.#reject(isBounded ? new WaitTimeout({ circle: problem.circle }) : problem)
  }

  timedOut(problem: Problem | null): void {
    if (problem !== null) return this.#reject(problem)
    if (this.#sessions.isClosed) return this.#reject(closedError())
    const { congestionError } = this.#sessions.window
    return this.#reject(congestionError ?? unavailableError(this.request.name, this.#calls.nodeErrors))
  }

  get #isPastDeadline(): boolean {
    return this.#calls.now >= this.deadline - 1
  }

  #start(): void {
    const { name, owner, waitMillis } = this.request
    if (this.#sessions.isClosed) return this.#reject(closedError())
    if (this.#sessions.refusal !== null) return this.#reject(new Unavailable({ message: this.#sessions.refusal }))
    const { now } = this.#calls
    const session = this.#sessions.sessionFor(this.request, now)
    const claim = owner === null ? null : session.claims.getOrCreate(name, owner)
    if (claim?.isWaiting === true && waitMillis === null && !claim.isHeld) this.#readInstead(claim)
    else {
      const shared = claim?.attempts.filter((attempt) => attempt instanceof AcquireAttempt)
        .find((attempt) => attempt.satisfies(this.request))
      this.#attempt = shared ?? new AcquireAttempt(session, this.request, claim, this.#sessions.withdrawals, now)
      this.#attempt.join(this)
    }
    return this.#sessions.window.submitted(this.#ticket)
  }

  // A non-blocking acquire would remove this owner's waiter from the queue, so the client reads the lock instead.
  #readInstead(claim: PerOwnerSerializer): void {
    const { name: lock } = this.request
    this.#attempt = null
    this.#calls.submit({
      session: null,
      operation: (id) => ({ _tag: "Look", id, lock }),
      deadline: this.deadline,
      isBlocking: false,
      settle: (result) => {
        if (this.#isOver) return undefined
        if (claim.isHeld) return this.#start()
        if (result._tag === "Seen") return this.#reject(new LockHeld(result.lock))
        return this.timedOut(result._tag === "Failed" || result._tag === "TimedOut" ? result.problem : null)
      }
    })
  }

  // The acquire was sent without waiting, so that it reports the node's own error during an outage.
  #awaitWithdrawals(lastId: number, problem: Problem): void {
    this.#lastWithdrawalId = null
    const timeoutMillis = this.deadline - this.#calls.now
    this.#sessions.withdrawals.wait(this.request.name, lastId, timeoutMillis, () => this.#retry(problem))
  }

  #retry(problem: Problem): void {
    if (this.#isOver) return undefined
    return this.#isPastDeadline ? this.#reject(problem) : this.#start()
  }

  #reject(problem: Problem | Unavailable): void {
    if (this.#isOver) return
    this.#isOver = true
    // A call fails with this error only if the application has no other credentials.
    if (problem._tag === "Unauthenticated") this.#sessions.window.abort(problem)
    this.#sessions.window.leave(this.#ticket)
    this.#listener.rejected(errorOf(this.request, problem))
  }
}

const locksHeld = ({ enclosingLocks, heldLocks }: AcquireRequest): number =>
  Math.max(heldLocks?.().length ?? 0, enclosingLocks === heldLocks ? 0 : enclosingLocks?.().length ?? 0)
