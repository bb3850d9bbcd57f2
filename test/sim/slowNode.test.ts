/**
 * Runs the slow-node harness with a few seeds. Use `npm run sim -- --harness slow-node --seeds N` for more.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { draw } from "../../src/sim/Scenario.ts"
import { simulateSlowNode } from "./slow/SlowNodeSimulation.ts"

const seeds = {
  "the leader's syncs are slow": 1,
  "the leader's syncs hang": 3,
  "a follower's syncs hang": 4,
  "the leader is starved of CPU": 5,
  "the leader's links are slow": 7,
  "the leader's links lose packets": 9
}

describe("A simulated cluster with one slow node", () => {
  for (const [condition, seed] of Object.entries(seeds)) {
    it.live(`keeps every lock, keeps granting and names the cause when ${condition}`, () =>
      Effect.gen(function*() {
        const { elections } = yield* simulateSlowNode(draw(seed))
        assert.strictEqual(elections > 1, condition.startsWith("the leader"), "only a slow leader is replaced")
      }), 300_000)
  }
})
