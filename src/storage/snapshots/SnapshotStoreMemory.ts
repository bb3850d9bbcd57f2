/**
 * An in-memory snapshot store for tests and simulators. Its disk outlives the store, can fail on demand, and loses
 * unsynced data in a crash.
 *
 * As on a real disk, a failed sync loses its data, and the next sync still reports success. An interrupted sync counts
 * as failed, because its caller cannot know the result.
 */
import { Effect, Layer } from "effect"
import { SnapshotStore, type SnapshotStoreError } from "../SnapshotStore.ts"
import type { DiskFile, SnapshotDisk } from "./Disk.ts"
import * as Store from "./DiskSnapshotStore.ts"
import { failure, ofSync } from "./SnapshotErrors.ts"

/** The in-memory snapshot store. Without `disk`, a new disk is created and discarded together with the store. */
export const layer = (
  disk: MemoryDisk = makeDisk()
): Layer.Layer<SnapshotStore, SnapshotStoreError> =>
  Layer.effect(SnapshotStore, Effect.suspend(() => Store.open(view(disk))))

interface MemoryFile {
  bytes: Uint8Array
  length: number
  syncedLength: number
  /** The data from this offset on was lost in a failed sync. No later sync restores it. */
  lostFrom: number
}

export interface MemoryDisk {
  /** The current directory entries. `syncedFiles` has the entries that would survive a crash. */
  files: Map<string, MemoryFile>
  syncedFiles: Map<string, MemoryFile>
  /** Runs before each write, sync or rename. Use it to simulate a failing or slow disk. */
  trouble: Effect.Effect<void, SnapshotStoreError>
}

export const makeDisk = (): MemoryDisk => ({ files: new Map(), syncedFiles: new Map(), trouble: Effect.void })

/** Discards all unsynced data and directory entries, like a power failure. */
export const crash = (disk: MemoryDisk): void => {
  disk.files = new Map(disk.syncedFiles)
  for (const file of disk.files.values()) file.length = file.syncedLength
}

const view = (disk: MemoryDisk): SnapshotDisk => {
  const path = "memory"
  const attempt = <A>(run: () => A) => Effect.andThen(Effect.suspend(() => disk.trouble), Effect.sync(run))
  return {
    path,
    names: Effect.sync(() => [...disk.files.keys()]),
    isMissing: (name) => Effect.sync(() => !disk.files.has(name)),
    open: (name) => attempt(() => viewFile(`${path}/${name}`, fileOf(disk, name), attempt)),
    openStored: (name, pause) =>
      Effect.map(pause, () => {
        const { read } = viewFile(name, disk.files.get(name) ?? emptyFile(), attempt)
        return { read, bypassesCache: () => true }
      }),
    rename: (from, to) =>
      Effect.flatten(attempt(() => {
        const file = disk.files.get(from)
        if (file === undefined) return failure("io", path, `ENOENT: ${from}`)
        disk.files.delete(from)
        disk.files.set(to, file)
        return Effect.void
      })),
    remove: (name) => attempt(() => void disk.files.delete(name)),
    sync: ofSync(
      path,
      attempt(() => {
        disk.syncedFiles = new Map(disk.files)
      })
    )
  }
}

const emptyFile = (): MemoryFile => ({ bytes: new Uint8Array(0), length: 0, syncedLength: 0, lostFrom: Infinity })

const fileOf = (disk: MemoryDisk, name: string): MemoryFile => {
  const file = disk.files.get(name) ?? emptyFile()
  disk.files.set(name, file)
  return file
}

const viewFile = (
  path: string,
  file: MemoryFile,
  attempt: (run: () => void) => Effect.Effect<void, SnapshotStoreError>
): DiskFile => ({
  path,
  bytes: () => file.length,
  read: (offset, length) => Effect.sync(() => file.bytes.slice(offset, Math.min(file.length, offset + length))),
  append: (bytes) => attempt(() => extend(file, bytes)),
  sync: Effect.onError(
    ofSync(
      path,
      attempt(() => {
        file.syncedLength = Math.min(file.length, file.lostFrom)
      })
    ),
    () =>
      Effect.sync(() => {
        file.lostFrom = Math.min(file.syncedLength, file.lostFrom)
      })
  ),
  close: Effect.void
})

const extend = (file: MemoryFile, bytes: Uint8Array): void => {
  const length = file.length + bytes.length
  if (length > file.bytes.length) {
    const larger = new Uint8Array(2 * length)
    larger.set(file.bytes)
    file.bytes = larger
  }
  file.bytes.set(bytes, file.length)
  file.length = length
}
