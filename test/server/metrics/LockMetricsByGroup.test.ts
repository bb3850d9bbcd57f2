/** The lock metrics by account and prefix, computed from a real lock table. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Exposition } from "../../../src/server/metrics/Exposition.ts"
import { collectLockGroups, groupLocks, groupsMax } from "../../../src/server/metrics/LockMetricsByGroup.ts"
import { acquireImplicit, tick } from "../../lock/support/commands.ts"
import { Story } from "../../lock/support/Story.ts"

let count = 0

/** An acquire in a new session of this account, which waits if the lock is held. */
const acquire = (account: string | undefined, lock: string, { ttlMs = 1_000_000, ...options }: Options = {}) =>
  acquireImplicit(`request ${++count}`, `session ${count}`, {
    lock,
    waitMs: 1_000_000,
    implicitSession: { ttlMs, label: "", ...account !== undefined && { account } },
    ...options
  })

interface Options {
  readonly ttlMs?: number
  readonly permits?: number
  readonly lockDelayMs?: number
}

const groupsOf = ({ table }: Story, prefixes: ReadonlyArray<string> = []) =>
  groupLocks((after) => table.summaries(after, table.time), prefixes)

const metricsOf = (story: Story, prefixes: ReadonlyArray<string> = []) =>
  Effect.map(groupsOf(story, prefixes), (groups) => {
    const exposition = new Exposition()
    collectLockGroups(exposition, groups)
    return exposition.text.split("\n").filter((line) => line.startsWith("holdfast_"))
  })

describe("Lock groups", () => {
  it.effect("an empty table reports a longest hold and wait of 0, and no groups", () =>
    Effect.gen(function*() {
      const expected = ["holdfast_lock_longest_hold_seconds 0", "holdfast_lock_longest_wait_seconds 0"]
      assert.deepStrictEqual(yield* metricsOf(new Story()), expected)
    }))

  it.effect("waiters count toward the holder's account, and an uncontended hold is not reported as contended", () =>
    Effect.gen(function*() {
      const story = new Story()
      story.at(0, acquire("billing", "billing/idle"))
      story.at(2000, acquire("billing", "billing/stuck"))
      story.at(3000, acquire("reports", "billing/stuck"))
      story.at(9000, acquire("reports", "billing/stuck"))
      const labels = `{account="billing",prefix="billing/"}`
      assert.deepStrictEqual(yield* metricsOf(story, ["billing/"]), [
        "holdfast_lock_longest_hold_seconds 9",
        "holdfast_lock_longest_wait_seconds 6",
        `holdfast_lock_group_held${labels} 2`,
        `holdfast_lock_group_waiters${labels} 2`,
        `holdfast_lock_group_longest_hold_seconds${labels} 9`,
        `holdfast_lock_group_longest_wait_seconds${labels} 6`,
        `holdfast_lock_group_longest_contended_hold_seconds${labels} 7`
      ])
    }))

  it.effect("a lock belongs to its longest configured prefix, and to anonymous if its holder has no account", () =>
    Effect.gen(function*() {
      const story = new Story()
      story.at(0, ...["a/1", "a/b/1", "a/b/2", "c"].map((lock) => acquire(undefined, lock)))
      const groups = yield* groupsOf(story, ["a/", "a/b/", "a/", "unused/"])
      assert.deepStrictEqual(groups.map(({ account, holders, prefix }) => [account, prefix, holders]), [
        ["anonymous", "a/b/", 2],
        ["anonymous", "a/", 1],
        ["anonymous", "", 1]
      ])
    }))

  it.effect("a grant in its lock-delay is not a holder", () =>
    Effect.gen(function*() {
      const story = new Story()
      story.at(0, acquire("crashed", "l", { permits: 2, ttlMs: 1000, lockDelayMs: 60_000 }))
      story.at(500, acquire("alive", "l", { permits: 2 }))
      story.at(2000, tick)
      const [group, ...others] = yield* groupsOf(story)
      assert.deepInclude(group, { account: "alive", holders: 1, holdMs: 1500 })
      assert.isEmpty(others)
    }))

  it.effect("a table of several chunks counts each lock once", () =>
    Effect.gen(function*() {
      const story = new Story()
      story.at(0, ...Array.from({ length: 4500 }, (_, index) => acquire("a", `lock ${index}`)))
      assert.isBelow(story.table.summaries(undefined, 0).length, 4500)
      assert.deepStrictEqual((yield* groupsOf(story)).map(({ holders }) => holders), [4500])
    }))

  it.effect("groups beyond the limit are merged, and a group with a stuck lock keeps its labels", () =>
    Effect.gen(function*() {
      const story = new Story()
      const accounts = Array.from({ length: groupsMax + 20 }, (_, index) => `team-${index}`)
      story.at(
        0,
        ...accounts.flatMap((account) => [acquire(account, `${account}/1`), acquire(account, `${account}/2`)])
      )
      story.at(1000, acquire("stuck", "z"), acquire("waiting", "z"))
      story.at(5000, tick)
      const groups = yield* groupsOf(story)
      assert.lengthOf(groups, groupsMax + 1)
      assert.deepInclude(groups[0], { account: "stuck", contendedHoldMs: 4000 })
      assert.deepInclude(groups.at(-1), { account: "(other)", holders: 2 * 21, holdMs: 5000 })
    }))
})
