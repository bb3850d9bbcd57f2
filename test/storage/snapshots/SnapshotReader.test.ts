/**
 * Tests that a snapshot file is either read intact or rejected with a description of the corruption.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { createHash } from "node:crypto"
import { chmodSync, readFileSync, truncateSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { crc32 } from "node:zlib"
import { version } from "../../../src/config/ReleaseVersion.ts"
import { readBlocks, readHeader } from "../../../src/storage/snapshots/SnapshotFile.ts"
import * as SnapshotStoreFile from "../../../src/storage/snapshots/SnapshotStoreFile.ts"
import { tempDir } from "../../support/TempDir.ts"
import { flip } from "../log/Damage.ts"
import { openFiles } from "./FileFixture.ts"
import { largeBlocks, snapshotAt, writeAt } from "./Snapshots.ts"

const save = Effect.fnUntraced(function*() {
  const [store, path] = [yield* openFiles(yield* tempDir), join(yield* tempDir, "backup")]
  const stored = yield* writeAt(store, 7, largeBlocks)
  writeFileSync(path, yield* store.read(stored, 0, stored.bytes))
  return { path, stored }
})

const open = Effect.fnUntraced(function*(path: string) {
  const file = yield* Effect.acquireRelease(SnapshotStoreFile.openToRead(path), ({ close }) => close)
  return { ...file, advice: "Look elsewhere" }
})

const load = (path: string) =>
  Effect.scoped(Effect.flatMap(open(path), (source) => Stream.runCollect(readBlocks(source))))

describe("A snapshot file outside a store", () => {
  it.effect("a snapshot file yields its header and blocks, even if the file is read-only", () =>
    Effect.gen(function*() {
      const { path, stored } = yield* save()
      chmodSync(path, 0o400)
      const { header } = yield* readHeader(yield* open(path))
      assert.deepStrictEqual(header, { snapshot: snapshotAt(7), release: version })
      const whole = readFileSync(path)
      assert.strictEqual(whole.length, stored.bytes)
      assert.strictEqual(createHash("sha256").update(whole).digest("hex"), stored.checksum)
      const blocks = yield* load(path)
      assert.isTrue(Buffer.concat(blocks).equals(Buffer.concat(largeBlocks)))
      assert.strictEqual(blocks.length, largeBlocks.length)
    }))

  it.effect.each(
    [
      ["is empty", (path: string) => truncateSync(path, 0), "it is truncated at byte 0"],
      ["is truncated", (path: string) => truncateSync(path, 1_000_000), "it is truncated at byte 1000000"],
      [
        "has lost its end",
        (path: string) => truncateSync(path, readFileSync(path).length - 36),
        "it is truncated"
      ],
      [
        "has trailing data",
        (path: string) => writeFileSync(path, "x", { flag: "a" }),
        "it has trailing data after byte"
      ],
      [
        "has unrelated contents",
        (path: string) => writeFileSync(path, "Dear diary, ".repeat(9)),
        "is not a Holdfast snapshot"
      ],
      ["has a flipped bit", (path: string) => flip(path, 500_000), "has checksum"],
      [
        "has a wrong length",
        (path: string) => flip(path, headerOf(path), 0x80),
        "it claims a block of 2147745792 bytes"
      ],
      ["has two blocks swapped", swapBlocks, "its contents do not match the recorded SHA-256"],
      ["has a wrong header", (path: string) => flip(path, 20), "its header has a wrong checksum"]
    ] as const
  )("a snapshot file that %s is rejected as corrupt", ([, damage, message]) =>
    Effect.gen(function*() {
      const { path } = yield* save()
      damage(path)
      const error = yield* Effect.flip(load(path))
      assert.strictEqual(error.reason, "corrupt")
      assert.include(error.message, message)
      assert.include(error.message, "Look elsewhere")
      assert.include(error.message, path)
    }))

  it.effect("a snapshot file in a newer format is rejected as unsupported", () =>
    Effect.gen(function*() {
      const { path } = yield* save()
      const [bytes, end] = [readFileSync(path), headerOf(path) - 4]
      bytes.writeUInt32BE(2, 8)
      bytes.writeUInt32BE(crc32(bytes.subarray(0, end)), end)
      writeFileSync(path, bytes)
      const error = yield* Effect.flip(load(path))
      assert.strictEqual(error.reason, "unsupported-version")
      assert.include(error.message, "it has format 2, but this release supports format 1. Use that release")
    }))

  it.effect("opening a missing snapshot file fails with the path in the error", () =>
    Effect.gen(function*() {
      const path = join(yield* tempDir, "nowhere")
      const error = yield* Effect.flip(load(path))
      assert.strictEqual(error.reason, "not-writable")
      assert.include(error.message, path)
    }))
})

/** Swaps two blocks, each with its own valid checksum. */
function swapBlocks(path: string): void {
  const [bytes, at, length] = [readFileSync(path), headerOf(path), 8 + 262_144]
  const first = Buffer.from(bytes.subarray(at, at + length))
  bytes.copy(bytes, at, at + length, at + 2 * length)
  first.copy(bytes, at + length)
  writeFileSync(path, bytes)
}

/** The offset of the first block. */
function headerOf(path: string): number {
  return 16 + readFileSync(path).readUInt32BE(12) + 4
}
