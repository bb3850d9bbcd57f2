/**
 * Tests the sync that makes a commit durable. It runs after the commit is in the write-ahead log and before the write
 * is acknowledged. After it fails, the store accepts no more writes.
 */
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { StatementSync } from "node:sqlite"
import { NodeId, StoreId } from "../../../src/raft/Membership.ts"
import * as SqliteLogFile from "../../../src/storage/log/SqliteLogFile.ts"
import { logFile } from "./Damage.ts"
import { openSqlite, tempDir } from "./Directory.ts"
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

const long = (index: number) => commandOf(index, new Uint8Array(2_000))

/** Intercepts later asynchronous syncs, and returns their callbacks so that a test can complete each sync. */
const holdSyncs = () => {
  const held: Array<(fault: Error | null) => void> = []
  vi.spyOn(fs, "fdatasync").mockImplementation((_, ended) => void held.push(ended))
  syncBuiltinESMExports()
  return held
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

  it.effect("a small write is synced immediately, even if its sync may be deferred", () =>
    Effect.gen(function*() {
      const store = yield* openSqlite(yield* tempDir, n1)
      const seen = watch()
      assert.isNull(yield* store.begin({ hardState: term1, entries: entriesOf(1, 1) }))
      assert.lengthOf(seen, 2)
    }))

  it.effect("a large write is synced in the background, and writes that arrive meanwhile share the next sync", () =>
    Effect.gen(function*() {
      const store = yield* openSqlite(yield* tempDir, n1)
      const finish = holdSyncs()
      const ends = yield* Effect.forEach(
        [1, 2, 3],
        (index) =>
          Effect.flatMap(
            store.begin({ hardState: term1, entries: [long(index)] }),
            (rest) => Effect.forkChild(rest!, { startImmediately: true })
          )
      )
      const ended = () => ends.map((one) => one.pollUnsafe() !== undefined)
      assert.lengthOf(finish, 1)
      finish.shift()!(null)
      yield* Effect.yieldNow
      assert.deepStrictEqual(ended(), [true, false, false])
      // A small write must also wait for them.
      const short = yield* Effect.forkChild(store.write({ hardState: term1, entries: [] }), { startImmediately: true })
      assert.lengthOf(finish, 1)
      finish.shift()!(null)
      yield* Effect.yieldNow
      assert.deepStrictEqual(ended(), [true, true, true])
      assert.isUndefined(short.pollUnsafe())
      finish.shift()!(null)
      yield* Fiber.join(short)
    }))

  it.effect("a failed background sync also fails all later writes", () =>
    Effect.gen(function*() {
      const store = yield* openSqlite(yield* tempDir, n1)
      const finish = holdSyncs()
      const begin = (index: number) =>
        Effect.map(store.begin({ hardState: term1, entries: [long(index)] }), (rest) => rest!)
      const [first, second] = [yield* begin(1), yield* begin(2)]
      const failing = yield* Effect.forkChild(Effect.flip(first), { startImmediately: true })
      const waiting = yield* Effect.forkChild(Effect.flip(second), { startImmediately: true })
      finish.shift()!(Object.assign(new Error("EIO: on demand"), { code: "EIO", syscall: "fdatasync" }))
      assert.strictEqual((yield* Fiber.join(failing)).reason, "io")
      for (const resume of finish) resume(null)
      assert.strictEqual((yield* Fiber.join(waiting)).reason, "io")
      assert.strictEqual((yield* Effect.flip(store.write({ hardState: term1, entries: [] }))).reason, "io")
    }))

  it.effect.each(["EIO", "ENOSPC"])(
    "a sync that fails with %s makes all later writes fail",
    (code) =>
      Effect.gen(function*() {
        const store = yield* openSqlite(yield* tempDir, n1)
        watch({ code })
        const write = Effect.flip(store.write({ hardState: term1, entries: entriesOf(1, 1) }))
        assert.strictEqual((yield* write).reason, "io")
        vi.restoreAllMocks()
        syncBuiltinESMExports()
        assert.strictEqual((yield* write).reason, "io")
      })
  )
})
