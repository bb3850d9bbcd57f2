/**
 * A grant as its holder sees it: held, in jeopardy while a renewal is overdue, and at last lost. It is lost for the
 * holder before the cluster can grant the lock to another client.
 *
 * Every use checks the clock, and no timer decides. So a process that was paused finds the lock lost at once.
 */
import { Effect } from "effect"
import type { Notice as ToldNotice } from "../../api/rpc/Conversation.ts"
import { LockLost, type LossReason } from "../ClientErrors.ts"
import type { Notice } from "../Notice.ts"
import { notKeptWords } from "./CallErrors.ts"
import { type ClientSession, lostPart } from "./ClientSession.ts"
import { endOf, giveBack } from "./GivingBack.ts"
import { looking } from "./LookingSignal.ts"
import type { OwnedClaim } from "./OwnedClaim.ts"
import { leaveUntil } from "./Staying.ts"
import { unlooked } from "./Undecided.ts"

/**
 * `"held"`; `"jeopardy"` while a renewal is overdue, from two thirds of the TTL on; `"lost"` from nine tenths on.
 *
 * @example
 * ```ts
 * import type { LockState } from "holdfast/promise"
 *
 * const mayBeginSomethingLong = (state: LockState): boolean => state === "held"
 * console.log(mayBeginSomethingLong("jeopardy"))
 * ```
 */
export type LockState = "held" | "jeopardy" | "lost"

export interface GrantFacts {
  readonly session: ClientSession
  readonly name: string
  readonly owner: string
  readonly token: number
  /** When its `maxHold` is nearly over, on the lease clock; `Infinity` without one. */
  readonly holdLostAt: number
  /** Set if the caller named the owner: then other handles may share the grant. */
  readonly claim: OwnedClaim | null
}

export class HeldLock {
  readonly facts: GrantFacts
  #over: LossReason | null = null
  #loss: LockLost | null = null
  #signal: AbortSignal | null = null
  readonly #listeners = new Set<(lost: LockLost) => void>()
  #released: "no" | "asked" | "yes" = "no"
  /** Whether its own holder released it. For other handles of the same grant a release is a loss. */
  #isGivenBack = false
  readonly #onReleased: Array<() => void> = []
  /** When the lock is lost even if its session is renewed, and why. */
  #endsAt: number
  #endsFor: LossReason = "max-hold"
  #forgetEnd: () => void = () => {}
  /** Until when it stays taken after its work. */
  readonly #takenUntil: number
  #isKept = false
  #notice: Notice | null = null
  #noticeSignal: AbortController | null = null

  constructor(facts: GrantFacts) {
    this.facts = facts
    const { claim, holdLostAt, session } = facts
    session.grants.set(this, true)
    session.taken()
    claim?.add(this)
    this.#endsAt = holdLostAt
    this.#takenUntil = session.options.engine.now + (session.options.atLeastMillis ?? 0)
    if (holdLostAt < Infinity) this.#watchEnd()
    session.notices.tell(this)
  }

