/**
 * What snapshots are stored on: a directory of files that only grow, on a real disk or in memory.
 *
 * Bytes and names survive a crash of the machine only after they were synced, each separately.
 */
import { Effect } from "effect"
import type { SnapshotStoreError } from "../SnapshotStore.ts"

export interface DiskFile {
  /** For messages. */
  readonly path: string
  /** The length of the file. */
  readonly bytes: () => number
  /** Returns fewer than `length` bytes only at the end of the file. */
  readonly read: (offset: number, length: number) => Effect.Effect<Uint8Array, SnapshotStoreError>
  readonly append: (bytes: Uint8Array) => Effect.Effect<void, SnapshotStoreError>
  /** Fails with `io` for every error, because the content of the disk is unknown then, and no later sync repairs it. */
  readonly sync: Effect.Effect<void, SnapshotStoreError>
  /** Until then the file can be read, even if its name is gone. */
  readonly close: Effect.Effect<void>
}

export interface SnapshotDisk {
  /** For messages. */
  readonly path: string
  readonly names: Effect.Effect<ReadonlyArray<string>, SnapshotStoreError>
  /** Makes the file if it is missing. */
  readonly open: (name: string) => Effect.Effect<DiskFile, SnapshotStoreError>
  /** Replaces an existing file with that name. */
  readonly rename: (from: string, to: string) => Effect.Effect<void, SnapshotStoreError>
  /** Does nothing if the file is missing. */
  readonly remove: (name: string) => Effect.Effect<void, SnapshotStoreError>
  /** Makes names durable, or fails with `io`. */
  readonly sync: Effect.Effect<void, SnapshotStoreError>
}

const syncIntervalBytes = 2_097_152

/** Appends, and syncs every two megabytes. One large sync at the end would delay the syncs of the log. */
export const makeAppend = (file: DiskFile) => {
  let unsyncedBytes = 0
  return Effect.fnUntraced(function*(bytes: Uint8Array) {
    yield* file.append(bytes)
    unsyncedBytes += bytes.length
    if (unsyncedBytes < syncIntervalBytes) return
    unsyncedBytes = 0
    yield* file.sync
  })
}
