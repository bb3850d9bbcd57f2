/**
 * Tests a crash at every step of writing or receiving a snapshot. Afterward, the store must hold either the old or the
 * new snapshot, intact.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Latch, Layer, Stream } from "effect"
import { failure } from "../../../src/storage/snapshots/SnapshotErrors.ts"
import * as SnapshotStoreMemory from "../../../src/storage/snapshots/SnapshotStoreMemory.ts"
import { SnapshotStore, type StoredSnapshot } from "../../../src/storage/SnapshotStore.ts"
import { blocksOf, largeBlocks, loaded, writeAt } from "./Snapshots.ts"

type Store = SnapshotStore["Service"]

const open = (disk: SnapshotStoreMemory.MemoryDisk) =>
  Effect.map(Layer.build(SnapshotStoreMemory.layer(disk)), Context.get(SnapshotStore))

/** The kinds of crash: only the process is killed, or the machine loses power. */
const ends = [["the process is killed", () => {}], ["the power fails", SnapshotStoreMemory.crash]] as const

/** Lets a disk perform `steps` more operations, and fails all later operations. */
const stopAfter = (disk: SnapshotStoreMemory.MemoryDisk, steps: number): void => {
  let left = steps
  disk.trouble = Effect.suspend(() => left-- > 0 ? Effect.void : Effect.fail(failure("io", "memory", "stopped")))
}

/** Makes one disk operation fail. */
const failOnce = (disk: SnapshotStoreMemory.MemoryDisk, step: number): void => {
  let left = step
  disk.trouble = Effect.suspend(() => left-- === 0 ? Effect.fail(failure("io", "memory", "once")) : Effect.void)
}

/** Receives all bytes of a large snapshot without adopting it. */
const receivedWithUnsyncedEnd = Effect.gen(function*() {
  const from = yield* open(SnapshotStoreMemory.makeDisk())
  const stored = yield* writeAt(from, 7, [...largeBlocks, ...largeBlocks])
  const disk = SnapshotStoreMemory.makeDisk()
  const store = yield* open(disk)
  const incoming = yield* store.receive(stored)
  // The first append is large enough to be synced, and the second is not.
  const last = stored.bytes - 100
  yield* incoming.append(0, yield* from.read(stored, 0, last))
  yield* incoming.append(last, yield* from.read(stored, last, 100))
  return { disk, from, incoming, store, stored }
})

/** Transfers the rest of a snapshot from another store. */
const receiveAll = Effect.fnUntraced(function*(store: Store, from: Store, stored: StoredSnapshot) {
  const receiving = yield* store.receive(stored)
  while (receiving.offset() < stored.bytes) {
    yield* receiving.append(receiving.offset(), yield* from.read(stored, receiving.offset(), 1_500_000))
  }
  yield* Stream.runDrain(receiving.blocks)
  yield* receiving.adopt
})

/**
 * Repeats `work` on a store that holds snapshot 3, crashing one step later each time, until the work completes. Returns
 * the index of the snapshot that survived each run.
 */
const crashAtEveryStep = Effect.fnUntraced(function*<E>(
  end: (disk: SnapshotStoreMemory.MemoryDisk) => void,
  work: (store: Store) => Effect.Effect<unknown, E>
) {
  const found: Array<number> = []
  for (let [steps, isDone] = [0, false]; !isDone; steps++) {
    const disk = SnapshotStoreMemory.makeDisk()
    isDone = yield* Effect.scoped(Effect.gen(function*() {
      const store = yield* open(disk)
      yield* writeAt(store, 3)
      stopAfter(disk, steps)
      return yield* Effect.match(work(store), { onFailure: () => false, onSuccess: () => true })
    }))
    end(disk)
    disk.trouble = Effect.void
    found.push(yield* Effect.scoped(Effect.flatMap(open(disk), expectIntact)))
    if (isDone) assert.strictEqual(found.at(-1), 7)
  }
  return found
})

const expectIntact = Effect.fnUntraced(function*(store: Store) {
  const index = store.latest()?.snapshot.index ?? assert.fail("no snapshot is left")
  assert.deepStrictEqual(yield* loaded(store), blocksOf(index))
  yield* writeAt(store, 9)
  assert.deepStrictEqual(yield* loaded(store), blocksOf(9))
  return index
})

