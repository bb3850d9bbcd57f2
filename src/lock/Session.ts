/**
 * A session: a client's lease. When the session ends, so do its grants, its waiters and its deduplication state.
 *
 * An acquire without a session creates an implicit session, which is valid only for that lock. The client does not know
 * the ID of an implicit session until the acquire returns.
 *
 * Only `LockState` mutates this record (see `LockState.changing`).
 */
import { absent, type Due } from "../data/DeadlineHeap.ts"
import type { Created } from "../data/IntrusiveList.ts"
import type { AccountUsage } from "./AccountUsage.ts"
import type { Claim, Notice } from "./Claim.ts"
import type { Loss } from "./EndReason.ts"
import type { LockName, RequestId, SessionHash } from "./Identifiers.ts"
import type { Lost } from "./LossNotifications.ts"
import type { TableRecord } from "./RecordList.ts"
import { type DedupResult, type Numbered, type Outcome, type ReleaseOutcome, SessionDedup } from "./SessionDedup.ts"

/**
 * The revocation of a whole session. Renewals are accepted up to the time `until`. The session then ends when its
 * remaining TTL elapses.
 */
export interface SessionRevocation extends Notice {
  readonly until: number
}

const noLosses: ReadonlyArray<Lost> = []

/** The acquire that creates an implicit session. */
export interface SessionOrigin {
  readonly lock: LockName
  readonly request: RequestId
}

export class Session implements Due, Created<TableRecord> {
  /** The hash of the session ID. Only a transaction can change it (see `newSession`). */
  hash: SessionHash
  /**
   * The session's TTL, which a renewal can change. With Infinity, the session lasts until its lock is released or
   * force-released.
   */
  ttlMs: number
  readonly label: string
  readonly order: number
  /** For an implicit session: the only lock that the session may use, and the acquire attempt that created it. */
  readonly boundTo: LockName | undefined
  readonly openedBy: RequestId | undefined

  /** The usage record of the owning account; undefined if the client is unauthenticated. */
  use: AccountUsage | undefined = undefined
  /** Whether the client supports revocation notices. */
  supportsNotices = false
  revocation: SessionRevocation | undefined = undefined
  /** Whether the client has finished using its locks. The locks stay taken until the session ends (minimum hold). */
  hasClientLeft = false
  /** Lost grants that the client has not acknowledged, oldest first: see `LossNotifications`. */
  lost: ReadonlyArray<Lost> = noLosses
  holds = 0
  waits = 0
  firstClaim: Claim | undefined = undefined
  lastClaim: Claim | undefined = undefined
  deadline = Infinity
  slot = absent
  /** The estimated memory in bytes of the session itself, and of its grants and waiters (see `RecordList`). */
  bytes = 0
  claimBytes = 0
  older: TableRecord | undefined = undefined
  newer: TableRecord | undefined = undefined
  #memory: SessionDedup | undefined = undefined

  constructor(hash: SessionHash, ttlMs: number, label: string, order: number, origin: SessionOrigin | undefined) {
    this.hash = hash
    this.ttlMs = ttlMs
    this.label = label
    this.order = order
    this.boundTo = origin?.lock
    this.openedBy = origin?.request
  }

  /** The client's authenticated account. */
  get account(): string | undefined {
    return this.use?.name
  }

  get isEndless(): boolean {
    return this.ttlMs === Infinity
  }

  count(phase: "waiting" | "held", by: 1 | -1): void {
    if (phase === "held") this.holds += by
    else this.waits += by
    if (this.use !== undefined) this.use[phase === "held" ? "holds" : "waits"] += by
  }

  /** Whether renewals are rejected because the grace period of a revocation has fully elapsed. */
  isOver(time: number): boolean {
    return this.revocation !== undefined && this.revocation.until < time
  }

  /** The end reason to report for this session's locks if the session expires now. */
  lossAt(time: number): Loss {
    return this.isOver(time) ? "freed" : "session-expired"
  }

  /** The request deduplication state; undefined until first used. */
  get memory(): SessionDedup | undefined {
    return this.#memory
  }

  /** Looks up a request in the session's deduplication state, which is allocated on first use. */
  recall(request: Numbered): DedupResult {
    return this.#dedup().recall(request)
  }

  /** Stores the waiter or outcome for a sequence number. Returns the growth of the deduplication state in bytes. */
  note(seq: number, what: Claim | Outcome): number {
    return this.#dedup().note(seq, what)
  }

  unnote(seq: number): void {
    this.#memory?.forget(seq)
  }

  noteRelease(release: ReleaseOutcome): number {
    return this.#dedup().noteRelease(release)
  }

  /** Frees the deduplication state of an ended session. A lock-delay may keep the session object itself in memory. */
  forgetAll(): void {
    this.#memory = undefined
  }

  attach(claim: Claim): void {
    claim.previousOfSession = this.lastClaim
    if (this.lastClaim === undefined) this.firstClaim = claim
    else this.lastClaim.nextOfSession = claim
    this.lastClaim = claim
  }

  detach(claim: Claim): void {
    if (claim.previousOfSession === undefined) this.firstClaim = claim.nextOfSession
    else claim.previousOfSession.nextOfSession = claim.nextOfSession
    if (claim.nextOfSession === undefined) this.lastClaim = claim.previousOfSession
    else claim.nextOfSession.previousOfSession = claim.previousOfSession
    claim.previousOfSession = undefined
    claim.nextOfSession = undefined
  }

  #dedup(): SessionDedup {
    return (this.#memory ??= new SessionDedup())
  }
}
