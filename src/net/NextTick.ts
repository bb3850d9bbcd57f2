/**
 * Keeps `process.nextTick` fast, which Node.js calls for every socket read and write.
 *
 * Each call creates an object with computed keys. If no such object is alive during a full garbage collection, as in an
 * idle process, V8 discards the object's shape and creates all later ones on a path that is several times slower.
 */
import { executionAsyncResource } from "node:async_hooks"

const retained: Array<object> = []

/** Bun and Deno have their own implementations of `process.nextTick`. */
const isNode = (): boolean => !("bun" in process.versions || "deno" in process.versions)

/** Keeps one of those objects alive. Has no effect if the shape was already discarded, so call this early. */
export const retainShape = (): void => {
  if (retained.length === 0 && isNode()) process.nextTick(() => retained[0] = executionAsyncResource())
}
