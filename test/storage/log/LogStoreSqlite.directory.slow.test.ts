/**
 * Tests the data directory: it is created atomically on the first start, rejected if it is unusable, and kept small.
 * Also tests how the open file handles commits and checkpoints.
 */
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { chmodSync, existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync, StatementSync } from "node:sqlite"
import { NodeId } from "../../../src/raft/Membership.ts"
import * as LogStoreSqlite from "../../../src/storage/log/LogStoreSqlite.ts"
import { LogStore } from "../../../src/storage/LogStore.ts"
import { runSync } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { logFile } from "./Damage.ts"
import { openSqlite } from "./Directory.ts"
import { commandOf, entriesOf, hardStateOf } from "./Entries.ts"
import { emptyModel, modelOf } from "./Model.ts"

const n1 = NodeId.make("n1")
const term1 = hardStateOf(1, null)
const refusal = (dataDir: string) => Effect.flip(Effect.scoped(openSqlite(dataDir, n1)))

afterEach(() => vi.restoreAllMocks())

describe("The first start", () => {
  it.effect("the first start creates the data directory and its parents with mode 0700", () =>
    Effect.gen(function*() {
      const parent = join(yield* tempDir, "a")
      yield* openSqlite(join(parent, "b"), n1)
      for (const path of [parent, join(parent, "b")]) assert.strictEqual(statSync(path).mode & 0o777, 0o700, path)
    }))

  it.effect("the first start accepts an empty directory, and creates log files that only the owner can read", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      chmodSync(dataDir, 0o755)
      const { recovered } = yield* openSqlite(dataDir, n1)
      const readable = readdirSync(dataDir).filter((name) => (statSync(join(dataDir, name)).mode & 0o077) !== 0)
      assert.deepStrictEqual(readable.filter((name) => name.startsWith("log")), [])
      assert.deepStrictEqual(modelOf(recovered), emptyModel)
    }))

  it.effect("the first start draws the store ID from the secure random source", () =>
    Effect.gen(function*() {
      const random = Layer.succeed(
        SecureRandom.SecureRandom,
        SecureRandom.make((size) => new Uint8Array(size).fill(0xab))
      )
      const dataDir = yield* tempDir
      const context = yield* Layer.build(Layer.provide(LogStoreSqlite.layer({ dataDir, nodeId: n1 }), random))
      assert.strictEqual(Context.get(context, LogStore).recovered.storeId, "ab".repeat(16))
    }))

  it.effect("the files of an interrupted first start are discarded by the next start", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      for (const suffix of ["", "-journal", "-wal"]) writeFileSync(`${logFile(dataDir)}.new${suffix}`, "half")
      yield* Effect.scoped(
        Effect.flatMap(openSqlite(dataDir, n1), (store) => store.write({ hardState: term1, entries: [] }))
      )
      assert.isFalse(existsSync(`${logFile(dataDir)}.new`))
      const { recovered } = yield* openSqlite(dataDir, n1)
      assert.deepStrictEqual(recovered.hardState, term1)
    }))
})

describe("An unusable data directory", () => {
  it.effect("opening fails with the path of the regular file that blocks the data directory", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "file")
      writeFileSync(file, "")
      for (const dataDir of [file, join(file, "below"), join(file, "far", "below")]) {
        const error = yield* refusal(dataDir)
        assert.strictEqual(error.reason, "not-writable")
        assert.include(error.message, `The data directory ${dataDir} cannot be written`)
        assert.include(error.message, `${file} is not a directory`)
      }
    }))

  it.effect("opening fails as not-writable if the log file is a directory", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      mkdirSync(logFile(dataDir))
      assert.strictEqual((yield* refusal(dataDir)).reason, "not-writable")
    }))

  // Node's recursive mkdir never returns for this path.
  it.effect.runIf(existsSync("/proc/self"))(
    "opening fails as not-writable if the data directory cannot be created, as under /proc",
    () =>
      Effect.gen(function*() {
        for (const dataDir of ["/proc/holdfast", "/proc/holdfast/data"]) {
          assert.strictEqual((yield* refusal(dataDir)).reason, "not-writable")
        }
      })
  )
})

