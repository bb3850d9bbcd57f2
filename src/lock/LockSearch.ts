/**
 * Searches locks by substrings of their names and holders, and returns the top matches in a given order.
 *
 * Each query scans a bounded number of locks and returns a cursor, so a large table does not block the node. The caller
 * yields between queries and merges the results.
 */
import { Schema } from "effect"
import { searchable } from "../data/SearchText.ts"
import { compareUtf8 } from "../data/Utf8Order.ts"
import { noticesForLock } from "./ForceReleaseRules.ts"
import { Count, LockName, Ms } from "./Identifiers.ts"
import type { Lock } from "./Lock.ts"
import { LockOrder } from "./LockOrder.ts"
import { lockView } from "./LockReader.ts"
import { Notice } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import { LockView } from "./LockView.ts"
import { withRenewals } from "./ReplyBuilders.ts"
import { waitingOn, WaitingStep } from "./WaitForChain.ts"

/**
 * The position at which a search resumes. In a scan by name, this is the name of the last lock scanned. In a scan of
 * wait queues, it is the creation number of that lock's first waiter.
 */
const Cursor = Schema.Union([LockName, Count])

export const SearchQuery = {
  /** The scope of the search: lock names, or prefixes ending in `*`. */
  within: Schema.Array(Schema.String),
  /** Lowercase substrings that the lock's name and its holder must contain, apart from accents. */
  contains: Schema.String,
  holder: Schema.String,
  order: LockOrder,
  limit: Count,
  after: Schema.NullOr(Cursor)
}
const Query = Schema.Struct(SearchQuery)
export type SearchQuery = typeof Query.Type

const FoundLock = Schema.Struct({
  ...LockView.fields,
  /** How long the first waiter has waited; absent if the queue is empty. */
  longestWaitMs: Schema.optionalKey(Ms),
  /** The chain of locks that this lock's holder is waiting for, if any (see `waitingOn`). */
  waitingOn: Schema.optionalKey(Schema.Array(WaitingStep)),
  /** The grants that are being force-released; absent if there are none. */
  notices: Schema.optionalKey(Schema.Array(Notice))
})

/** A lock with its sort key. Lower ranks come first, and ties keep their scan order. */
const Ranked = Schema.Struct({ rank: Schema.Union([Schema.Number, Schema.String]), lock: FoundLock })
export type Ranked = typeof Ranked.Type

export const SearchResult = {
  found: Schema.Array(Ranked),
  /** The cursor for the next query; null if the scan is complete. */
  after: Schema.NullOr(Cursor)
}
const Answer = Schema.Struct(SearchResult)
export type SearchResult = typeof Answer.Type

/**
 * Whether the scan visits locks in the requested sort order. If so, a search can stop as soon as it has enough matches.
 */
export const isSorted = (order: LockOrder): boolean => order === "name" || order === "waited"

export const first = <A extends Pick<Ranked, "rank">>(found: ReadonlyArray<A>, limit: number): ReadonlyArray<A> =>
  found.toSorted(({ rank: left }, { rank: right }) => left < right ? -1 : left > right ? 1 : 0).slice(0, limit)

export const search = (state: LockState, query: SearchQuery, now: number): SearchResult => {
  const { limit, order } = query
  const filter = { ...query, contains: searchable(query.contains), holder: searchable(query.holder) }
  const found: Array<Match> = []
  let after: SearchQuery["after"] = null
  let scanned = 0
  const answer = (after: SearchQuery["after"]): SearchResult => ({
    found: first(found, limit).map(({ lock, rank }) => ({ rank, lock: viewOf(state, lock, now) })),
    after
  })
  for (const [cursor, lock] of isQueueOrder(order) ? queues(state, query) : names(state, query)) {
    if (scanned === scanMax || (isSorted(order) && found.length === limit)) return answer(after)
    scanned++
    after = cursor
    if (matches(lock, filter)) found.push({ rank: ranks[order](lock), lock })
  }
  return answer(null)
}

interface Match {
  readonly rank: number | string
  readonly lock: Lock
}

/** The maximum number of locks that one search query scans. Scanning this many takes about a millisecond. */
const scanMax = 4_000

type Candidates = Iterable<readonly [cursor: LockName | number, lock: Lock]>

/** Whether the sort order includes only locks that have waiters. */
const isQueueOrder = (order: LockOrder): boolean => order === "waiting" || order === "waited"

function* queues({ queueHeads }: LockState, { after }: SearchQuery): Candidates {
  for (const { lock, order } of queueHeads.from(typeof after === "number" ? after + 1 : 0)) yield [order, lock]
}

/** Yields the locks in the search's scope, in name order. */
function* names({ lockOrder }: LockState, { after, within }: SearchQuery): Candidates {
  for (const scope of within.toSorted((left, right) => compareUtf8(prefixOf(left), prefixOf(right)))) {
    const [start, isPrefix] = [prefixOf(scope), scope.endsWith("*")]
    const isResumed = typeof after === "string" && compareUtf8(start, after) < 0
    for (const lock of lockOrder.from(isResumed ? after : start)) {
      if (lock.name === after) continue
      if (isPrefix ? !lock.name.startsWith(start) : lock.name !== start) break
      yield [lock.name, lock]
    }
  }
}

const prefixOf = (scope: string): string => scope.endsWith("*") ? scope.slice(0, -1) : scope

const covers = (scope: string, name: string): boolean =>
  scope.endsWith("*") ? name.startsWith(scope.slice(0, -1)) : name === scope

const ranks: Readonly<Record<LockOrder, (lock: Lock) => number | string>> = {
  name: () => 0,
  waited: () => 0,
  waiting: ({ waiting }) => -waiting,
  held: ({ first, taken }) => taken === 0 ? Number.MAX_SAFE_INTEGER : first!.since,
  holder: ({ first, taken }) => taken === 0 ? last : `${first!.session.label}/${first!.owner}`.toLowerCase()
}

/** The sort key for locks without a holder, which places them last. */
const last = "\uffff"

const matches = (lock: Lock, { contains, holder, order, within }: SearchQuery): boolean =>
  (contains === "" || searchable(lock.name).includes(contains)) &&
  (holder === "" || isHeldBy(lock, holder)) &&
  (!isQueueOrder(order) || within.some((scope) => covers(scope, lock.name)))

const isHeldBy = ({ first, firstWaiting }: Lock, part: string): boolean => {
  let scanned = 0
  for (let claim = first; claim !== firstWaiting && scanned < holdersMax; claim = claim!.next) {
    const { owner, phase, session } = claim!
    if (phase === "held" && searchable(`${session.label} / ${owner}`).includes(part)) return true
    scanned++
  }
  return false
}

/** The maximum number of holders that a search examines per lock, because a lock may have very many. */
const holdersMax = 100

const viewOf = (state: LockState, lock: Lock, now: number): Ranked["lock"] => {
  const view = lockView(state, lock, now)
  const steps = waitingOn(state, lock)
  const notices = noticesForLock(lock, now)
  return {
    ...view,
    holders: withRenewals(lock, view.holders, now),
    ...(lock.firstWaiting && { longestWaitMs: Math.max(0, now - lock.firstWaiting.since) }),
    ...(steps.length === 0 ? undefined : { waitingOn: steps }),
    ...(notices.length === 0 ? undefined : { notices })
  }
}
