/**
 * Tests that a scrub finds whatever would make the next start fail, and that a rewrite repairs the open log atomically.
 */
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Effect, Exit, Fiber, Result } from "effect"
import fs, { closeSync, openSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeSync } from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { join } from "node:path"
import { StatementSync } from "node:sqlite"
import { LogIndex } from "../../../src/raft/Entry.ts"
import { StoreId } from "../../../src/raft/Membership.ts"
import { DirectFile } from "../../../src/storage/DirectFile.ts"
import { tryFile } from "../../../src/storage/FileError.ts"
import * as Watermark from "../../../src/storage/log/DurableWriteWatermark.ts"
import type { LogStore, LogWrite } from "../../../src/storage/LogStore.ts"
import { runSync } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { crashImagesOf } from "./CrashImages.ts"
import { copyFiles, logFile } from "./Damage.ts"
import { openSqlite, openWithWorker } from "./Directory.ts"
import { commandOf, entriesOf, entryAt, hardStateOf, placeOf } from "./Entries.ts"
import { n1, reopen } from "./FilledLog.ts"
import { type Model, modelOf } from "./Model.ts"

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

const peers = new Map([[StoreId.make("other"), { boots: 3, matchIndex: LogIndex.make(4) }]])
const model: Model = { hardState: hardStateOf(2, n1), start: placeOf(entryAt(2)), entries: entriesOf(3, 204) }

const rewriteOf = ({ entries, hardState, start }: Model): LogWrite => ({
  hardState,
  reset: start,
  entries,
  peers,
  isRewrite: true
})

/** An open log with the contents of `model`: entries 3 to 200 are in the database, and the others in the WAL. */
const running = Effect.fnUntraced(function*(open: typeof openWithWorker = openSqlite) {
  const dataDir = yield* tempDir
  const first = { hardState: model.hardState, entries: entriesOf(1, 200), compactTo: model.start.index, peers }
  yield* Effect.scoped(Effect.flatMap(openSqlite(dataDir, n1), ({ write }) => write(first)))
  const store = yield* open(dataDir, n1)
  for (const entry of entriesOf(201, 204)) yield* store.write({ hardState: null, entries: [entry] })
  return { dataDir, store }
})

const walFile = (dataDir: string): string => `${logFile(dataDir)}-wal`

const flipInPlace = (path: string, at: number, mask = 1): void => {
  const file = openSync(path, "r+")
  writeSync(file, Uint8Array.of(readFileSync(path)[at]! ^ mask), 0, 1, at)
  closeSync(file)
}

const flipText = (path: string, text: string): void => flipInPlace(path, readFileSync(path).lastIndexOf(text))

const corruptionIn = (store: LogStore["Service"]) =>
  Effect.map(store.scrub(Effect.void), ({ corruption }) => corruption)

const afterCrash = Effect.fnUntraced(function*(dataDir: string) {
  const image = yield* tempDir
  copyFiles(dataDir, image)
  return yield* reopen(image)
}, Effect.scoped)

const damages: Record<string, readonly [(dataDir: string) => void, RegExp]> = {
  "an entry in the database": [(dataDir) => flipText(logFile(dataDir), "command 50"), /entry 50 .* checksum/],
  "an entry in the WAL": [(dataDir) => flipText(walFile(dataDir), "command 204"), /entry 204 .* checksum/],
  "a superseded frame of the WAL": [(dataDir) => flipInPlace(walFile(dataDir), 2_000), /frame 1 of \d+/],
  "a salt of the WAL": [(dataDir) => flipInPlace(walFile(dataDir), 41), /frame 1 of \d+/],
  "the header of the WAL": [(dataDir) => flipInPlace(walFile(dataDir), 13), /its header/],
  "the header of the database": [(dataDir) => flipInPlace(logFile(dataDir), 63), /wrong header/],
  "a truncated database": [(dataDir) => truncateSync(logFile(dataDir), 4_096), /./],
  "a truncated WAL": [(dataDir) => truncateSync(walFile(dataDir), 5_000), /./],
  "a deleted database": [(dataDir) => rmSync(logFile(dataDir)), /log\.sqlite (cannot be read|is missing)/],
  "a deleted WAL": [(dataDir) => rmSync(walFile(dataDir)), /-wal (cannot be read|is missing)/]
}

const failWith = (code: string) => tryFile<never>(() => Promise.reject(Object.assign(new Error(code), { code })))

