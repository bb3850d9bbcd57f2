/**
 * Tests startup recovery when a crash has left the log and the snapshot inconsistent: an installation or a restore
 * stopped between writing the snapshot and resetting the log.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import { LockStore } from "../../../src/node/LockStore.ts"
import * as StartupRecovery from "../../../src/node/snapshots/StartupRecovery.ts"
import type { HardState } from "../../../src/raft/Action.ts"
import type { Entry, Position } from "../../../src/raft/Entry.ts"
import { NodeId, StoreId } from "../../../src/raft/Membership.ts"
import * as LogStoreMemory from "../../../src/storage/log/LogStoreMemory.ts"
import type { Recovered } from "../../../src/storage/LogStore.ts"
import * as SnapshotStoreMemory from "../../../src/storage/snapshots/SnapshotStoreMemory.ts"
import { SnapshotStore } from "../../../src/storage/SnapshotStore.ts"
import { snapshotChunksOf } from "../../lock/support/snapshots.ts"
import { entriesOf, hardStateOf } from "../../storage/log/Entries.ts"
import { snapshotAt } from "../../storage/snapshots/Snapshots.ts"

const n1 = NodeId.make("n1")

/** Starts a node on a log and a snapshot. Returns the recovered state and the resulting contents of the disk. */
const start = (log: Partial<Recovered>, snapshot: readonly [index: number, term: number]) =>
  Effect.gen(function*() {
    const disk = LogStoreMemory.makeDisk()
    disk.contents = { ...LogStoreMemory.emptyContents(n1, StoreId.make("store")), ...log }
    const restored = yield* Effect.gen(function*() {
      const chunks = snapshotChunksOf(makeLockTable().snapshot())
      yield* (yield* SnapshotStore).write(snapshotAt(...snapshot), Stream.fromIterable(chunks))
      return yield* StartupRecovery.restore
    }).pipe(
      Effect.provide([LockStore.layer, LogStoreMemory.layer({ nodeId: n1, disk }), SnapshotStoreMemory.layer()]),
      Effect.scoped
    )
    return { restored, disk: disk.contents! }
  })

const place = (index: number, term: number) => ({ index, term, time: 10 * index })

const position = ({ index, term, time }: Position) => ({ index, term, time })

describe("A node whose snapshot is ahead of its log", () => {
  const cases: ReadonlyArray<readonly [name: string, HardState, ReadonlyArray<Entry>, HardState]> = [
    ["of its own term", hardStateOf(5, n1), entriesOf(1, 2), hardStateOf(5, n1)],
    ["of an older term", hardStateOf(7, n1), entriesOf(1, 2), hardStateOf(7, n1)],
    // The term arrived with the snapshot, and is stored after it.
    ["of a newer term", hardStateOf(3, n1), entriesOf(1, 2), hardStateOf(5, null)],
    ["with an empty log", hardStateOf(0, null), [], hardStateOf(5, null)]
  ]

  it.effect.each(cases)(
    "startup completes the interrupted installation of a snapshot %s",
    ([, hardState, entries, wanted]) =>
      Effect.gen(function*() {
        const { disk, restored } = yield* start({ hardState, entries }, [10, 5])
        assert.deepEqual<unknown>(position(restored.start), place(10, 5))
        assert.isEmpty(restored.entries)
        assert.deepStrictEqual(restored.hardState, wanted)
        assert.deepEqual<unknown>(position(disk.start), place(10, 5))
        assert.isEmpty(disk.entries)
        assert.deepStrictEqual(disk.hardState, wanted)
      })
  )

  it.effect("startup discards the log if its entry at the snapshot's index has a different term", () =>
    Effect.gen(function*() {
      const { disk, restored } = yield* start({ hardState: hardStateOf(3, null), entries: entriesOf(1, 12) }, [10, 2])
      assert.deepEqual<unknown>(position(restored.start), place(10, 2))
      assert.isEmpty(disk.entries)
    }))
})

describe("A node whose log has the last entry of its snapshot", () => {
  it.effect("startup keeps the entries, term and vote if the log contains the snapshot's last entry", () =>
    Effect.gen(function*() {
      const log = { hardState: hardStateOf(3, n1), entries: entriesOf(1, 12) }
      const { disk, restored } = yield* start(log, [10, 1])
      assert.strictEqual(restored.snapshot?.index, 10)
      assert.deepStrictEqual(restored.hardState, log.hardState)
      assert.deepStrictEqual(restored.entries, log.entries)
      assert.strictEqual(disk.entries, log.entries)
    }))
})

describe("A node whose log starts after its snapshot", () => {
  it.effect("startup fails as corrupt if there is a gap between the snapshot and the log", () =>
    Effect.gen(function*() {
      const log = { hardState: hardStateOf(3, null), start: place(20, 3) as Position }
      const error = yield* Effect.flip(start(log, [10, 1]))
      assert.strictEqual(error.reason, "corrupt")
      assert.include(error.message, "starts after entry 20, but the snapshot of the earlier entries is missing")
    }))
})
