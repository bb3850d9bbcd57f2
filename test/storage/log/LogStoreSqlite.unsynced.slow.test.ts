/**
 * Tests the syncs that opening a log performs. A directory entry survives a power failure only once the directory is
 * synced. A process killed between a write and its sync leaves data that the next process reads from the page cache.
 * That data is acknowledged without another write, so it must be synced before the log is trusted.
 */
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { NodeId } from "../../../src/raft/Membership.ts"
import { tempDir } from "../../support/TempDir.ts"
import { copyFiles } from "./Damage.ts"
import { openSqlite } from "./Directory.ts"
import { entriesOf, hardStateOf } from "./Entries.ts"

const n1 = NodeId.make("n1")

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

/** A data directory as a killed process leaves it, with its last write only in the write-ahead log. */
const killed = Effect.gen(function*() {
  const [from, dataDir] = [yield* tempDir, yield* tempDir]
  const store = yield* openSqlite(from, n1)
  yield* store.write({ hardState: hardStateOf(1, null), entries: entriesOf(1, 2) })
  copyFiles(from, dataDir)
  return dataDir
})

/** Records the syncs from now on, by inode and in order. `opened` marks where SQLite opens the log. */
const watchSyncs = (fail?: (inode: number) => boolean) => {
  const seen: Array<number | "opened"> = []
  const fsync = fs.fsyncSync
  vi.spyOn(fs, "fsyncSync").mockImplementation((file) => {
    const { ino } = fs.fstatSync(file)
    if (fail?.(ino)) throw Object.assign(new Error("EIO: on demand"), { code: "EIO", syscall: "fsync" })
    seen.push(ino)
    fsync(file)
  })
  syncBuiltinESMExports()
  const exec = DatabaseSync.prototype.exec
  vi.spyOn(DatabaseSync.prototype, "exec").mockImplementation(function(this: DatabaseSync, sql) {
    if (sql.includes("schema_version")) seen.push("opened")
    return exec.call(this, sql)
  })
  return seen
}

/** Records which files have their data synced from now on, with their lengths at that time. */
const watchDataSyncs = () => {
  const seen: Array<{ readonly inode: number; readonly bytes: number }> = []
  const { fdatasyncSync } = fs
  vi.spyOn(fs, "fdatasyncSync").mockImplementation((file) => {
    fdatasyncSync(file)
    const { ino, size } = fs.fstatSync(file)
    seen.push({ inode: ino, bytes: size })
  })
  syncBuiltinESMExports()
  return seen
}

const inodeOf = (...path: ReadonlyArray<string>): number => fs.statSync(join(...path)).ino

describe("A log that is created with its directories", () => {
  it.effect("creating a log syncs every directory that gained an entry", () =>
    Effect.gen(function*() {
      const top = yield* tempDir
      const dataDir = join(top, "a", "b")
      const seen = watchSyncs()
      yield* openSqlite(dataDir, n1)
      assert.includeMembers(seen, [inodeOf(top), inodeOf(top, "a"), inodeOf(dataDir)])
    }))
})

describe("A log that is opened after its process was killed", () => {
  it.effect("opening a log after a kill syncs its files and directories before reading them", () =>
    Effect.gen(function*() {
      const dataDir = yield* killed
      const wanted = [
        inodeOf(dataDir, ".."),
        inodeOf(dataDir),
        inodeOf(dataDir, "log.sqlite"),
        inodeOf(dataDir, "log.sqlite-wal")
      ]
      const seen = watchSyncs()
      const { recovered } = yield* openSqlite(dataDir, n1)
      assert.lengthOf(recovered.entries, 2)
      const before = seen.slice(0, seen.indexOf("opened"))
      assert.includeMembers(before, wanted)
    }))

  // After a failed sync, the next one reports success for data that is not on disk.
  it.effect("after the process is killed, reopening the log moves the WAL's contents into the database", () =>
    Effect.gen(function*() {
      const [dataDir, copy] = [yield* killed, yield* tempDir]
      const synced = watchDataSyncs()
      const { recovered } = yield* openSqlite(dataDir, n1)
      assert.lengthOf(recovered.entries, 2)
      assert.strictEqual(fs.statSync(join(dataDir, "log.sqlite-wal")).size, 0)
      assert.deepStrictEqual(synced, [{ inode: inodeOf(dataDir, "log.sqlite-wal"), bytes: 0 }])
      fs.copyFileSync(join(dataDir, "log.sqlite"), join(copy, "log.sqlite"))
      assert.deepStrictEqual((yield* openSqlite(copy, n1)).recovered.entries, recovered.entries)
    }))

  it.effect("a log opens even if the disk has no space for the checkpoint", () =>
    Effect.gen(function*() {
      const dataDir = yield* killed
      const exec = DatabaseSync.prototype.exec
      vi.spyOn(DatabaseSync.prototype, "exec").mockImplementation(function(this: DatabaseSync, sql) {
        if (!sql.includes("wal_checkpoint")) return exec.call(this, sql)
        throw Object.assign(new Error("database or disk is full"), { code: "ERR_SQLITE_ERROR", errcode: 13 })
      })
      assert.lengthOf((yield* openSqlite(dataDir, n1)).recovered.entries, 2)
    }))

  it.effect.each(["log.sqlite", "log.sqlite-wal", "."])(
    "a log fails to open if %s cannot be synced",
    (name) =>
      Effect.gen(function*() {
        const dataDir = yield* killed
        const inode = inodeOf(dataDir, name)
        watchSyncs((synced) => synced === inode)
        const error = yield* Effect.flip(Effect.scoped(openSqlite(dataDir, n1)))
        assert.strictEqual(error.reason, "io")
        assert.include(error.message, dataDir)
      })
  )
})
