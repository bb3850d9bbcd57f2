/**
 * Limits the part of a node's heap in which V8 puts new objects.
 *
 * To collect them V8 stops the program and copies those that are still in use. A busy node keeps many of them for a
 * while. V8 lets each half of the space grow to 64 MB, and then such a stop takes 20 ms as a rule. With 16 MB it takes
 * 7 ms, and all stops together take as long as before. The limit is set here and not by a flag of `node`, because a
 * container or a service may start `node` without flags.
 */
import { Effect, type Scope } from "effect"
import { PerformanceObserver } from "node:perf_hooks"
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8"

export interface Space {
  /** Both of its halves: V8 copies from one into the other. */
  readonly bytes: () => number
  /** By how much it is multiplied when V8 next finds it too small. */
  readonly growBy: (factor: 1 | 2) => void
  /** Calls back after collections. What is returned ends that. */
  readonly onCollected: (listener: () => void) => () => void
}

/** Of this process. V8 reads the flag each time that the space is to grow. */
const own: Space = {
  bytes: () => getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space")?.space_size ?? 0,
  growBy: (factor) => setFlagsFromString(`--semi-space-growth-factor=${factor}`),
  onCollected: (listener) => {
    const observer = new PerformanceObserver(listener)
    observer.observe({ entryTypes: ["gc"] })
    return () => observer.disconnect()
  }
}

/** Holds it there. While a node has little to do V8 makes the space smaller, and then it may grow again. */
export const limit = (space: Space = own): Effect.Effect<void, never, Scope.Scope> => {
  let isFull = false
  const look = () => {
    const wasFull = isFull
    isFull = space.bytes() >= bytesMax
    if (isFull !== wasFull) space.growBy(isFull ? 1 : 2)
  }
  return Effect.asVoid(Effect.acquireRelease(
    Effect.sync(() => space.onCollected(look)),
    (end) => Effect.sync(end)
  ))
}

const bytesMax = 32 * 2 ** 20
