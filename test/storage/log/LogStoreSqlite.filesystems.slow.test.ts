/**
 * Tests real-world file systems: user quotas, shared folders that cannot sync directories, and a directory that several
 * nodes create concurrently.
 */
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Effect, Logger } from "effect"
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { constants, userInfo } from "node:os"
import { join } from "node:path"
import { DatabaseSync, StatementSync } from "node:sqlite"
import { NodeId } from "../../../src/raft/Membership.ts"
import * as SnapshotStoreFile from "../../../src/storage/snapshots/SnapshotStoreFile.ts"
import { tempDir } from "../../support/TempDir.ts"
import { openSqlite } from "./Directory.ts"
import { entriesOf, hardStateOf } from "./Entries.ts"

const n1 = NodeId.make("n1")
const write = { hardState: hardStateOf(1, null), entries: entriesOf(1, 2) }

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

const failing = (code: string, syscall: string) =>
  Object.assign(new Error(`${code}: on demand, ${syscall}`), { code, syscall })

/** Returns an EDQUOT error as Node throws it, without a symbolic code. */
const quotaExceeded = () => {
  const errno = -constants.errno.EDQUOT
  return Object.assign(new Error(`Unknown system error ${errno}, write`), { errno, syscall: "write" })
}

/** Makes commits fail with a generic I/O error, which SQLite reports for every failed write except on a full disk. */
const failCommits = (times = Infinity) => {
  const { run } = StatementSync.prototype
  let failed = 0
  vi.spyOn(StatementSync.prototype, "run").mockImplementation(function(this: StatementSync, ...values) {
    if (this.sourceSQL !== "COMMIT" || failed === times) return run.apply(this, values)
    failed++
    throw Object.assign(new Error("disk I/O error"), { code: "ERR_SQLITE_ERROR", errcode: 778 })
  })
}

describe("A write that fails", () => {
  it.effect("a write fails as full while the disk quota is exceeded, and succeeds once there is space", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      const store = yield* openSqlite(dataDir, n1)
      failCommits()
      vi.spyOn(fs, "writeSync").mockImplementation(() => {
        throw quotaExceeded()
      })
      syncBuiltinESMExports()
      const error = yield* Effect.flip(store.write(write))
      assert.strictEqual(error.reason, "full")
      assert.include(error.message, "is full (EDQUOT: disk quota exceeded)")
      vi.restoreAllMocks()
      syncBuiltinESMExports()
      assert.notInclude(fs.readdirSync(dataDir), "log.sqlite.room")
      yield* store.write(write)
    }))

  it.effect("a failed write is retried once if space has been freed in the meantime", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      yield* Effect.scoped(Effect.flatMap(openSqlite(dataDir, n1), (store) => {
        failCommits(1)
        return store.write(write)
      }))
      assert.deepStrictEqual((yield* openSqlite(dataDir, n1)).recovered.entries, write.entries)
    }))

  it.effect("a failed write is reported as an I/O error if the disk has space", () =>
    Effect.gen(function*() {
      const store = yield* openSqlite(yield* tempDir, n1)
      failCommits()
      assert.strictEqual((yield* Effect.flip(store.write(write))).reason, "io")
      vi.restoreAllMocks()
      assert.strictEqual((yield* Effect.flip(store.write(write))).reason, "io")
    }))
})

describe("A read that fails while the log is opened", () => {
  /** Makes the integrity check fail as it does when SQLite cannot read a page. */
  const failChecks = (errcode: number, times = Infinity) => {
    const { get } = StatementSync.prototype
    let failed = 0
    vi.spyOn(StatementSync.prototype, "get").mockImplementation(function(this: StatementSync, ...values) {
      if (!this.sourceSQL.includes("quick_check") || failed++ >= times) return get.apply(this, values)
      throw Object.assign(new Error("on demand"), { code: "ERR_SQLITE_ERROR", errcode })
    })
  }
  const written = Effect.tap(
    tempDir,
    (dataDir) => Effect.scoped(Effect.flatMap(openSqlite(dataDir, n1), (store) => store.write(write)))
  )

  it.effect.each([8458, 11])(
    "a failed read is an I/O error, even if SQLite reports it with code %i",
    (errcode) =>
      Effect.gen(function*() {
        const dataDir = yield* written
        failChecks(errcode)
        const { readSync } = fs
        vi.spyOn(fs, "readSync").mockImplementation((...args: Parameters<typeof readSync>) => {
          if (args[1].byteLength > 100) throw failing("EIO", "read")
          return readSync(...args)
        })
        syncBuiltinESMExports()
        const { message, reason } = yield* Effect.flip(openSqlite(dataDir, n1))
        assert.strictEqual(reason, "io")
        assert.notInclude(message, "--rejoin")
      })
  )

  it.effect("a log opens intact if SQLite reports corruption only once", () =>
    Effect.gen(function*() {
      const dataDir = yield* written
      failChecks(11, 1)
      assert.deepStrictEqual((yield* openSqlite(dataDir, n1)).recovered.entries, write.entries)
    }))
})

