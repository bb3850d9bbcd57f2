/**
 * `npm run check -- load [--seeds N] [--from S]` checks the properties of admission control (`test/sim/load`) on one
 * core. A failure prints its scenario, and `--from S --seeds 1` repeats it.
 */
import { assert, it } from "@effect/vitest"
import { Array as Arr, Effect } from "effect"
import { drawScenario } from "../../sim/load/LoadScenario.ts"
import { violationsOf } from "../../sim/load/Properties.ts"
import * as Options from "../Options.ts"

const from = Options.integer("from", 1, 0)

it.live.each(Arr.makeBy(Options.integer("seeds", 500), (at) => from + at))(
  "Seed %d has the three properties",
  (seed) => {
    const scenario = drawScenario(seed)
    return Effect.map(violationsOf(scenario), (found) => assert.deepStrictEqual(found, [], JSON.stringify(scenario)))
  },
  120_000
)
