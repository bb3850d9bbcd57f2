/**
 * The window over which event loop lag is measured, regardless of how often it is read.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as RuntimeMetrics from "../../../src/cli/daemon/RuntimeMetrics.ts"

/** Fake histograms that all record the lag passed to `late`. */
const makeClock = () => {
  const all: Array<{ max: number }> = []
  const start = (): RuntimeMetrics.Delays => {
    const delays = { max: 0, percentile: () => delays.max, reset: () => void (delays.max = 0) }
    all.push(delays)
    return delays
  }
  const late = (seconds: number) => {
    for (const delays of all) delays.max = Math.max(delays.max, (seconds + 0.05) * 1e9)
  }
  return { start, late }
}

describe("A peak in event loop lag", () => {
  it.effect("a peak in event loop lag is reported to all readers for one to two minutes", () =>
    Effect.gen(function*() {
      const { late, start } = makeClock()
      const read = yield* RuntimeMetrics.watchLag(start)
      for (const seconds of [0, 30, 59]) {
        yield* TestClock.adjust(`${seconds} seconds`)
        late(3)
        assert.closeTo(read().max, 3, 1e-6)
        assert.deepStrictEqual(read(), read())
        yield* TestClock.adjust("59 seconds")
        assert.closeTo(read().max, 3, 1e-6)
        yield* TestClock.adjust("61 seconds")
        assert.strictEqual(read().max, 0)
      }
    }))
})
