/**
 * Collects the lock metrics by account and name prefix. The metrics are computed from the lock table during a scrape,
 * and add nothing to the cost of an acquire. Labels never contain lock names, because the `see` permission does not
 * allow reading them.
 */
import { Effect } from "effect"
import { anonymous } from "../../access/AccessState.ts"
import type { LockName } from "../../lock/Identifiers.ts"
import type { LockSummary } from "../../lock/LockSummaryForMetrics.ts"
import type { Exposition } from "./Exposition.ts"

/**
 * The metrics of a group of locks. Locks are grouped by the account of their oldest holder, and by the longest
 * configured prefix that matches their name.
 */
export interface LockGroup {
  readonly account: string
  /** The group's lock name prefix. Empty if no configured prefix matches. */
  readonly prefix: string
  holders: number
  waiters: number
  holdMs: number
  waitMs: number
  /** The longest hold among the locks that have waiters. */
  contendedHoldMs: number
}

/**
 * The maximum number of lock groups in the metrics, which bounds label cardinality. Further groups are combined under a
 * name that no real account can have.
 */
export const groupsMax = 100
export const otherAccounts = "(other)"

/** The prefixes of the groups in the order in which they are matched: longest first, ending with the empty prefix. */
export const matchOrderOf = (prefixes: ReadonlyArray<string>): ReadonlyArray<string> =>
  [...new Set([...prefixes, ""])].toSorted((left, right) => right.length - left.length)

/** Reads the lock table in chunks, and yields to other work between chunks. */
export const groupLocks = Effect.fnUntraced(function*(
  summariesAfter: (name: LockName | undefined) => ReadonlyArray<LockSummary>,
  prefixes: ReadonlyArray<string>
): Effect.fn.Return<ReadonlyArray<LockGroup>> {
  const buckets = matchOrderOf(prefixes).map((prefix) => ({ prefix, byAccount: new Map<string, LockGroup>() }))
  for (let chunk = summariesAfter(undefined); chunk.length > 0; chunk = summariesAfter(chunk.at(-1)!.name)) {
    for (const lock of chunk) {
      const { account = anonymous, name } = lock
      const { byAccount, prefix } = buckets.find((bucket) => name.startsWith(bucket.prefix))!
      const group = byAccount.get(account) ?? emptyGroup(account, prefix)
      byAccount.set(account, add(group, lock, lock.waiters > 0 ? lock.holdMs : 0))
    }
    yield* Effect.yieldNow
  }
  return limit(buckets.flatMap(({ byAccount }) => [...byAccount.values()]))
})

const emptyGroup = (account: string, prefix: string): LockGroup => ({
  account,
  prefix,
  holders: 0,
  waiters: 0,
  holdMs: 0,
  waitMs: 0,
  contendedHoldMs: 0
})

const add = (group: LockGroup, part: LockSummary | LockGroup, contendedHoldMs: number): LockGroup => {
  group.holders += part.holders
  group.waiters += part.waiters
  group.holdMs = Math.max(group.holdMs, part.holdMs)
  group.waitMs = Math.max(group.waitMs, part.waitMs)
  group.contendedHoldMs = Math.max(group.contendedHoldMs, contendedHoldMs)
  return group
}

/**
 * Limits the number of lock groups, and combines the rest into one. Groups are ranked by their longest contended hold,
 * and then by their number of holders. A stuck lock therefore keeps its own labels.
 */
const limit = (groups: ReadonlyArray<LockGroup>): ReadonlyArray<LockGroup> => {
  if (groups.length <= groupsMax) return groups
  const ranked = groups.toSorted((a, b) => b.contendedHoldMs - a.contendedHoldMs || b.holders - a.holders)
  const other = emptyGroup(otherAccounts, "")
  for (const group of ranked.slice(groupsMax)) add(other, group, group.contendedHoldMs)
  return [...ranked.slice(0, groupsMax), other]
}

export const collectLockGroups = (to: Exposition, groups: ReadonlyArray<LockGroup>): void => {
  const longest = (field: "holdMs" | "waitMs") => Math.max(0, ...groups.map((group) => group[field])) / 1000
  to.gauge("lock_longest_hold_seconds", "Age of the oldest current grant.", longest("holdMs"))
  to.gauge("lock_longest_wait_seconds", "Age of the oldest current wait.", longest("waitMs"))
  for (const { account, contendedHoldMs, holdMs, holders, prefix, waitMs, waiters } of groups) {
    const labels = { account, prefix }
    to.gauge(
      "lock_group_held",
      "Current grants, by the account of the lock's oldest holder and by name prefix.",
      holders,
      labels
    )
    to.gauge(
      "lock_group_waiters",
      "Waiting acquires, by the account of the lock's oldest holder and by name prefix.",
      waiters,
      labels
    )
    to.gauge(
      "lock_group_longest_hold_seconds",
      "Age of the oldest grant, by the account of the lock's oldest holder and by name prefix.",
      holdMs / 1000,
      labels
    )
    to.gauge(
      "lock_group_longest_wait_seconds",
      "Age of the oldest wait, by the account of the lock's oldest holder and by name prefix.",
      waitMs / 1000,
      labels
    )
    to.gauge(
      "lock_group_longest_contended_hold_seconds",
      "Age of the oldest grant of a lock with waiters, by the account of the lock's oldest holder and by name prefix.",
      contendedHoldMs / 1000,
      labels
    )
  }
}
