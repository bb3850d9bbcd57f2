/**
 * Streams the blocks of a state that is being snapshotted, and the bytes of a stored snapshot.
 */
import { Effect, Stream } from "effect"
import type { SnapshotReader } from "../../lock/LockTable.ts"
import type { SnapshotStore, SnapshotStoreError, StoredSnapshot } from "../../storage/SnapshotStore.ts"

/** Yields before each block, so that the node's main loop keeps running. */
export const blocksOf = (reader: SnapshotReader): Stream.Stream<Uint8Array> =>
  Stream.unfold(reader, (reader) =>
    Effect.map(Effect.yieldNow, () => {
      const block = reader.next()
      return block === null ? undefined : [block, reader] as const
    }))

/** Fails with `gone` if a newer snapshot has replaced this one. */
export const bytesOf = (
  store: Pick<SnapshotStore["Service"], "read">,
  stored: StoredSnapshot
): Stream.Stream<Uint8Array, SnapshotStoreError> =>
  Stream.unfold(0, (offset) =>
    offset >= stored.bytes
      ? Effect.undefined
      : Effect.map(store.read(stored, offset, readBytes), (bytes) => [bytes, offset + bytes.length] as const))

const readBytes = 256 * 1024
