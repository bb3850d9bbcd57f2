/**
 * A connection in memory, by a clock that is moved only by those who sleep.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Duration, Effect } from "effect"
import { Pipe } from "../../../src/node/transport/Network.ts"

/** Ends a reader that sleeps without end. */
const makeClock = Effect.map(Clock.Clock, (clock) => {
  const time = { millis: 0 }
  let sleeps = 0
  const sleep = (duration: Duration.Duration) =>
    Effect.sync(() => {
      if (++sleeps > 10) throw new Error("sleeps for nothing, again and again")
      time.millis += Duration.toMillis(duration)
    })
  return { time, clock: { ...clock, currentTimeMillisUnsafe: () => time.millis, sleep } }
})

describe("Bytes that are under way", () => {
  it.effect("arrive after their delay, whatever part of a millisecond the clock shows", () =>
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
