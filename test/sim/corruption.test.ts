/**
 * Runs the corruption harness with a few seeds. Use `npm run sim -- --harness corruption --seeds N` for more.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { draw } from "../../src/sim/Scenario.ts"
import { simulateCorruption } from "./corruption/CorruptionSimulation.ts"

describe("The corruption harness", () => {
  it.live(
    "corrupt disks of running nodes, including a majority, cost no acknowledged write and no lock",
    () =>
      Effect.gen(function*() {
        const runs = yield* Effect.forEach([1, 2, 3], (seed) => simulateCorruption(draw(seed)))
        for (const name of ["interrupted", "majorities", "replacedDisks"] as const) {
          assert.isTrue(runs.some((counts) => counts[name] > 0), name)
        }
      }),
    120_000
  )
})
