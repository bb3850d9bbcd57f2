/**
 * The client's handle for a granted lock. The lock is held, in jeopardy (a renewal is overdue), or lost. The holder
 * sees the lock as lost before the cluster can grant it to another client.
 *
 * Every access checks the clock instead of relying on a timer, so a process that was paused sees the loss at once.
 */
import { Effect, Predicate } from "effect"
import { AsyncLocalStorage } from "node:async_hooks"
import type { AcquireFields, Notice as NoticeMessage } from "../../api/rpc/StreamProtocol.ts"
import { type CompletionUnconfirmed, LockLost, type LossReason } from "../ClientErrors.ts"
import { diagnose, type Diagnosis, type LossFacts, lostMessage } from "../LossDiagnosis.ts"
import type { Notice } from "../RevocationNotice.ts"
import { failedAfterLossMessage, notKeptMessage, unconfirmedError } from "./CallErrors.ts"
import { releaseMillisMax } from "./Cleanup.ts"
import type { ClientSession } from "./ClientSession.ts"
import { submitCompletion } from "./Completion.ts"
import type { GrantId, Handle } from "./Handle.ts"
import { lostFraction } from "./LeaseFractions.ts"
import type { CallResult } from "./PendingCall.ts"
import type { PerOwnerSerializer } from "./PerOwnerSerializer.ts"

/**
 * The state of a lock. Without a successful renewal, it changes from `"held"` to `"jeopardy"` after two thirds of the
 * TTL, and to `"lost"` after 90%.
 *
 * @example
 * ```ts
 * import type { LockState } from "holdfast/promise"
 *
 * const canStartLongTask = (state: LockState): boolean => state === "held"
 * console.log(canStartLongTask("jeopardy"))
 * ```
 */
export type LockState = "held" | "jeopardy" | "lost"

export interface Grant extends GrantId {
  readonly session: ClientSession
  readonly params: Pick<AcquireFields, "lockDelayMs" | "mode" | "permits" | "runKey">
  /** The time on the lease clock at which `maxHold` or an earlier force-release ends the lock, or `Infinity`. */
  readonly holdLostAt: number
  readonly maxHoldMillis?: number | undefined
  /** Whether a force-release is known to have set `holdLostAt`. */
  readonly isRevoked?: boolean
  /** Set if the caller specified the owner, in which case other handles may share the grant. */
  readonly claim: PerOwnerSerializer | null
}

/** The loss reasons for which the session has ended in the cluster, or will end with the release of its last lock. */
const sessionLosses: ReadonlySet<LossReason> = new Set(["expired", "no-progress", "session-ended"])

/** Whether the cluster may still have the grant after this loss. Running work then keeps it. */
export const sparesWork = (reason: LossReason | undefined): boolean => reason === "expired" || reason === "closed"

export class HeldLock implements Handle {
  readonly grant: Grant
  readonly #session: ClientSession
  /** The loss that the holder sees. */
  #lossReason: LossReason | null = null
  /** Why the lock has ended. An expired lease or a close signals a loss to running work, but keeps its lock. */
  #endReason: LossReason | null = null
  #loss: LockLost | null = null
  #diagnosis: Diagnosis | null = null
  readonly #lossListeners = new Set<(lost: LockLost) => void>()
  #signal: AbortSignal | null = null
  #releaseState: "none" | "pending" | "done" = "none"
  readonly #releaseCallbacks: Array<() => void> = []
  /** Whether the lock was released through this handle. Other handles of the same grant see the release as a loss. */
  #isReleasedByHolder = false
  /** The time at which `maxHold` or a force-release ends the lock, regardless of session renewals. */
  #expiresAt: number
  #expiryReason: "freed" | "max-hold"
  #cancelTimer: () => void = () => {}
  /** The end of the minimum hold. */
  readonly #keepUntil: number
  #isKept = false
  /** Whether the holder has read the state `jeopardy`, on which it may have stopped its work. */
  #isWarned = false
  #notice: Notice | null = null
  #latestNotice: Notice | null = null
  #noticeController: Pick<AbortController, "abort" | "signal"> | null = null

  constructor(grant: Grant) {
    const { claim, holdLostAt, session } = grant
    this.grant = grant
    this.#session = session
    session.addHandle(this)
    claim?.addHandle(this)
    this.#expiresAt = holdLostAt
    this.#expiryReason = grant.isRevoked ? "freed" : "max-hold"
    const { atLeastMillis } = session.options
    this.#keepUntil = atLeastMillis === undefined ? -Infinity : session.calls.now + atLeastMillis
    if (holdLostAt < Infinity) this.#startTimer()
    session.notices.deliverTo(this)
  }

