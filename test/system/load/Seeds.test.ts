/**
 * `npm run check -- load [--seeds N] [--from S]` checks the properties of admission control (`test/sim/load`) on one
 * core. Each violation prints its scenario, and `--from S --seeds 1` repeats it.
 */
import { assert, it } from "@effect/vitest"
import { Array as Arr, Console, Effect } from "effect"
import { drawScenario } from "../../sim/load/LoadScenario.ts"
import { violationsOf } from "../../sim/load/Properties.ts"
import { toleratedAmong } from "../../sim/load/ViolationRate.ts"
import * as Options from "../Options.ts"

const from = Options.integer("from", 1, 0)
const seeds = Arr.makeBy(Options.integer("seeds", 500), (at) => from + at)

const withStatisticalViolation: Array<number> = []

it.live.each(seeds)("Seed %d loses no lock, and drains its backlog", (seed) =>
  Effect.gen(function*() {
    const scenario = drawScenario(seed)
    const { bugs, statistical } = yield* violationsOf(scenario)
    assert.deepStrictEqual(bugs, [], JSON.stringify(scenario))
    if (statistical.length === 0) return
    withStatisticalViolation.push(seed)
    yield* Console.log(`Seed ${seed}: ${statistical.join("; ")}. ${JSON.stringify(scenario)}`)
  }), 120_000)

it("The seeds that violate a statistical property do not exceed the stated rate", () => {
  assert.isAtMost(withStatisticalViolation.length, toleratedAmong(seeds.length), withStatisticalViolation.join(", "))
})
