/**
 * Finds the streaming connections that have stopped sending. All connections share one timer, which fires at most once
 * per second.
 */
import { Clock, Effect } from "effect"
import * as Timer from "../../../time/Timer.ts"

export const idleMillisMax = 30_000

export interface Monitored {
  /** Set for each message, and cleared by each check. */
  isActive: boolean
  readonly onIdle: () => void
}

export const make = Effect.gen(function*() {
  const clock = yield* Clock.Clock
  /** The time of each connection's next check, earliest first. */
  const checks = new Map<Monitored, number>()
  const add = (connection: Monitored): void => {
    const atMillis = Math.ceil(Timer.monotonicMillis(clock) / 1_000) * 1_000 + idleMillisMax
    if (checks.set(connection, atMillis).size === 1) timer.set(atMillis)
  }
  const timer: Timer.Timer = yield* Timer.make(Effect.gen(function*() {
    for (const [connection, atMillis] of checks) {
      if (atMillis > Timer.monotonicMillis(clock)) return timer.set(atMillis)
      checks.delete(connection)
      if (connection.isActive) {
        connection.isActive = false
        add(connection)
      } else {
        connection.onIdle()
        // A network fault can leave thousands of connections idle at once.
        yield* Effect.yieldNow
      }
    }
  }))
  return { add, remove: (connection: Monitored): void => void checks.delete(connection) }
})
