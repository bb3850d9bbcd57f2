/**
 * Numbers the changes of the key view, and keeps the latest ones for watches.
 *
 * The token counter is the store revision. A grant has its token as its revision. Once an etcd client has turned
 * revisions on, every other change of a key also draws a number, so tokens still rise but are no longer consecutive.
 *
 * The numbers are replicated state. The log of changes is not: it starts empty after a snapshot is loaded, and no
 * command depends on it.
 */
import type { Claim } from "../Claim.ts"
import type { LockState } from "../LockState.ts"
import { bytesOfKey } from "../RecordList.ts"
import type { Session } from "../Session.ts"
import { type ClaimImage, type ClaimKey, imageOf } from "./KeyView.ts"

export interface Change {
  readonly revision: number
  readonly before: ClaimImage | undefined
  readonly after: ClaimImage | undefined
}

/** The log forgets its oldest changes beyond either limit. */
export const changesKeptMax = 50_000
const textKeptMax = 8 * 1024 * 1024

export class Revisions {
  readonly #state: LockState
  isOn = false
  /** The log has every change with a later revision. */
  compactedThrough = 0
  #changes: Array<Change | undefined> = []
  #first = 0
  #text = 0
  /** The latest deletion of the current command. The keys of a lease end in one revision, as on etcd. */
  #deletion: { readonly session: Session; readonly revision: number } | undefined = undefined

  constructor(state: LockState) {
    this.#state = state
  }

  /** Draws one number, so that no key has revision 1: etcd's recipes would wait for keys up to 0, which means all. */
  turnOn(): void {
    if (this.isOn) return
    this.isOn = true
    this.compactedThrough = this.#state.lastToken
    this.#draw()
  }

  /** Continues after a snapshot in which revisions were on. Its own revision has no changes: see `endEntry`. */
  resume(): void {
    this.isOn = true
    this.compactedThrough = this.#state.lastToken - 1
  }

  /**
   * An entry that has drawn numbers ends with a revision without changes. etcd's recipes watch from the revision of a
   * read, so that revision must not be compacted at a node that has just loaded a snapshot.
   */
  endEntry(revisionBefore: number): void {
    if (this.isOn && this.#state.lastToken !== revisionBefore) this.#draw()
  }

  /** A response may expose the current revision, so no later deletion can share it. */
  beginStep(): void {
    this.#deletion = undefined
  }

  setKey(claim: Claim, key: ClaimKey): void {
    this.#state.records.growClaim(claim, bytesOfKey(key) - bytesOfKey(claim.key))
    this.#state.changing(claim).key = key
  }

  /**
   * An etcd client's claim has to wait. Every claim ahead first gets a queue key, so that the client waits for it too.
   * Claims ahead of an earlier etcd waiter have one already.
   */
  queued(claim: Claim): void {
    const ahead: Array<Claim> = []
    for (let one = claim.previous; one !== undefined && !isEtcdWaiter(one); one = one.previous) ahead.push(one)
    for (const one of [...ahead.toReversed(), claim]) {
      if (one.key?.queuedAt !== undefined) continue
      const { token } = imageOf(one)
      this.setKey(one, { ...one.key, queuedAt: token ?? this.#draw() })
      if (token === undefined) this.#record(undefined, imageOf(one))
    }
  }

  /** Call after the grant has drawn its token. */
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
    this.setKey(claim, { ...before.key, ...queued, changedAt: this.#draw(), changes: (before.key.changes ?? 0) + 1 })
    this.#record(before, imageOf(claim))
  }

  /** Call before the claim leaves its lock. */
  removing(claim: Claim): void {
    if (!this.isOn || (claim.phase === "waiting" && claim.key?.queuedAt === undefined)) return
    const { key, lock, next, session } = claim
    const isShared = this.#deletion?.session === session && this.#deletion.revision === this.#state.lastToken
    if (!isShared || key?.name === undefined) this.#draw()
    this.#deletion = key?.name === undefined ? undefined : { session, revision: this.#state.lastToken }
    this.#record(imageOf(claim), undefined)
    if (lock.first !== claim || next === undefined || next.phase === "waiting") return
    // The plain key passes to the next of several holders.
    const successor = imageOf(next)
    this.#record(successor, { ...successor, isFirst: true })
  }

  /** The kept changes from this revision on, oldest first. */
  *from(revision: number): Generator<Change> {
    let [low, high] = [this.#first, this.#changes.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#changes[middle]!.revision < revision) low = middle + 1
      else high = middle
    }
    for (let at = low; at < this.#changes.length; at++) yield this.#changes[at]!
  }

  #draw(): number {
    return ++this.#state.lastToken
  }

  #record(before: ClaimImage | undefined, after: ClaimImage | undefined): void {
    const change = { revision: this.#state.lastToken, before, after }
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
