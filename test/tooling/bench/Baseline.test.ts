/**
 * Tests how the cost benchmark compares its figures with the baseline and updates it.
 */
import { assert, describe, it } from "@effect/vitest"
import { type Baseline, platform, read, referencesOf, regressions, updated } from "../../../bench/cost/Baseline.ts"
import { has } from "../../support/Prerequisite.ts"
import { outputSync } from "../../support/Process.ts"
import { previous, previousRelease } from "../../support/Release.ts"

const baseline: Baseline = { platform, figures: { leader: 1_000, client: 2_000 }, rises: [] }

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

  it("an update records improvements and new figures, and keeps unmeasured ones", () => {
    assert.deepStrictEqual(updated(baseline, { leader: 5, follower: 7 }), {
      ...baseline,
      figures: { leader: 5, client: 2_000, follower: 7 }
    })
  })

  it("two rises of 7% are a regression, although the first was recorded", () => {
    assert.deepStrictEqual(regressions(updated(baseline, { leader: 1_070 }), { leader: 1_145 }), ["leader"])
  })

  it("an update without a reason raises nothing, even on another platform", () => {
    assert.deepStrictEqual(updated({ ...baseline, platform: "other" }, { leader: 5_000 }), baseline)
  })

  it("a reason raises only the figures that are over 5% worse, and keeps their best values", () => {
    const raised = updated(baseline, { leader: 1_200, client: 2_100 }, "A thread")
    assert.deepStrictEqual(raised, { ...baseline, rises: [{ reason: "A thread", figures: { leader: 1_200 } }] })
    assert.isEmpty(regressions(raised, { leader: 1_319 }))
    assert.deepStrictEqual(regressions(raised, { leader: 1_321 }), ["leader"])
  })

  it.each([
    [1_600, 1_500, ["A thread", "A check"]],
    [1_300, 1_300, ["A thread", "A check"]],
    [1_100, 1_100, ["A thread"]],
    [900, 900, []]
  ])("after rises to 1,200 and 1,500, a count of %i leaves the reference %i and the reasons %j", (leader, ...left) => {
    const raised = updated(updated(baseline, { leader: 1_200 }, "A thread"), { leader: 1_500 }, "A check")
    const after = updated(raised, { leader })
    assert.deepStrictEqual([referencesOf(after)["leader"], after.rises.map(({ reason }) => reason)], left)
  })

  it.runIf(has(previousRelease))("no best value in baseline.json is above that of the previous release", () => {
    const released: Baseline = JSON.parse(outputSync("git", ["show", `${previous.commit}:bench/cost/baseline.json`]))
    assert.isEmpty(Object.entries(read().figures).filter(([name, best]) => best > (released.figures[name] ?? best)))
  })
})
