/**
 * A resettable one-shot timer, backed by a scoped fiber. Postponing the timer costs one assignment, and moving it
 * earlier wakes the fiber once. The timer fires once each time it is set, and never early.
 */
import { Clock, Effect, Latch } from "effect"

export interface Timer {
  /** Sets the timer to fire at the given monotonic time, in milliseconds. Null cancels the timer. */
  readonly set: (atMillis: number | null) => void
}

/** Creates a timer that runs `onFire` each time it fires. */
export const make = Effect.fnUntraced(function*(onFire: Effect.Effect<unknown>) {
  const clock = yield* Clock.Clock
  const movedEarlier = yield* Latch.make()
  let at: number | null = null
  let sleepsUntil = Infinity
  const set = (atMillis: number | null) => {
    // Round up to the clock's resolution. A sub-microsecond remainder would cause endless zero-length sleeps.
    at = atMillis === null ? null : Math.ceil(atMillis * 1000) / 1000
    if (at !== null && at < sleepsUntil) movedEarlier.openUnsafe()
  }
  const wait = Effect.suspend(() => {
    movedEarlier.closeUnsafe()
    sleepsUntil = at ?? Infinity
    if (at === null) return movedEarlier.await
    return Effect.raceFirst(Effect.sleep(at - monotonicMillis(clock)), movedEarlier.await)
  })
  const fireIfDue = Effect.suspend(() => {
    if (at === null || monotonicMillis(clock) < at) return Effect.void
    at = null
    return onFire
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(wait, fireIfDue)), { startImmediately: true })
  return { set } satisfies Timer
})

/** Monotonic time in milliseconds. Only differences are meaningful. */
export const monotonicMillis = (clock: Clock.Clock): number => Number(clock.monotonicTimeNanosUnsafe() / 1000n) / 1000
