/**
 * Polls a condition that depends on real processes, sockets or disks. On timeout, the error names the condition and the
 * last failure.
 */
import { Clock, Data, Effect } from "effect"
import { inspect } from "node:util"

export class NotInTime extends Data.TaggedError("NotInTime")<{ readonly message: string }> {}

/** Far longer than any successful wait, even on a busy machine. */
const defaultTimeoutMillis = 60_000

/** Returns the first non-null value. A failed poll counts as null. */
export const until = <A, E, R>(
  what: string,
  poll: Effect.Effect<A | null, E, R>,
  millisMax = defaultTimeoutMillis,
  pollMillis = 20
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

/** Polls state in this process, in real time even under TestClock. A timeout is a defect that quotes the condition. */
export const untilTrue = (condition: () => boolean): Effect.Effect<void> =>
  until(String(condition), Effect.sync(() => condition() || null), defaultTimeoutMillis, 2).pipe(
    Effect.provideService(Clock.Clock, Clock.Clock.defaultValue()),
    Effect.orDie
  )

/** Returns the first result that satisfies the predicate. A failed poll or a timeout is a defect. */
export const untilResult = <A, E, R>(poll: Effect.Effect<A, E, R>, predicate: (result: A) => boolean) =>
  Effect.orDie(
    until(String(predicate), Effect.filterOrFail(Effect.orDie(poll), predicate, (result) => inspect(result)))
  )
