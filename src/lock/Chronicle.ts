/**
 * Records what happens to locks: as events of the entry that is being applied, and as history when a grant is over.
 *
 * It reads claims and changes nothing that the rules depend on. An event is recorded before its claim is removed.
 */
import type { Claim, Notice } from "./Claim.ts"
import { type EndReason, losses } from "./EndReason.ts"
import type { LockEvent } from "./LockEvent.ts"
import { provenBy } from "./LockFacts.ts"
import { LockHistory } from "./LockHistory.ts"

/** What the leader adds to an entry beside the commands. No rule depends on it. */
export interface Note {
  /** The wall-clock time in milliseconds of Unix time. It may go back. */
  readonly wallMillis: number
  /** How many ended grants are remembered in all. */
  readonly historyMax: number
}

export class Chronicle {
  /** From the latest entry that had it; 0 before. */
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

  /** A claim that began to wait at `since` has been granted. */
  granted(claim: Claim, since: number): void {
    claim.grantedWall = this.wallMillis
    this.#tell("granted", claim, null, claim.since - since)
  }

  /** A claim waits, and its acquire has no answer yet. */
  queued(claim: Claim): void {
    this.#tell("queued", claim, null, 0)
  }

  /** A holder is asked to release its grant, which ends after `endsInMs` at the latest. */
  noticed(claim: Claim, notice: Notice, endsInMs: number): void {
    this.#tell("notice", claim, null, endsInMs, { notice })
  }

  /** A holder has changed what others read beside it. */
  changed(claim: Claim): void {
    this.#tell("changed", claim, null, 0)
  }

  /** A claim is about to end. That is an event only if an earlier event has reported the claim. */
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
    // An acquire that revokes a grant is in the queue before its own `queued` event, and may never get one.
    const unreported = lock.last?.phase === "waiting" && !isTold(lock.last) ? 1 : 0
    const queueLength = lock.waiting - unreported - (kind === "left" ? 1 : 0)
    const { wallMillis } = this
    const { label } = session
    const event = { kind, lock: lock.name, label, owner, mode, token, reason, millis, queueLength, wallMillis }
    // To copy an object takes longer than all the rest, so the frequent case has no copy.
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

/** Each new claim is in the queue for a moment. Only one that really waits has an end of its wait, and is reported. */
export const isTold = (claim: Claim): boolean => claim.phase === "waiting" && claim.deadline !== Infinity
