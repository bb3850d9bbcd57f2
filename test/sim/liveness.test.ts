/**
 * Runs a few seeds of the liveness mode. Use `npm run sim -- --harness core-liveness` or `node-liveness` for more.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { drawScenario, run } from "./Harness.ts"
import { range } from "./liveness/LivenessScenario.ts"

it.effect.each(
  [
    {
      harness: "core-liveness",
      seeds: 70,
      goals: ["failovers", "recoveries", "keptLeaders", "transfers", "promotions"]
    },
    { harness: "node-liveness", seeds: 3, goals: ["recoveries", "transfers", "promotions"] }
  ] as const
)(
  "$harness: a healthy majority makes progress under lasting faults ($seeds seeds)",
  ({ goals, harness, seeds }) =>
    Effect.gen(function*() {
      const reports = yield* Effect.forEach(
        range(seeds),
        (at) => Effect.promise(() => run(drawScenario(harness, at + 1)))
      )
      for (const goal of goals) {
        assert.isTrue(reports.some(({ counts }) => counts[goal]! > 0), goal)
      }
    }),
  600_000
)
