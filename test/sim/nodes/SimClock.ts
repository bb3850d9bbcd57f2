/**
 * The clock of one simulated machine. It has its own rate, which also applies to sleeps, and can step backward. No
 * sleep ends while the machine is paused. Its wall time is off by months, which must have no effect.
 */
import { type Clock, Duration, Effect } from "effect"
import type { Rng } from "../../../src/sim/Rng.ts"

export class SimClock {
  readonly clock: Clock.Clock
  readonly rate: number
  readonly #base: Clock.Clock
  #backMillis = 0
  #pausedUntil = 0

  constructor(base: Clock.Clock, rate: number, wallOffMillis: number) {
    this.#base = base
    this.rate = rate
    const wallMillis = (): number => base.currentTimeMillisUnsafe() + wallOffMillis
    const wallNanos = (): bigint => base.currentTimeNanosUnsafe() + BigInt(wallOffMillis) * 1_000_000n
    this.clock = {
      currentTimeMillisUnsafe: wallMillis,
      currentTimeMillis: Effect.sync(wallMillis),
      currentTimeNanosUnsafe: wallNanos,
      currentTimeNanos: Effect.sync(wallNanos),
      monotonicTimeNanosUnsafe: () => this.#nanos(),
      monotonicTimeNanos: Effect.sync(() => this.#nanos()),
      sleep: (duration) => this.#sleep(duration)
    }
  }

  /** Pauses the machine for this much real time. */
  pause(millis: number): void {
    this.#pausedUntil = Math.max(this.#pausedUntil, this.#base.currentTimeMillisUnsafe() + millis)
  }

  /**
   * Steps the monotonic clock backward. A correct clock never does that, but a faulty one must not compromise safety.
   */
  setBack(millis: number): void {
    this.#backMillis += millis
  }

  /** Completes immediately, or when the machine's pause ends. */
  readonly awake: Effect.Effect<void> = Effect.suspend(() => {
    const left = this.#pausedUntil - this.#base.currentTimeMillisUnsafe()
    return left > 0 ? Effect.andThen(this.#base.sleep(Duration.millis(left)), this.awake) : Effect.void
  })

  #nanos(): bigint {
    const micros = Number(this.#base.monotonicTimeNanosUnsafe()) / 1000
    return BigInt(Math.floor(micros * this.rate - this.#backMillis * 1000)) * 1000n
  }

  /** Sleeps by this machine's clock. Timers have millisecond resolution, and never fire early. */
  #sleep(duration: Duration.Duration): Effect.Effect<void> {
    const slept = this.#base.sleep(Duration.millis(Math.ceil(Duration.toMillis(duration) / this.rate)))
    return Effect.andThen(slept, this.awake)
  }
}

/** Draws a wall-clock offset of up to a year in either direction. */
export const drawWallOff = (rng: Rng): number => rng.between(-wallOffMillisMax, wallOffMillisMax)

const wallOffMillisMax = 366 * 86_400_000
