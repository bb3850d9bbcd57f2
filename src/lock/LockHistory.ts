/**
 * The history of each lock: who held it recently, and how each grant ended.
 *
 * The history is replicated state: it is identical on every node and included in every snapshot. It never affects who
 * holds a lock.
 *
 * Each lock keeps only its latest few grants, and there is also a limit on the total. Above that limit, the histories
 * of the least recently used locks are evicted. The limit is a setting of the leader, replicated through the log.
 */
import { type Created, IntrusiveList } from "../data/IntrusiveList.ts"
import { ShardedMap } from "../data/ShardedMap.ts"
import type { StoredEndReason } from "./EndReason.ts"
import type { FencingToken, LockMode, LockName, Owner } from "./Identifiers.ts"

/** An immutable record of a grant that has ended. */
export interface PastHold {
  readonly token: FencingToken
  readonly label: string
  readonly owner: Owner
  readonly mode: LockMode
  /** The grant time on the leader's wall clock in Unix milliseconds, or 0 if unknown. For display only. */
  readonly grantedWall: number
  readonly endedWall: number
  /** How long the lock was held, measured on the replicated clock. */
  readonly heldMs: number
  readonly reason: StoredEndReason
  /** The client's authenticated account, if any. */
  readonly account?: string
  readonly runKey?: string
  /** Marks a grant whose release completed the run key. */
  readonly completed?: true
}

const none: ReadonlyArray<PastHold> = []

/** The recorded grants of one lock, oldest first. */
export class LockHistoryEntry implements Created<LockHistoryEntry> {
  readonly name: LockName
  readonly order = 0
  holds: ReadonlyArray<PastHold> = none
  /** Whether the `holds` array may be shared, for example with a snapshot. A shared array is copied on write. */
  isShared = true
  older: LockHistoryEntry | undefined = undefined
  newer: LockHistoryEntry | undefined = undefined

  constructor(name: LockName) {
    this.name = name
  }
}

export class LockHistory {
  readonly #byName = new ShardedMap<LockName, LockHistoryEntry>()
  /** The history of each lock, ordered by the end time of its latest grant. */
  readonly #pasts = new IntrusiveList<LockHistoryEntry>()
  #count = 0
  #max = 0

  /** The total number of past grants to keep. 0 until a log entry sets the limit. */
  get max(): number {
    return this.#max
  }

  of(name: LockName): ReadonlyArray<PastHold> {
    return this.#byName.get(name)?.holds ?? none
  }

  add(name: LockName, hold: PastHold): void {
    if (this.#max === 0) return
    const past = this.#byName.get(name) ?? this.#enter(name)
    this.#pasts.remove(past)
    this.#pasts.add(past)
    const holds = withHold(past, hold)
    if (holds.length > perLockMax) holds.shift()
    else this.#count++
    this.#forget()
  }

  keep(max: number): void {
    if (max === this.#max) return
    this.#max = max
    this.#forget()
  }

  /** A point-in-time view of the histories of all locks, least recently used lock first. */
  contents(): Array<Pick<LockHistoryEntry, "name" | "holds">> {
    const contents = []
    for (let past = this.#pasts.first; past !== undefined; past = past.newer) {
      past.isShared = true
      contents.push({ name: past.name, holds: past.holds })
    }
    return contents
  }

  /**
   * Adds one lock's history from a snapshot. Histories must be added in the order in which `contents` returned them.
   * Returns false if the lock already has a history.
   */
  restore(name: LockName, holds: ReadonlyArray<PastHold>): boolean {
    if (this.#byName.get(name) !== undefined) return false
    this.#enter(name).holds = holds
    this.#count += holds.length
    return true
  }

  #enter(name: LockName): LockHistoryEntry {
    const past = new LockHistoryEntry(name)
    this.#byName.add(name, past)
    this.#pasts.add(past)
    return past
  }

  #forget(): void {
    for (let past = this.#pasts.first; past !== undefined && this.#count > this.#max; past = this.#pasts.first) {
      this.#pasts.remove(past)
      this.#byName.delete(past.name)
      this.#count -= past.holds.length
    }
  }
}

/**
 * Appends a grant to a lock's history, and returns the mutable array. The array is copied only if it is shared. On a
 * busy node, a copy for every grant would take one seventh of the time spent in the lock table.
 */
const withHold = (past: LockHistoryEntry, hold: PastHold): Array<PastHold> => {
  // Many locks are used only once, and `push` would reserve space for 17 grants.
  if (past.isShared) past.holds = past.holds.concat([hold])
  else (past.holds as Array<PastHold>).push(hold)
  past.isShared = false
  return past.holds as Array<PastHold>
}

/**
 * The maximum number of past grants kept per lock, so that one very busy lock cannot evict the history of all others.
 */
export const perLockMax = 32
