/** Serializes a world completely: two worlds with the same fingerprint evolve identically. */
import type { World } from "../../src/learn/World.ts"
import type { RaftLog } from "../../src/raft/RaftLog.ts"

export const fingerprint = (world: World): string => JSON.stringify(world, plain)

const plain = (_key: string, value: unknown): unknown => {
  if (value instanceof Map) return [...value]
  if (value instanceof Set) return [...value]
  if (value instanceof Uint8Array) return Buffer.from(value).toString("hex")
  if (isLog(value)) {
    const { buffer, lastIndex, start } = value
    // Versions of a log share one buffer, and each uses only its own prefix.
    return { start, entries: buffer.slice(0, lastIndex - start.index) }
  }
  return value
}

const isLog = (value: unknown): value is RaftLog =>
  typeof value === "object" && value !== null && "buffer" in value &&
  "lastIndex" in value
