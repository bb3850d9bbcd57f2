/** Which missed targets do not prevent a release. */
import { assert, it } from "@effect/vitest"
import { classify } from "../../../bench/all/AcceptedMisses.ts"

const memory = (megabytes: number) => `\`holdfast run NAME -- true\` needs ${megabytes} MB, not 80`

it("a listed miss is accepted with its reason, up to its bound", () => {
  const { accepted, misses } = classify("start", [memory(83.9), memory(86.1)])
  assert.deepStrictEqual(misses, [memory(86.1)])
  assert.hasAllKeys(accepted, [memory(83.9)])
  assert.include(accepted[memory(83.9)], "Node 26")
})

it("a miss that is not listed for its part is not accepted", () => {
  const misses = [memory(83.9), "no call fails"]
  assert.deepStrictEqual(classify("ordinary", misses), { misses, accepted: {} })
})
