/**
 * How much garbage the process of a node may collect before V8 searches its whole heap.
 *
 * By default V8 lets a heap double, which is right for a small heap, but turns one gigabyte into two. For a large
 * heap a quarter more is enough, and costs only a few more collections, which run mostly beside the program. A small
 * heap keeps the default, and so does a starting node, whose data stays anyway.
 */
import { Effect } from "effect"
import { getHeapStatistics, setFlagsFromString } from "node:v8"
import * as Beat from "../../node/time/Beat.ts"

export interface Heap {
  readonly usedBytes: () => number
  /** How far the heap may grow after a collection, in percent; 0 is V8's default. */
  readonly allow: (percent: number) => void
}

/** The heap of this process. V8 reads the flag at the end of each collection, so it may change at any time. */
const own: Heap = {
  usedBytes: () => getHeapStatistics().used_heap_size,
  allow: (percent) => setFlagsFromString(`--heap-growing-percent=${percent}`)
}

/** Checks the heap now and then, and never ends. */
export const watch = (heap: Heap = own): Effect.Effect<never> => {
  let isLarge = false
  const look = Effect.sync(() => {
    const wasLarge = isLarge
    isLarge = heap.usedBytes() > (wasLarge ? smallBytes : largeBytes)
    if (isLarge !== wasLarge) heap.allow(isLarge ? largeGrowthPercent : 0)
  })
  return Effect.forever(Effect.andThen(look, Beat.pause(lookMillis)))
}

/** Far apart, so that normal garbage does not switch it back and forth. */
const [largeBytes, smallBytes] = [256 * 2 ** 20, 128 * 2 ** 20]
const largeGrowthPercent = 25
const lookMillis = 1_000
