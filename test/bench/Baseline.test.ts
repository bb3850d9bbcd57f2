/**
 * Tests the detection of performance regressions against the baseline.
 */
import { assert, describe, it } from "@effect/vitest"
import { baselineOf, compare } from "../../bench/check/Baseline.ts"

const verdict = (what: string, median: number, bound: string) => ({
  what,
  ratio: { median, min: median, max: median },
  bound,
  isMet: false
})

const worse = (rate: number, latency: number) =>
  compare(
    baselineOf("here", [verdict("rate", 0.4, "at least 0.4"), verdict("latency", 2, "at most 1.5")]),
    [verdict("rate", rate, "at least 0.4"), verdict("latency", latency, "at most 1.5"), verdict("new", 9, "at most 1")]
  ).filter(({ isWorse }) => isWorse).map(({ what }) => what)

describe("the baseline comparison", () => {
  it("reports a regression when a rate falls or a latency rises by more than 25%", () => {
    assert.deepStrictEqual(worse(0.31, 2.49), [])
    assert.deepStrictEqual(worse(0.29, 2.49), ["rate"])
    assert.deepStrictEqual(worse(0.31, 2.51), ["latency"])
  })
})
