/**
 * Runs the snapshot store contract in memory, and tests that the in-memory disk loses only unsynced data.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Stream } from "effect"
import { failure } from "../../../src/storage/snapshots/SnapshotErrors.ts"
import * as SnapshotStoreMemory from "../../../src/storage/snapshots/SnapshotStoreMemory.ts"
import { SnapshotStore } from "../../../src/storage/SnapshotStore.ts"
import { snapshotStoreContract } from "../../support/contract/SnapshotStore.ts"
import type { Fixture } from "../../support/contract/snapshotstore/Fixture.ts"
import { blocksOf, loaded, writeAt } from "./Snapshots.ts"

const open = (disk?: SnapshotStoreMemory.MemoryDisk) =>
  Effect.map(Layer.build(SnapshotStoreMemory.layer(disk)), Context.get(SnapshotStore))

const memoryFixture = Effect.sync((): Fixture => {
  const disk = SnapshotStoreMemory.makeDisk()
  return {
    open: open(disk),
    fail: (reason) =>
      Effect.sync(() => {
        disk.trouble = reason === null ? Effect.void : Effect.fail(failure(reason, "memory", "on demand"))
      }),
    names: Effect.sync(() => [...disk.files.keys()]),
    cut: (name, bytes) =>
      Effect.sync(() => {
        const file = disk.files.get(name) ?? assert.fail(`there is no ${name}`)
        file.length = bytes
      }),
    flip: (name, at) =>
      Effect.sync(() => {
        const bytes = disk.files.get(name)?.bytes ?? assert.fail(`there is no ${name}`)
        bytes[at] = (bytes[at] ?? 0) ^ 1
      })
  }
})

snapshotStoreContract("SnapshotStoreMemory", memoryFixture)

describe("Snapshots on an in-memory disk", () => {
  it.effect("a new in-memory store with its own disk has no snapshots from an earlier store", () =>
    Effect.gen(function*() {
      yield* Effect.scoped(Effect.flatMap(open(), (store) => writeAt(store, 1)))
      assert.isNull((yield* open()).latest())
    }))

  it.effect("in-memory snapshots survive a simulated power failure as soon as they are written", () =>
    Effect.gen(function*() {
      const disk = SnapshotStoreMemory.makeDisk()
      yield* Effect.scoped(Effect.flatMap(open(disk), (store) => writeAt(store, 1)))
      SnapshotStoreMemory.crash(disk)
      assert.deepStrictEqual(yield* loaded(yield* open(disk)), blocksOf(1))
    }))

  it.effect("adopting a received snapshot fails while the disk is full, and succeeds once there is space", () =>
    Effect.gen(function*() {
      const [from, disk] = [yield* open(), SnapshotStoreMemory.makeDisk()]
      const stored = yield* writeAt(from, 7)
      const store = yield* open(disk)
      const receiving = yield* store.receive(stored)
      yield* receiving.append(0, yield* from.read(stored, 0, stored.bytes))
      yield* Stream.runDrain(receiving.blocks)
      disk.trouble = Effect.fail(failure("full", "memory", "on demand"))
      for (const _ of [1, 2]) assert.strictEqual((yield* Effect.flip(receiving.adopt)).reason, "full")
      assert.isNull(store.latest())
      disk.trouble = Effect.void
      yield* receiving.adopt
      assert.deepStrictEqual(store.latest(), stored)
      SnapshotStoreMemory.crash(disk)
      assert.deepStrictEqual(yield* loaded(yield* open(disk)), blocksOf(7))
    }))
})
