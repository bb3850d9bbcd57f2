/**
 * Limits the size of V8's young generation, where new objects are allocated.
 *
 * A minor collection pauses the program and copies the live objects, of which a busy node has many. V8 lets each
 * semi-space grow to 32 MB. At 16 MB, pauses are shorter, and the total pause time is the same. The limit is set at
 * runtime because a container or service may start `node` without flags.
 */
import { Effect, type Scope } from "effect"
import { PerformanceObserver } from "node:perf_hooks"
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8"

export interface Space {
  /** Returns the capacity of one semi-space in bytes. */
  readonly bytes: () => number
  /** Sets the factor by which V8 will next grow the young generation. */
  readonly growBy: (factor: 1 | 2) => void
  /** Calls the listener after collections. Returns a function that unsubscribes. */
  readonly onCollected: (listener: () => void) => () => void
}

/** Controls this process's young generation. V8 rereads the flag before each growth, so it can change at runtime. */
const processSpace: Space = {
  bytes: () => {
    // `space_size` omits the pages that V8 has not used yet.
    const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space")!
    return space.space_used_size + space.space_available_size
  },
  growBy: (factor) => setFlagsFromString(`--semi-space-growth-factor=${factor}`),
  onCollected: (listener) => {
    const observer = new PerformanceObserver(listener)
    observer.observe({ entryTypes: ["gc"] })
    return () => observer.disconnect()
  }
}

/** Stops the young generation from growing past the limit. Growth is allowed again after V8 shrinks it when idle. */
export const limit = (space: Space = processSpace): Effect.Effect<void, never, Scope.Scope> => {
  let isFull = false
  const check = () => {
    const wasFull = isFull
    isFull = space.bytes() >= bytesMax
    if (isFull !== wasFull) space.growBy(isFull ? 1 : 2)
  }
  return Effect.asVoid(Effect.acquireRelease(
    Effect.sync(() => space.onCollected(check)),
    (end) => Effect.sync(end)
  ))
}

/** The capacity excludes the headers of pages, so it is slightly below 16 MiB. */
const bytesMax = 15 * 2 ** 20

/**
 * Makes V8 allocate every object in the young generation. After a collection that finds many requests in flight, V8
 * would otherwise allocate all later requests in the old generation, and copy everything that they refer to.
 */
export const disablePretenuring: Effect.Effect<void> = Effect.sync(() =>
  setFlagsFromString("--no-allocation-site-pretenuring")
)
