/**
 * Collects the metrics of run keys: the memory of their records, and the last completion in each lock group.
 */
import { Effect } from "effect"
import { anonymous } from "../../access/AccessState.ts"
import type { CompletionUsage } from "../../lock/Completions.ts"
import type { LockName } from "../../lock/Identifiers.ts"
import type { LastCompletion } from "../../lock/LockSummaryForMetrics.ts"
import { shareOfAccount, shareOfRunKeys } from "../../lock/MemoryQuota.ts"
import type { Exposition } from "./Exposition.ts"
import { groupsMax, matchOrderOf, otherAccounts } from "./LockMetricsByGroup.ts"

/** Locks are grouped by the account of their last completion, and by prefix like the locks in use. */
export interface CompletionGroup {
  readonly account: string
  readonly prefix: string
  readonly completedAtMs: number
}

/** Reads the records in chunks, and yields to other work between chunks. */
export const groupCompletions = Effect.fnUntraced(function*(
  completionsAfter: (name: LockName | undefined) => ReadonlyArray<LastCompletion>,
  prefixes: ReadonlyArray<string>
): Effect.fn.Return<ReadonlyArray<CompletionGroup>> {
  const [ordered, groups] = [matchOrderOf(prefixes), new Map<string, CompletionGroup>()]
  for (let chunk = completionsAfter(undefined); chunk.length > 0; chunk = completionsAfter(chunk.at(-1)!.name)) {
    for (const { account = anonymous, completedAtMs, name } of chunk) {
      const prefix = ordered.find((one) => name.startsWith(one))!
      const key = `${account} ${prefix}`
      if (completedAtMs > (groups.get(key)?.completedAtMs ?? -1)) groups.set(key, { account, prefix, completedAtMs })
    }
    yield* Effect.yieldNow
  }
  // The groups whose jobs have stopped for longest keep their labels. The oldest of the others stands for them all.
  const ranked = [...groups.values()].toSorted((left, right) => left.completedAtMs - right.completedAtMs)
  const other = ranked[groupsMax]
  return other === undefined
    ? ranked
    : [...ranked.slice(0, groupsMax), { ...other, account: otherAccounts, prefix: "" }]
})

export const collectCompletionGroups = (
  to: Exposition,
  groups: ReadonlyArray<CompletionGroup>,
  wallMillis: number
): void => {
  for (const { account, completedAtMs, prefix } of groups) {
    to.gauge(
      "lock_group_last_completion_age_seconds",
      "Time since the latest completion of a run key, by the account that completed it and by name prefix.",
      Math.max(0, wallMillis - completedAtMs) / 1000,
      { account, prefix }
    )
  }
}

/** `stateBytesMax` is the memory quota, or null if there is none. */
export const collectRunKeys = (to: Exposition, usage: CompletionUsage, stateBytesMax: number | null): void => {
  to.gauge("run_keys", "Completed run keys that the cluster remembers.", usage.count)
  to.gauge("run_keys_bytes", "Estimated memory used or reserved for the records of run keys.", usage.bytes)
  if (stateBytesMax === null) return
  const share = stateBytesMax * shareOfRunKeys
  to.gauge(
    "run_keys_memory_ratio",
    "Used part of the memory share of run keys, or of the fullest account's share if that is greater.",
    Math.max(usage.bytes, usage.largestAccountBytes / shareOfAccount) / share
  )
}
