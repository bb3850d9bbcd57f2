/**
 * Assigns etcd revisions to key changes, and keeps the most recent changes for watches.
 *
 * The fencing token counter serves as etcd's store revision, and a grant's revision is its token. Once an etcd client
 * has enabled revisions, every other key change also increments the counter, so tokens still increase but are no longer
 * consecutive.
 *
 * The revision numbers are replicated state. The log of changes is local: it starts empty after a snapshot is loaded,
 * and no command depends on it.
 */
import type { Claim } from "../Claim.ts"
import type { LockState } from "../LockState.ts"
import { bytesOfKey } from "../RecordList.ts"
import type { Session } from "../Session.ts"
import { type ClaimImage, type ClaimKey, imageOf } from "./LocksAsEtcdKeys.ts"

export interface Change {
  readonly revision: number
  readonly before: ClaimImage | undefined
  readonly after: ClaimImage | undefined
}

/** The revision of the latest change of any key, and of a key that an etcd client created or waits for. */
export interface LatestKeyChanges {
  readonly any: number
  readonly withEtcdClient: number
}

/** The size limits of the revision log. When either is exceeded, the oldest changes are discarded. */
export const changesKeptMax = 50_000
const textKeptMax = 8 * 1024 * 1024

export class Revisions {
  readonly #state: LockState
  isOn = false
  /** The latest compacted revision. The log has every change after this revision. */
  compactedThrough = 0
  readonly latest = { any: 0, withEtcdClient: 0 }
  #changes: Array<Change | undefined> = []
  #first = 0
  #text = 0
  /**
   * The session and revision of the latest key deletion in the current command. Further deletions of that session's
   * keys reuse the revision, as in etcd.
   */
  #deletion: { readonly session: Session; readonly revision: number } | undefined = undefined

  constructor(state: LockState) {
    this.#state = state
  }

  /**
   * Enables revisions, and skips one so that no key has revision 1. For a key with revision 1, etcd's lock recipes
   * would wait for all keys with a maximum revision of 0. In etcd, a maximum of 0 means no limit.
   */
  turnOn(): void {
    if (this.isOn) return
    this.isOn = true
    this.compactedThrough = this.#state.lastToken
    this.#nextRevision()
  }

  /**
   * Re-enables revisions after loading a snapshot. The snapshot's last revision has no changes (see `endEntry`), so it
   * does not count as compacted.
   */
  resume(): void {
    this.isOn = true
    this.compactedThrough = this.#state.lastToken - 1
  }

  /**
   * Adds an empty revision after each log entry that created revisions.
   *
   * etcd's lock recipes start a watch at the revision of a read. A node that has just loaded a snapshot has no earlier
   * changes, and would have to report that revision as compacted. An empty revision has no changes to lose.
   */
  endEntry(revisionBefore: number): void {
    if (this.isOn && this.#state.lastToken !== revisionBefore) this.#nextRevision()
  }

  /**
   * Called before a log entry's expirations and before each of its commands. The next deletion then gets a new
   * revision, because a response may already have exposed the current one.
   */
  beginStep(): void {
    this.#deletion = undefined
  }

  setKey(claim: Claim, key: ClaimKey): void {
    this.#state.records.growClaim(claim, bytesOfKey(key) - bytesOfKey(claim.key))
    this.#state.changing(claim).key = key
  }

  /**
   * Records that an etcd client has started waiting. The client waits only for keys that it can see, so every holder
   * and waiter ahead of it gets a queue key. The scan stops at an earlier etcd waiter, because all claims ahead of that
   * waiter already have queue keys.
   *
   * A holder's queue key keeps its token as its create revision. If the key was not visible before, it appears in the
   * first waiter's revision.
   */
  queued(claim: Claim): void {
    const ahead: Array<Claim> = []
    for (let one = claim.previous; one !== undefined && !isEtcdWaiter(one); one = one.previous) ahead.push(one)
    const holders: Array<readonly [before: ClaimImage, after: ClaimImage]> = []
    for (const one of [...ahead.toReversed(), claim]) {
      if (one.key?.queuedAt !== undefined) continue
      const before = imageOf(one)
      this.setKey(one, { ...one.key, queuedAt: before.token ?? this.#nextRevision() })
      if (before.token !== undefined) {
        holders.push([before, imageOf(one)])
        continue
      }
      for (const change of holders.splice(0)) this.#record(...change)
      this.#record(undefined, imageOf(one))
    }
  }

  /** Records a grant in the revision log. Call it after the grant has received its token. */
  granted(claim: Claim): void {
    if (!this.isOn) return
    const after = imageOf(claim)
    const wasShown = (after.key.queuedAt ?? Infinity) < after.token!
    this.#record(wasShown ? { ...after, token: undefined } : undefined, after)
  }

  /** Runs `change`, which replaces the claim's value or starts its lock-delay, as one revision. */
  modify(claim: Claim, change: () => void): void {
    if (!this.isOn) return change()
    const before = imageOf(claim)
    change()
    const queued = claim.phase === "delayed" ? { queuedAt: before.key.queuedAt ?? before.token! } : undefined
    this.setKey(claim, {
      ...before.key,
      ...queued,
      changedAt: this.#nextRevision(),
      changes: (before.key.changes ?? 0) + 1
    })
    this.#record(before, imageOf(claim))
  }

  /**
   * Records the deletion of a holder's or waiter's keys. Call it before removing the holder or waiter from its lock.
   */
  removing(claim: Claim): void {
    if (!this.isOn || (claim.phase === "waiting" && claim.key?.queuedAt === undefined)) return
    const { key, lock, next, session } = claim
    const isShared = this.#deletion?.session === session && this.#deletion.revision === this.#state.lastToken
    if (!isShared || key?.name === undefined) this.#nextRevision()
    this.#deletion = key?.name === undefined ? undefined : { session, revision: this.#state.lastToken }
    this.#record(imageOf(claim), undefined)
    if (lock.first !== claim || next === undefined || next.phase === "waiting") return
    // The plain key passes to the next of several holders.
    const successor = imageOf(next)
    this.#record(successor, { ...successor, isFirst: true })
  }

  /** Yields the retained changes starting at the given revision, oldest first. */
  *from(revision: number): Generator<Change> {
    let [low, high] = [this.#first, this.#changes.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#changes[middle]!.revision < revision) low = middle + 1
      else high = middle
    }
    for (let at = low; at < this.#changes.length; at++) yield this.#changes[at]!
  }

  #nextRevision(): number {
    return ++this.#state.lastToken
  }

  #record(before: ClaimImage | undefined, after: ClaimImage | undefined): void {
    const change = { revision: this.#state.lastToken, before, after }
    const { name, queuedAt } = (after ?? before)!.key
    this.latest.any = change.revision
    if (name !== undefined || queuedAt !== undefined) this.latest.withEtcdClient = change.revision
    this.#changes.push(change)
    this.#text += textOf(change)
    while (this.#changes.length - this.#first > changesKeptMax || this.#text > textKeptMax) {
      const oldest = this.#changes[this.#first]!
      this.#changes[this.#first++] = undefined
      this.#text -= textOf(oldest)
      this.compactedThrough = oldest.revision
    }
    if (this.#first < changesKeptMax) return
    this.#changes = this.#changes.slice(this.#first)
    this.#first = 0
  }
}

const isEtcdWaiter = ({ key, phase }: Claim): boolean => phase === "waiting" && key?.name !== undefined

const textOf = ({ after, before }: Change): number =>
  (after ?? before)!.lock.length + (after?.value.length ?? 0) + (before?.value.length ?? 0)
