/**
 * Tests that an admitted store replaces the corrupt data atomically, and that only the latest copies are kept.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import * as RejoinDirectory from "../../../src/storage/log/RejoinDirectory.ts"
import { tempDir } from "../../support/TempDir.ts"
import { crashImagesOf } from "./CrashImages.ts"
import { copyFiles } from "./Damage.ts"
import { openSqlite } from "./Directory.ts"
import { entriesOf, hardStateOf } from "./Entries.ts"
import { n1, reopen } from "./FilledLog.ts"

const [noon, hourMillis] = [Date.UTC(2026, 0, 31, 12), 3_600_000]
const entries = entriesOf(1, 3)

/** Adds a new store, whose entries are only in its WAL. */
const addNewStore = Effect.fnUntraced(function*(dataDir: string) {
  const [live, directory] = [yield* tempDir, RejoinDirectory.pathIn(dataDir)]
  yield* (yield* openSqlite(live, n1)).write({ hardState: hardStateOf(1, null), entries })
  mkdirSync(join(directory, "snapshots"), { recursive: true })
  writeFileSync(join(directory, "snapshots", "new"), "")
  copyFiles(live, directory)
}, Effect.scoped)

const corruptDirectory = Effect.gen(function*() {
  const dataDir = yield* tempDir
  mkdirSync(join(dataDir, "snapshots"))
  for (const name of ["log.sqlite", "log.sqlite-wal", "rejoined", "snapshots/old"]) {
    writeFileSync(join(dataDir, name), "corrupt")
  }
  return dataDir
})

describe("RejoinDirectory", () => {
  it.effect("after a crash at any step of an adoption, the next start finishes the move", () =>
    Effect.gen(function*() {
      const dataDir = yield* corruptDirectory
      yield* addNewStore(dataDir)
      const { images } = yield* crashImagesOf(dataDir, Effect.sync(() => RejoinDirectory.adopt(dataDir, noon)))
      const [untouched, ...later] = images
      assert.strictEqual((yield* Effect.flip(reopen(untouched!))).reason, "corrupt")
      assert.isAbove(later.length, 10)
      for (const image of later) {
        assert.deepStrictEqual((yield* reopen(image)).entries, entries)
        assert.deepStrictEqual(readdirSync(join(image, "snapshots")), ["new"])
        const aside = "set-aside-2026-01-31T12-00-00.000Z"
        assert.sameMembers(readdirSync(join(image, aside)), ["log.sqlite", "log.sqlite-wal", "snapshots"])
        assert.strictEqual(readFileSync(join(image, aside, "log.sqlite"), "utf8"), "corrupt")
        // The marker of `--rejoin` must stay.
        assert.sameMembers(readdirSync(image).filter((name) => !/^(log|LOCK)/.test(name)), [
          aside,
          "rejoined",
          "snapshots"
        ])
      }
    }))

  it.effect("adoptions keep the three latest copies, and never delete a copy that --rejoin made", () =>
    Effect.gen(function*() {
      const dataDir = yield* corruptDirectory
      mkdirSync(join(dataDir, "set-aside-1"))
      const made: Array<string> = []
      for (let hour = 0; hour < 5; hour++) {
        yield* addNewStore(dataDir)
        made.push(basename(RejoinDirectory.adopt(dataDir, noon + hour * hourMillis)))
      }
      const kept = readdirSync(dataDir).filter((name) => name.startsWith("set-aside-"))
      assert.sameMembers(kept, ["set-aside-1", ...made.slice(2)])
      assert.strictEqual(RejoinDirectory.countBetween(dataDir, noon + 3 * hourMillis, noon + 9 * hourMillis), 2)
    }))
})
