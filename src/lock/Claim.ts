/**
 * The claim of one (session, owner) on one lock. It waits for the lock, holds it, or has held it until its expiry and
 * still blocks it for the lock-delay.
 *
 * A claim goes from waiting to held to delayed, and never back. It is in one list of its lock, and until it is
 * delayed in one list of its session. The meaning of its one deadline depends on its phase. It is a record: only
 * `LockState` changes it (see `changing`). There may be a million claims, so rare fields are in a separate object.
 */
import type { Created } from "./CreationList.ts"
import { absent, type Due } from "./DeadlineHeap.ts"
import type { FencingToken, LockMode, Owner, RequestId } from "./Identifiers.ts"
import type { ClaimKey } from "./keys/KeyView.ts"
import type { Lock } from "./Lock.ts"
import type { Session } from "./Session.ts"
import type { Wish } from "./Wish.ts"

export type Phase = "waiting" | "held" | "delayed"

/** The part of an acquire that a claim keeps. */
export interface Asked {
  readonly request: RequestId
  readonly owner: Owner
  readonly wish: Wish
  readonly seq?: number | undefined
}

/** What a client learns when its grant is taken back. */
export interface Notice {
  readonly by: string
  readonly reason?: string | undefined
  /** Its client is told until it has answered, also when the grant is over: see `LockCommand`. */
  readonly tells?: boolean | undefined
}

/** What people read of it. */
export const noticeOf = ({ by, reason }: Notice): Notice => reason === undefined ? { by } : { by, reason }

/** The fields that hardly any claim has. */
class Rarities {
  notice: Notice | undefined = undefined
  key: ClaimKey | undefined = undefined
  olderTold: Array<RequestId> | undefined = undefined
  olderSeqs: Array<number> | undefined = undefined
}

/** Shared by most claims. It never changes. */
const noRarities: Readonly<Rarities> = new Rarities()

export class Claim implements Due, Created<Session | Lock | Claim> {
  readonly lock: Lock
  readonly session: Session
  readonly owner: Owner
  /**
   * What was first asked for. Only `holding` is updated by later attempts. After a restore from a snapshot, fields
   * without use in the claim's phase are missing.
   */
  wish: Wish
  readonly order: number

  phase: Phase = "waiting"
  /** The fencing token; undefined before the grant. */
  token: FencingToken | undefined = undefined
  /** When it began to wait; after the grant, when it was granted. */
  since: number
  /** The time of the grant by the leader's wall clock; 0 if it is unknown. Only for people. */
  grantedWall = 0
  /** The latest acquire for this claim, and its `seq`. */
  attempt: RequestId
  seq: number | undefined
  #rarities: Readonly<Rarities> = noRarities

  // Infinity would take extra memory in every claim, because it is no small integer. So it is stored as undefined.
  #deadline: number | undefined = undefined
  slot = absent
  /** See Records. */
  bytes = 0
  previous: Claim | undefined = undefined
  next: Claim | undefined = undefined
  previousOfSession: Claim | undefined = undefined
  nextOfSession: Claim | undefined = undefined
  older: Session | Lock | Claim | undefined = undefined
  newer: Session | Lock | Claim | undefined = undefined

  constructor(lock: Lock, session: Session, asked: Asked, order: number, time: number) {
    this.lock = lock
    this.session = session
    this.owner = asked.owner
    this.wish = asked.wish
    this.order = order
    this.since = time
    this.attempt = asked.request
    this.seq = asked.seq
  }

  get mode(): LockMode {
    return this.wish.mode
  }

  /** How many permits it takes. */
  get take(): number {
    return this.wish.take ?? 1
  }

  /** Waiting: the end of the wait. Held: the end of the hold, or Infinity. Delayed: the end of the lock-delay. */
  get deadline(): number {
    return this.#deadline ?? Infinity
  }

  set deadline(deadline: number) {
    this.#deadline = deadline === Infinity ? undefined : deadline
  }

  /** Set if its grant is taken back: then the grant ends at the deadline for this reason. */
  get notice(): Notice | undefined {
    return this.#rarities.notice
  }

  set notice(notice: Notice | undefined) {
    if (notice !== this.notice) this.#own().notice = notice
  }

  /** Its state in the key view of etcd clients. */
  get key(): ClaimKey | undefined {
    return this.#rarities.key
  }

  set key(key: ClaimKey | undefined) {
    if (key !== this.key) this.#own().key = key
  }

  /** Earlier attempts that were answered with this grant as well. There are hardly ever any. */
  get olderTold(): Array<RequestId> | undefined {
    return this.#rarities.olderTold
  }

  set olderTold(olderTold: Array<RequestId> | undefined) {
    if (olderTold !== this.olderTold) this.#own().olderTold = olderTold
  }

  /** The `seq` of each earlier attempt. */
  get olderSeqs(): Array<number> | undefined {
    return this.#rarities.olderSeqs
  }

  set olderSeqs(olderSeqs: Array<number> | undefined) {
    if (olderSeqs !== this.olderSeqs) this.#own().olderSeqs = olderSeqs
  }

  #own(): Rarities {
    if (this.#rarities === noRarities) this.#rarities = new Rarities()
    return this.#rarities
  }

  /** Whether its latest attempt made the session, so that the client does not know the session's id yet. */
  get isMinting(): boolean {
    return this.session.mintedBy === this.attempt
  }

  /** The `seq` of each acquire for this claim, if it had one. */
  get seqs(): ReadonlyArray<number> {
    const older = this.olderSeqs ?? noSeqs
    return this.seq === undefined ? older : [...older, this.seq]
  }

  /** Another attempt is answered with this grant, beside the earlier ones. */
  tell(attempt: RequestId): void {
    const told = (this.olderTold ?? []).filter((older) => older !== attempt)
    told.push(this.attempt)
    this.olderTold = told.length > toldMax ? [unnamed] : told
    this.attempt = attempt
  }

  /** An attempt is withdrawn. Returns whether it was the last one. A waiter has only one. */
  untell(attempt: RequestId): boolean {
    if (this.attempt !== attempt) {
      this.olderTold = this.olderTold?.filter((older) => older !== attempt)
      return false
    }
    const older = this.olderTold?.pop()
    if (older === undefined) return true
    this.attempt = older
    return false
  }
}

const noSeqs: ReadonlyArray<number> = []

/** A client that repeats an acquire over and over must not fill the memory. */
const toldMax = 8

/** Stands for attempts whose ids are not kept. No attempt has this id, so it is never withdrawn. */
const unnamed = "" as RequestId
