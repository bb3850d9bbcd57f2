/**
 * Tests leak detection, which must distinguish a trend from a fluctuating heap.
 */
import { assert, describe, it } from "@effect/vitest"
import { growth, judge, least } from "../../bench/chaos/Growth.ts"

const minutes = (count: number, value: (second: number) => number) =>
  Array.from({ length: count * 60 + 1 }, (_, second) => ({ at: second * 1_000, value: value(second) }))

describe("growth", () => {
  it("is the slope of the regression line", () => {
    const { mean, perMinute, span } = growth(minutes(2, (second) => 100 + second / 60))
    assert.approximately(perMinute, 1, 1e-9)
    assert.approximately(mean, 101, 1e-9)
    assert.strictEqual(span, 120_000)
  })

  it("is not detected in a sawtooth", () =>
    assert.strictEqual(judge(growth(minutes(5, (second) => 100 + 30 * (second % 10) / 10))), "flat"))

  it("is detected in a leak", () =>
    assert.strictEqual(judge(growth(minutes(2, (second) => 100 + second / 4))), "rises"))

  it("is tolerated if the value rises by less than a seventh", () =>
    assert.strictEqual(judge(growth(minutes(2, (second) => 200 + second / 5))), "flat"))

  it("is undetermined with less than a minute of samples, or none", () => {
    assert.strictEqual(judge(growth(minutes(1, (second) => second).slice(1))), "too short to tell")
    assert.strictEqual(judge(growth([])), "too short to tell")
  })
})

describe("the minimum per window", () => {
  it("tracks live memory and ignores garbage", () => {
    const points = minutes(1, (second) => 50 + 5 * (second % 10)).slice(0, 60)
    assert.deepStrictEqual(least(points, 15_000).map(({ value }) => value), [50, 50, 50, 50])
  })

  it("omits a window that has barely started", () => {
    const points = minutes(1, (second) => second === 60 ? 95 : 50)
    assert.deepStrictEqual(least(points, 15_000).map(({ value }) => value), [50, 50, 50, 50])
  })

  it("is empty without samples", () => assert.deepStrictEqual(least([], 15_000), []))
})
