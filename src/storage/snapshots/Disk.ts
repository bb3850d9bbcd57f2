/**
 * The storage beneath a snapshot store: a directory of append-only files, on disk or in memory.
 *
 * File contents and directory entries survive a machine crash only after each has been synced.
 */
import { Effect, type Scope } from "effect"
import type { SnapshotStoreError } from "../SnapshotStore.ts"

export interface DiskFile {
  /** The file's path, for error messages. */
  readonly path: string
  /** The length of the file. */
  readonly bytes: () => number
  /** Reads a byte range. Returns fewer than `length` bytes only at the end of the file. */
  readonly read: (offset: number, length: number) => Effect.Effect<Uint8Array, SnapshotStoreError>
  readonly append: (bytes: Uint8Array) => Effect.Effect<void, SnapshotStoreError>
  /**
   * Syncs the file. Every failure is reported as `io`, because the contents are then unknown and cannot be repaired.
   */
  readonly sync: Effect.Effect<void, SnapshotStoreError>
  /** Closes the file. Until then, the file stays readable even if it is unlinked. */
  readonly close: Effect.Effect<void>
}

/** A file whose reads come from the disk. Lost data is reported as `corrupt`. */
export interface StoredFile extends Pick<DiskFile, "read"> {
  readonly bypassesCache: () => boolean
}

export interface SnapshotDisk {
  /** The directory's path, for error messages. */
  readonly path: string
  readonly names: Effect.Effect<ReadonlyArray<string>, SnapshotStoreError>
  /** Whether a file is known not to exist. An error such as EACCES is no evidence of that. */
  readonly isMissing: (name: string) => Effect.Effect<boolean>
  /** Opens a file, and creates it if it is missing. */
  readonly open: (name: string) => Effect.Effect<DiskFile, SnapshotStoreError>
  /** Opens a file for a scrub. `pause` runs after each megabyte that is read. */
  readonly openStored: (name: string, pause: Effect.Effect<void>) => Effect.Effect<StoredFile, never, Scope.Scope>
  /** Renames a file, replacing any existing file with the new name. */
  readonly rename: (from: string, to: string) => Effect.Effect<void, SnapshotStoreError>
  /** Deletes a file. Does nothing if the file is missing. */
  readonly remove: (name: string) => Effect.Effect<void, SnapshotStoreError>
  /** Syncs the directory, or fails with `io`. */
  readonly sync: Effect.Effect<void, SnapshotStoreError>
}

const syncIntervalBytes = 2_097_152

/** Returns an append function that syncs every 2 MiB. One large sync at the end would delay the Raft log's syncs. */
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
