/**
 * `npm run test:mutants [-- WORD]` injects each bug of the catalog, or those with the word in their name or file. The
 * simulator must detect each within two minutes, or ten if it needs complete nodes.
 *
 * The detecting seed must pass without the bug. A few bugs need conditions so rare that a unit test detects them
 * instead. `npm test` injects two of the bugs, and checks that every entry of `test/sim/mutants/catalogue` still
 * matches the source.
 */
import { assert, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { availableParallelism } from "node:os"
import { mutants } from "../../sim/mutants/catalogue/all.ts"
import { runMutant } from "../../sim/mutants/runner.ts"

vi.setConfig({ maxConcurrency: Math.min(availableParallelism(), 2) })

for (const mutant of mutants) {
  it.concurrent(`${mutant.name} (${mutant.file})`, async () => {
    const found = await Effect.runPromise(runMutant(mutant, mutant.drive === "node" ? 600_000 : 120_000))
    assert(found, `the bug was not detected. To replay: npm run test:mutants -- ${JSON.stringify(mutant.name)}`)
    console.log(`seed ${found.seed}: ${found.message.split("\n")[0]}`)
  })
}
