/**
 * Runs the snapshot store contract on files, and tests short I/O, directory syncs and unreadable files.
 */
import { assert, describe, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { fstatSync, statSync } from "node:fs"
import { type FileHandle, open } from "node:fs/promises"
import { dirname } from "node:path"
import { snapshotStoreContract } from "../../support/contract/SnapshotStore.ts"
import { use } from "../../support/contract/snapshotstore/Fixture.ts"
import { fileFixture } from "./FileFixture.ts"
import { blocksOf, loaded, writeAt } from "./Snapshots.ts"

snapshotStoreContract("SnapshotStoreFile", fileFixture)

/** The prototype that all file handles share. */
const methodsOfFiles = Effect.promise(async () => {
  const handle = await open("/dev/null")
  await handle.close()
  return Object.getPrototypeOf(handle) as Pick<FileHandle, "sync"> & {
    read: (bytes: Uint8Array, at: number, length: number, offset: number) => ReturnType<FileHandle["read"]>
    write: (bytes: Uint8Array, at: number, length: number, offset: number) => ReturnType<FileHandle["write"]>
  }
})

/** Makes every read fail, as on a bad sector. */
const failReads = Effect.map(methodsOfFiles, (methods) => {
  const error = Object.assign(new Error("EIO: on demand"), { code: "EIO", syscall: "read" })
  vi.spyOn(methods, "read").mockRejectedValue(error)
})

/** Records the inode of each synced file. */
const watchSyncs = Effect.map(methodsOfFiles, (methods) => {
  const seen: Array<number> = []
  const { sync } = methods
  vi.spyOn(methods, "sync").mockImplementation(function(this: FileHandle) {
    seen.push(fstatSync(this.fd).ino)
    return sync.call(this)
  })
  return seen
})

/** Limits each read and write to this many bytes, as a nearly full disk may. */
const limitTransferSize = (bytesMax: number) =>
  Effect.map(methodsOfFiles, (methods) => {
    const { read, write } = methods
    vi.spyOn(methods, "read").mockImplementation(function(this: FileHandle, bytes, at, length, offset) {
      return read.call(this, bytes, at, Math.min(length, bytesMax), offset)
    })
    vi.spyOn(methods, "write").mockImplementation(function(this: FileHandle, bytes, at, length, offset) {
      return write.call(this, bytes, at, Math.min(length, bytesMax), offset)
    })
  })

describe("A snapshot on a disk with short reads and writes", () => {
  it.effect("a snapshot is stored and read intact despite short reads and writes", () =>
    Effect.gen(function*() {
      const fixture = yield* fileFixture
      yield* limitTransferSize(7)
      const stored = yield* use(fixture, (store) => writeAt(store, 3))
      vi.restoreAllMocks()
      assert.deepStrictEqual(yield* use(fixture, loaded), blocksOf(3))
      yield* limitTransferSize(7)
      assert.deepStrictEqual(yield* use(fixture, loaded), blocksOf(3))
      assert.lengthOf(yield* use(fixture, (store) => store.read(stored, 5, 50)), 50)
    }))
})

describe("The snapshot directory", () => {
  it.effect("opening the snapshot store syncs the parent of the snapshot directory", () =>
    Effect.gen(function*() {
      const { directory, open } = yield* fileFixture
      const seen = yield* watchSyncs
      yield* open
      assert.include(seen, statSync(dirname(directory)).ino)
    }))
})

describe("A snapshot that was received onto a bad sector", () => {
  it.effect("a received snapshot that cannot be read back is discarded and received again", () =>
    Effect.gen(function*() {
      const [elsewhere, fixture] = [yield* fileFixture, yield* fileFixture]
      const from = yield* elsewhere.open
      const stored = yield* writeAt(from, 7)
      const whole = yield* from.read(stored, 0, stored.bytes)
      const store = yield* fixture.open
      const receiving = yield* store.receive(stored)
      yield* receiving.append(0, whole)
      yield* failReads
      assert.strictEqual((yield* Effect.flip(receiving.adopt)).reason, "io")
      vi.restoreAllMocks()
      const again = yield* store.receive(stored)
      assert.strictEqual(again.offset(), 0)
      yield* again.append(0, whole)
      yield* again.adopt
      assert.deepStrictEqual(store.latest(), stored)
    }))
})
