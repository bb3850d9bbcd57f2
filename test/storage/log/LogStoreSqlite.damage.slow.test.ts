/**
 * Tests that corruption is detected and reported with its exact location, whether or not SQLite itself notices it.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { rmSync, writeFileSync } from "node:fs"
import type { SQLInputValue } from "node:sqlite"
import type { Entry } from "../../../src/raft/Entry.ts"
import { checksumOfEntry, checksumOfHardState, checksumOfStart, encodeEntry } from "../../../src/storage/log/Row.ts"
import { tempDir } from "../../support/TempDir.ts"
import { copyFiles, cut, edit, flip, flipCheckClause, logFile } from "./Damage.ts"
import { openSqlite } from "./Directory.ts"
import { entryAt, hardStateOf, placeOf } from "./Entries.ts"
import {
  anyPlace,
  copyOf,
  expectDetectedOrHarmless,
  expectOpenFailure,
  filled,
  FilledDirs,
  flipAt,
  n1,
  reopen
} from "./FilledLog.ts"

/** Replaces a row by another one with a correct checksum. */
const forge = (index: number, entry: Entry, sequence: number) =>
  edit(
    "UPDATE entry SET (log_index, term, time, kind, payload, sequence, checksum) = (?, ?, ?, ?, ?, ?, ?) " +
      `WHERE log_index = ${index}`,
    ...encodeEntry(entry, sequence) as ReadonlyArray<SQLInputValue>
  )

const forgeHardState = (term: number) =>
  edit("UPDATE hard_state SET term = ?, checksum = ?", term, checksumOfHardState(hardStateOf(term, n1), 1))

/** Makes the log start after the entry with the given index and term, with a valid checksum. */
const forgeStart = (index: number, term: number) => {
  const checksum = checksumOfStart(placeOf(entryAt(index, { term })), 1)
  return edit(
    "UPDATE start SET (log_index, term, time, sequence, checksum) = (?, ?, ?, 1, ?)",
    index,
    term,
    index * 10,
    checksum
  )
}

/** Changes an entry's payload kind and gives it a valid checksum. */
const forgeKind = (kind: number) => {
  const [index, term, time, , payload, sequence] = encodeEntry(entryAt(4), 5)
  const checksum = checksumOfEntry(index, term, time, kind, payload, sequence)
  return edit("UPDATE entry SET kind = ?, checksum = ? WHERE log_index = 4", kind, checksum)
}

type Damage = readonly [what: string, damage: (dataDir: string) => void, message: string]

const setEntry4 = (assignment: string) => edit(`UPDATE entry SET ${assignment} WHERE log_index = 4`)

const rows: ReadonlyArray<Damage> = [
  ["a modified entry payload", setEntry4("payload = x'00'"), "entry 4 in table entry has checksum"],
  ["a modified entry checksum", setEntry4("checksum = checksum + 1"), "entry 4 in table entry has checksum"],
  ["a modified entry time", setEntry4("time = time + 1"), "entry 4 in table entry has checksum"],
  ["a modified entry kind", setEntry4("kind = 0"), "entry 4 in table entry has checksum"],
  ["a modified entry sequence number", setEntry4("sequence = sequence + 1"), "entry 4 in table entry has checksum"],
  ["a modified entry term", setEntry4("term = 0"), "entry 4 in table entry has checksum"],
  ["an integer that is out of range", setEntry4("time = 9223372036854775807"), "too large"],
  ["a missing middle entry", edit("DELETE FROM entry WHERE log_index = 4"), "entry 3 is followed by entry 5"],
  ["a missing first entry", edit("DELETE FROM entry WHERE log_index = 1"), "entry 0 is followed by entry 2"],
  [
    "a missing last entry",
    edit("DELETE FROM entry WHERE log_index = 6"),
    "it ends with write 6, but write 7 was acknowledged"
  ],
  ["all entries missing", edit("DELETE FROM entry"), "it ends with write 1, but write 7 was acknowledged"],
  ["no hard state", edit("DELETE FROM hard_state"), "table hard_state has no row: term and vote are lost"],
  ["a modified current term", edit("UPDATE hard_state SET term = 2"), "table hard_state has checksum"],
  ["a modified vote", edit("UPDATE hard_state SET voted_for = 'n2'"), "table hard_state has checksum"],
  ["a deleted vote", edit("UPDATE hard_state SET voted_for = NULL"), "table hard_state has checksum"],
  ["a modified hard state sequence", edit("UPDATE hard_state SET sequence = 9"), "table hard_state has checksum"],
  ["no start row", edit("DELETE FROM start"), "table start has no row"],
  ["a modified start index", edit("UPDATE start SET log_index = 1"), "table start has checksum"],
  ["a modified start time", edit("UPDATE start SET time = 1"), "table start has checksum"],
  ["no boot count", edit("DELETE FROM boot"), "table boot has no row"],
  ["a modified boot count", edit("UPDATE boot SET boots = 0"), "table boot has checksum"],
  ["a modified peer match index", edit("UPDATE peer SET match_index = 7"), "store other in table peer has checksum"],
  ["a modified peer store ID", edit("UPDATE peer SET store_id = 'x'"), "store x in table peer has checksum"],
  ["no store row", edit("DELETE FROM store"), "table store has no row"],
  ["a modified node ID", edit("UPDATE store SET node_id = 'n2'"), "table store has checksum"],
  ["a modified store ID", edit("UPDATE store SET store_id = 'x'"), "table store has checksum"],
  ["no entry table", edit("DROP TABLE entry"), "the definition of table entry is missing"],
  ["a modified CHECK clause", flipCheckClause, "the definition of table"]
]