describe("A scrub of the log", () => {
  it.live.each(Object.keys(damages))(
    "a scrub finds damage to %s, and a rewrite repairs it",
    (name) =>
      Effect.gen(function*() {
        const [damage, message] = damages[name]!
        const { dataDir, store } = yield* running()
        assert.isNull(yield* corruptionIn(store))
        damage(dataDir)
        assert.isTrue(Exit.isFailure(yield* Effect.exit(afterCrash(dataDir))))
        assert.match((yield* corruptionIn(store)) ?? "", message)
        yield* store.write(rewriteOf(model))
        assert.isNull(yield* corruptionIn(store))
        assert.deepStrictEqual(yield* afterCrash(dataDir), { ...store.recovered, ...model, boots: 3, peers })
      })
  )

  it.live(
    "after any flipped bit, either a scrub reports it or a restart reads the whole log",
    () =>
      Effect.gen(function*() {
        const { dataDir, store } = yield* running()
        let reported = 0
        for (const path of [logFile(dataDir), walFile(dataDir)]) {
          // Every byte of the header, and then a sample.
          for (let at = 0; at < statSync(path).size; at += at < 100 ? 1 : 997) {
            flipInPlace(path, at, 1 << at % 8)
            if ((yield* corruptionIn(store)) !== null) reported++
            else {
              const restarted = yield* Effect.result(afterCrash(dataDir))
              assert.deepStrictEqual(Result.map(restarted, modelOf), Result.succeed(model), `byte ${at} of ${path}`)
            }
            flipInPlace(path, at, 1 << at % 8)
          }
        }
        assert.isAbove(reported, 100)
      }),
    120_000
  )

  it.live.each(["EIO", "a flipped bit"])(
    "a scrub finds %s on the disk, although the page cache is intact",
    (fault) =>
      Effect.gen(function*() {
        const { store } = yield* running()
        vi.spyOn(DirectFile.prototype, "readStored").mockImplementation(function(this: DirectFile, offset) {
          if (fault === "EIO") return failWith("EIO")
          const read = this.readCached(offset, new Uint8Array(1_048_576))
          return Effect.map(read, (bytes) => bytes.with(5_000, bytes[5_000]! ^ 1))
        })
        const expected = fault === "EIO" ? /log\.sqlite cannot be read \(EIO/ : /page cache near byte 4096/
        if (process.platform === "linux") assert.match((yield* corruptionIn(store)) ?? "", expected)
      })
  )

  it.live("a scrub that has no file descriptors fails, and reports no corruption", () =>
    Effect.gen(function*() {
      const { store } = yield* running()
      vi.spyOn(DirectFile.prototype, "readCached").mockReturnValue(failWith("EMFILE"))
      assert.strictEqual((yield* Effect.flip(corruptionIn(store))).message, "EMFILE")
    }))

  it.live("scrubs that overlap with writes and checkpoints report no corruption", () =>
    Effect.gen(function*() {
      const { store } = yield* running(openWithWorker)
      let index = 204
      const write = Effect.suspend(() => {
        const entry = commandOf(++index, new Uint8Array(20_000).fill(index))
        return store.write({ hardState: null, entries: [entry], compactTo: LogIndex.make(Math.max(0, index - 200)) })
      })
      yield* Effect.replicateEffect(write, 200)
      const writer = yield* Effect.forkChild(Effect.forever(write))
      assert.deepStrictEqual(yield* Effect.replicateEffect(corruptionIn(store), 3), [null, null, null])
      assert.isUndefined(writer.pollUnsafe())
      yield* Fiber.interrupt(writer)
    }), 120_000)

  it.live(
    "the log stays locked against other processes after a scrub, and after a rewrite",
    () =>
      Effect.gen(function*() {
        const { dataDir, store } = yield* running(openWithWorker)
        const script = "new (require('node:sqlite').DatabaseSync)(process.argv[1]).exec('SELECT * FROM store')"
        const readFromOutside = () => runSync(process.execPath, ["-e", script, logFile(dataDir)]).stderr
        assert.isNull(yield* corruptionIn(store))
        assert.include(readFromOutside(), "database is locked")
        yield* store.write(rewriteOf(model))
        assert.include(readFromOutside(), "database is locked")
      }),
    120_000
  )
})

describe("A rewrite of the log", () => {
  const longer: Model = { ...model, entries: entriesOf(3, 205) }

  it.live("a crash at any step of a rewrite leaves the old log or the new log", () =>
    Effect.gen(function*() {
      const { dataDir, store } = yield* running()
      const { images, steps } = yield* crashImagesOf(dataDir, store.write(rewriteOf(longer)))
      const [commit, dropWal, replace] = [
        ["renameSync log.sqlite.new", "fsyncSync", "fsyncSync"],
        ["rmSync log.sqlite-wal", "fsyncSync"],
        ["renameSync log.sqlite.repaired", "fsyncSync"]
      ]
      assert.deepStrictEqual(steps, [...commit, ...dropWal, ...replace])
      for (const [at, image] of images.entries()) {
        const expected = { ...store.recovered, ...at === 0 ? model : longer, boots: 3, peers }
        assert.deepStrictEqual(yield* reopen(image), expected, `before step ${at}`)
        assert.deepStrictEqual(readdirSync(image).filter((name) => /\.(new|repaired)/.test(name)), [])
      }
    }))

  it.live(
    "a rewritten log of many chunks is complete, accepts writes, and matches its watermark",
    () =>
      Effect.gen(function*() {
        const { dataDir, store } = yield* running(openWithWorker)
        const large = commandOf(20_001, new Uint8Array(2_000_000).fill(7))
        const entries = [...entriesOf(3, 20_000), large]
        const before = Watermark.read(dataDir, store.recovered.storeId)
        yield* store.write(rewriteOf({ ...model, entries }))
        assert.isAbove(Watermark.read(dataDir, store.recovered.storeId), before)
        yield* store.write({ hardState: null, entries: [entryAt(20_002)] })
        const restarted = yield* afterCrash(dataDir)
        assert.deepStrictEqual(restarted.entries.slice(0, -2), entries.slice(0, -1))
        assert.deepStrictEqual(restarted.entries.slice(-2).map(placeOf), [large, entryAt(20_002)].map(placeOf))
      }),
    120_000
  )

  it.live.each([["full", 13], ["not-rewritten", 1034]] as const)(
    "a rewrite that fails as %s leaves no file, and the old log still accepts writes",
    ([reason, errcode]) =>
      Effect.gen(function*() {
        const { dataDir, store } = yield* running()
        const spy = vi.spyOn(StatementSync.prototype, "run").mockImplementationOnce(() => {
          throw Object.assign(new Error("on demand"), { code: "ERR_SQLITE_ERROR", errcode })
        })
        assert.strictEqual((yield* Effect.flip(store.write(rewriteOf(longer)))).reason, reason)
        spy.mockRestore()
        assert.deepStrictEqual(readdirSync(dataDir).filter((name) => name.includes(".new")), [])
        yield* store.write({ hardState: null, entries: [entryAt(205)] })
        assert.deepStrictEqual(modelOf(yield* afterCrash(dataDir)), longer)
      })
  )

  it.live.each([1, 2, 3, 4])(
    "if directory sync %d of a rewrite fails for lack of space, no write follows",
    (failing) =>
      Effect.gen(function*() {
        const { dataDir, store } = yield* running()
        const { fsyncSync } = fs
        let count = 0
        vi.spyOn(fs, "fsyncSync").mockImplementation((file) => {
          if (++count === failing) throw Object.assign(new Error("ENOSPC"), { code: "ENOSPC", syscall: "fsync" })
          fsyncSync(file)
        })
        syncBuiltinESMExports()
        assert.strictEqual((yield* Effect.flip(store.write(rewriteOf(longer)))).reason, "io")
        assert.strictEqual((yield* Effect.flip(store.write({ hardState: null, entries: [entryAt(205)] }))).reason, "io")
        assert.deepStrictEqual(modelOf(yield* afterCrash(dataDir)), longer)
      })
  )
})

describe("A write to a corrupt log", () => {
  it.live("a compaction to a corrupt entry fails, and a rewrite ends the running scrub and repairs the log", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      const write = { hardState: model.hardState, reset: model.start, entries: model.entries }
      yield* Effect.scoped(Effect.flatMap(openSqlite(dataDir, n1), (store) => store.write(write)))
      const store = yield* openSqlite(dataDir, n1)
      flipText(logFile(dataDir), "command 50")
      const compaction = store.write({ hardState: null, entries: [], compactTo: LogIndex.make(50) })
      assert.strictEqual((yield* Effect.flip(compaction)).reason, "corrupt")
      const scrub = yield* Effect.forkChild(Effect.result(store.scrub(Effect.sleep(5))), { startImmediately: true })
      yield* store.write(rewriteOf(model))
      assert.isDefined(scrub.pollUnsafe())
      yield* compaction
      assert.isNull(yield* corruptionIn(store))
    }))
})

describe("DirectFile", () => {
  it.live.runIf(process.platform === "linux")(
    "a file on a disk is read with O_DIRECT, to its unaligned end",
    () =>
      Effect.gen(function*() {
        const path = join(yield* tempDir, "file")
        const bytes = Uint8Array.from({ length: 1_048_576 + 777 }, (_, at) => at % 251)
        fs.writeFileSync(path, bytes)
        const file = new DirectFile(path)
        assert.deepStrictEqual(Uint8Array.from(yield* file.readStored(1_048_576)), bytes.slice(1_048_576))
        yield* Effect.promise(() => file.close())
        const isSupported = Result.isSuccess(Result.try(() => closeSync(openSync(path, fs.constants.O_DIRECT))))
        assert.strictEqual(file.bypassesCache, isSupported)
      })
  )

  it.live.runIf(process.platform === "linux")(
    "a file without direct reads is read through the page cache",
    () =>
      Effect.gen(function*() {
        const file = new DirectFile("/proc/self/comm")
        assert.isNotEmpty(yield* file.readStored(0))
        yield* Effect.promise(() => file.close())
        assert.isFalse(file.bypassesCache)
      })
  )
})
