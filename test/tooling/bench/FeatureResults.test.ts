/** Tests the check of the tokens that the operations of `bench -- features` observe. */
import { assert, it } from "@effect/vitest"
import { type FeatureName, features, isCorrect, type Observation } from "../../../bench/features/Features.ts"

const cases: ReadonlyArray<[FeatureName, string, ReadonlyArray<Observation>, boolean]> = [
  ["lock", "tokens that increase for each lock", [[0, 8], [1, 7], [0, 9]], true],
  ["lock", "a repeated token", [[0, 8], [1, 7], [0, 8]], false],
  ["lock", "a worker without an operation", [[0, 7], [0, 8]], false],
  ["lock", "a failed check, which observes 0", [[0, 0], [1, 7]], false],
  ["contended", "tokens that increase", [[0, 7], [1, 8]], true],
  ["contended", "a token below that of the previous holder", [[0, 8], [1, 7]], false],
  ["shared", "distinct tokens in any order", [[0, 8], [1, 7]], true],
  ["shared", "two readers with one token", [[0, 7], [1, 7]], false],
  ["get", "the token of each holder", [[0, 1], [1, 2], [0, 1]], true],
  ["get", "the token of another lock", [[0, 1], [1, 1]], false]
]

it.each(cases)("%s: the check of %s has the expected result", (name, _, observations, expected) => {
  const feature = features[name]
  const targets = [1, 2].map((lock) => ({
    name: "isContended" in feature ? "one" : `${lock}`,
    value: "",
    token: feature.tokens === "held" ? lock : 0
  }))
  assert.strictEqual(isCorrect(feature, targets, observations), expected)
})
