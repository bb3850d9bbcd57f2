/**
 * Keeps large reads from delaying Raft and other requests. Small reads never wait.
 *
 * The leader answers all confirmed reads without yielding, over the connections that also carry its heartbeats. Each
 * node therefore limits the total size of its reads in flight, and the share of its own time that their results take.
 */
import { Effect } from "effect"
import { overloaded } from "../../api/OverloadLimits.ts"
import type { Unreadable } from "../../api/Problems.ts"
import { FifoSemaphore } from "../../limiters/FifoSemaphore.ts"
import { TimeShare } from "../../limiters/TimeShare.ts"

/** Sizes are those of `ReadSize.ts`: roughly the number of records in the result. */
export const smallReadMax = 32
export const recordsInFlightMax = 4_096

export const largeReadMillisMax = 30_000

type Read<A> = Effect.Effect<A, Unreadable>

export class ReadLimiter {
  readonly #inFlight = new FifoSemaphore(recordsInFlightMax)
  readonly #share = new TimeShare(recordsInFlightMax)
  /** The error of the latest large read that found no leader. */
  #noLeader: Unreadable | undefined = undefined

  /** Runs a read of this node's state, which must not wait for reads that need a leader. */
  local<A>(size: number, read: Read<A>): Read<A> {
    return size <= smallReadMax ? read : withTimeout(Effect.andThen(this.#share.admit(size), read))
  }

  throughLeader<A>(size: number, read: Read<A>): Read<A> {
    if (size <= smallReadMax) return read
    const paced = read.pipe(
      Effect.tapErrorTag("NoLeader", (error) => Effect.sync(() => void (this.#noLeader = error))),
      Effect.tap(this.#share.admit(size))
    )
    return Effect.suspend(() => {
      const before = this.#noLeader
      // Queued reads fail together, instead of waiting for a leader one after another.
      const unlessLeaderless = Effect.suspend(() => this.#noLeader === before ? paced : Effect.fail(this.#noLeader!))
      return withTimeout(this.#inFlight.withPermits(size, unlessLeaderless))
    })
  }
}

const withTimeout = <A>(read: Read<A>): Read<A> =>
  Effect.timeoutOrElse(read, {
    duration: largeReadMillisMax,
    orElse: () => Effect.fail(overloaded("reads", "This node has too many large reads in progress."))
  })
