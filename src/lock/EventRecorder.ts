/**
 * Records lock activity: events for the entry being applied, and history for grants that have ended.
 *
 * The recorder only reads the lock state, and changes nothing that the locking rules depend on. An event is recorded
 * before its grant or waiter is removed.
 */
import type { Claim, Notice } from "./Claim.ts"
import { type EndReason, losses, type StoredEndReason } from "./EndReason.ts"
import type { LockEvent } from "./LockEvent.ts"
import { LockHistory, type PastHold } from "./LockHistory.ts"
import { accountField, minimumHoldField, runKeyField } from "./ReplyBuilders.ts"

/** Metadata that the leader adds to a log entry for events and history. It never affects who holds a lock. */
export interface Note {
  /** The leader's wall-clock time in Unix milliseconds. Not monotonic. */
  readonly wallMillis: number
  /** The total number of ended grants to keep in the history. */
  readonly historyMax: number
}

export class EventRecorder {
  /** The leader's wall-clock time from the latest log entry that had one. Initially 0. */
  wallMillis = 0
  history = new LockHistory()
  #events: Array<LockEvent> = []

  applyNote({ historyMax, wallMillis }: Note): void {
    this.wallMillis = wallMillis
    this.history.keep(historyMax)
  }

  /** Returns the events of the current log entry in order, and clears them. */
  takeEvents(): ReadonlyArray<LockEvent> {
    const events = this.#events
    if (events.length > 0) this.#events = []
    return events
  }

  /** Records a grant to a waiter that started waiting at `since`. */
  granted(claim: Claim, since: number): void {
    claim.grantedWall = this.wallMillis
    this.#emit("granted", claim, null, claim.since - since)
  }

  /** Records that an acquire has started waiting in the lock's queue. */
  queued(claim: Claim): void {
    this.#emit("queued", claim, null, 0)
  }

  /** Records a revocation notice. The grant ends within `endsInMs`. */
  noticed(claim: Claim, notice: Notice, endsInMs: number): void {
    this.#emit("notice", claim, null, endsInMs, { notice })
  }

  /** Records that a holder changed the lock's value. */
  changed(claim: Claim): void {
    this.#emit("changed", claim, null, 0)
  }

  /** Records the end of a grant or a wait. The end of a wait emits an event only if a `queued` event was emitted. */
  ended(claim: Claim, reason: EndReason, time: number): void {
    const millis = time - claim.since
    if (claim.phase !== "held" || reason === "already-done") {
      if (hasQueuedEvent(claim)) this.#emit("left", claim, reason, millis)
      return
    }
    if (lost.has(reason)) this.#emit("expired", claim, reason, millis, minimumHoldField(claim.session))
    else this.#emit("released", claim, reason, millis)
    if (this.history.max > 0) this.#addToHistory(claim, reason, millis)
  }

  /** Records a release that completes the grant's run key. */
  completed(claim: Claim, time: number): void {
    const [millis, outcome] = [time - claim.since, { completed: true } as const]
    this.#emit("released", claim, "released", millis, outcome)
    if (this.history.max > 0) this.#addToHistory(claim, "released", millis, outcome)
  }

  #emit(
    kind: LockEvent["kind"],
    claim: Claim,
    reason: EndReason | null,
    millis: number,
    more?: Pick<LockEvent, "completed" | "kept" | "notice">
  ): void {
    const { lock, mode, owner, session, token = null } = claim
    // This counts an acquire that revokes a grant even before its own `queued` event, as released entries always have.
    const queueLength = kind === "left" ? lock.waiting - 1 : lock.waiting
    const { wallMillis } = this
    const { label } = session
    const event = { kind, lock: lock.name, label, owner, mode, token, reason, millis, queueLength, wallMillis }
    // Copying the object costs more than everything else here, so the common case avoids it.
    const isComplete = session.account === undefined && more === undefined && claim.params.runKey === undefined
    this.#events.push(isComplete ? event : { ...event, ...accountField(session), ...runKeyField(claim), ...more })
  }

  #addToHistory(claim: Claim, reason: StoredEndReason, heldMs: number, more?: Pick<PastHold, "completed">): void {
    const { grantedWall, lock, mode, owner, session } = claim
    const token = claim.token!
    const endedWall = this.wallMillis
    const hold = { token, label: session.label, owner, mode, grantedWall, endedWall, heldMs, reason }
    const isPlain = session.account === undefined && claim.params.runKey === undefined
    this.history.add(lock.name, isPlain ? hold : { ...hold, ...accountField(session), ...runKeyField(claim), ...more })
  }
}

const lost: ReadonlySet<EndReason> = new Set(losses)

/**
 * Whether a `queued` event has been emitted for this waiter. Every new acquire passes through the queue, but only an
 * acquire that has to wait gets a deadline and a `queued` event.
 */
export const hasQueuedEvent = (claim: Claim): boolean => claim.phase === "waiting" && claim.deadline !== Infinity
