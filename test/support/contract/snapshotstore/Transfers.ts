/**
 * The `SnapshotStore` contract for transferring a snapshot in chunks over unreliable connections.
 */
import { assert, it } from "@effect/vitest"
import { Effect, type Scope, Stream } from "effect"
import type { IncomingSnapshot, SnapshotStore, StoredSnapshot } from "../../../../src/storage/SnapshotStore.ts"
import { blocksOf, loaded, snapshotAt, writeAt } from "../../../storage/snapshots/Snapshots.ts"
import { type Fixture, type On, use } from "./Fixture.ts"

type Store = SnapshotStore["Service"]

/** Sends chunks from the receiver's current offset up to a limit. */
const send = Effect.fnUntraced(
  function*(from: Store, stored: StoredSnapshot, to: IncomingSnapshot, end = stored.bytes) {
    while (to.offset() < end) {
      const at = to.offset()
      yield* to.append(at, yield* from.read(stored, at, Math.min(25, end - at)))
    }
  }
)

type MakeFixture = Effect.Effect<Fixture, never, Scope.Scope>

/** A separate store that has a snapshot at the given index. */
const sender = Effect.fnUntraced(function*(makeFixture: MakeFixture, index: number) {
  const store = yield* (yield* makeFixture).open
  return { store, stored: yield* writeAt(store, index) }
})

