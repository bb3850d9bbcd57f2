/**
 * Simulates a paused process: its client's timers and messages stop while time passes for everything else.
 */
import { Clock, Effect, Latch } from "effect"
import type { TestConnection } from "./TestConnection.ts"

export class ProcessPause {
  /** The clock for the client's background fibers. */
  readonly clock: Clock.Clock
  /** Whether sleeps return without waiting for the clock, which may no longer advance while a client closes. */
  skipsSleeps = false
  readonly #running = Latch.makeUnsafe(true)
  readonly #connection: TestConnection

  constructor(clock: Clock.Clock, connection: TestConnection) {
    this.#connection = connection
    this.clock = {
      currentTimeMillis: clock.currentTimeMillis,
      currentTimeMillisUnsafe: () => clock.currentTimeMillisUnsafe(),
      currentTimeNanos: clock.currentTimeNanos,
      currentTimeNanosUnsafe: () => clock.currentTimeNanosUnsafe(),
      monotonicTimeNanos: clock.monotonicTimeNanos,
      monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe(),
      sleep: (duration) =>
        Effect.suspend(() => this.skipsSleeps ? soon : Effect.andThen(clock.sleep(duration), this.#running.await))
    }
  }

  /** Pauses the client's process while the effect `time` runs. The caller resumes before the client's other fibers. */
  during<E, R>(time: Effect.Effect<void, E, R>): Effect.Effect<void, E, R> {
    const stop = Effect.sync(() => {
      this.#running.closeUnsafe()
      this.#connection.sending.closeUnsafe()
      this.#connection.holdResponses()
    })
    const resume = Effect.sync(() => {
      this.#running.openUnsafe()
      this.#connection.sending.openUnsafe()
      this.#connection.deliverResponses()
    })
    return Effect.acquireUseRelease(stop, () => time, () => Effect.asVoid(Effect.forkDetach(resume)))
  }
}

/** Yields repeatedly, so that all fibers that are not waiting for the clock can finish their work. */
const soon = Effect.asVoid(Effect.replicateEffect(Effect.yieldNow, 100, { discard: true }))
