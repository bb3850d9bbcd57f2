/**
 * Tests the simulator itself by checking that it detects two injected bugs. `npm run test:mutants` injects all of them.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { mutants } from "./mutants/catalogue/all.ts"
import { mutatedFile } from "./mutants/Mutant.ts"
import { runMutant } from "./mutants/runner.ts"

const some = [
  "a vote is not persisted",
  "a read does not wait for the opening entry"
]

describe("Injected bugs", () => {
  it.each(some)("the simulator detects the injected bug: %s", { timeout: 300_000 }, async (name) => {
    const mutant = mutants.find((one) => one.name === name)
    assert.isDefined(mutant)
    assert.isNotNull(await Effect.runPromise(runMutant(mutant, 240_000)), "no seed detects the bug")
  })
})

describe("A mutant", () => {
  it.each(mutants)("the mutant applies to the current source: $name", (mutant) => {
    assert.notStrictEqual(mutatedFile(mutant), "")
  })

  it("a mutant is rejected if its text does not occur in its file", () => {
    const nowhere = { name: "nowhere", file: "raft/Quorum.ts", from: "not in there", to: "" }
    assert.throws(() => mutatedFile(nowhere), `mutant "nowhere": its text occurs 0 times in raft/Quorum.ts`)
  })
})