describe("An open log", () => {
  it.effect("an open log keeps its directory locked even if the log files are deleted", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      yield* openSqlite(dataDir, n1)
      for (const name of readdirSync(dataDir)) if (name !== "LOCK") rmSync(join(dataDir, name))
      assert.strictEqual((yield* refusal(dataDir)).reason, "in-use")
    }))

  it.effect("an open log syncs around checkpoints, and creates no temporary files", () =>
    Effect.gen(function*() {
      const prepare = vi.spyOn(DatabaseSync.prototype, "prepare")
      yield* openSqlite(yield* tempDir, n1)
      const connection = prepare.mock.contexts.at(-1) as DatabaseSync
      vi.restoreAllMocks()
      const pragma = (name: string) => connection.prepare(`PRAGMA ${name}`).get()
      assert.deepEqual(pragma("synchronous"), { synchronous: 1 })
      assert.deepEqual(pragma("journal_mode"), { journal_mode: "wal" })
      assert.deepEqual(pragma("temp_store"), { temp_store: 2 })
    }))

  it.effect("an open log is locked against SQLite in other processes, whatever characters its path has", () =>
    Effect.gen(function*() {
      const dataDir = join(yield* tempDir, "a b?c#d%41é")
      yield* openSqlite(dataDir, n1)
      const script = "new (require('node:sqlite').DatabaseSync)(process.argv[1]).exec('SELECT * FROM store')"
      const { stderr } = runSync(process.execPath, ["--eval", script, logFile(dataDir)])
      assert.include(stderr, "database is locked")
      assert.sameMembers(readdirSync(dataDir), ["LOCK", "log.sqlite", "log.sqlite-wal", "log.watermark"])
    }))

  it.effect("each write commits exactly one SQLite transaction", () =>
    Effect.gen(function*() {
      const store = yield* openSqlite(yield* tempDir, n1)
      const run = vi.spyOn(StatementSync.prototype, "run")
      yield* store.write({ hardState: term1, entries: entriesOf(1, 100) })
      const statements = run.mock.contexts.map((statement) => (statement as StatementSync).sourceSQL)
      vi.restoreAllMocks()
      assert.deepStrictEqual(statements.filter((sql) => sql === "BEGIN" || sql === "COMMIT"), ["BEGIN", "COMMIT"])
      assert.deepStrictEqual([statements[0], statements.at(-1)], ["BEGIN", "COMMIT"])
    }))

  it.effect("an open log keeps its write-ahead log small without losing any write", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      const entries = Array.from({ length: 100 }, (_, n) => commandOf(n + 1, new Uint8Array(100_000).fill(n)))
      yield* Effect.scoped(Effect.gen(function*() {
        const store = yield* openSqlite(dataDir, n1)
        yield* store.write({ hardState: term1, entries: [] })
        for (const entry of entries) {
          yield* store.write({ hardState: null, entries: [entry] })
          assert.isBelow(statSync(`${logFile(dataDir)}-wal`).size, 2_000_000)
        }
      }))
      assert.isAbove(statSync(logFile(dataDir)).size, 10_000_000)
      const { recovered } = yield* openSqlite(dataDir, n1)
      assert.deepStrictEqual(recovered.entries, entries)
    }))

  it.effect("a closed log leaves only the database, the watermark and the lock file", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      yield* Effect.scoped(
        Effect.flatMap(openSqlite(dataDir, n1), (store) => store.write({ hardState: term1, entries: [] }))
      )
      assert.deepStrictEqual(readdirSync(dataDir).toSorted(), ["LOCK", "log.sqlite", "log.watermark"])
    }))
})

describe("A checkpoint", () => {
  const fail = (errcode: number) => {
    const get = StatementSync.prototype.get
    vi.spyOn(StatementSync.prototype, "get").mockImplementation(function(this: StatementSync, ...values) {
      if (!this.sourceSQL.includes("wal_checkpoint")) return get.apply(this, values)
      throw Object.assign(new Error("checkpoint"), { code: "ERR_SQLITE_ERROR", errcode })
    })
  }
  const large = (index: number) => ({ hardState: term1, entries: [commandOf(index, new Uint8Array(1_100_000))] })

  it.effect("a failed checkpoint fails the write that triggered it, and later writes", () =>
    Effect.gen(function*() {
      const store = yield* openSqlite(yield* tempDir, n1)
      yield* store.write(large(1))
      fail(1034)
      const error = yield* Effect.flip(store.write(large(2)))
      vi.restoreAllMocks()
      assert.strictEqual(error.reason, "io")
      assert.strictEqual((yield* Effect.flip(store.write(large(2)))).reason, "io")
    }))

  it.effect("a checkpoint that finds the disk full does not fail a write that still fits", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      yield* Effect.scoped(Effect.gen(function*() {
        const store = yield* openSqlite(dataDir, n1)
        yield* store.write(large(1))
        fail(13)
        yield* store.write(large(2))
        vi.restoreAllMocks()
        yield* store.write(large(3))
      }))
      const { recovered } = yield* openSqlite(dataDir, n1)
      assert.lengthOf(recovered.entries, 3)
    }))
})
