/**
 * Runs the log store contract on SQLite on a real disk, and reads back a long log of small and large entries.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { LogIndex } from "../../../src/raft/Entry.ts"
import { bufferBytes } from "../../../src/storage/log/thread/Protocol.ts"
import { logStoreContract } from "../../support/contract/LogStore.ts"
import { tempDir } from "../../support/TempDir.ts"
import { openWithWorker } from "./Directory.ts"
import { commandOf, entryAt, hardStateOf, placeOf } from "./Entries.ts"
import { n1, reopen } from "./FilledLog.ts"
import { modelOf } from "./Model.ts"
import { sqliteFixture } from "./SqliteFixture.ts"

logStoreContract("LogStoreSqlite", sqliteFixture, 20)

const repeat = (count: number, length: number) => Array.from({ length: count }, () => length)

describe("The log thread", () => {
  it.effect("the log thread stores writes of any size in order, including truncation and compaction", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      const lengths = [5, bufferBytes - 100, 0, bufferBytes, 2 * bufferBytes, 7]
      const entries = lengths.map((length, at) => commandOf(at + 1, new Uint8Array(length).fill(at + 1)))
      const replacement = entryAt(6, { term: 2 })
      const hardState = hardStateOf(2, n1)
      yield* Effect.scoped(Effect.gen(function*() {
        const store = yield* openWithWorker(dataDir, n1)
        yield* store.write({ hardState: hardStateOf(1, null), entries: [] })
        for (const entry of entries) yield* store.write({ hardState: null, entries: [entry] })
        yield* store.write({ hardState, entries: [replacement], compactTo: LogIndex.make(1) })
      }))
      const expected = { hardState, start: placeOf(entries[0]!), entries: [...entries.slice(1, 5), replacement] }
      assert.deepStrictEqual(modelOf(yield* reopen(dataDir)), expected)
    }))
})

describe("A log that is read in pages", () => {
  // A page holds up to about 1,000 rows or one megabyte. Small entries fill many pages, and a large one exceeds a page.
  const lengths = [...repeat(2_500, 3), ...repeat(3, 700_000), ...repeat(1_100, 0), 2_000_000, ...repeat(300, 300)]

  it.effect("a long log is read back intact, wherever the page boundaries fall", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      const entries = lengths.map((length, at) => commandOf(at + 1, new Uint8Array(length).fill(at)))
      const write = { hardState: hardStateOf(1, null), entries }
      yield* Effect.scoped(Effect.flatMap(openWithWorker(dataDir, n1), (store) => store.write(write)))
      const found = (yield* reopen(dataDir)).entries
      assert.lengthOf(found, entries.length)
      for (const [at, entry] of entries.entries()) assert.deepStrictEqual(found[at], entry)
    }))
})
