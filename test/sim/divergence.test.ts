/**
 * Runs the divergence harness with a few seeds. Use `npm run sim -- --harness divergence --seeds N` for more.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { draw } from "../../src/sim/Scenario.ts"
import { simulateDivergence } from "./divergence/DivergenceSimulation.ts"

const seeds = { "a busy leader": 1, "a busy follower": 2, "an idle leader": 3, "an idle follower": 6 }

describe("A simulated cluster with one diverged node", () => {
  for (const [subject, seed] of Object.entries(seeds)) {
    it.live(`repairs ${subject}, and keeps every lock`, () =>
      Effect.gen(function*() {
        const { grants } = yield* simulateDivergence(draw(seed))
        assert.strictEqual(grants > 0, subject.includes("busy"))
      }), 300_000)
  }
})
