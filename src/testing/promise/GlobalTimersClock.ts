/**
 * The clock of a test that is written with promises: the timers that the test has. If those are fake, then time passes
 * for the locks when the test lets it pass, and for the program in the same step.
 */
import { Clock, Effect } from "effect"
import * as timers from "node:timers"
import { sleepWith } from "../../client/promise/Environment.ts"

const real = { setTimeout: timers.setTimeout, now: performance.now }

/** Keeps the timers that are there now, whatever the test puts in their place later. */
export const globalTimersClock = (): Clock.Clock => {
  const { clearTimeout, Date, performance, setTimeout } = globalThis
  const { now } = performance
  // Some replace the timers and `Date`, and nothing else.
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