  #watchEnd(): void {
    const { session } = this.facts
    session.holds.set(this, true)
    this.#forgetEnd()
    this.#forgetEnd = session.options.fork(this.#awaitEnd)
  }

  // A timer may fire a moment too early.
  readonly #awaitEnd: Effect.Effect<void> = Effect.suspend(() => {
    const left = Math.max(1, this.#endsAt - this.facts.session.options.engine.now)
    const look = Effect.suspend(() => this.loss === null ? this.#awaitEnd : Effect.void)
    return Effect.andThen(Effect.sleep(Math.ceil(left)), look)
  })

  get name(): string {
    return this.facts.name
  }

  get state(): LockState {
    if (this.loss !== null) return "lost"
    return this.facts.session.isInJeopardy ? "jeopardy" : "held"
  }

  /** Milliseconds until the lock is lost if no renewal succeeds any more; 0 once it is lost. */
  get leftMillis(): number {
    if (this.loss !== null) return 0
    const { session } = this.facts
    return Math.max(0, Math.min(session.lostAt, this.#endsAt) - session.options.engine.nowForCertain)
  }

  /** Null while the lock is held. */
  get loss(): LockLost | null {
    const { name, session, token } = this.facts
    if (this.#over === null && !session.isOver && session.options.engine.now >= this.#endsAt) this.lose(this.#endsFor)
    if (this.#over === null) return null
    this.#loss ??= LockLost.of(name, token, this.#over)
    return this.#loss
  }

  /** Why the lock is lost; null while it is held, and after its holder released it. */
  get unwantedLoss(): LockLost | null {
    const { loss } = this
    return this.#isGivenBack ? null : loss
  }

  /** The fencing token, also after the holder has released the lock. Throws `LockLost` once the lock is lost. */
  get token(): number {
    const { unwantedLoss } = this
    if (unwantedLoss !== null) throw unwantedLoss
    return this.facts.token
  }

  /**
   * Marks the start of `withLock`, `withLocks` or `lead` work, which lasts until `release` or `finish`. A client that
   * closes meanwhile does not release the lock.
   */
  beginWork(): void {
    if (this.loss === null) this.facts.session.working.add(this)
  }

  get isWorking(): boolean {
    return this.facts.session.working.has(this)
  }

  /** The work under the lock has made progress. */
  beat(): void {
    this.facts.session.beat()
  }

  /** Aborts when the lock is taken back, with a `Notice` as its reason. The lock is still held. */
  get notice(): AbortSignal {
    this.#noticeSignal ??= new AbortController()
    if (this.#notice !== null) this.#noticeSignal.abort(this.#notice)
    return this.#noticeSignal.signal
  }

  /** The lock is taken back. Its end counts from the accepted renewal, and later renewals do not move it. */
  notify({ by, endsInMs, reason }: ToldNotice, sentAt: number): void {
    const endsAt = sentAt + endsInMs * lostPart
    if (endsAt < this.#endsAt) {
      this.#endsAt = endsAt
      this.#endsFor = "freed"
      this.#watchEnd()
    }
    this.#notice ??= { by, reason: reason ?? null, endsInMs }
    this.#noticeSignal?.abort(this.#notice)
    // If it was taken at once, it is lost by now.
    this.look()
  }

  look(): void {
    void this.loss
  }

  assertHeld(): void {
    const { loss } = this
    if (loss !== null) throw loss
  }

  /** Aborts when the lock is lost, with the `LockLost` as its reason; not when its holder releases it. */
  get signal(): AbortSignal {
    this.#signal ??= this.#makeSignal()
    return this.#signal
  }

  /**
   * Calls the listener once when the lock is lost, or at once if it is lost already. It is not called for a release
   * by the holder. Returns a function that removes the listener.
   */
  onLost(listener: (lost: LockLost) => void): () => void {
    if (this.loss !== null) {
      if (this.unwantedLoss !== null) listener(this.unwantedLoss)
      return () => {}
    }
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  lose(reason: LossReason): void {
    if (this.#over !== null) return
    this.#over = reason
    if (reason === "freed") this.facts.session.notices.lost(this.facts.token, () => giveBack(this.facts))
    this.facts.session.grants.delete(this)
    this.facts.session.holds.delete(this)
    this.facts.claim?.remove(this)
    this.#forgetEnd()
    const listeners = [...this.#listeners]
    this.#listeners.clear()
    if (this.#isGivenBack) return
    for (const listener of listeners) listener(this.loss!)
  }

  /**
   * Releases the lock, even if it seems lost, because the cluster may still keep it. Calls `done` when the lock is
   * released.
   */
  release(done: () => void): void {
    if (this.#released === "yes") return done()
    this.#onReleased.push(done)
    if (this.#released === "no") this.#askRelease()
    return undefined
  }

  /**
   * The work under the lock has ended. Releases the lock, unless it is to stay taken for longer: then the cluster keeps
   * it for the rest of that time. Calls `done` when that is settled. It is no loss if the cluster does not agree,
   * because the work was done under the lock.
   */
  finish(done: () => void): void {
    const { session } = this.facts
    const isToStay = session.options.engine.now < this.#takenUntil && this.#notice === null && this.loss === null
    if (!isToStay || this.#released !== "no" || session.options.engine.isClosed) return this.release(done)
    this.#onReleased.push(done)
    this.#released = "asked"
    this.#isGivenBack = true
    session.working.delete(this)
    return leaveUntil(session, this.#takenUntil, (problem) => {
      // Somebody has asked for it meanwhile.
      if (problem === null && this.#notice !== null && this.#over === null) return this.#askRelease()
      this.#isKept = problem === null
      if (problem !== null) session.options.fork(Effect.logWarning(notKeptWords(this.name)))
      this.lose("released")
      session.leave(problem)
      this.#settle()
      return this.#letGo()
    })
  }

  /** Whether the cluster keeps the lock after its work. */
  get isKept(): boolean {
    return this.#isKept
  }

  /** No caller got this handle. Releases the grant, unless its owner has another handle for it. */
  takeBack(): void {
    if (this.facts.claim?.isHeldBeside(this) !== true) return this.release(() => {})
    this.#isGivenBack = true
    this.#released = "yes"
    this.lose("released")
    return this.#letGo()
  }

  #askRelease(): void {
    this.#released = "asked"
    const { loss } = this
    this.#isGivenBack = loss === null
    const { claim, session, token } = this.facts
    claim?.releasing(token)
    session.notices.released(token)
    this.lose("released")
    const isGone = loss !== null && !needsRelease.has(loss.reason)
    if (isGone || session.id === null || session.options.engine.isClosed) {
      claim?.released()
      this.#settle()
    } else this.#submitRelease(session.nextSeq(), true)
    this.#letGo()
  }

  #letGo(): void {
    this.facts.claim?.letGo()
    this.facts.session.letGo(this)
  }

  // The end of the session settles the release as well.
  #submitRelease(seq: number, isAwaited: boolean): void {
    const { claim, name: lock, owner, session, token } = this.facts
    session.options.engine.submit({
      session,
      operation: (id) => ({ _tag: "Release", id, seq, lock, owner, token }),
      deadline: isAwaited ? session.options.engine.now + releaseMillisMax : endOf(session),
      waits: false,
      undecided: unlooked,
      isCleanup: true,
      onRejected: () => this.#settle(),
      settle: (settled) => {
        // The caller waits no longer, and the release goes on.
        if (settled._tag === "TimedOut" && isAwaited) this.#submitRelease(seq, false)
        else {
          session.seqs.done(seq)
          claim?.released()
        }
        this.#settle()
      }
    })
  }

  // With each answer that settles a release, the lock is no longer held: it is released now, or had ended before.
  #settle(): void {
    this.#released = "yes"
    for (const done of this.#onReleased.splice(0)) done()
  }

  #makeSignal(): AbortSignal {
    const controller = new AbortController()
    this.onLost((lost) => controller.abort(lost))
    return looking(controller.signal, () => void this.loss)
  }
}

/** After these losses the session may live on in the cluster, and the grant with it. */
const needsRelease: ReadonlySet<LossReason> = new Set(["max-hold", "freed", "released", "closed"])

/** How long a release waits for the answer of the cluster. */
const releaseMillisMax = 5_000
