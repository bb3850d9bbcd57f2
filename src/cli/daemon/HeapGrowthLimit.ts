/**
 * Limits how far a node's heap grows between full garbage collections.
 *
 * By default, V8 lets the heap grow up to fourfold between collections, which wastes a lot of memory. A small heap is
 * limited to doubling and a large heap to 25% growth, at the cost of a few more, mostly concurrent collections. A
 * starting node keeps the default, because its allocations are long-lived anyway.
 */
import { Effect } from "effect"
import { getHeapStatistics, setFlagsFromString } from "node:v8"
import * as CoalescedTimers from "../../time/CoalescedTimers.ts"

export interface Heap {
  readonly usedBytes: () => number
  /** Sets the allowed growth after a collection, in percent. */
  readonly allow: (percent: number) => void
}

/** Controls this process's heap. V8 rereads the growth flag after each collection, so it can be changed at runtime. */
const processHeap: Heap = {
  usedBytes: () => getHeapStatistics().used_heap_size,
  allow: (percent) => setFlagsFromString(`--heap-growing-percent=${percent}`)
}

/** Checks the heap size periodically. Never completes. */
export const watch = (heap: Heap = processHeap): Effect.Effect<never> => {
  let isLarge: boolean | undefined
  const check = Effect.sync(() => {
    const wasLarge = isLarge
    isLarge = heap.usedBytes() > (wasLarge ? smallBytes : largeBytes)
    if (isLarge !== wasLarge) heap.allow(isLarge ? largeGrowthPercent : smallGrowthPercent)
  })
  return Effect.forever(Effect.andThen(check, CoalescedTimers.pause(pollMillis)))
}

/** The heap sizes at which the lower limit is turned on and off. The gap keeps ordinary garbage from toggling it. */
const [largeBytes, smallBytes] = [256 * 2 ** 20, 128 * 2 ** 20]
const [largeGrowthPercent, smallGrowthPercent] = [25, 100]
const pollMillis = 1_000
