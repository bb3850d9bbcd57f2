/**
 * `npm run check -- explorer` explores the Raft core within the full bounds, and prints the number of states.
 */
import { assert, it } from "@effect/vitest"
import { explore, scenarios } from "../../sim/explorer/Scenarios.ts"

for (const [name, scenario] of Object.entries(scenarios)) {
  for (const [at, bounds] of scenario.full.entries()) {
    it(`The Raft core violates no invariant in any order of events around ${name} (search ${at + 1})`, () => {
      const { isComplete, missedGoals, states, steps } = explore(scenario, bounds)
      console.log(`${states} states in ${isComplete ? "all traces" : `traces of up to ${steps} steps`}`)
      assert.deepStrictEqual(missedGoals, [])
      assert.isAbove(states, 10_000)
    })
  }
}
