/** Tests the download and the checksum of a backup that takes several reads. */
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { createHash } from "node:crypto"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { sha256 } from "../../../src/node/backup/Backup.ts"
import { bytesOf } from "../../../src/node/snapshots/SnapshotStreams.ts"
import * as SnapshotStoreMemory from "../../../src/storage/snapshots/SnapshotStoreMemory.ts"
import { SnapshotStore } from "../../../src/storage/SnapshotStore.ts"
import { largeBlocks, writeAt } from "../../storage/snapshots/Snapshots.ts"
import { tempDir } from "../../support/TempDir.ts"

it.effect("a snapshot of more than a megabyte is streamed whole", () =>
  Effect.gen(function*() {
    const store = yield* SnapshotStore
    const stored = yield* writeAt(store, 7, largeBlocks)
    const streamed = Buffer.concat(yield* Stream.runCollect(bytesOf(store, stored)))
    assert.isTrue(streamed.equals(yield* store.read(stored, 0, stored.bytes)))
  }).pipe(Effect.provide(SnapshotStoreMemory.layer())))

it.effect("the SHA-256 of a backup of more than a megabyte covers the whole file", () =>
  Effect.gen(function*() {
    const [path, bytes] = [join(yield* tempDir, "backup"), Buffer.concat(largeBlocks)]
    writeFileSync(path, bytes)
    assert.strictEqual(yield* sha256(path), createHash("sha256").update(bytes).digest("hex"))
  }))
