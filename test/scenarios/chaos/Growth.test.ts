/**
 * Tests leak detection, which must distinguish a trend from a fluctuating heap.
 */
import { assert, describe, it } from "@effect/vitest"
import { growth, judge, least } from "./Growth.ts"

const minutes = (count: number, value: (second: number) => number) =>
  Array.from({ length: count * 60 + 1 }, (_, second) => ({ at: second * 1_000, value: value(second) }))

describe("growth", () => {
  it("growth per minute is the slope of the regression line", () => {
    const { mean, perMinute, span } = growth(minutes(2, (second) => 100 + second / 60))
    assert.approximately(perMinute, 1, 1e-9)
    assert.approximately(mean, 101, 1e-9)
    assert.strictEqual(span, 120_000)
  })

  it("a sawtooth pattern is not reported as growth", () =>
    assert.strictEqual(judge(growth(minutes(5, (second) => 100 + 30 * (second % 10) / 10))), "flat"))

  it("a steady leak is reported as growth", () =>
    assert.strictEqual(judge(growth(minutes(2, (second) => 100 + second / 4))), "rises"))

  it("a rise of less than a seventh is not reported as growth", () =>
    assert.strictEqual(judge(growth(minutes(2, (second) => 200 + second / 5))), "flat"))

  it("less than a minute of samples is too short to detect growth", () => {
    assert.strictEqual(judge(growth(minutes(1, (second) => second).slice(1))), "too short to tell")
    assert.strictEqual(judge(growth([])), "too short to tell")
  })
})

describe("the minimum per window", () => {
  it("the minimum per window tracks live memory and ignores garbage", () => {
    const points = minutes(1, (second) => 50 + 5 * (second % 10)).slice(0, 60)
    assert.deepStrictEqual(least(points, 15_000).map(({ value }) => value), [50, 50, 50, 50])
  })

  it("window minimums exclude the last window if it has only just begun", () => {
    const points = minutes(1, (second) => second === 60 ? 95 : 50)
    assert.deepStrictEqual(least(points, 15_000).map(({ value }) => value), [50, 50, 50, 50])
  })

  it("no samples yield no window minimums", () => assert.deepStrictEqual(least([], 15_000), []))
})
