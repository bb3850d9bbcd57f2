/**
 * A clock based on the test's global timers. If they are fake, time advances for the locks and for the program
 * together, when the test advances it.
 */
import { Clock, Effect } from "effect"
import * as timers from "node:timers"
import { sleepWith } from "../../client/BackgroundClock.ts"

const real = { setTimeout: timers.setTimeout, now: performance.now }

/** Captures the current global timers, so that later replacements have no effect. */
export const globalTimersClock = (): Clock.Clock => {
  const { clearTimeout, Date, performance, setTimeout } = globalThis
  const { now } = performance
  // Some fake timers replace `setTimeout` and `Date` but not `performance.now`.
  const isHalfFake = setTimeout !== real.setTimeout && now === real.now
  const millis = isHalfFake ? () => Date.now() : () => now.call(performance)
  const monotonicTimeNanosUnsafe = () => BigInt(Math.round(millis() * 1e6))
  const currentTimeMillisUnsafe = () => Date.now()
  const currentTimeNanosUnsafe = () => BigInt(Date.now()) * 1_000_000n
  return {
    currentTimeMillisUnsafe,
    currentTimeMillis: Effect.sync(currentTimeMillisUnsafe),
    currentTimeNanosUnsafe,
    currentTimeNanos: Effect.sync(currentTimeNanosUnsafe),
    monotonicTimeNanosUnsafe,
    monotonicTimeNanos: Effect.sync(monotonicTimeNanosUnsafe),
    sleep: sleepWith({ clearTimeout, setTimeout })
  }
}
