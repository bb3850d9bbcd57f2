/**
 * Fails all pending requests when the node shuts down. Commands in flight fail with `OutcomeUnknown`. Reads and later
 * requests fail with `NoLeader`, and have no effect.
 *
 * Tracking costs one callback per pending command and one fiber per pending read.
 */
import { Effect } from "effect"
import { NoLeader, OutcomeUnknown } from "../../api/Problems.ts"
import { ShortLivedMap } from "../../data/ShortLivedMap.ts"

export class Draining {
  readonly #waiting = new ShortLivedMap<() => void, true>()
  isDone = false

  /** Fails all pending requests, and rejects all later requests. */
  readonly drain = Effect.sync(() => {
    this.isDone = true
    for (const onDrain of this.#waiting.keys()) onDrain()
  })

  read<A, E, R>(read: Effect.Effect<A, E, R>): Effect.Effect<A, E | NoLeader, R> {
    return Effect.suspend((): Effect.Effect<A, E | NoLeader, R> =>
      this.isDone ? Effect.fail(stopping()) : Effect.raceFirst(read, this.#end)
    )
  }

  /** Calls `onDrain` at shutdown, unless `unwatch` removes it first. */
  watch(onDrain: () => void): void {
    this.#waiting.set(onDrain, true)
  }

  unwatch(onDrain: () => void): void {
    this.#waiting.delete(onDrain)
  }

  readonly #end: Effect.Effect<never, NoLeader> = Effect.callback((resume) => {
    const onDrain = () => resume(Effect.fail(stopping()))
    this.watch(onDrain)
    return Effect.sync(() => this.unwatch(onDrain))
  })
}

export const stopped = () => new OutcomeUnknown({ detail: "This node stopped before it knew the outcome." })

export const stopping = () => new NoLeader({ detail: "This node is stopping. Nothing was done." })
