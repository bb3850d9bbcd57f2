/**
 * Runs the log store contract on SQLite on a real disk, and reads back a long log of small and large entries.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { logStoreContract } from "../../contract/LogStore.ts"
import { openSqlite, tempDir } from "./Directory.ts"
import { commandOf, hardStateOf } from "./Entries.ts"
import { n1, reopen } from "./FilledLog.ts"
import { sqliteFixture } from "./SqliteFixture.ts"

logStoreContract("LogStoreSqlite", sqliteFixture, 20)

const repeat = (count: number, length: number) => Array.from({ length: count }, () => length)

describe("A log that is read in pages", () => {
  // A page holds up to about 1,000 rows or one megabyte. Small entries fill many pages, and a large one exceeds a page.
  const lengths = [...repeat(2_500, 3), ...repeat(3, 700_000), ...repeat(1_100, 0), 2_000_000, ...repeat(40, 300)]

  it.effect("a long log is read back intact, wherever the page boundaries fall", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      const entries = lengths.map((length, at) => commandOf(at + 1, new Uint8Array(length).fill(at)))
      const write = { hardState: hardStateOf(1, null), entries }
      yield* Effect.scoped(Effect.flatMap(openSqlite(dataDir, n1), (store) => store.write(write)))
      const found = (yield* reopen(dataDir)).entries
      assert.lengthOf(found, entries.length)
      for (const [at, entry] of entries.entries()) assert.deepStrictEqual(found[at], entry)
    }))
})
