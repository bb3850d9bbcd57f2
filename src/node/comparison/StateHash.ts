/**
 * Hashes the replicated state in the background. The input is the snapshot encoding, which is canonical: it depends
 * only on the applied entries, not on the node or on whether the state was loaded from a snapshot.
 */
import { Effect } from "effect"
import { createHash } from "node:crypto"
import type { SnapshotReader } from "../../lock/LockTable.ts"

/** Reads a snapshot to its end, and returns its SHA-256. */
export const hashOf = Effect.fnUntraced(function*(reader: SnapshotReader) {
  const hash = createHash("sha256")
  while (true) {
    yield* Effect.sleep(pauseMillis)
    const block = reader.next()
    if (block === null) return hash.digest("hex")
    hash.update(block)
  }
})

/** The pause before each block. A block takes one or two milliseconds, so hashing uses at most a tenth of a core. */
const pauseMillis = 20