  get name(): string {
    return this.grant.name
  }

  get state(): LockState {
    if (this.loss !== null) return "lost"
    if (!this.#session.isInJeopardy) return "held"
    this.#isWarned = true
    return "jeopardy"
  }

  /** Milliseconds until the lock is lost if no further renewal succeeds; 0 once it is lost. */
  get leftMillis(): number {
    if (this.loss !== null) return 0
    return Math.max(0, Math.min(this.#session.lostAt, this.#expiresAt) - this.#session.calls.exactNow)
  }

  /** The error that explains why the lock was lost, or null while the lock is held. */
  get loss(): LockLost | null {
    if (this.#endReason === null) {
      void this.#session.isOver
      if (this.#hasExpired) this.lose(this.#expiryReason)
    }
    if (this.#lossReason === null) return null
    this.#loss ??= this.#errorFor(this.#lossReason)
    return this.#loss
  }

  /** Whether a loss has been detected. Unlike `loss`, this does not check the clock. */
  get isKnownLost(): boolean {
    return this.#lossReason !== null
  }

  /** Most locks have no deadline of their own, and need not read the clock. */
  get #hasExpired(): boolean {
    return this.#expiresAt < Infinity && this.#session.calls.now >= this.#expiresAt
  }

  /** The error that explains why the lock was lost. Null if the lock is held, or if its holder released it. */
  get unexpectedLoss(): LockLost | null {
    const { loss } = this
    return this.#isReleasedByHolder ? null : loss
  }

  /** The fencing token, which remains readable after a release. Throws `LockLost` once the lock is lost. */
  get token(): number {
    const { unexpectedLoss } = this
    if (unexpectedLoss !== null) throw unexpectedLoss
    return this.grant.token
  }

  /** Aborts with a `LockLost` when the lock is lost, but not when its holder releases it. */
  get signal(): AbortSignal {
    if (this.#signal === null) {
      const controller = new AbortController()
      this.onLost((lost) => controller.abort(lost))
      this.#signal = checkOnRead(controller.signal, () => this.checkExpiry())
    }
    return this.#signal
  }

  /**
   * Aborts with a `Notice` when a force-release is announced. The lock is still held at that point. Listeners run in
   * the async context of the first read, so that they can reenter the lock.
   */
  get notice(): AbortSignal {
    if (this.#noticeController === null) {
      this.#noticeController = controllerInThisContext()
      checkOnRead(this.#noticeController.signal, () => this.checkExpiry())
    }
    if (this.#notice !== null) this.#noticeController.abort(this.#notice)
    return this.#noticeController.signal
  }

  /** Whether the cluster keeps the lock for the rest of its minimum hold. */
  get isKept(): boolean {
    return this.#isKept
  }

  get isWorking(): boolean {
    return this.#session.isWorking(this)
  }

  /**
   * Marks the start of `withLock`, `withLocks` or `lead` work, which lasts until `release` or `finish` is called. If
   * the lease expires or the client closes during the work, the lock is still renewed.
   */
  beginWork(): void {
    if (this.loss === null) this.#session.beginWork(this)
  }

  /** Records the error with which the work has failed as the cause of the loss, which the caller gets instead. */
  workFailed(error: unknown): void {
    const { unexpectedLoss: loss } = this
    if (loss === null || isCausedBy(error, loss)) return
    Object.defineProperty(loss, "cause", { value: error, writable: true, configurable: true })
  }

  /** Logs the error that `workFailed` has recorded, for callers that do not report the loss. */
  logWorkFailure(): void {
    const cause = this.unexpectedLoss?.cause
    if (cause !== undefined) this.#session.options.fork(Effect.logWarning(failedAfterLossMessage(this.name, cause)))
  }

  /** Reports that the work under the lock has made progress. */
  beat(): void {
    if (this.#releaseState === "none") this.#session.beat()
  }

  checkExpiry(): void {
    void this.loss
  }

  assertHeld(): void {
    const { loss } = this
    if (loss !== null) throw loss
  }

  /**
   * Calls the listener once when the lock is lost, or immediately if it is already lost. A release by the holder does
   * not count as a loss. Returns a function that removes the listener.
   */
  onLost(listener: (lost: LockLost) => void): () => void {
    if (this.loss !== null) {
      if (this.unexpectedLoss !== null) listener(this.unexpectedLoss)
      return () => {}
    }
    this.#lossListeners.add(listener)
    return () => void this.#lossListeners.delete(listener)
  }

  // The remaining time is measured from when the renewal was sent, and later renewals do not extend it.
  notify({ by, endsInMs, reason }: NoticeMessage, sentAt: number): void {
    const expiresAt = sentAt + endsInMs * lostFraction
    if (expiresAt < this.#expiresAt) {
      this.#expiresAt = expiresAt
      this.#expiryReason = "freed"
      this.#startTimer()
    }
    this.#latestNotice = { by, reason: reason ?? null, endsInMs }
    this.#notice ??= this.#latestNotice
  }

  announceNotice(): void {
    this.#noticeController?.abort(this.#notice)
    // After an immediate force-release, the lock is already lost.
    this.checkExpiry()
  }

  lose(reason: LossReason): void {
    if (this.#endReason !== null) return
    if (this.#lossReason === null && reason !== "released" && reason !== "closed" && !this.#isReleasedByHolder) {
      this.#lossReason = reason
      this.#diagnosis = this.#diagnose(reason)
    }
    this.#lossReason ??= reason
    if (!sparesWork(reason) || !this.isWorking) this.#end(reason)
    const listeners = [...this.#lossListeners]
    this.#lossListeners.clear()
    if (this.#isReleasedByHolder) return
    for (const listener of listeners) listener(this.loss!)
  }

  /** Releases the lock and then calls `done`. A release is also sent for a lost lock that may still be granted. */
  release(done: () => void): void {
    if (this.#releaseState === "done") return done()
    this.#awaitRelease(done)
    if (this.#releaseState === "none") this.#startRelease()
    return undefined
  }

  /**
   * Called when the work under the lock has ended. Releases the lock, or asks the cluster to keep it for the rest of
   * its minimum hold, and then calls `done`. A rejection is not reported as a loss, because the work is complete.
   */
  finish(done: () => void): void {
    const session = this.#session
    this.checkExpiry()
    const shouldKeep = session.calls.now < this.#keepUntil && this.#notice === null && this.#endReason === null
    if (!shouldKeep || this.#releaseState !== "none" || session.calls.isClosed) return this.release(done)
    this.#awaitRelease(done)
    this.#releaseState = "pending"
    this.#isReleasedByHolder = this.#lossReason === null
    session.endWork(this)
    return session.keepUntil(this.#keepUntil, (problem) => {
      // The response contained a revocation notice.
      if (problem === null && this.#notice !== null && this.#endReason === null) return this.#startRelease()
      this.#isKept = problem === null
      if (problem !== null) session.options.fork(Effect.logWarning(notKeptMessage(this.name)))
      this.lose("released")
      session.detach(problem)
      this.#completeRelease()
      return this.#unregister()
    })
  }

  /**
   * Called when the work of a run key has returned. Completes the key and ends the grant, which is renewed until then.
   * Work that was asked to stop may be half done, so its lock is only released.
   */
  complete(done: (error: CompletionUnconfirmed | null) => void): void {
    const stop = this.loss ?? (this.#notice ? new Error("the lock is being force-released") : null) ??
      (this.#isWarned ? new Error("the work has seen the lock in jeopardy") : null)
    if (stop !== null) return this.release(() => done(this.unconfirmed(stop)))
    this.#releaseState = "pending"
    this.#isReleasedByHolder = true
    this.beginWork()
    this.#session.beat(Infinity)
    return submitCompletion(this.#session, this.grant, (failure) => {
      if (failure !== null) this.#startRelease()
      else {
        this.#session.notices.released(this.grant.token)
        this.lose("released")
        this.#unregister()
      }
      this.#completeRelease()
      done(failure && this.unconfirmed(failure))
    })
  }

  unconfirmed(cause: unknown): CompletionUnconfirmed {
    return unconfirmedError(this.grant, this.grant.params.runKey ?? "", cause)
  }

  /** Disposes of a handle that was never returned to a caller. Releases the grant unless another handle shares it. */
  discard(done = () => {}): void {
    if (this.grant.claim?.isInUse(this.grant.token, this) !== true) return this.release(done)
    this.#isReleasedByHolder = true
    this.#releaseState = "done"
    this.lose("released")
    this.#unregister()
    return done()
  }

  /**
   * Explains and reports a loss that is imminent, for a holder that has stopped its work ahead of the deadline. Returns
   * null if the lock is no longer at risk.
   */
  explainStop(): string | null {
    const { name, session, token } = this.grant
    if (this.loss !== null) return this.loss.message
    const hasOwnDeadline = this.#expiresAt < session.lostAt
    if (!hasOwnDeadline && !session.isInJeopardy) return null
    return lostMessage(name, token, this.#diagnose(hasOwnDeadline ? this.#expiryReason : session.expiryReason))
  }

  #end(reason: LossReason): void {
    this.#endReason = reason
    const session = this.#session
    if (reason === "freed") session.notices.revoked(this.grant.token, () => session.releaseInBackground(this.grant))
    session.handleLost(this)
    this.grant.claim?.handleLost(this)
    this.#cancelTimer()
  }

  #awaitRelease(done: () => void): void {
    this.#releaseCallbacks.push(done)
    if (this.#session.isClosed) this.#releaseCallbacks.push(this.#session.addCleanup())
  }

  #diagnose(reason: LossFacts["reason"]): Diagnosis {
    const { maxHoldMillis, session: { calls, facts } } = this.grant
    const diagnosis = diagnose({ ...facts, reason, maxHoldMillis, notice: this.#latestNotice })
    calls.reports.add(this.grant, diagnosis, calls.now)
    return diagnosis
  }

  #errorFor(reason: LossReason): LockLost {
    const { name: lock, token } = this.grant
    const diagnosis = this.#diagnosis
    if (diagnosis === null) return LockLost.of(lock, token, reason)
    return new LockLost({ lock, token, reason, diagnosis, message: lostMessage(lock, token, diagnosis) })
  }

  #startTimer(): void {
    this.#session.trackExpiry(this)
    this.#cancelTimer()
    this.#cancelTimer = this.#session.options.fork(this.#awaitExpiry)
  }

  // Loops because a timer may fire slightly early.
  readonly #awaitExpiry: Effect.Effect<void> = Effect.suspend(() => {
    const millis = Math.max(1, this.#expiresAt - this.#session.calls.now)
    const check = Effect.suspend(() => {
      this.checkExpiry()
      return this.#endReason === null ? this.#awaitExpiry : Effect.void
    })
    return Effect.andThen(Effect.sleep(Math.ceil(millis)), check)
  })

  #startRelease(): void {
    this.#releaseState = "pending"
    this.#isReleasedByHolder = this.loss === null
    const { claim, session, token } = this.grant
    claim?.beginRelease(token)
    session.notices.released(token)
    this.lose("released")
    const { isClosed } = session.calls
    const isAbandoned = sessionLosses.has(this.#endReason!) || this.#lossReason === "expired" || session.hasLapsed
    if (!isClosed && !isAbandoned) {
      this.#submitRelease(session.seqs.next(), true)
      return this.#unregister()
    }
    claim?.endRelease()
    this.#unregister()
    if (!isClosed) session.releaseIfUnused(this.grant, claim)
    return this.#completeRelease()
  }

  #submitRelease(seq: number, isAwaited: boolean): void {
    const { claim, session } = this.grant
    const deadline = isAwaited ? session.calls.now + releaseMillisMax : session.cleanupDeadline
    const settle = ({ _tag }: CallResult) => {
      if (_tag === "TimedOut" && isAwaited) this.#submitRelease(seq, false)
      else {
        session.seqs.done(seq)
        claim?.endRelease()
      }
      this.#completeRelease()
    }
    session.submitRelease(this.grant, seq, deadline, settle, () => this.#completeRelease())
  }

  // Any outcome completes a release for its caller: the grant has ended, or the request is retried in the background.
  #completeRelease(): void {
    this.#releaseState = "done"
    for (const done of this.#releaseCallbacks.splice(0)) done()
  }

  #unregister(): void {
    this.grant.claim?.handleReleased(this)
    this.#session.handleReleased(this)
  }
}

const controllerInThisContext = (): Pick<AbortController, "abort" | "signal"> => {
  const controller = new AbortController()
  return { signal: controller.signal, abort: AsyncLocalStorage.bind((reason: unknown) => controller.abort(reason)) }
}

/** Whether an error only reports the loss, as an `AbortError` does. As the cause of the loss, it would form a cycle. */
const isCausedBy = (error: unknown, loss: LockLost): boolean => {
  const chain = new Set([error])
  for (const link of chain) if (Predicate.hasProperty(link, "cause")) chain.add(link.cause)
  return chain.has(loss)
}

/** Makes a signal call `check` before every read of its state, so that the state never depends on a late timer. */
export const checkOnRead = (signal: AbortSignal, check: () => void): AbortSignal => {
  const checked = <A>(read: (this: AbortSignal) => A) => () => {
    check()
    return read.call(signal)
  }
  return Object.defineProperties(signal, {
    aborted: { get: checked(nativeAborted) },
    reason: { get: checked(nativeReason) },
    throwIfAborted: { value: checked(nativeThrowIfAborted) }
  })
}

const nativeGetter = (name: "aborted" | "reason") => Object.getOwnPropertyDescriptor(AbortSignal.prototype, name)!.get!
const nativeAborted: () => boolean = nativeGetter("aborted")
const nativeReason: () => unknown = nativeGetter("reason")
const { throwIfAborted: nativeThrowIfAborted } = AbortSignal.prototype
