/**
 * Tests that after a crash the log either contains every acknowledged write or is rejected. That includes a lost tail,
 * which SQLite mistakes for a torn write.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { StoreId } from "../../../src/raft/Membership.ts"
import * as Watermark from "../../../src/storage/log/DurableWriteWatermark.ts"
import { cut, flip, logFile } from "./Damage.ts"
import {
  anyPlace,
  copyOf,
  expectDetectedOrHarmless,
  expectOpenFailure,
  filled,
  FilledDirs,
  flipAt,
  reopen
} from "./FilledLog.ts"
import { modelOf } from "./Model.ts"

const wal = (dataDir: string) => `${logFile(dataDir)}-wal`
const watermark = (dataDir: string) => join(dataDir, "log.watermark")
const middleOf = (path: string) => Math.floor(readFileSync(path).length / 2)

const note = (dataDir: string, sequence: number, storeId: string) => {
  const watermark = Watermark.open(dataDir, StoreId.make(storeId))
  watermark.record(sequence)
  watermark.close()
}

/** Sets the watermark to the second-to-last write. */
const noteWrite6 = (dataDir: string) => {
  const [, , storeId = ""] = readFileSync(watermark(dataDir), "latin1").trimEnd().split(" ")
  note(dataDir, 6, storeId)
}

const lostEnds: ReadonlyArray<readonly [what: string, damage: (dataDir: string) => void, message: string]> = [
  ["missing", (dataDir) => rmSync(wal(dataDir)), "it ends with write 0, but write 7 was acknowledged"],
  ["empty", (dataDir) => writeFileSync(wal(dataDir), ""), "it ends with write 0, but write 7 was acknowledged"],
  ["cut in half", (dataDir) => cut(wal(dataDir), 0.5), "but write 7 was acknowledged"],
  ["missing its last byte", (dataDir) => cut(wal(dataDir), 0.99999), "it ends with write 6, but write 7 was"],
  ["corrupt in the middle", (dataDir) => flip(wal(dataDir), middleOf(wal(dataDir))), "but write 7 was acknowledged"],
  ["corrupt in its header", (dataDir) => flip(wal(dataDir), 3), "it ends with write 0, but write 7 was acknowledged"]
]

layer(FilledDirs.layer)("A log after a crash", (it) => {
  it.effect("a log contains every acknowledged write after a crash", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(modelOf(yield* reopen(yield* copyOf("crashed"))), filled)
    }))

  it.effect.each(lostEnds)(
    "a log fails to open as corrupt if its -wal file is %s",
    ([, damage, message]) =>
      Effect.gen(function*() {
        const dataDir = yield* copyOf("crashed")
        damage(dataDir)
        yield* expectOpenFailure(dataDir, "corrupt", message)
      })
  )

  it.effect("a log keeps its -wal file when the database file is so corrupt that SQLite cannot read its schema", () =>
    Effect.gen(function*() {
      for (const at of [16, 21, 100, 108]) {
        const dataDir = yield* copyOf("crashed")
        flip(logFile(dataDir), at, 0x55)
        flip(wal(dataDir), middleOf(wal(dataDir)))
        yield* expectOpenFailure(dataDir, "corrupt", "is corrupt")
      }
    }))

  it.effect("a log may contain an unacknowledged write after a crash", () =>
    Effect.gen(function*() {
      const dataDir = yield* copyOf("crashed")
      noteWrite6(dataDir)
      assert.deepStrictEqual(modelOf(yield* reopen(dataDir)), filled)
    }))

  it.effect("a log is truncated at an incomplete, unacknowledged write after a crash", () =>
    Effect.gen(function*() {
      const dataDir = yield* copyOf("crashed")
      noteWrite6(dataDir)
      cut(wal(dataDir), 0.99999)
      const { entries } = yield* reopen(dataDir)
      assert.deepStrictEqual(entries, filled.entries.slice(0, 5))
    }))

  it.effect.each(
    [
      ["missing", (dataDir: string) => rmSync(watermark(dataDir))],
      ["torn", (dataDir: string) => flip(watermark(dataDir), 9)],
      ["another store's", (dataDir: string) => note(dataDir, 99, "another")]
    ] as const
  )("a log opens intact after a crash even if its watermark file is %s", ([, damage]) =>
    Effect.gen(function*() {
      const dataDir = yield* copyOf("crashed")
      damage(dataDir)
      assert.deepStrictEqual(modelOf(yield* reopen(dataDir)), filled)
    }))

  it.effect.prop(
    "a log is either rejected or read unchanged when any bit of its -wal file is flipped",
    anyPlace,
    (at) =>
      Effect.scoped(Effect.gen(function*() {
        const dataDir = yield* copyOf("crashed")
        flipAt(dataDir, "log.sqlite-wal", at)
        yield* expectDetectedOrHarmless(dataDir)
      })),
    { arbitrary: { runs: 60 } }
  )
})
