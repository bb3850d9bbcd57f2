/**
 * Per-session request deduplication: a duplicate gets the original outcome and is not applied again.
 *
 * The outcome of a request with a sequence number (`seq`) is stored in compact form until the client acknowledges it
 * (`seqDone`). A session with `outcomesMax` stored outcomes rejects new requests. The last `releasesMax` releases are
 * also stored, even if they have no sequence number. Time-dependent fields, such as the time left, are recomputed
 * rather than stored.
 */
import { ShortLivedMap } from "../data/ShortLivedMap.ts"
import { bytesOf } from "../data/StringMemorySize.ts"
import type { Claim } from "./Claim.ts"
import type { FencingToken, LockMode, LockName, Owner } from "./Identifiers.ts"
import type { CompletedRun, Deadlock } from "./LockReply.ts"

export const outcomesMax = 4_096
export const releasesMax = 128

export type AcquireOutcome =
  | {
    readonly kind: "Granted"
    readonly lock: LockName
    readonly owner: Owner
    readonly mode: LockMode
    readonly token: FencingToken
  }
  | {
    readonly kind: "ModeConflict"
    readonly lock: LockName
    readonly owner: Owner
    readonly mode: LockMode
    readonly permits: number
  }
  | {
    readonly kind: "Deadlock"
    readonly lock: LockName
    readonly owner: Owner
    readonly circle: Deadlock["circle"]
  }
  | { readonly kind: "AlreadyDone"; readonly lock: LockName; readonly owner: Owner; readonly run: CompletedRun }
  | { readonly kind: "LockHeld" | "WaitTimedOut"; readonly lock: LockName; readonly owner: Owner }

type WithoutGrant<O> = O extends { readonly kind: "Granted" } ? never : Omit<O, "lock" | "owner">

/** The outcome of a wait that ends without a grant. */
export type Departure = WithoutGrant<AcquireOutcome>

export interface ReleaseOutcome {
  readonly kind: "Released" | "NotHolder"
  readonly lock: LockName
  /** The owner ID of the grant. The request itself may omit the owner. */
  readonly owner: Owner | undefined
  readonly token: FencingToken
}

export type Outcome = AcquireOutcome | ReleaseOutcome

/** The fields of an acquire or release that identify a duplicate. */
export interface Numbered {
  readonly seq?: number
  readonly seqDone?: number
}

/**
 * The result of looking up a request's sequence number: its waiter, its stored outcome, a reason to reject the request,
 * or undefined for a new request.
 */
export type DedupResult = Claim | Outcome | "Stale" | "Full" | undefined

export class SessionDedup {
  /** The highest sequence number that the client has acknowledged. Initially below any valid sequence number. */
  #seqDone = -1
  readonly #outcomes = new ShortLivedMap<number, Claim | Outcome>()
  readonly #releases: Array<ReleaseOutcome> = []
  #releaseCount = 0
  #releasesBytes = 0
  /**
   * The size in bytes of the largest stored outcome. The memory estimate counts every outcome at this size. The
   * overestimate is small, because a session rarely stores more than two outcomes.
   */
  #largestBytes = 0
  #bytes = 0

  /**
   * Looks up a request by its sequence number. Unless the request is stale, also discards the stored outcomes up to the
   * request's `seqDone`.
   */
  recall({ seq, seqDone = -1 }: Numbered): DedupResult {
    if (seq !== undefined && seq <= Math.max(this.#seqDone, seqDone)) return "Stale"
    if (seqDone > this.#seqDone) this.#discardThrough(seqDone)
    if (seq === undefined) return undefined
    return this.#outcomes.get(seq) ?? (this.#outcomes.size < outcomesMax ? undefined : "Full")
  }

  isAcknowledged(seq: number): boolean {
    return seq <= this.#seqDone
  }

  has(seq: number | undefined): boolean {
    return seq !== undefined && this.#outcomes.has(seq)
  }

  /** Stores the state of a request under its sequence number: first the waiter, and later the outcome. */
  note(seq: number, what: Claim | Outcome): number {
    if (seq > this.#seqDone) this.#outcomes.set(seq, what)
    if ("kind" in what) this.#largestBytes = Math.max(this.#largestBytes, bytesOfOutcome(what))
    return this.#growth()
  }

  /** Deletes the entry for a sequence number, as if no request had used it. */
  forget(seq: number): void {
    this.#outcomes.delete(seq)
  }

  /** Returns the unacknowledged sequence numbers of a claim's acquire attempts, except for `newest`. */
  seqsOf({ seq, olderSeqs = [] }: Claim, newest: number | undefined): Array<number> | undefined {
    const waiting = seq === undefined ? olderSeqs : [...olderSeqs, seq]
    const others = waiting.filter((other) => other !== newest && other > this.#seqDone)
    return others.length === 0 ? undefined : others
  }

  noteRelease(release: ReleaseOutcome): number {
    const at = this.#releaseCount++ % releasesMax
    const evicted = this.#releases[at]
    this.#releases[at] = release
    this.#releasesBytes += bytesOfOutcome(release) - (evicted === undefined ? 0 : bytesOfOutcome(evicted))
    return this.#growth()
  }

  hasReleased(lock: LockName, owner: Owner | undefined, token: FencingToken): boolean {
    return this.#releases.some((release) =>
      release.token === token && release.lock === lock && (owner === undefined || release.owner === owner)
    )
  }

  /** Returns the growth in estimated memory since the last call, in bytes. */
  #growth(): number {
    const before = this.#bytes
    this.#bytes = this.#releasesBytes + this.#outcomes.size * this.#largestBytes
    return this.#bytes - before
  }

  // Sequence numbers are usually consecutive, so step from the old `seqDone` to the new one. After a large jump, scan
  // the stored outcomes instead, which bounds the cost by their number.
  #discardThrough(seqDone: number): void {
    if (seqDone - this.#seqDone <= this.#outcomes.size) {
      for (let seq = this.#seqDone + 1; seq <= seqDone; seq++) this.#outcomes.delete(seq)
    } else {
      for (const seq of this.#outcomes.keys()) if (seq <= seqDone) this.#outcomes.delete(seq)
    }
    this.#seqDone = seqDone
    if (this.#outcomes.size === 0) this.#largestBytes = 0
  }

  /** The full contents, for serializing the state: outcomes in `seq` order, and releases oldest first. */
  contents() {
    const oldest = this.#releaseCount <= releasesMax ? 0 : this.#releaseCount % releasesMax
    return {
      seqDone: this.#seqDone,
      outcomes: [...this.#outcomes].toSorted(([left], [right]) => left - right),
      releases: [...this.#releases.slice(oldest), ...this.#releases.slice(0, oldest)]
    }
  }
}

const bytesOfOutcome = (outcome: Outcome): number => {
  const circle = outcome.kind === "Deadlock" ? outcome.circle : noCycle
  const runBytes = outcome.kind === "AlreadyDone" ? outcomeBytes + bytesOf(outcome.run.runKey + outcome.run.label) : 0
  return circle.reduce(
    (bytes, { label, name }) => bytes + outcomeBytes + bytesOf(label) + bytesOf(name),
    outcomeBytes + bytesOf(outcome.lock) + bytesOf(outcome.owner ?? "") + runBytes
  )
}

const noCycle: Deadlock["circle"] = []

/** The fixed memory overhead of a stored outcome, including its table entry and string headers. */
const outcomeBytes = 120
