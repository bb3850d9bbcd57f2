/**
 * A race with staggered starts, as in Happy Eyeballs (RFC 8305).
 */
import { Cause, Effect, Latch } from "effect"

/**
 * Starts each attempt when the previous one has failed or has run for `staggerMillis`. Returns the first success and
 * interrupts the other attempts, or fails when all of them have failed.
 */
export const staggered = <A, E>(
  [attempt, ...later]: ReadonlyArray<Effect.Effect<A, E>>,
  staggerMillis: number
): Effect.Effect<A, E | Cause.NoSuchElementError> =>
  Effect.suspend(() => {
    if (attempt === undefined) return Effect.fail(new Cause.NoSuchElementError())
    if (later.length === 0) return attempt
    const failed = Latch.makeUnsafe(false)
    const next = Effect.andThen(Effect.timeoutOption(failed.await, staggerMillis), staggered(later, staggerMillis))
    return Effect.race(Effect.tapError(attempt, () => failed.open), next)
  })
