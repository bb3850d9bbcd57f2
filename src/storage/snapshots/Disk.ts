/**
 * The storage beneath a snapshot store: a directory of append-only files, on disk or in memory.
 *
 * File contents and directory entries survive a machine crash only after each has been synced.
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
  /** Every error is reported as `io`, because the contents are then unknown and no later sync can repair them. */
  readonly sync: Effect.Effect<void, SnapshotStoreError>
  /** An open file stays readable even after it is unlinked. */
  readonly close: Effect.Effect<void>
}

export interface SnapshotDisk {
  /** For messages. */
  readonly path: string
  readonly names: Effect.Effect<ReadonlyArray<string>, SnapshotStoreError>
  /** Creates the file if it is missing. */
  readonly open: (name: string) => Effect.Effect<DiskFile, SnapshotStoreError>
  /** Replaces an existing file with that name. */
  readonly rename: (from: string, to: string) => Effect.Effect<void, SnapshotStoreError>
  /** Does nothing if the file is missing. */
  readonly remove: (name: string) => Effect.Effect<void, SnapshotStoreError>
  /** Syncs the directory, or fails with `io`. */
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
