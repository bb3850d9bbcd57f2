/**
 * Tests how the cost benchmark compares its figures with the baseline and updates it.
 */
import { assert, describe, it } from "@effect/vitest"
import { platform, regressions, updated } from "../../../bench/cost/Baseline.ts"

const baseline = { platform, figures: { leader: 1_000, client: 2_000 } }

describe("the cost baseline", () => {
  it("a figure that is more than 10% above the baseline is a regression", () => {
    assert.deepStrictEqual(regressions(baseline, { leader: 1_101, client: 2_199 }), ["leader"])
  })

  it("an improvement of any size is not a regression", () => {
    assert.deepStrictEqual(regressions(baseline, { leader: 1 }), [])
  })

  it("a figure that is missing from the baseline, or is NaN, is reported as a regression", () => {
    assert.deepStrictEqual(regressions(baseline, { follower: 1, leader: Number.NaN }), ["follower", "leader"])
  })

  it("a baseline update keeps unmeasured figures, unless they are from another platform", () => {
    assert.deepStrictEqual(updated(baseline, { leader: 5 }).figures, { leader: 5, client: 2_000 })
    assert.deepStrictEqual(updated({ ...baseline, platform: "other" }, { leader: 5 }).figures, { leader: 5 })
  })
})
