/**
 * A process for tests that can be paused: its client's timers and messages stop, while time passes for everything
 * else.
 */
import { Clock, Effect, Latch } from "effect"
import type { TestConnection } from "./TestConnection.ts"

export class ProcessPause {
  /** The clock for everything in the process that runs by itself. */
  readonly clock: Clock.Clock
  readonly #running = Latch.makeUnsafe(true)
  readonly #wire: TestConnection
  #isOver = false

  constructor(clock: Clock.Clock, wire: TestConnection) {
    this.#wire = wire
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

  /** From now on the process is not paused any more: after the end of a test no time passes. */
  end(): void {
    this.#isOver = true
  }

  /** Pauses the process while the effect `time` runs. The caller continues before anything else in the process. */
  during<E, R>(time: Effect.Effect<void, E, R>): Effect.Effect<void, E, R> {
    const stop = Effect.sync(() => {
      this.#running.closeUnsafe()
      this.#wire.sending.closeUnsafe()
      this.#wire.holdAnswers()
    })
    const goOn = Effect.sync(() => {
      this.#running.openUnsafe()
      this.#wire.sending.openUnsafe()
      this.#wire.tellAnswers()
    })
    return Effect.acquireUseRelease(stop, () => time, () => Effect.asVoid(Effect.forkDetach(goOn)))
  }
}

/** Succeeds when everything that needs no time has run. */
const soon = Effect.asVoid(Effect.replicateEffect(Effect.yieldNow, 100, { discard: true }))