export const transfers = (on: On, makeFixture: MakeFixture): void => {
  it.effect(
    "a snapshot store receives, loads and durably adopts a snapshot",
    on(Effect.fnUntraced(function*(fixture) {
      const { store: from, stored } = yield* sender(makeFixture, 7)
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          yield* writeAt(store, 3)
          const receiving = yield* store.receive(stored)
          yield* send(from, stored, receiving)
          const blocks = yield* Stream.runCollect(receiving.blocks)
          assert.deepStrictEqual(blocks.map((block) => new Uint8Array(block)), blocksOf(7))
          assert.strictEqual(store.latest()?.snapshot.index, 3)
          yield* receiving.adopt
          assert.deepStrictEqual(store.latest(), stored)
        }))
      assert.lengthOf(yield* fixture.names, 1)
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          assert.deepStrictEqual(store.latest(), stored)
          assert.deepStrictEqual(yield* loaded(store), blocksOf(7))
          // The adopted snapshot can be sent on to another node.
          assert.strictEqual((yield* store.read(stored, 0, 9)).length, 9)
        }))
    }))
  )

  it.effect(
    "a snapshot store resumes an interrupted transfer, also after a restart",
    on(Effect.fnUntraced(function*(fixture) {
      const { store: from, stored } = yield* sender(makeFixture, 7)
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          const first = yield* store.receive(stored)
          assert.strictEqual(first.offset(), 0)
          yield* send(from, stored, first, 60)
          const second = yield* store.receive(stored)
          assert.strictEqual(second.offset(), 60)
          assert.strictEqual((yield* Effect.flip(first.append(60, new Uint8Array(9)))).reason, "gone")
          yield* send(from, stored, second, 90)
        }))
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          const third = yield* store.receive(stored)
          assert.strictEqual(third.offset(), 90)
          yield* send(from, stored, third)
          yield* third.adopt
          assert.deepStrictEqual(yield* loaded(store), blocksOf(7))
        }))
    }))
  )

  it.effect(
    "a snapshot store ignores duplicate bytes, bytes after a gap and bytes past the end",
    on(Effect.fnUntraced(function*(fixture) {
      const { store: from, stored } = yield* sender(makeFixture, 7)
      const whole = yield* from.read(stored, 0, stored.bytes)
      const store = yield* fixture.open
      const receiving = yield* store.receive(stored)
      yield* receiving.append(0, whole.subarray(0, 50))
      yield* receiving.append(20, whole.subarray(20, 70))
      assert.strictEqual(receiving.offset(), 70)
      yield* receiving.append(10, whole.subarray(10, 30))
      yield* receiving.append(71, whole.subarray(71))
      assert.strictEqual(receiving.offset(), 70)
      yield* receiving.append(70, Buffer.concat([whole.subarray(70), Buffer.from("more")]))
      assert.strictEqual(receiving.offset(), stored.bytes)
      yield* receiving.adopt
      assert.deepStrictEqual(yield* loaded(store), blocksOf(7))
    }))
  )

  it.effect(
    "a snapshot store rejects a received snapshot with a flipped bit, and can receive it again",
    on(Effect.fnUntraced(function*(fixture) {
      const { store: from, stored } = yield* sender(makeFixture, 7)
      const store = yield* fixture.open
      const receiving = yield* store.receive(stored)
      yield* send(from, stored, receiving, 100)
      const invalid = Uint8Array.from(
        yield* from.read(stored, 100, stored.bytes),
        (byte, at) => at === 9 ? byte ^ 1 : byte
      )
      yield* receiving.append(100, invalid)
      const error = yield* Effect.flip(receiving.adopt)
      assert.strictEqual(error.reason, "corrupt")
      assert.include(error.message, "It is discarded and requested again")
      assert.isNull(store.latest())
      const again = yield* store.receive(stored)
      assert.strictEqual(again.offset(), 0)
      yield* send(from, stored, again)
      yield* again.adopt
      assert.deepStrictEqual(store.latest(), stored)
    }))
  )

  it.effect.each(
    [
      ["that is incomplete", (stored: StoredSnapshot) => stored, 100],
      ["that is longer than announced", (stored: StoredSnapshot) => ({ ...stored, bytes: stored.bytes - 1 }), Infinity],
      ["of another state", (stored: StoredSnapshot) => ({ ...stored, snapshot: snapshotAt(8) }), Infinity],
      ["with another checksum", (stored: StoredSnapshot) => ({ ...stored, checksum: "0".repeat(64) }), Infinity]
    ] as const
  )("a snapshot store does not adopt a snapshot %s", ([, change, end]) =>
    on(Effect.fnUntraced(function*(fixture) {
      const { store: from, stored } = yield* sender(makeFixture, 7)
      const whole = yield* from.read(stored, 0, stored.bytes)
      const store = yield* fixture.open
      const receiving = yield* store.receive(change(stored))
      yield* receiving.append(0, whole.subarray(0, end))
      assert.strictEqual((yield* Effect.flip(receiving.adopt)).reason, "corrupt")
      assert.isNull(store.latest())
      assert.lengthOf(yield* fixture.names, 0)
    }))())

  it.effect(
    "a snapshot store keeps only the partial file of the most recent transfer",
    on(Effect.fnUntraced(function*(fixture) {
      const [one, two] = [yield* sender(makeFixture, 7), yield* sender(makeFixture, 8)]
      const store = yield* fixture.open
      yield* send(one.store, one.stored, yield* store.receive(one.stored), 60)
      yield* send(two.store, two.stored, yield* store.receive(two.stored), 60)
      assert.lengthOf(yield* fixture.names, 1)
      assert.strictEqual((yield* store.receive(two.stored)).offset(), 60)
      assert.strictEqual((yield* store.receive(one.stored)).offset(), 0)
    }))
  )

  it.effect(
    "a snapshot store keeps its current snapshot when the disk fails during adoption",
    on(Effect.fnUntraced(function*(fixture) {
      const { store: from, stored } = yield* sender(makeFixture, 7)
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          const before = yield* writeAt(store, 3)
          const receiving = yield* store.receive(stored)
          yield* send(from, stored, receiving)
          yield* fixture.fail("io")
          assert.strictEqual((yield* Effect.flip(receiving.adopt)).reason, "io")
          assert.deepStrictEqual(store.latest(), before)
          yield* fixture.fail(null)
        }))
      assert.deepStrictEqual(yield* use(fixture, loaded), blocksOf(3))
    }))
  )
}
