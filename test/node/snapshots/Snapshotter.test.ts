/**
 * Tests the snapshotter on a failing disk: a write that fails, and a corrupt snapshot that cannot be replaced.
 */
import { assert, describe, it, vi } from "@effect/vitest"
import { Effect, Queue, Stream } from "effect"
import { TestClock } from "effect/testing"
import { failure } from "../../../src/storage/snapshots/SnapshotErrors.ts"
import { node } from "../../raft/support/build.ts"
import { snapshotAt } from "../../storage/snapshots/Snapshots.ts"
import { makeReplica } from "../support/replica.ts"

describe("A snapshot that could not be written", () => {
  it.effect("a failed snapshot write is retried after 30 seconds, even if the log has not grown since", () =>
    Effect.gen(function*() {
      const disk = { writes: 0, isFull: true }
      const write = () =>
        Effect.suspend(() => {
          disk.writes += 1
          return disk.isFull ? failure("full", "disk", "ENOSPC") : Effect.never
        })
      const state = node({ log: Array.from({ length: 30 }, () => 1) })
      const lockStore = { apply: () => ({ requests: [], settled: [], events: [], sessionsToNotify: [] }) }
      const config = { snapshots: { bytesMin: 1, entries: 1_000_000, retainedEntries: 0 } }
      const { replica: { applier, snapshotter } } = yield* makeReplica(state, {
        config,
        lockStore,
        snapshotStore: { write }
      })
      applier.apply({ ...state, commitIndex: state.log.lastIndex })
      const turn = Effect.andThen(Effect.suspend(() => snapshotter.takeIfDue(false)), TestClock.adjust(0))
      yield* turn
      assert.strictEqual(disk.writes, 1)
      disk.isFull = false
      yield* TestClock.adjust(29_999)
      yield* turn
      assert.strictEqual(disk.writes, 1)
      yield* TestClock.adjust(1)
      yield* turn
      assert.strictEqual(disk.writes, 2)
      assert.isFalse(snapshotter.isLogOverThreshold)
    }))
})

describe("A snapshot from the leader", () => {
  it.effect("a node takes no snapshot of its own while a received snapshot is being stored", () =>
    Effect.gen(function*() {
      const snapshot = snapshotAt(10)
      const state = node({ log: Array.from({ length: 10 }, () => 1), snapshot: 10 })
      const write = vi.fn<() => Effect.Effect<never>>(() => Effect.never)
      const { replica: { snapshotter, writes } } = yield* makeReplica(state, {
        applied: snapshot,
        config: { snapshots: { bytesMin: 1, entries: 10, retainedEntries: 0 } },
        snapshotStore: { write }
      })
      const writesAfterTurn = () => Effect.map(snapshotter.takeIfDue(false), () => write.mock.calls.length)
      writes.add(state, [{ _tag: "InstallSnapshot", snapshot, keepsLog: false }])
      assert.strictEqual(yield* writesAfterTurn(), 0)
      writes.start()
      assert.strictEqual(yield* writesAfterTurn(), 0)
      // The store is still empty, so a snapshot has been due all along.
      writes.finish()
      assert.strictEqual(yield* writesAfterTurn(), 1)
    }))
})

describe("A snapshot that fails verification on a read-only disk", () => {
  it.effect.each(["corrupt", "io"] as const)(
    "after a failure with `%s`, a request fails with the disk's error, and the write is retried after 30 seconds",
    (reason) =>
      Effect.gen(function*() {
        const stored = { snapshot: snapshotAt(10), bytes: 1000, checksum: "c".repeat(64) }
        const results: Array<unknown> = []
        const calls = { reads: 0, writes: 0 }
        const state = node({ log: Array.from({ length: 10 }, () => 1) })
        const { replica: { inbox, snapshotter } } = yield* makeReplica(state, {
          applied: stored.snapshot,
          snapshotStore: {
            latest: () => stored,
            blocks: Stream.suspend(() => {
              calls.reads += 1
              return Stream.fail(failure(reason, "disk", "a bad sector"))
            }),
            write: () => {
              calls.writes += 1
              return failure("not-writable", "disk", "EROFS")
            }
          }
        })
        yield* snapshotter.request((result) => results.push(result))
        const queued = yield* Queue.take(inbox)
        assert(queued._tag === "SnapshotRequested")
        yield* snapshotter.request(queued.callback)
        yield* TestClock.adjust(0)
        assert.lengthOf(results, 1)
        assert.deepInclude(results[0] as object, { _tag: "SnapshotStoreError", reason: "not-writable" })

        yield* snapshotter.verifyIfSuspect(stored)
        yield* TestClock.adjust(29_999)
        yield* snapshotter.takeIfDue(false)
        assert.deepStrictEqual(calls, { reads: 1, writes: 1 })
        yield* TestClock.adjust(1)
        yield* snapshotter.takeIfDue(false)
        assert.deepStrictEqual(calls, { reads: 1, writes: 2 })
      })
  )
})
