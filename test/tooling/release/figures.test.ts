/** The figures that a release measures again. */
import { assert, it } from "@effect/vitest"
import { missesIn, partsToMeasure } from "../../../scripts/release/figures.ts"

it.each([
  [{}, []],
  [{ runs: 3, misses: [] }, []],
  [{ commit: "old" }, ["scale"]],
  [{ runs: 2 }, ["scale"]],
  [{ misses: ["no call fails"] }, ["scale"]]
])("with %j stored for one part, a release measures %j", (stored, expected) => {
  const figures = { peers: { commit: "new" }, scale: { commit: "new", ...stored } }
  assert.deepStrictEqual(partsToMeasure(figures, (commit) => commit === "new"), expected)
})

it("only a miss without an accepted reason prevents a release", () => {
  const accepted = { commit: "new", misses: [], acceptedMisses: { "p50: 1.2": "a reason" } }
  assert.deepStrictEqual(missesIn({ peers: accepted, scale: { commit: "new", misses: ["p99: 3"] } }), ["scale: p99: 3"])
})