it.effect("a snapshot write fails as full if the disk quota is exceeded", () =>
  Effect.gen(function*() {
    const file = yield* Effect.flatMap(SnapshotStoreFile.makeDisk(yield* tempDir), ({ open }) => open("a"))
    const handle = yield* Effect.promise(() => fs.promises.open(file.path, "r"))
    vi.spyOn(Object.getPrototypeOf(handle), "write").mockRejectedValue(quotaExceeded())
    yield* Effect.promise(() => handle.close())
    assert.strictEqual((yield* Effect.flip(file.append(new Uint8Array(1)))).reason, "full")
    yield* file.close
  }))

describe("A file that this user may only read", () => {
  it.effect.each(["LOCK", "log.sqlite", "log.sqlite-wal", "log.watermark"])(
    "opening fails with the path, the user and the remedy if %s is not writable",
    (name) =>
      Effect.gen(function*() {
        const dataDir = yield* tempDir
        yield* Effect.scoped(openSqlite(dataDir, n1))
        const path = join(dataDir, name)
        const { accessSync } = fs
        fs.closeSync(fs.openSync(path, "a"))
        vi.spyOn(fs, "accessSync").mockImplementation((file, mode) => {
          if (file === path) throw failing("EACCES", "access")
          accessSync(file, mode)
        })
        syncBuiltinESMExports()
        const { message, reason } = yield* Effect.flip(Effect.scoped(openSqlite(dataDir, n1)))
        const { username } = userInfo()
        assert.strictEqual(reason, "not-writable")
        assert.strictEqual(
          message,
          `The data directory ${dataDir} cannot be written: the user ${username} lacks read or write ` +
            `permission on ${path}. ` +
            `As root, run \`chown -R ${username} ${dataDir}\` and \`chmod -R u+rwX ${dataDir}\`.`
        )
      })
  )
})

describe("A file system that cannot sync directories", () => {
  it.effect.each(["EINVAL", "ENOTSUP"])("a log opens with one warning if syncing a directory fails with %s", (code) => {
    const warnings: Array<string> = []
    const logger = Logger.make(({ message }) => void warnings.push(String(message)))
    return Effect.gen(function*() {
      const { fsyncSync } = fs
      vi.spyOn(fs, "fsyncSync").mockImplementation((file) => {
        if (fs.fstatSync(file).isDirectory()) throw failing(code, "fsync")
        fsyncSync(file)
      })
      syncBuiltinESMExports()
      const dataDir = join(yield* tempDir, "a", "b")
      const store = yield* openSqlite(dataDir, n1)
      yield* store.write(write)
      assert.lengthOf(warnings, 1)
      assert.include(warnings[0], `The file system of ${dataDir} cannot sync directories`)
    }).pipe(Effect.provide(Logger.layer([logger])))
  })

  it.effect("the snapshot store ignores EINVAL from a directory sync, but fails on EIO", () =>
    Effect.gen(function*() {
      const path = yield* tempDir
      const disk = yield* SnapshotStoreFile.makeDisk(path)
      const handle = yield* Effect.promise(() => fs.promises.open(path, "r"))
      const sync = vi.spyOn(Object.getPrototypeOf(handle), "sync")
      yield* Effect.promise(() => handle.close())
      sync.mockRejectedValue(failing("EINVAL", "fsync"))
      yield* disk.sync
      sync.mockRejectedValue(failing("EIO", "fsync"))
      assert.strictEqual((yield* Effect.flip(disk.sync)).reason, "io")
    }))
})

it.effect("a log opens even if another node creates the parent directory concurrently", () =>
  Effect.gen(function*() {
    const dataDir = join(yield* tempDir, "shared", "a")
    const { mkdirSync } = fs
    vi.spyOn(fs, "mkdirSync").mockImplementation((path, options) => {
      if (String(path).endsWith("shared")) mkdirSync(path, options)
      return mkdirSync(path, options)
    })
    syncBuiltinESMExports()
    assert.strictEqual((yield* openSqlite(dataDir, n1)).recovered.nodeId, n1)
  }))

it.effect("the log enables fullfsync, which macOS needs in order to flush the drive's cache", () =>
  Effect.gen(function*() {
    const prepare = vi.spyOn(DatabaseSync.prototype, "prepare")
    yield* openSqlite(yield* tempDir, n1)
    const connection = prepare.mock.contexts.at(-1) as DatabaseSync
    vi.restoreAllMocks()
    const pragma = (name: string) => connection.prepare(`PRAGMA ${name}`).get()
    assert.deepEqual(pragma("fullfsync"), { fullfsync: 1 })
    assert.deepEqual(pragma("checkpoint_fullfsync"), { checkpoint_fullfsync: 1 })
  }))
