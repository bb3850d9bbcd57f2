/** Simulates synchronous work, which takes no time on `TestClock`. */
import { Clock, Effect } from "effect"

/** `work` advances the monotonic time of the effects that `provide` wraps. Only `TestClock` ends their sleeps. */
export const makeBusyClock = Effect.map(Clock.Clock, (base) => {
  let busyNanos = 0n
  const clock: Clock.Clock = { ...base, monotonicTimeNanosUnsafe: () => base.monotonicTimeNanosUnsafe() + busyNanos }
  return {
    work: (millis: number): void => void (busyNanos += BigInt(millis) * 1_000_000n),
    provide: Effect.provideService(Clock.Clock, clock)
  }
})
