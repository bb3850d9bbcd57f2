/**
 * Whole-snapshot helpers, for tests about a snapshot's content rather than incremental reading.
 */
import { type LockTable, restoreLockTable, type SnapshotReader } from "../../../src/lock/LockTable.ts"

export const snapshotChunksOf = (reader: SnapshotReader): Array<Uint8Array> => {
  const chunks: Array<Uint8Array> = []
  for (let chunk = reader.next(); chunk !== null; chunk = reader.next()) chunks.push(chunk.slice())
  return chunks
}

export const bytesOf = (table: LockTable): Buffer => Buffer.concat(snapshotChunksOf(table.snapshot()))

export const restored = (chunks: Iterable<Uint8Array>): LockTable => {
  const restoring = restoreLockTable()
  for (const chunk of chunks) restoring.add(chunk)
  return restoring.finish()
}
