/**
 * A semaphore for queues whose length depends on clients. Effect's `Semaphore` scans all waiters at every release,
 * which takes quadratic time, and lets small requests overtake large ones.
 */
import { Effect, type Fiber } from "effect"
import { WaitQueue } from "./WaitQueue.ts"

export class FifoSemaphore {
  /** For each waiter, a function that takes its permits if they are free. */
  readonly #waiters = new WaitQueue<() => boolean>()
  readonly #capacity: number
  #taken = 0
  #isWakeScheduled = false

  constructor(capacity: number) {
    this.#capacity = capacity
  }

  withPermit<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return this.withPermits(1, effect)
  }

  /** An effect that needs more permits than the capacity runs alone. */
  withPermits<A, E, R>(permits: number, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.withFiber((fiber) => {
      let held = 0
      const tryTake = () => {
        if (this.#taken > 0 && this.#taken + permits > this.#capacity) return false
        this.#taken += permits
        held = permits
        return true
      }
      return this.#waiters.waitUnless(() => this.#waiters.oldest === undefined && tryTake(), tryTake).pipe(
        Effect.andThen(effect),
        Effect.ensuring(Effect.sync(() => this.#release(held, fiber)))
      )
    })
  }

  #release(permits: number, { currentDispatcher }: Fiber.Fiber<unknown, unknown>): void {
    this.#taken -= permits
    if (this.#isWakeScheduled || this.#waiters.oldest === undefined) return
    this.#isWakeScheduled = true
    currentDispatcher.scheduleTask(() => this.#wake(), 0)
  }

  // The number of wakeups is limited, because a synchronous effect returns its permits at once.
  #wake(): void {
    this.#isWakeScheduled = false
    for (let woken = 0; woken < this.#capacity && this.#waiters.oldest?.value(); woken++) this.#waiters.oldest.resume()
  }
}