const forgeries: ReadonlyArray<Damage> = [
  ["a decreasing term", forge(4, entryAt(4, { term: 0 }), 5), "entry 4 has term 0, less than the 1"],
  ["a decreasing time", forge(4, entryAt(4, { time: 29 }), 5), "entry 4 has time 29, less than the 30"],
  [
    "a decreasing sequence number",
    forge(4, entryAt(4), 3),
    "entry 4 comes from write 3, but the one before it from write 4"
  ],
  ["a gap in its indexes", forge(6, entryAt(12), 7), "entry 5 is followed by entry 12"],
  ["a start in its middle", forgeStart(4, 2), "entry 5 has term 1, less than the 2 of the entry before it"],
  ["a start beyond the node's term", forgeStart(6, 2), "entry 6 has term 2, but the node's own term is 1"],
  ["a current term below its entries' term", forgeHardState(0), "entry 6 has term 1, but the node's own term is 0"]
]

const files: ReadonlyArray<Damage> = [
  ["cut in half", (dataDir) => cut(logFile(dataDir), 0.5), "SQLite"],
  ["cut to a page", (dataDir) => cut(logFile(dataDir), 0.15), "SQLite"],
  ["empty", (dataDir) => writeFileSync(logFile(dataDir), ""), "is not a Holdfast log"],
  ["not a database", (dataDir) => writeFileSync(logFile(dataDir), "Dear diary"), "is not a Holdfast log"],
  ["another program's database", edit("PRAGMA application_id = 7"), "is not a Holdfast log"],
  ["corrupt in its header", (dataDir) => flip(logFile(dataDir), 3), "is not a Holdfast log"],
  ["of format 0", edit("PRAGMA user_version = 0"), "has format 0, but this release supports format 2"],
  ["missing", (dataDir) => rmSync(logFile(dataDir)), "log.sqlite is missing, but"]
]

const expectDetected = Effect.fnUntraced(function*([, damage, message]: Damage) {
  const dataDir = yield* copyOf("closed")
  damage(dataDir)
  yield* expectOpenFailure(dataDir, "corrupt", message)
})

layer(FilledDirs.layer)("A closed log", (it) => {
  it.effect.each(rows)("a log with %s is rejected as corrupt", expectDetected)
  it.effect.each(forgeries)("a log with %s is rejected as corrupt despite valid checksums", expectDetected)
  it.effect.each(files)("a log file that is %s is rejected as corrupt", expectDetected)

  it.effect.each(
    [
      ["a newer format", edit("PRAGMA user_version = 3"), "has format 3, but this release supports format 2"],
      ["an entry of a newer kind", forgeKind(7), "entry 4 has an unknown payload of kind 7"],
      ["a no-op entry with a payload", forgeKind(0), "entry 4 has an unknown payload of kind 0"],
      ["an undecodable membership entry", forgeKind(1), "entry 4 has an unknown payload of kind 1"]
    ] satisfies ReadonlyArray<Damage>
  )("a log with %s is rejected as written by a newer release", ([, damage, message]) =>
    Effect.gen(function*() {
      const dataDir = yield* copyOf("closed")
      damage(dataDir)
      yield* expectOpenFailure(dataDir, "unsupported-version", message)
    }))

  it.effect("a scrub finds a modified CHECK clause, which SQLite ignores on a read-only connection", () =>
    Effect.gen(function*() {
      const dataDir = yield* copyOf("closed")
      const store = yield* openSqlite(dataDir, n1)
      flipCheckClause(dataDir)
      assert.include((yield* store.scrub(Effect.void)).corruption, "the definition of table")
    }))

  it.effect("a log that another tool has taken out of WAL mode opens, and keeps a later write through a crash", () =>
    Effect.gen(function*() {
      const [dataDir, crashed] = [yield* copyOf("closed"), yield* tempDir]
      edit("PRAGMA journal_mode = DELETE")(dataDir)
      const store = yield* openSqlite(dataDir, n1)
      yield* store.write({ hardState: null, entries: [entryAt(7)] })
      assert.isNull((yield* store.scrub(Effect.void)).corruption)
      copyFiles(dataDir, crashed)
      assert.deepStrictEqual((yield* reopen(crashed)).entries, [...filled.entries, entryAt(7)])
    }))

  it.effect.prop(
    "a log is either rejected or read unchanged when any bit of its file is flipped",
    anyPlace,
    (at) =>
      Effect.scoped(Effect.gen(function*() {
        const dataDir = yield* copyOf("closed")
        flipAt(dataDir, "log.sqlite", at)
        yield* expectDetectedOrHarmless(dataDir)
      })),
    { arbitrary: { runs: 60 } }
  )

  // These bytes of SQLite's header select the page size, the journal mode and the page layout.
  it.effect.each([16, 17, 18, 19, 20, 21, 22, 23])(
    "a log is either rejected or read unchanged when any bit of header byte %i is flipped",
    (byte) =>
      Effect.forEach([1, 2, 4, 8, 16, 32, 64, 128], (mask) =>
        Effect.scoped(Effect.gen(function*() {
          const dataDir = yield* copyOf("closed")
          flip(logFile(dataDir), byte, mask)
          yield* expectDetectedOrHarmless(dataDir)
        })))
  )
})
