/**
 * Polls a condition on real processes, in real time because they have no test clock. On timeout, the error names the
 * condition and the last observed value.
 */
import { Data, Effect } from "effect"

export class NotInTime extends Data.TaggedError("NotInTime")<{ readonly message: string }> {}

const pollMillis = 20

/** Far longer than any successful wait, even on a busy machine. */
const defaultTimeoutMillis = 60_000

/** Returns the first non-null value. A failed poll counts as null. */
export const until = <A, E, R>(
  what: string,
  poll: Effect.Effect<A | null, E, R>,
  millisMax = defaultTimeoutMillis
): Effect.Effect<A, NotInTime, R> =>
  Effect.suspend(() => {
    let failure = ""
    const attempt = poll.pipe(Effect.catch((error) =>
      Effect.sync(() => {
        failure = `; the last attempt failed with ${String(error)}`
        return null
      })
    ))
    const loop = Effect.gen(function*() {
      while (true) {
        const value = yield* attempt
        if (value !== null) return value
        yield* Effect.sleep(pollMillis)
      }
    })
    return Effect.timeoutOrElse(loop, {
      duration: millisMax,
      orElse: () => Effect.fail(new NotInTime({ message: `not within ${millisMax} ms: ${what}${failure}` }))
    })
  })
