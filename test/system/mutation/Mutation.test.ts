/**
 * `npm run check -- mutation [--area NAME]… [--seed N] [--sample N]` runs the unit tests of each area against a sample
 * of generated mutants. No mutant of the fixed sample may survive. `--seed` selects another sample and only reports its
 * score, which varies by chance.
 *
 * A mutant is a small generated change, such as an inverted condition or a removed call. The tests must pass without
 * one. A mutant is detected if a test fails or times out (`Area.ts`), and survives if no test reaches it. A mutant that
 * does not compile is not counted.
 *
 * `TypeScript.ts`, `Go.ts`, `Python.ts` and `Java.ts` define the areas, and install their tools on first use. A
 * TypeScript area takes up to three minutes. The others take several minutes each, and need their language's toolchain.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { has } from "../../support/Prerequisite.ts"
import * as Options from "../Options.ts"
import type { Area } from "./Area.ts"
import { go } from "./Go.ts"
import { java } from "./Java.ts"
import { python } from "./Python.ts"
import { testSample } from "./Sample.ts"
import { typeScript } from "./TypeScript.ts"

const areas: ReadonlyArray<Area> = [
  ...typeScript,
  go,
  python,
  java
]

const selected = Options.someOf("area", areas.map(({ name }) => name))
const [seed, size] = [Options.integer("seed", 1, 0), Options.integer("sample", 10)]
const isFixed = !Options.isSet("seed")

for (const area of areas.filter(({ name }) => selected.includes(name))) {
  it.live.runIf(has(...area.needs))(
    `The tests of the area ${area.name} ${
      isFixed ? "detect every mutant of the fixed" : "are scored on a random"
    } sample`,
    () =>
      Effect.gen(function*() {
        const { detected, equivalent, generated, invalid, outdated, survived } = yield* testSample(area, seed, size)
        process.stdout.write(
          `${area.name}, seed ${seed}: ${detected} of ${detected + survived} detected ` +
            `(${generated} generated; ${equivalent} equivalent and ${invalid} invalid mutants skipped)\n`
        )
        assert.deepStrictEqual(outdated, [], "each listed equivalent must match exactly one mutant")
        const replay = `npm run check -- mutation --area ${area.name} --sample ${size}`
        assert.isAbove(detected, 0, "no mutant was detected")
        if (isFixed) assert.strictEqual(survived, 0, `a mutant survived. To replay: ${replay}`)
      }),
    4 * 3_600_000
  )
}
