/**
 * A snapshot store in the `snapshots` subdirectory of the data directory. All I/O runs on Node's thread pool, so it
 * never blocks the node.
 */
import { Effect, Layer } from "effect"
import { constants } from "node:fs"
import { type FileHandle, mkdir, open, readdir, rename, rm, stat } from "node:fs/promises"
import { dirname, join } from "node:path"
import { isUnsyncable } from "../../config/FileErrors.ts"
import { corruptionOf, DirectFile, windowBytes } from "../DirectFile.ts"
import { isMissing, tryFile } from "../FileError.ts"
import { LogStore, type LostFile } from "../LogStore.ts"
import { SnapshotStore, type SnapshotStoreError } from "../SnapshotStore.ts"
import type { DiskFile, SnapshotDisk, StoredFile } from "./Disk.ts"
import * as Store from "./DiskSnapshotStore.ts"
import { attempt, failure, ofSync } from "./SnapshotErrors.ts"

export interface Options {
  readonly dataDir: string
}

/** The file-based snapshot store. Depends on the log store, which holds the lock on the data directory. */
export const layer = ({ dataDir }: Options): Layer.Layer<SnapshotStore, SnapshotStoreError, LogStore> =>
  Layer.effect(
    SnapshotStore,
    Effect.gen(function*() {
      const { findLostFile = Effect.succeed(null) } = yield* LogStore
      return yield* Store.open(guarded(yield* makeDisk(join(dataDir, "snapshots")), findLostFile))
    })
  )

/**
 * Changes nothing next to a foreign log, whose snapshots these may be. Recreates a deleted `snapshots` directory, but
 * never the data directory.
 */
const guarded = (disk: SnapshotDisk, findLostFile: Effect.Effect<LostFile | null>): SnapshotDisk => {
  const { path } = disk
  const create = attempt(path, () =>
    mkdir(path, { mode: 0o700 }).then(
      () => syncDirectory(dirname(path)),
      (thrown: NodeJS.ErrnoException) => thrown.code === "EEXIST" ? undefined : Promise.reject(thrown)
    ))
  const prepare = Effect.flatMap(
    findLostFile,
    (lost) => lost?.isReplaced ? failure("not-writable", path, lost.message) : create
  )
  return {
    ...disk,
    names: Effect.andThen(prepare, disk.names),
    open: (name) => Effect.andThen(prepare, disk.open(name)),
    rename: (from, to) => Effect.andThen(prepare, disk.rename(from, to)),
    remove: (name) => Effect.andThen(prepare, disk.remove(name))
  }
}

/** Durably creates the directory if it is missing. Its parent must exist. */
export const makeDisk = Effect.fnUntraced(function*(path: string) {
  const made = yield* attempt(path, () => mkdir(path, { recursive: true, mode: 0o700 }))
  if (made !== undefined) yield* attempt(path, () => syncDirectory(dirname(path)))
  return {
    path,
    names: attempt(path, () => readdir(path)),
    isMissing: (name) =>
      Effect.match(tryFile(() => stat(join(path, name))), { onSuccess: () => false, onFailure: isMissing }),
    open: (name) => openFile(join(path, name), constants.O_RDWR | constants.O_CREAT),
    openStored: (name, pause) => openStored(join(path, name), pause),
    rename: (from, to) => attempt(path, () => rename(join(path, from), join(path, to))),
    remove: (name) => attempt(path, () => rm(join(path, name), { force: true })),
    sync: ofSync(path, attempt(path, () => syncDirectory(path)))
  } satisfies SnapshotDisk
})

// If the file system cannot sync directories, the node has already logged a warning at startup.
export const syncDirectory = (path: string): Promise<void> =>
  open(path, "r").then((handle) =>
    handle.sync()
      .catch((thrown: unknown) => isUnsyncable(thrown) ? undefined : Promise.reject(thrown))
      .finally(() => handle.close())
  )

/** Opens a file read-only, such as a backup on a read-only disk. */
export const openToRead = (path: string) => openFile(path, constants.O_RDONLY)

const openFile = Effect.fnUntraced(function*(path: string, flags: number) {
  const handle = yield* attempt(path, () => open(path, flags, 0o600))
  let { size } = yield* attempt(path, () => handle.stat())
  const append = (bytes: Uint8Array) =>
    Effect.tap(attempt(path, () => writeAll(handle, bytes, size)), () =>
      Effect.sync(() => {
        size += bytes.length
      }))
  return {
    path,
    bytes: () => size,
    read: (offset, length) => attempt(path, () => readAll(handle, offset, length)),
    append,
    sync: ofSync(path, attempt(path, () => handle.sync())),
    // Not awaited, because closing waits for any sync in flight, and a node must stop even if its disk hangs.
    close: Effect.sync(() => void handle.close().catch(() => {}))
  } satisfies DiskFile
})

const openStored = Effect.fnUntraced(function*(path: string, pause: Effect.Effect<void>) {
  const file = yield* Effect.acquireRelease(
    Effect.sync(() => new DirectFile(path)),
    (opened) => Effect.sync(() => void opened.close())
  )
  let window = { offset: -1, bytes: new Uint8Array(0) as Uint8Array }
  const read = Effect.fnUntraced(
    function*(offset: number, length: number) {
      const bytes = new Uint8Array(length)
      for (let done = 0; done < length;) {
        const start = offset + done - (offset + done) % windowBytes
        if (start !== window.offset) window = { offset: start, bytes: yield* Effect.tap(file.readStored(start), pause) }
        const part = window.bytes.subarray(offset + done - start, offset + length - start)
        if (part.length === 0) return bytes.subarray(0, done)
        bytes.set(part, done)
        done += part.length
      }
      return bytes
    },
    Effect.catch((error) =>
      Effect.matchEffect(corruptionOf("it", error), {
        onSuccess: (detail) => failure("corrupt", path, detail, error),
        onFailure: () => failure("not-writable", path, error.message, error)
      })
    )
  )
  return { read, bypassesCache: () => file.bypassesCache } satisfies StoredFile
})

/** Writes all bytes, continuing after a partial write. On a full disk, the next write reports the actual error. */
const writeAll = (handle: FileHandle, bytes: Uint8Array, at: number): Promise<void> =>
  handle.write(bytes, 0, bytes.length, at).then(({ bytesWritten }) =>
    bytesWritten < bytes.length ? writeAll(handle, bytes.subarray(bytesWritten), at + bytesWritten) : undefined
  )

const readAll = (handle: FileHandle, offset: number, length: number): Promise<Uint8Array> => {
  const bytes = new Uint8Array(length)
  const readOn = (done: number): Promise<Uint8Array> =>
    handle.read(bytes, done, length - done, offset + done).then(({ bytesRead }) =>
      bytesRead === 0 || done + bytesRead === length ? bytes.subarray(0, done + bytesRead) : readOn(done + bytesRead)
    )
  return length === 0 ? Promise.resolve(bytes) : readOn(0)
}
