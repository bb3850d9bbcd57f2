/**
 * Node.js initializes its async context tracking on first use, by replacing the prototype of an internal class. If
 * V8 has already recorded the original prototype, every later callback can take a slow path, which adds 3% to the
 * instructions of a lock cycle.
 */
import { Effect } from "effect"
import { AsyncLocalStorage } from "node:async_hooks"

/** Initializes the tracking. Must run before the node's startup executes many callbacks. */
export const initialize: Effect.Effect<void> = Effect.sync(() => void new AsyncLocalStorage())
