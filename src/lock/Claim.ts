/**
 * A claim records that one (session, owner) pair holds or waits for one lock.
 *
 * A claim goes through up to three phases, always in this order: waiting, held, and delayed. A delayed claim has
 * expired, but still blocks the lock during the lock-delay. The meaning of the claim's deadline depends on the phase.
 * Every claim is in its lock's list. Waiting and held claims are also in their session's list.
 *
 * Only `LockState` mutates this record (see `LockState.changing`). There may be a million claims, so rarely used fields
 * are kept in a separate object.
 */
import { absent, type Due } from "../data/DeadlineHeap.ts"
import type { Created } from "../data/IntrusiveList.ts"
import type { AcquireParams } from "./AcquireParams.ts"
import type { FencingToken, LockMode, Owner, RequestId } from "./Identifiers.ts"
import type { ClaimKey } from "./keys/LocksAsEtcdKeys.ts"
import type { Lock } from "./Lock.ts"
import type { TableRecord } from "./RecordList.ts"
import type { Session } from "./Session.ts"

export type Phase = "waiting" | "held" | "delayed"

/** The fields of an acquire command that are stored with its grant or waiter. */
export interface ClaimRequest {
  readonly request: RequestId
  readonly owner: Owner
  readonly params: AcquireParams
  readonly seq?: number | undefined
}

/** The revocation notice that a client receives when its grant is force-released. */
export interface Notice {
  readonly by: string
  readonly reason?: string | undefined
  /**
   * If true, the revocation notice is repeated until the client acknowledges it, even after the grant has ended (see
   * `LockCommand`).
   */
  readonly repeatsNotice?: boolean | undefined
}

/** Returns only the human-readable fields of a revocation notice. */
export const noticeOf = ({ by, reason }: Notice): Notice => reason === undefined ? { by } : { by, reason }

/** Rarely used fields of a `Claim`, kept in a separate object to save memory. */
class RareFields {
  notice: Notice | undefined = undefined
  key: ClaimKey | undefined = undefined
  olderAttempts: Array<RequestId> | undefined = undefined
  olderSeqs: Array<number> | undefined = undefined
}

/** The default values of the rarely used fields. Most claims share this object, so it must never be mutated. */
const defaultRareFields: Readonly<RareFields> = new RareFields()

export class Claim implements Due, Created<TableRecord> {
  readonly lock: Lock
  readonly session: Session
  readonly owner: Owner
  /**
   * The parameters of the original acquire. A retry updates only the `holding` list. Snapshots store only the
   * parameters that are still needed in the claim's phase, so the others are missing after a snapshot is loaded.
   */
  params: AcquireParams
  readonly order: number

  phase: Phase = "waiting"
  /** The fencing token; undefined before the grant. */
  token: FencingToken | undefined = undefined
  /** When the wait began or, once granted, the time of the grant. */
  since: number
  /** The grant time on the leader's wall clock, or 0 if unknown. For display only. */
  grantedWall = 0
  /** The request ID and sequence number of the latest acquire attempt for this claim. */
  attempt: RequestId
  seq: number | undefined
  #rare: Readonly<RareFields> = defaultRareFields

  // Infinity is stored as undefined: it is not a V8 small integer, so it would cost extra memory in every claim.
  #deadline: number | undefined = undefined
  slot = absent
  /** The estimated memory of this claim in bytes (see `RecordList`). */
  bytes = 0
  previous: Claim | undefined = undefined
  next: Claim | undefined = undefined
  previousOfSession: Claim | undefined = undefined
  nextOfSession: Claim | undefined = undefined
  older: TableRecord | undefined = undefined
  newer: TableRecord | undefined = undefined

  constructor(lock: Lock, session: Session, acquire: ClaimRequest, order: number, time: number) {
    this.lock = lock
    this.session = session
    this.owner = acquire.owner
    this.params = acquire.params
    this.order = order
    this.since = time
    this.attempt = acquire.request
    this.seq = acquire.seq
  }

  get mode(): LockMode {
    return this.params.mode
  }

  /** The number of permits that the claim takes. */
  get take(): number {
    return this.params.take ?? 1
  }

  /**
   * The time at which the claim's current phase ends: the wait timeout, the maximum hold (or Infinity), or the end of
   * the lock-delay.
   */
  get deadline(): number {
    return this.#deadline ?? Infinity
  }

  set deadline(deadline: number) {
    this.#deadline = deadline === Infinity ? undefined : deadline
  }

  /** The revocation notice, if the grant is being force-released. The grant then ends at its deadline. */
  get notice(): Notice | undefined {
    return this.#rare.notice
  }

  set notice(notice: Notice | undefined) {
    if (notice !== this.notice) this.#mutableRare().notice = notice
  }

  /** The data needed to present this claim as an etcd key. */
  get key(): ClaimKey | undefined {
    return this.#rare.key
  }

  set key(key: ClaimKey | undefined) {
    if (key !== this.key) this.#mutableRare().key = key
  }

  /** The request IDs of earlier acquire attempts that also received this grant. Almost always absent. */
  get olderAttempts(): Array<RequestId> | undefined {
    return this.#rare.olderAttempts
  }

  set olderAttempts(olderAttempts: Array<RequestId> | undefined) {
    if (olderAttempts !== this.olderAttempts) this.#mutableRare().olderAttempts = olderAttempts
  }

  /** The sequence numbers of the earlier acquire attempts for this claim. */
  get olderSeqs(): Array<number> | undefined {
    return this.#rare.olderSeqs
  }

  set olderSeqs(olderSeqs: Array<number> | undefined) {
    if (olderSeqs !== this.olderSeqs) this.#mutableRare().olderSeqs = olderSeqs
  }

  #mutableRare(): RareFields {
    if (this.#rare === defaultRareFields) this.#rare = new RareFields()
    return this.#rare
  }

  /**
   * Whether the latest acquire attempt created this claim's session. If so, the client does not know the session ID
   * yet.
   */
  get isOpeningSession(): boolean {
    return this.session.openedBy === this.attempt
  }

  /** The sequence numbers of all acquire attempts for this claim. Attempts without a sequence number are omitted. */
  get seqs(): ReadonlyArray<number> {
    const older = this.olderSeqs ?? noSeqs
    return this.seq === undefined ? older : [...older, this.seq]
  }

  /** Records that another acquire attempt has received this grant. */
  addAttempt(attempt: RequestId): void {
    const attempts = (this.olderAttempts ?? []).filter((older) => older !== attempt)
    attempts.push(this.attempt)
    this.olderAttempts = attempts.length > olderAttemptsMax ? [droppedAttempts] : attempts
    this.attempt = attempt
  }

  /**
   * Withdraws one acquire attempt from this claim. Returns true if it was the claim's only attempt, as is always the
   * case for a waiter's current attempt.
   */
  removeAttempt(attempt: RequestId): boolean {
    if (this.attempt !== attempt) {
      this.olderAttempts = this.olderAttempts?.filter((older) => older !== attempt)
      return false
    }
    const older = this.olderAttempts?.pop()
    if (older === undefined) return true
    this.attempt = older
    return false
  }
}

const noSeqs: ReadonlyArray<number> = []

/**
 * The maximum number of earlier attempts recorded per grant. Bounds the memory used by a client that retries endlessly.
 */
const olderAttemptsMax = 8

/**
 * A placeholder request ID that stands for the acquire attempts that a grant no longer tracks individually. No real
 * attempt has this ID, so a withdrawal never removes the placeholder.
 */
const droppedAttempts = "" as RequestId
