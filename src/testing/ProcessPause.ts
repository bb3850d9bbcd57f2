/**
 * Simulates a paused process: its client's timers and messages stop while time passes for everything else.
 */
import { Clock, Effect, Latch } from "effect"
import type { TestConnection } from "./TestConnection.ts"

export class ProcessPause {
  /** The clock for the client's background fibers. */
  readonly clock: Clock.Clock
  readonly #running = Latch.makeUnsafe(true)
  readonly #connection: TestConnection
  #isOver = false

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
        Effect.suspend(() => this.#isOver ? soon : Effect.andThen(clock.sleep(duration), this.#running.await))
    }
  }

  /** Makes later sleeps return without the clock advancing, because no time passes after a test has ended. */
  end(): void {
    this.#isOver = true
  }

  /** Pauses the process while `time` runs. The caller resumes before anything else in the process. */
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

/** Succeeds once all work that needs no time has run. */
const soon = Effect.asVoid(Effect.replicateEffect(Effect.yieldNow, 100, { discard: true }))
