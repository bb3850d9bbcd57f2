/**
 * Tests that compacted rows are deleted gradually: no write takes long, and eventually none is left.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { DatabaseSync } from "node:sqlite"
import { LogIndex } from "../../../src/raft/Entry.ts"
import type { LogWrite } from "../../../src/storage/LogStore.ts"
import { tempDir } from "../../support/TempDir.ts"
import { logFile } from "./Damage.ts"
import { openSqlite } from "./Directory.ts"
import { entriesOf, hardStateOf } from "./Entries.ts"
import { n1, reopen } from "./FilledLog.ts"

const write = (dataDir: string, wanted: Partial<LogWrite>) =>
  Effect.scoped(
    Effect.flatMap(openSqlite(dataDir, n1), (store) => store.write({ hardState: null, entries: [], ...wanted }))
  )

/** The number of entry rows in the file, including compacted ones. */
const rowsIn = (dataDir: string): number => {
  const database = new DatabaseSync(logFile(dataDir))
  const [rows] = Object.values(database.prepare("SELECT count(*) FROM entry").get() ?? {})
  database.close()
  return Number(rows)
}

describe("A compacted log", () => {
  it.effect("each write deletes 64 compacted rows plus two per new entry, until none is left", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      yield* write(dataDir, { hardState: hardStateOf(1, null), entries: entriesOf(1, 1000) })
      const rows = [rowsIn(dataDir)]
      const step = (wanted: Partial<LogWrite>) => Effect.map(write(dataDir, wanted), () => rows.push(rowsIn(dataDir)))
      yield* step({ compactTo: LogIndex.make(300) })
      yield* step({ hardState: hardStateOf(2, null) })
      yield* step({ entries: entriesOf(1001, 1050, { term: 2 }) })
      yield* step({ hardState: hardStateOf(3, null) })
      yield* step({ hardState: hardStateOf(4, null) })
      assert.deepStrictEqual(rows, [1000, 1000 - 64, 1000 - 128, 1000 - 292 + 50, 750, 750])
      assert.deepStrictEqual((yield* reopen(dataDir)).entries.at(0)?.index, 301)
    }))

  // Scanning all remaining rows would add 7 ms to each write; a write without the scan takes well under 1 ms.
  it.live("writes do not get slower when many compacted rows await deletion", () =>
    Effect.gen(function*() {
      const store = yield* openSqlite(yield* tempDir, n1)
      yield* store.write({ hardState: hardStateOf(1, null), entries: entriesOf(1, 100_000) })
      yield* store.write({ hardState: null, entries: [], compactTo: LogIndex.make(99_000) })
      const before = process.cpuUsage()
      for (let term = 2; term < 102; term++) yield* store.write({ hardState: hardStateOf(term, null), entries: [] })
      const { system, user } = process.cpuUsage(before)
      assert.isBelow((system + user) / 100_000, 3, "milliseconds of CPU for each write")
    }))
})
