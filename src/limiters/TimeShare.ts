/**
 * Limits the share of time that low-priority work takes, such as handshakes and large reads. One batch starts in each
 * iteration of the event loop. If that iteration is slow, the next batch waits, so that Raft and the requests on open
 * connections catch up. The pause is shorter than the iteration, so the work keeps at least half of its unpaused rate.
 *
 * A backlog is served from both ends. The newest client is the least likely to time out before it has a response, and
 * the oldest must not starve.
 */
import { type Clock, Effect } from "effect"
import { monotonicMillis } from "../time/Timer.ts"
import { WaitQueue } from "./WaitQueue.ts"

/** An iteration of the event loop that takes longer is followed by a pause for the excess, up to the maximum. */
export const delayMillisTarget = 10
export const pauseMillisMax = 50

export class TimeShare {
  readonly #waiters = new WaitQueue<number>()
  readonly #batchSizeAfter: (backlogMillis: number) => number
  /** What remains of the current batch; null while no work has started recently. */
  #remaining: number | null = null
  #servesOldest = true

  /** The batch size may depend on how long the backlog has lasted. */
  constructor(batchSize: number | ((backlogMillis: number) => number)) {
    this.#batchSizeAfter = typeof batchSize === "number" ? () => batchSize : batchSize
  }

  /** Waits until work of this size may start. The last work of a batch may exceed the batch size. */
  admit(size = 1): Effect.Effect<void> {
    return Effect.contextWith((context) =>
      this.#waiters.waitUnless(() => {
        if (this.#remaining === null) {
          this.#remaining = this.#batchSizeAfter(0)
          // This fiber ends by itself, at most one pause after the last waiter has left.
          Effect.runForkWith(context)(Effect.clockWith((clock) => Effect.gen(() => this.#runBatches(clock))))
        }
        if (this.#remaining <= 0) return false
        this.#remaining -= size
        return true
      }, size)
    )
  }

  *#runBatches(clock: Clock.Clock): Effect.fn.Return<void> {
    const since = monotonicMillis(clock)
    do {
      const startedAt = monotonicMillis(clock)
      this.#startBatch(this.#batchSizeAfter(startedAt - since))
      yield* Effect.yieldNow
      this.#remaining = 0
      const excessMillis = monotonicMillis(clock) - startedAt - delayMillisTarget
      if (excessMillis > 0) yield* Effect.sleep(Math.min(excessMillis, pauseMillisMax))
    } while (this.#waiters.oldest !== undefined)
    this.#remaining = null
  }

  #startBatch(size: number): void {
    this.#remaining = size
    while (this.#remaining > 0) {
      const waiter = this.#servesOldest ? this.#waiters.oldest : this.#waiters.newest
      if (waiter === undefined) return
      this.#servesOldest = !this.#servesOldest
      this.#remaining -= waiter.value
      waiter.resume()
    }
  }
}
