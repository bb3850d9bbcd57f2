/**
 * A client's lease, and everything that ends with it: its grants, its waiters, and the memory of its requests.
 *
 * A minted session was made by an acquire without a session. It can be used for that lock only. While the acquire's
 * attempt is the latest, the client does not know the session's id. It is a record: only `LockState` changes it (see
 * `changing`).
 */
import type { AccountUse } from "./AccountUse.ts"
import type { Claim, Notice } from "./Claim.ts"
import type { Created } from "./CreationList.ts"
import { absent, type Due } from "./DeadlineHeap.ts"
import type { Loss } from "./EndReason.ts"
import type { LockName, RequestId, SessionHash } from "./Identifiers.ts"
import type { Lock } from "./Lock.ts"
import type { Lost } from "./Losses.ts"
import { type Numbered, type Outcome, type Recalled, type ReleaseOutcome, RequestMemory } from "./RequestMemory.ts"

/** The whole session is taken back: it is renewed until this time, and ends when its TTL has run. */
export interface TakenBack extends Notice {
  readonly until: number
}

const nothing: ReadonlyArray<Lost> = []

/** The acquire that makes a session. */
export interface Minting {
  readonly lock: LockName
  readonly request: RequestId
}

export class Session implements Due, Created<Session | Lock | Claim> {
  /** Only a transaction changes it: see `newSession`. */
  hash: SessionHash
  /** A renewal can change it. Infinity: the session lasts until its lock is given back or taken back. */
  ttlMs: number
  readonly label: string
  readonly order: number
  /** For a minted session: the only lock it can be used for, and the attempt that made it. */
  readonly boundTo: LockName | undefined
  readonly mintedBy: RequestId | undefined

  /** The account that it belongs to; undefined if its client has shown no key. */
  use: AccountUse | undefined = undefined
  /** Whether its client understands notices that a lock is taken back. */
  hears = false
  takenBack: TakenBack | undefined = undefined
  /** Its client has done its work, and relies on nothing any more. The locks stay taken until the session ends. */
  isLeft = false
  /** What its client has lost and not answered, the oldest first: see `Losses`. */
  lost: ReadonlyArray<Lost> = nothing
  holds = 0
  waits = 0
  firstClaim: Claim | undefined = undefined
  lastClaim: Claim | undefined = undefined
  deadline = Infinity
  slot = absent
  /** What it takes itself, and its claims: see Records. */
  bytes = 0
  claimBytes = 0
  older: Session | Lock | Claim | undefined = undefined
  newer: Session | Lock | Claim | undefined = undefined
  #memory: RequestMemory | undefined = undefined

  constructor(hash: SessionHash, ttlMs: number, label: string, order: number, mint: Minting | undefined) {
    this.hash = hash
    this.ttlMs = ttlMs
    this.label = label
    this.order = order
    this.boundTo = mint?.lock
    this.mintedBy = mint?.request
  }

  /** The name that its client has proven. */
  get account(): string | undefined {
    return this.use?.name
  }

  get isEndless(): boolean {
    return this.ttlMs === Infinity
  }

  count(phase: "waits" | "holds", by: 1 | -1): void {
    this[phase] += by
    if (this.use !== undefined) this.use[phase] += by
  }

  /** Whether it is no longer renewed, because the time that its client was given has passed in full. */
  isOver(time: number): boolean {
    return this.takenBack !== undefined && this.takenBack.until < time
  }

  /** The reason for the loss of its locks, if the session ends now by itself. */
  lossAt(time: number): Loss {
    return this.isOver(time) ? "freed" : "session-expired"
  }

  /** The memory of its requests; undefined while it is empty. */
  get memory(): RequestMemory | undefined {
    return this.#memory
  }

  /** See RequestMemory. Most sessions never need one. */
  recall(request: Numbered): Recalled {
    return this.#remember().recall(request)
  }

  /** This and `noteRelease` return by how many bytes the memory has grown since the last time. */
  note(seq: number, what: Claim | Outcome): number {
    return this.#remember().note(seq, what)
  }

  unnote(seq: number): void {
    this.#memory?.forget(seq)
  }

  noteRelease(release: ReleaseOutcome): number {
    return this.#remember().noteRelease(release)
  }

  /** Drops the memory: a lock-delay may refer to an ended session for a while, and does not need it. */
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

  #remember(): RequestMemory {
    return (this.#memory ??= new RequestMemory())
  }
}
