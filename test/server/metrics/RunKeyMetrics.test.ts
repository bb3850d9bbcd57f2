/** The metrics of run keys, computed from a real lock table. */
import { assert, describe, it } from "@effect/vitest"
import { Array, Effect } from "effect"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import { Exposition } from "../../../src/server/metrics/Exposition.ts"
import { groupsMax } from "../../../src/server/metrics/LockMetricsByGroup.ts"
import * as RunKeyMetrics from "../../../src/server/metrics/RunKeyMetrics.ts"
import { acquireImplicit, complete } from "../../lock/support/commands.ts"

/** A table in which one run completed in each second, starting at second 0. */
const tableOf = (runs: ReadonlyArray<readonly [account: string, lock: string]>) => {
  const table = makeLockTable()
  runs.forEach(([account, lock], at) => {
    const options = { lock, runKey: `${at}`, implicitSession: { ttlMs: 1_000, label: "", account } }
    const commands = [acquireImplicit("a", `s${at}`, options), complete("c", `s${at}`, at + 1, { lock })]
    table.apply(at, commands, { wallMillis: 1_000 * at, historyMax: 0 })
  })
  return table
}

const linesOf = (collect: (to: Exposition) => void) => {
  const exposition = new Exposition()
  collect(exposition)
  return exposition.text.split("\n").filter((line) => line.startsWith("holdfast_"))
}

const agesOf = (runs: Parameters<typeof tableOf>[0], prefixes: ReadonlyArray<string>, wallMillis: number) =>
  Effect.map(
    RunKeyMetrics.groupCompletions(tableOf(runs).lastCompletions, prefixes),
    (groups) => linesOf((to) => RunKeyMetrics.collectCompletionGroups(to, groups, wallMillis))
  )

const age = "holdfast_lock_group_last_completion_age_seconds"

describe("The metrics of run keys", () => {
  it.effect("a group reports the age of its newest completion, also beyond the first chunk of locks", () =>
    Effect.gen(function*() {
      const runs = [["app", "z/a"], ["app", "z/a"], ...Array.makeBy(2_500, (at) => ["app", `l${at}`] as const)] as const
      assert.deepStrictEqual(yield* agesOf(runs, ["z/"], 2_510_000), [
        `${age}{account="app",prefix="z/"} 2509`,
        `${age}{account="app",prefix=""} 9`
      ])
    }))

  it.effect("the groups beyond the limit are combined, and report their greatest age", () =>
    Effect.gen(function*() {
      const lines = yield* agesOf(Array.makeBy(groupsMax + 5, (at) => [`a${at}`, `l${at}`]), [], 200_000)
      assert.deepStrictEqual(lines.slice(groupsMax), [`${age}{account="(other)",prefix=""} ${200 - groupsMax}`])
    }))

  it("the memory ratio is 1 when either the share of all run keys or that of one account is used up", () => {
    const ratioOf = (bytes: number, largestAccountBytes: number) =>
      linesOf((to) => RunKeyMetrics.collectRunKeys(to, { count: 1, bytes, largestAccountBytes }, 800)).at(-1)
    assert.deepStrictEqual(
      [ratioOf(200, 10), ratioOf(100, 100), ratioOf(100, 50)],
      [1, 1, 0.5].map((ratio) => `holdfast_run_keys_memory_ratio ${ratio}`)
    )
  })
})
