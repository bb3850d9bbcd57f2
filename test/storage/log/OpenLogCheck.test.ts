/** Tests which findings and which SQLite errors make the check of an open log report corruption. */
import { afterEach, assert, expect, layer, vi } from "@effect/vitest"
import { Effect } from "effect"
import { rmSync, writeFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { NodeId } from "../../../src/raft/Membership.ts"
import { pathIn, walPathIn } from "../../../src/storage/log/SqliteConnection.ts"
import { findCorruption } from "../../../src/storage/log/verifier/OpenLogCheck.ts"
import { flipCheckClause } from "./Damage.ts"
import { copyOf, FilledDirs, n1 } from "./FilledLog.ts"

afterEach(() => void vi.restoreAllMocks())

const expectedLog = Effect.map(copyOf("crashed"), (dataDir) => ({ dataDir, nodeId: n1, sequence: 7 }))

layer(FilledDirs.layer, { excludeTestServices: true })("The check of an open log", (it) => {
  it.effect("a log is corrupt if it lacks an acknowledged write, belongs to another node, or lacks a file", () =>
    Effect.gen(function*() {
      const expected = yield* expectedLog
      assert.isNull(findCorruption(expected))
      expect(findCorruption({ ...expected, sequence: 8 })).toBe("it ends with write 7, but write 8 was acknowledged")
      assert.include(findCorruption({ ...expected, nodeId: NodeId.make("n2") }), "n1")
      for (const path of [walPathIn(expected.dataDir), pathIn(expected.dataDir)]) {
        rmSync(path)
        assert.strictEqual(findCorruption(expected), `${path} is missing`)
      }
    }))

  it.effect("a log with a changed table definition is corrupt, although all rows are intact", () =>
    Effect.gen(function*() {
      const dataDir = yield* copyOf("closed")
      flipCheckClause(dataDir)
      writeFileSync(walPathIn(dataDir), "")
      assert.include(findCorruption({ dataDir, nodeId: n1, sequence: 7 }), "the definition of table")
    }))

  it.effect.each([
    { name: "CORRUPT", errcode: 11, isCorrupt: true },
    { name: "IOERR_READ", errcode: 266, isCorrupt: true },
    { name: "IOERR_CORRUPTFS", errcode: 8458, isCorrupt: true },
    { name: "NOMEM", errcode: 7, isCorrupt: false },
    { name: "MISUSE", errcode: 21, isCorrupt: false }
  ])(
    "the error $name closes the connection, and counts as corruption: $isCorrupt",
    ({ errcode, isCorrupt, name }) =>
      Effect.gen(function*() {
        const expected = yield* expectedLog
        const close = vi.spyOn(DatabaseSync.prototype, "close")
        const exec = vi.spyOn(DatabaseSync.prototype, "exec").mockImplementation(() => {
          throw Object.assign(new Error(name), { code: "ERR_SQLITE_ERROR", errcode })
        })
        if (isCorrupt) assert.include(findCorruption(expected), name)
        else assert.throws(() => findCorruption(expected), name)
        expect([exec.mock.calls, close.mock.calls.length]).toEqual([[["BEGIN"]], 1])
      })
  )
})
