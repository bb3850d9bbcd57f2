/**
 * Tests the sync that makes a commit durable. It runs after the commit is in the write-ahead log and before the write
 * is acknowledged. After it fails, the store writes nothing more.
 */
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Effect, Exit, Fiber, Scope } from "effect"
import { TestClock } from "effect/testing"
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { StatementSync } from "node:sqlite"
import { NodeId, StoreId } from "../../../src/raft/Membership.ts"
import * as SqliteLogFile from "../../../src/storage/log/SqliteLogFile.ts"
import { makeHandler } from "../../../src/storage/log/thread/RequestHandler.ts"
import { tempDir } from "../../support/TempDir.ts"
import { logFile, logFilesIn } from "./Damage.ts"
import { openSqlite } from "./Directory.ts"
import { commandOf, entriesOf, hardStateOf } from "./Entries.ts"

const n1 = NodeId.make("n1")
const term1 = hardStateOf(1, null)

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

/** Records the commits and data syncs from now on, in order, each sync with its file's inode. */
const watch = (fail?: { readonly code: string }) => {
  const seen: Array<"commit" | number> = []
  const { fdatasyncSync } = fs
  vi.spyOn(fs, "fdatasyncSync").mockImplementation((file) => {
    if (fail) throw Object.assign(new Error(`${fail.code}: on demand`), { ...fail, syscall: "fdatasync" })
    fdatasyncSync(file)
    seen.push(fs.fstatSync(file).ino)
  })
  syncBuiltinESMExports()
  const { run } = StatementSync.prototype
  vi.spyOn(StatementSync.prototype, "run").mockImplementation(function(this: StatementSync, ...values) {
    const result = run.apply(this, values)
    if (this.sourceSQL === "COMMIT") seen.push("commit")
    return result
  })
  return seen
}

describe("A write", () => {
  it.effect("a write syncs the write-ahead log after each commit", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      const store = yield* openSqlite(dataDir, n1)
      const seen = watch()
      const wal = fs.statSync(`${logFile(dataDir)}-wal`).ino
      for (const index of [1, 2, 3]) {
        yield* store.write({ hardState: term1, entries: entriesOf(index, index) })
        assert.deepStrictEqual(seen.splice(0), ["commit", wal])
      }
    }))

  it.effect("a write syncs the same file after a checkpoint restarts the write-ahead log", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      const store = yield* openSqlite(dataDir, n1)
      const seen = watch()
      for (const index of [1, 2, 3]) {
        yield* store.write({ hardState: term1, entries: [commandOf(index, new Uint8Array(1_100_000))] })
      }
      const wal = fs.statSync(`${logFile(dataDir)}-wal`).ino
      assert.deepStrictEqual(seen.filter((one) => one !== "commit"), [wal, wal, wal])
    }))

  it.effect("nodes with different store IDs checkpoint at different points, given the same writes", () =>
    Effect.gen(function*() {
      const { get } = StatementSync.prototype
      let isMoved = false
      vi.spyOn(StatementSync.prototype, "get").mockImplementation(function(this: StatementSync, ...values) {
        isMoved ||= this.sourceSQL.includes("wal_checkpoint")
        return get.apply(this, values)
      })
      const writesBefore = Effect.fnUntraced(function*(storeId: string) {
        const dataDir = yield* tempDir
        SqliteLogFile.create(dataDir, n1, StoreId.make(storeId))
        const store = yield* openSqlite(dataDir, n1)
        isMoved = false
        for (let index = 1;; index++) {
          yield* store.write({ hardState: term1, entries: [commandOf(index, new Uint8Array(100_000))] })
          if (isMoved) return index
        }
      })
      const counts = yield* Effect.forEach(["1", "2", "3"].map((id) => id.padStart(32, "0")), writesBefore)
      assert.strictEqual(new Set(counts).size, 3, `${counts}`)
    }))

  it.effect.each(["EIO", "ENOSPC"])(
    "a sync that fails with %s makes all later writes fail, and closing the log writes nothing",
    (code) =>
      Effect.gen(function*() {
        const dataDir = yield* tempDir
        const files = yield* Effect.scoped(Effect.gen(function*() {
          const store = yield* openSqlite(dataDir, n1)
          watch({ code })
          const write = Effect.flip(store.write({ hardState: term1, entries: entriesOf(1, 1) }))
          assert.strictEqual((yield* write).reason, "io")
          vi.restoreAllMocks()
          syncBuiltinESMExports()
          const files = logFilesIn(dataDir)
          assert.strictEqual((yield* write).reason, "io")
          return files
        }))
        assert.deepStrictEqual(logFilesIn(dataDir), files)
      })
  )
})

describe("Closing a log during a write", () => {
  /** Opens a store, starts a write that the thread does not execute yet, and starts closing the store. */
  const closing = Effect.gen(function*() {
    const dataDir = yield* tempDir
    const scope = yield* Scope.make()
    let execute = () => {}
    const store = yield* Scope.provide(
      openSqlite(dataDir, n1, (respond) => {
        const handle = makeHandler(respond)
        return (request) => request._tag === "Write" ? void (execute = () => handle(request)) : handle(request)
      }),
      scope
    )
    const write = store.write({ hardState: term1, entries: entriesOf(1, 1) })
    yield* Fiber.interrupt(yield* Effect.forkChild(write, { startImmediately: true }))
    const closed = yield* Effect.forkChild(Scope.close(scope, Exit.void), { startImmediately: true })
    return { dataDir, closed, execute }
  })

  it.effect("closing waits 2 s for a hung write, and the thread closes the log when the write completes", () =>
    Effect.gen(function*() {
      const { closed, dataDir, execute } = yield* closing
      yield* TestClock.adjust(1_999)
      assert.isUndefined(closed.pollUnsafe())
      yield* TestClock.adjust(1)
      yield* Fiber.join(closed)
      execute()
      assert.isFalse(fs.existsSync(`${logFile(dataDir)}-wal`))
      assert.lengthOf((yield* openSqlite(dataDir, n1)).recovered.entries, 1)
    }))

  it.effect("closing does not checkpoint if the sync of the last write fails meanwhile", () =>
    Effect.gen(function*() {
      const { closed, dataDir, execute } = yield* closing
      const database = fs.readFileSync(logFile(dataDir))
      watch({ code: "EIO" })
      execute()
      yield* Fiber.join(closed)
      assert.deepStrictEqual(fs.readFileSync(logFile(dataDir)), database)
      assert.isTrue(fs.existsSync(`${logFile(dataDir)}-wal`))
    }))
})
