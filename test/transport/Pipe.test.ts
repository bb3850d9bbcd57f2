/**
 * An in-memory pipe, on a clock that advances only when a fiber sleeps.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Duration, Effect } from "effect"
import { Pipe } from "../../src/transport/MemoryNetwork.ts"

/** A fake clock that throws after ten sleeps, to catch a reader that sleeps in an endless loop. */
const makeClock = Effect.map(Clock.Clock, (clock) => {
  const time = { millis: 0 }
  let sleeps = 0
  const sleep = (duration: Duration.Duration) =>
    Effect.sync(() => {
      if (++sleeps > 10) throw new Error("the reader sleeps in an endless loop")
      time.millis += Duration.toMillis(duration)
    })
  return { time, clock: { ...clock, currentTimeMillisUnsafe: () => time.millis, sleep } }
})

describe("Pipe", () => {
  it.effect("a Pipe delivers a chunk after its delay, at any fractional clock reading", () =>
    Effect.gen(function*() {
      for (let part = 0; part < 1000; part++) {
        const { clock, time } = yield* makeClock
        const pipe = new Pipe({ held: false, delayMillis: 17 }, clock)
        time.millis = 123 + part / 997
        pipe.push(new Uint8Array([1]))
        time.millis += part / 499
        assert.deepStrictEqual(yield* pipe.pull(), [new Uint8Array([1])])
      }
    }))
})
