/**
 * Explores the Raft core within small bounds. `npm run check -- explorer` uses the full bounds.
 */
import { assert, describe, it } from "@effect/vitest"
import { explore, scenarios } from "./explorer/Scenarios.ts"

describe("The Raft core", () => {
  it.each(Object.entries(scenarios))("violates no invariant in any order of events around %s", (_, scenario) => {
    const { missedGoals, states } = explore(scenario, scenario.small)
    assert.deepStrictEqual(missedGoals, [])
    assert.isAbove(states, 500)
  })
})

describe("The explorer", () => {
  it("reports the goals that the step limit excludes, or that only the preparation has reached", () => {
    const scenario = scenarios["a complete rejoin"]
    const goals = ["new disk admitted", "new disk promoted", "new leader commits"] as const
    assert.deepStrictEqual(explore(scenario, { ...scenario.small, goals, stepsMax: 4 }).missedGoals, goals.slice(1))
  })

  it("prints the shortest trace to a second bootstrap after all disks are lost", () => {
    const { prepare: bootstrap, small, voters } = scenarios["a replaced disk"]
    const prepare: typeof bootstrap = (cluster) => {
      bootstrap(cluster)
      for (const to of voters) cluster.apply({ _tag: "LoseDisk", to })
      cluster.settle(...voters)
    }
    const events = [{ _tag: "ElectionTimeout", to: voters[0]! } as const]
    const within = (stepsMax: number) => () => explore({ prepare, voters }, { ...small, events, stepsMax })
    assert.doesNotThrow(within(8))
    assert.throws(within(Infinity), /^election safety: .*\n1\. a: ElectionTimeout\n[^]*\n9\. a: Vote from .*$/)
  })
})
