/**
 * Work that a node does for each of many clients, such as a notification. Done at once, it would delay heartbeats.
 */
import { Effect } from "effect"

export interface Pace {
  readonly batchSize: number
  /** Runs after each batch. By default, the next batch starts in the next iteration of the event loop. */
  readonly pause?: Effect.Effect<unknown>
}

/** The collection may change meanwhile. An item for which `f` returns false does not count toward its batch. */
export const forEachInBatches = Effect.fnUntraced(function*<A>(
  items: Iterable<A>,
  { batchSize, pause = Effect.yieldNow }: Pace,
  f: (item: A) => boolean | void
) {
  let count = 0
  for (const item of items) if (f(item) !== false && ++count % batchSize === 0) yield* pause
})
