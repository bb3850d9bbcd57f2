/**
 * Records lock activity: events for the entry being applied, and history for grants that have ended.
 *
 * It only reads claims, and changes nothing that the rules depend on. An event is recorded before its claim is removed.
 */
import type { Claim, Notice } from "./Claim.ts"
import { type EndReason, losses } from "./EndReason.ts"
import type { LockEvent } from "./LockEvent.ts"
import { LockHistory } from "./LockHistory.ts"
import { provenBy } from "./ReplyFields.ts"

/** Metadata that the leader adds to an entry's commands. No rule depends on it. */
export interface Note {
  /** The wall-clock time in Unix milliseconds. It is not monotonic. */
  readonly wallMillis: number
  /** The total number of ended grants to keep in the history. */
  readonly historyMax: number
}

export class Chronicle {
  /** Taken from the latest entry that had a note; initially 0. */
  wallMillis = 0
  history = new LockHistory()
  #events: Array<LockEvent> = []

  heed({ historyMax, wallMillis }: Note): void {
    this.wallMillis = wallMillis
    this.history.keep(historyMax)
  }

  /** The events of one entry, in order. */
  takeEvents(): ReadonlyArray<LockEvent> {
    const events = this.#events
    if (events.length > 0) this.#events = []
    return events
  }

  /** Records the grant of a claim that started waiting at `since`. */
  granted(claim: Claim, since: number): void {
    claim.grantedWall = this.wallMillis
    this.#tell("granted", claim, null, claim.since - since)
  }

  /** Records that a claim is waiting and its acquire is still unanswered. */
  queued(claim: Claim): void {
    this.#tell("queued", claim, null, 0)
  }

  /** Records a revocation notice. The grant ends within `endsInMs`. */
  noticed(claim: Claim, notice: Notice, endsInMs: number): void {
    this.#tell("notice", claim, null, endsInMs, { notice })
  }

  /** Records that a holder changed the lock's value. */
  changed(claim: Claim): void {
    this.#tell("changed", claim, null, 0)
  }

  /** Records that a claim is about to end. Emits an event only if an earlier event reported the claim. */
  ended(claim: Claim, reason: EndReason, time: number): void {
    const millis = time - claim.since
    if (claim.phase !== "held") {
      if (isTold(claim)) this.#tell("left", claim, reason, millis)
      return
    }
    this.#tell(lost.has(reason) ? "expired" : "released", claim, reason, millis)
    if (this.history.max > 0) this.#remember(claim, reason, millis)
  }

  #tell(
    kind: LockEvent["kind"],
    claim: Claim,
    reason: EndReason | null,
    millis: number,
    more?: Pick<LockEvent, "notice">
  ): void {
    const { lock, mode, owner, session, token = null } = claim
    // This counts an acquire that revokes a grant even before its own `queued` event, as released entries always have.
    const queueLength = kind === "left" ? lock.waiting - 1 : lock.waiting
    const { wallMillis } = this
    const { label } = session
    const event = { kind, lock: lock.name, label, owner, mode, token, reason, millis, queueLength, wallMillis }
    // Copying the object costs more than everything else here, so the common case avoids it.
    const isWhole = session.account === undefined && more === undefined
    this.#events.push(isWhole ? event : { ...event, ...provenBy(session), ...more })
  }

  #remember(claim: Claim, reason: EndReason, heldMs: number): void {
    const { grantedWall, lock, mode, owner, session } = claim
    const token = claim.token!
    const endedWall = this.wallMillis
    const hold = { token, label: session.label, owner, mode, grantedWall, endedWall, heldMs, reason }
    this.history.add(lock.name, session.account === undefined ? hold : { ...hold, ...provenBy(session) })
  }
}

const lost: ReadonlySet<EndReason> = new Set(losses)

/** Every new claim passes through the queue. Only a claim that actually waits has a deadline and is reported. */
export const isTold = (claim: Claim): boolean => claim.phase === "waiting" && claim.deadline !== Infinity