describe("The latest snapshot", () => {
  it.effect.each(ends)(
    "the old or the new snapshot is intact if %s at any step of a write",
    ([, end]) =>
      Effect.gen(function*() {
        const found = yield* crashAtEveryStep(end, (store) => writeAt(store, 7))
        assert.isAtLeast(found.length, 8)
        assert.deepStrictEqual(found, found.toSorted())
        assert.deepStrictEqual([...new Set(found)], [3, 7])
      })
  )

  it.effect.each(ends)(
    "the old or the new snapshot is intact if %s at any step of a transfer",
    ([, end]) =>
      Effect.gen(function*() {
        const from = yield* open(SnapshotStoreMemory.makeDisk())
        const stored = yield* writeAt(from, 7)
        const found = yield* crashAtEveryStep(end, (store) =>
          Effect.gen(function*() {
            const receiving = yield* store.receive(stored)
            while (receiving.offset() < stored.bytes) {
              yield* receiving.append(receiving.offset(), yield* from.read(stored, receiving.offset(), 99))
            }
            yield* receiving.adopt
          }))
        assert.isAtLeast(found.length, 6)
        assert.deepStrictEqual(found, found.toSorted())
        assert.deepStrictEqual([...new Set(found)], [3, 7])
      })
  )

  // The node has acted on the snapshot: the log was reset to it, and the older one was deleted.
  it.effect("a snapshot that is found after a process kill also survives a later power failure", () =>
    Effect.gen(function*() {
      const indexOn = (disk: SnapshotStoreMemory.MemoryDisk) =>
        Effect.scoped(Effect.map(open(disk), (store) => store.latest()?.snapshot.index))
      const found = yield* crashAtEveryStep(
        (disk) => {
          disk.trouble = Effect.void
          const before = Effect.runSync(indexOn(disk))
          SnapshotStoreMemory.crash(disk)
          assert.strictEqual(Effect.runSync(indexOn(disk)), before)
        },
        (store) => writeAt(store, 7)
      )
      assert.deepStrictEqual([...new Set(found)], [3, 7])
    }))

  // Received bytes that were never synced may be lost or wrong, and are then requested again.
  it.effect("a transfer restarts from the beginning if a power failure lost the received bytes", () =>
    Effect.gen(function*() {
      const [from, disk] = [yield* open(SnapshotStoreMemory.makeDisk()), SnapshotStoreMemory.makeDisk()]
      const stored = yield* writeAt(from, 7)
      yield* Effect.scoped(Effect.gen(function*() {
        const receiving = yield* (yield* open(disk)).receive(stored)
        yield* receiving.append(0, yield* from.read(stored, 0, stored.bytes - 1))
      }))
      SnapshotStoreMemory.crash(disk)
      const again = yield* (yield* open(disk)).receive(stored)
      assert.strictEqual(again.offset(), 0)
    }))

  // A failed sync loses its data even though the next sync succeeds, so the data is requested again.
  it.effect("a received snapshot survives a power failure even if a disk operation failed during the transfer", () =>
    Effect.gen(function*() {
      const from = yield* open(SnapshotStoreMemory.makeDisk())
      const stored = yield* writeAt(from, 7, [...largeBlocks, ...largeBlocks])
      let failures = 0
      for (let [step, isOver] = [0, false]; !isOver; step++) {
        const disk = SnapshotStoreMemory.makeDisk()
        const work = Effect.scoped(Effect.flatMap(open(disk), (store) => receiveAll(store, from, stored)))
        failOnce(disk, step)
        isOver = yield* Effect.match(work, { onFailure: () => false, onSuccess: () => true })
        if (!isOver) {
          failures += 1
          yield* work
        }
        SnapshotStoreMemory.crash(disk)
        disk.trouble = Effect.void
        const { latest, blocks } = yield* open(disk)
        assert.deepStrictEqual(latest(), stored, `step ${step}`)
        yield* Stream.runDrain(blocks)
      }
      assert.isAtLeast(failures, 8)
    }))

  it.effect.each(["the same store", "a restarted store"])(
    "a snapshot survives a power failure if %s resumes a file that could be neither synced nor deleted",
    (resumer) =>
      Effect.gen(function*() {
        const { disk, from, incoming, store, stored } = yield* receivedWithUnsyncedEnd
        disk.trouble = failure("full", "memory", "ENOSPC")
        yield* Effect.flip(incoming.adopt)
        disk.trouble = Effect.void
        yield* receiveAll(resumer === "the same store" ? store : yield* open(disk), from, stored)
        SnapshotStoreMemory.crash(disk)
        const { blocks, latest } = yield* open(disk)
        assert.deepStrictEqual(latest(), stored)
        yield* Stream.runDrain(blocks)
      })
  )

  it.effect("a transfer resumes its file without copying it if all syncs have succeeded", () =>
    Effect.gen(function*() {
      const from = yield* open(SnapshotStoreMemory.makeDisk())
      const stored = yield* writeAt(from, 7, [...largeBlocks, ...largeBlocks])
      const disk = SnapshotStoreMemory.makeDisk()
      const store = yield* open(disk)
      yield* (yield* store.receive(stored)).append(0, yield* from.read(stored, 0, stored.bytes - 100))
      const [file] = disk.files.values()
      assert.strictEqual(file?.syncedLength, stored.bytes - 100)
      yield* receiveAll(store, from, stored)
      assert.strictEqual([...disk.files.values()][0], file)
    }))

  it.effect.each(["was interrupted", "is in progress"])(
    "a snapshot survives a power failure if its transfer resumes while an earlier sync %s, and that sync fails",
    (condition) =>
      Effect.gen(function*() {
        const { disk, incoming, store, stored } = yield* receivedWithUnsyncedEnd
        const isSyncing = yield* Latch.make()
        disk.trouble = Effect.andThen(isSyncing.open, Effect.never)
        const adoption = yield* Effect.forkChild(incoming.adopt)
        yield* isSyncing.await
        disk.trouble = Effect.void
        if (condition === "was interrupted") yield* Fiber.interrupt(adoption)
        const resumed = yield* store.receive(stored)
        assert.strictEqual(resumed.offset(), stored.bytes)
        // The memory disk treats an interrupted sync as failed.
        yield* Fiber.interrupt(adoption)
        yield* resumed.adopt
        SnapshotStoreMemory.crash(disk)
        const { blocks, latest } = yield* open(disk)
        assert.deepStrictEqual(latest(), stored)
        yield* Stream.runDrain(blocks)
      })
  )
})
