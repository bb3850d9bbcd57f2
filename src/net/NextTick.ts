/**
 * Keeps `process.nextTick` fast, which Node.js calls for every socket read and write.
 *
 * Each call creates an object with computed keys. If no such object is alive during a full garbage collection, as in an
 * idle process, V8 discards the object's shape and creates all later ones on a path that is several times slower.
 */
import { executionAsyncResource } from "node:async_hooks"

const retained: Array<object> = []

/** Keeps one of those objects alive. Has no effect if the shape was already discarded, so call this early. */
export const retainShape = ({ nextTick, versions }: Pick<NodeJS.Process, "nextTick" | "versions">): void => {
  // Bun and Deno have their own implementations.
  if (retained.length > 0 || "bun" in versions || "deno" in versions) return
  nextTick(() => retained[0] = executionAsyncResource())
}
