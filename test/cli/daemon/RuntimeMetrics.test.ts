/**
 * The period over which the lag of the event loop is measured, however often it is read.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as EventLoopLag from "../../../src/cli/daemon/RuntimeMetrics.ts"

/** Histograms that all measure what `late` says. */
const makeClock = () => {
  const all: Array<{ max: number }> = []
  const start = (): EventLoopLag.Delays => {
    const delays = { max: 0, percentile: () => delays.max, reset: () => void (delays.max = 0) }
    all.push(delays)
    return delays
  }
  const late = (seconds: number) => {
    for (const delays of all) delays.max = Math.max(delays.max, (seconds + 0.05) * 1e9)
  }
  return { start, late }
}

describe("A peak of the event loop", () => {
  it.effect("is reported at once, to all readers, for at least one and at most two minutes", () =>
    Effect.gen(function*() {
      const { late, start } = makeClock()
      const read = yield* EventLoopLag.watch(start)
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
