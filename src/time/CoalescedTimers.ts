/**
 * Timer coalescing for periodic work. Sleeps end at shared instants, so an idle process wakes once for all of its
 * periodic tasks. A wakeup costs far more than the work itself.
 */
import { Clock, Effect } from "effect"
import { monotonicMillis } from "./Timer.ts"

/**
 * Sleeps until the monotonic clock reaches a multiple of `millis`. In a loop, the first sleep lasts 0.5 to 1.5 periods
 * and each later one a full period.
 */
export const pause = (millis: number): Effect.Effect<void> =>
  Effect.flatMap(Clock.Clock, (clock) => Effect.sleep(pauseMillis(monotonicMillis(clock), millis)))

/** The length of a `pause` that starts at the monotonic time `now`. */
export const pauseMillis = (now: number, millis: number): number =>
  Math.ceil(Math.round(now / millis + 1) * millis - now)
