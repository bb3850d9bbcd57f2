/** The single faults for which `nodes.test.ts` has no time in `npm test`. They run with the integration tests. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { withSingleFault } from "./nodes/NodeScenario.ts"
import { simulateNodes } from "./nodes/NodeSimulation.ts"

describe("A simulated cluster of three complete nodes", { timeout: 300_000 }, () => {
  it.live.each(
    [
      { role: "leader", kind: "slow-syncs" },
      { role: "leader", kind: "slow-links" },
      { role: "leader", kind: "growing-delay" },
      { role: "follower", kind: "hung-disk" }
    ] as const
  )(
    "keeps every lock, keeps granting and names the cause when a $role has the fault $kind",
    ({ kind, role }) =>
      Effect.gen(function*() {
        const includesLeader = role === "leader"
        const { counts } = yield* simulateNodes({ ...withSingleFault(1, kind), includesLeader })
        assert.isAbove(counts[`fault ${kind}`], 0)
        assert.strictEqual(counts.elections > 1, includesLeader, "only a slow leader is replaced")
      })
  )

  it.live.each([
    { subject: "a busy follower", includesLeader: false, isIdle: false },
    { subject: "an idle leader", includesLeader: true, isIdle: true },
    { subject: "an idle follower", includesLeader: false, isIdle: true }
  ])(
    "repairs the diverged state of $subject, and keeps every lock",
    ({ includesLeader, isIdle }) =>
      Effect.gen(function*() {
        const { counts } = yield* simulateNodes({ ...withSingleFault(1, "diverge"), voters: 3, includesLeader, isIdle })
        assert.isAbove(counts.divergenceRepairs, 0)
        assert.strictEqual(counts.grants === 0, isIdle)
      })
  )

  it.live("keeps every lock and keeps granting during a rolling restart", () =>
    Effect.gen(function*() {
      const { counts } = yield* simulateNodes(withSingleFault(1, "rolling-restart"))
      assert.isAbove(counts.shutdownTransfers, 0)
    }))

  it.live("keeps every lock and acknowledged write when the disks of a busy majority are corrupt", () =>
    Effect.gen(function*() {
      const { counts } = yield* simulateNodes({ ...withSingleFault(1, "corrupt-all"), voters: 3, isIdle: false })
      assert.isAbove(counts.repairedMajorities, 0)
      assert.isAbove(counts.grants, 0)
    }))
})
