/**
 * Tests nearest-rank percentiles and text histograms.
 */
import { assert, describe, it } from "@effect/vitest"
import { distribution, histogram } from "./Distribution.ts"

const to100 = Array.from({ length: 100 }, (_, at) => 100 - at)

describe("a distribution", () => {
  it("percentiles use nearest ranks, so the p99 of 100 values is the second largest", () =>
    assert.deepStrictEqual(distribution(to100), { count: 100, min: 1, p50: 50, p90: 90, p99: 99, p999: 100, max: 100 }))

  it("the p99 of a small sample is its maximum", () =>
    assert.deepStrictEqual(distribution([7, 3, 5]), { count: 3, min: 3, p50: 5, p90: 7, p99: 7, p999: 7, max: 7 }))

  it("the p99 of an empty sample is NaN, so it cannot pass a threshold", () => {
    const none = distribution([])
    assert.isNaN(none.p99)
    assert.isFalse(none.p99 <= 150)
  })
})

describe("a histogram", () => {
  it("a histogram puts a value on a bound into the upper bucket, and omits trailing empty buckets", () => {
    const rows = histogram([1, 10, 19, 20], [10, 20, 30, 40])
    assert.deepStrictEqual(rows.map((row) => /ms\s+(\d+)/.exec(row)?.[1]), ["1", "2", "1"])
  })

  it("a histogram has an overflow bucket for values above all bounds", () =>
    assert.match(histogram([5, 999], [10]).at(-1) ?? "", /10 ms or more +1 #/))
})
