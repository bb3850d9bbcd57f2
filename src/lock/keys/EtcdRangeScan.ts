/**
 * Finds the etcd keys in a range for one transaction. The total work per transaction is limited by a budget.
 *
 * A transaction that exceeds the budget is rejected, so all nodes must use the same budget and costs. These numbers are
 * part of the log entry format and must not change.
 */
import { compareUtf8 } from "../../data/Utf8Order.ts"
import type { Claim } from "../Claim.ts"
import type { LockName } from "../Identifiers.ts"
import type { Lock } from "../Lock.ts"
import type { LockState } from "../LockState.ts"
import type { KeyRange, KeysRejected, KeyValue } from "./EtcdTxnSchemas.ts"
import { type ClaimImage, imageOf, isVisible, project } from "./LocksAsEtcdKeys.ts"

/**
 * Thrown to reject an etcd transaction before it has changed anything. Caught by the function that evaluates the
 * transaction.
 */
export class Rejection {
  readonly outcome: KeysRejected

  constructor(reason: KeysRejected["reason"], detail = "") {
    this.outcome = { _tag: "Rejected", reason, detail }
  }
}

export interface Found {
  readonly claim: Claim
  readonly kv: KeyValue
}

/**
 * The work budget of one transaction: enough for a mutex with 10,000 waiters, or a read of 4,000 locks. A transaction
 * that writes is charged more than a read-only one, because it runs on every node.
 */
const workMax = 45_000
const costs = { lookup: 1, claim: 2, lock: { read: 9, write: 43 } } as const

/** Enough for a queue of about 100 waiters. Only admission depends on this number, so it may change. */
const smallWorkMax = 250

/** Whether a scan of the range would now take a small part of the budget. The check reads no keys. */
export const isSmallRange = (state: LockState, start: string, end: string): boolean => {
  try {
    new EtcdRangeScan(state, undefined, "read", smallWorkMax).reserve({ start, end })
    return true
  } catch (error) {
    if (error instanceof Rejection) return false
    throw error
  }
}

export class EtcdRangeScan {
  readonly #state: LockState
  readonly #account: string | undefined
  readonly #lockCost: number
  #work: number

  constructor(state: LockState, account: string | undefined, mode: "read" | "write", budget = workMax) {
    this.#work = budget
    this.#state = state
    this.#account = account
    this.#lockCost = costs.lock[mode]
  }

  /** Finds the single key `range.start`. */
  find(range: KeyRange): Found | undefined {
    const { locks } = this.#state
    const plain = locks.get(range.start as LockName)?.first
    const found = plain && this.#keysOf(plain, range)[0]
    if (found !== undefined) return { claim: plain!, kv: found }
    const slash = range.start.lastIndexOf("/")
    const isAlias = range.start.startsWith("holder-", slash + 1)
    const queue = slash < 0 ? undefined : locks.get(range.start.slice(0, slash) as LockName)
    for (let claim = queue?.first; claim !== undefined; claim = claim.next) {
      this.#spend(isAlias ? costs.claim : costs.lookup)
      if (isLegacyClaim(claim, range)) throw new Rejection("legacy-claim", range.start)
      const kv = isAlias || claim.key?.name === range.start ? this.#keysOf(claim, range)[0] : undefined
      if (kv !== undefined) return { claim, kv }
    }
    return undefined
  }

  /** Finds all keys in a range, in no particular order. */
  findAll(range: KeyRange): Array<Found> {
    if (range.end === undefined) {
      const found = this.find(range)
      return found === undefined ? [] : [found]
    }
    const all: Array<Found> = []
    for (const lock of this.#locksFor(range)) {
      for (let claim = lock.first; claim !== undefined; claim = claim.next) {
        for (const kv of this.#keysOf(claim, range)) all.push({ claim, kv })
      }
    }
    return all
  }

  /** The keys of a range as they were at an earlier revision. */
  findAt(range: KeyRange, revision: number): Array<KeyValue> {
    const { compactedThrough } = this.#state.revisions
    const current = this.findAll(range).map(({ kv }) => kv)
    // A holder's queue key can appear later than its revisions suggest, so the log decides while it is available.
    const isExact = revision < compactedThrough || !/\/holder-\d+$/.test(range.start)
    if (range.end === undefined && isExact && (current[0]?.modRevision ?? Infinity) <= revision) return current
    if (revision < compactedThrough) throw new Rejection("compacted")
    const later = []
    for (const change of this.#state.revisions.from(revision + 1)) {
      if ((this.#work -= costs.claim) < 0) throw new Rejection("compacted")
      later.push(change)
    }
    const keys = new Map(current.map((kv) => [kv.key, kv]))
    for (const { after, before } of later.toReversed()) {
      if (after !== undefined) { for (const { key } of project(after, range, this.#account)) keys.delete(key) }
      if (before !== undefined) { for (const kv of this.#shown(before, range)) keys.set(kv.key, kv) }
    }
    return [...keys.values()]
  }

  /**
   * Charges the work budget in advance for a read that comes after the transaction's write. Once the write is done, the
   * transaction can no longer be rejected.
   *
   * Returns an upper bound on the number of keys. The keys are actually read only if permissions or a legacy claim
   * could cause a rejection.
   */
  reserve(range: KeyRange): number {
    if (range.end === undefined || range.visible !== undefined) return this.findAll(range).length + 1
    return this.#locksFor(range).reduce((count, { taken, waiting }) => count + taken + waiting + 1, 1)
  }

  /** Lifts the work limit. Call it after all remaining reads have been charged with `reserve`. */
  endBudget(): void {
    this.#work = Infinity
  }

  #keysOf(claim: Claim, range: KeyRange): ReadonlyArray<KeyValue> {
    return this.#shown(imageOf(claim), range)
  }

  #shown(image: ClaimImage, range: KeyRange): ReadonlyArray<KeyValue> {
    const kvs = project(image, range, this.#account)
    if (kvs.length > 0 && !isVisible(range, image)) throw new Rejection("hidden", range.start)
    return kvs
  }

  /**
   * Returns the locks that may have keys in the range. These are the locks whose names are in the range, plus the locks
   * whose names sort before the range but whose queue keys (`name/…`) may fall inside it.
   */
  #locksFor({ end, start }: KeyRange): ReadonlyArray<Lock> {
    const locks: Array<Lock> = []
    const add = (lock: Lock): void => {
      this.#spend(this.#lockCost + costs.claim * (lock.taken + lock.waiting))
      locks.push(lock)
    }
    for (let at = 1; at < start.length; at++) {
      if (start[at]! > "/") continue
      this.#spend(costs.lookup)
      const lock = this.#state.locks.get(start.slice(0, at) as LockName)
      if (lock !== undefined) add(lock)
    }
    for (const lock of this.#state.lockOrder.from(start)) {
      if (end !== "" && compareUtf8(lock.name, end!) >= 0) break
      add(lock)
    }
    return locks
  }

  #spend(work: number): void {
    if ((this.#work -= work) < 0) throw new Rejection("too-large")
  }
}

/**
 * Whether this claim was created by release 5a4fc2e, for the lease that the requested key names. That release stored no
 * etcd key with its claims (see `ports/etcd/UnstoredKeys.ts`).
 */
const isLegacyClaim = ({ key, owner, phase, session }: Claim, range: KeyRange): boolean =>
  session.hash === range.session && key?.name === undefined && phase !== "delayed" && owner.startsWith("lease ")
