/**
 * Withdraws the acquires of a closed connection, so that a dead client neither stays queued nor holds a lock for its
 * TTL. A withdrawal can end a grant, so it covers only attempts whose grant was never passed to the socket. ADR 19 has
 * the safety argument.
 */
import { Effect, Iterable } from "effect"
import type { FreshnessView } from "../../../node/Freshness.ts"
import type { Cancel } from "../../../server/locks/Cancellation.ts"
import { type ClientStream, waitingMax } from "../../../server/streams/ClientStream.ts"
import { forEachInBatches } from "../../../time/InBatches.ts"

export const graceMillis = 2_000

/** A client that is still sending messages this long after a 504 has retried that acquire. */
export const retryMillisMax = 10_000

const graceStepMillis = 250
const batchMillis = 25
const batchSize = 256

/** The completed acquires of one connection that may have left a waiter or a grant of which the client is unaware. */
export class UndeliveredAcquires {
  readonly #freshness: FreshnessView
  readonly #now: () => number
  /** Oldest first. */
  readonly #attempts: Array<{ readonly cancel: Cancel; readonly atMillis: number }> = []

  constructor(freshness: FreshnessView, now: () => number) {
    this.#freshness = freshness
    this.#now = now
  }

  /** An attempt beyond the limit is not withdrawn, and ends with its session. */
  add(cancel: Cancel): void {
    if (this.#attempts.length < waitingMax) this.#attempts.push({ cancel, atMillis: this.#now() })
  }

  /** Called for each message from the client. */
  forgetRetried(): void {
    if (this.#attempts.length === 0 || !this.#hasLeader) return
    const cutoff = this.#now() - retryMillisMax
    const firstRecent = this.#attempts.findIndex(({ atMillis }) => atMillis > cutoff)
    this.#attempts.splice(0, firstRecent < 0 ? Infinity : firstRecent)
  }

  /** The number of these acquires, plus the operations that the stream has in flight. */
  pendingCount(stream: ClientStream<string>): number {
    return stream.inFlightCount + this.#attempts.length
  }

  /** Waits for the grace period, and then withdraws these acquires and those that the closed stream has in flight. */
  withdrawAfterGrace(stream: ClientStream<string>): Effect.Effect<void> {
    const count = () => this.pendingCount(stream)
    const pause = Effect.repeat(Effect.sleep(batchMillis), { until: () => this.#hasLeader })
    return Effect.gen({ self: this }, function*() {
      for (let leftMillis = graceMillis + count(); leftMillis > 0 && count() > 0;) {
        yield* Effect.sleep(graceStepMillis)
        // Without a leader, the client cannot resume its waits.
        if (this.#hasLeader) leftMillis -= graceStepMillis
      }
      yield* forEachInBatches(this.#takeAll(stream), { batchSize, pause }, (cancel) => cancel("not-resumed"))
    })
  }

  /** Completed attempts come first, because each may hold a lock. More can complete during the withdrawal. */
  *#takeAll(stream: ClientStream<string>): Iterable<Cancel> {
    while (this.pendingCount(stream) > 0) {
      for (const { cancel } of this.#attempts.splice(0)) yield cancel
      yield* Iterable.take(stream.takeInFlight(), batchSize)
    }
  }

  get #hasLeader(): boolean {
    return this.#freshness.followingSince !== null || this.#freshness.staleness === "behind"
  }
}
