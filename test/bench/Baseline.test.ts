/**
 * Tests how the cost benchmark compares its figures with the baseline and updates it.
 */
import { assert, describe, it } from "@effect/vitest"
import { platform, regressions, updated } from "../../bench/cost/Baseline.ts"

const baseline = { platform, figures: { leader: 1_000, client: 2_000 } }

describe("the cost baseline", () => {
  it("reports a figure that is more than 10% higher as a regression", () => {
    assert.deepStrictEqual(regressions(baseline, { leader: 1_101, client: 2_199 }), ["leader"])
  })

  it("accepts an improvement of any size", () => {
    assert.deepStrictEqual(regressions(baseline, { leader: 1 }), [])
  })

  it("reports a figure that is not in the baseline, or is not a number", () => {
    assert.deepStrictEqual(regressions(baseline, { follower: 1, leader: Number.NaN }), ["follower", "leader"])
  })

  it("keeps the figures that an update does not measure, unless they are from another platform", () => {
    assert.deepStrictEqual(updated(baseline, { leader: 5 }).figures, { leader: 5, client: 2_000 })
    assert.deepStrictEqual(updated({ ...baseline, platform: "other" }, { leader: 5 }).figures, { leader: 5 })
  })
})
