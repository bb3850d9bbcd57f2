/**
 * The contract that every `SnapshotStore` implementation must satisfy.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, type Scope, Stream } from "effect"
import { TestClock } from "effect/testing"
import { blocksOf, loaded, snapshotAt, writeAt } from "../../storage/snapshots/Snapshots.ts"
import { type Fixture, type On, use } from "./snapshotstore/Fixture.ts"
import { scrubs } from "./snapshotstore/Scrubs.ts"
import { transfers } from "./snapshotstore/Transfers.ts"

export const snapshotStoreContract = (name: string, makeFixture: Effect.Effect<Fixture, never, Scope.Scope>): void => {
  const on: On = (run) => () => Effect.flatMap(makeFixture, run)
  describe(`${name}: writes`, () => writes(on))
  describe(`${name}: readers`, () => readers(on))
  describe(`${name}: corruption`, () => corruption(on))
  describe(`${name}: scrubs`, () => scrubs(on))
  describe(`${name}: failures`, () => failures(on))
  describe(`${name}: transfers`, () => transfers(on, makeFixture))
}

const writes = (on: On) => {
  it.effect(
    "a snapshot store starts empty",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      assert.isNull(store.latest())
      assert.deepStrictEqual(yield* loaded(store), [])
    }))
  )

  it.effect(
    "a snapshot store returns the written snapshot, also after a restart",
    on(Effect.fnUntraced(function*(fixture) {
      const expectIt = Effect.fnUntraced(function*(store: Effect.Success<Fixture["open"]>) {
        assert.deepStrictEqual(store.latest()?.snapshot, snapshotAt(7))
        assert.deepStrictEqual(yield* loaded(store), blocksOf(7))
      })
      const written = yield* use(fixture, (store) => Effect.tap(writeAt(store, 7), () => expectIt(store)))
      yield* use(fixture, (store) => {
        assert.deepStrictEqual(store.latest(), written)
        return expectIt(store)
      })
    }))
  )

  it.effect(
    "a snapshot store keeps only the newest snapshot",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, (store) => Effect.forEach([3, 5, 9], (index) => writeAt(store, index)))
      assert.lengthOf(yield* fixture.names, 1)
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          assert.strictEqual(store.latest()?.snapshot.index, 9)
          assert.deepStrictEqual(yield* loaded(store), blocksOf(9))
        }))
    }))
  )

  it.effect(
    "a snapshot store accepts the same state twice, and empty blocks",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      yield* writeAt(store, 4)
      const again = yield* writeAt(store, 4, [new Uint8Array(0), ...blocksOf(4)])
      assert.deepStrictEqual(store.latest(), again)
      assert.deepStrictEqual(yield* loaded(store), blocksOf(4))
      yield* writeAt(store, 5, [])
      assert.deepStrictEqual(yield* loaded(store), [])
    }))
  )

  it.effect(
    "a snapshot store accepts blocks that reuse one buffer",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      const buffer = new Uint8Array(6)
      const blocks = Stream.unfold(
        1,
        (count) =>
          Effect.sync(() => count > 5 ? undefined : [buffer.subarray(0, count + 1).fill(count), count + 1] as const)
      )
      const written = yield* store.write(snapshotAt(4), blocks)
      const expected = [1, 2, 3, 4, 5].map((count) => new Uint8Array(count + 1).fill(count))
      assert.deepStrictEqual(yield* loaded(store), expected)
      assert.strictEqual((yield* writeAt(store, 4, expected)).checksum, written.checksum)
    }))
  )

  it.effect(
    "writing an older snapshot does not replace a newer snapshot",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      const newer = yield* writeAt(store, 9)
      assert.deepStrictEqual(yield* writeAt(store, 8), newer)
      assert.deepStrictEqual(yield* loaded(store), blocksOf(9))
      assert.lengthOf(yield* fixture.names, 1)
    }))
  )
}

const readers = (on: On) => {
  it.effect(
    "a snapshot file can be read from any offset, and a read past its end returns nothing",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      const stored = yield* writeAt(store, 1)
      const whole = yield* store.read(stored, 0, stored.bytes + 100)
      assert.lengthOf(whole, stored.bytes)
      assert.deepStrictEqual([...yield* store.read(stored, 20, 9)], [...whole.subarray(20, 29)])
      assert.lengthOf(yield* store.read(stored, stored.bytes, 9), 0)
    }))
  )

  it.effect(
    "a replaced snapshot stays readable while it is in use, and later reads fail with `gone`",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      const read = yield* writeAt(store, 1)
      const whole = yield* store.read(read, 0, read.bytes)
      const unread = yield* writeAt(store, 2)
      yield* writeAt(store, 3)
      assert.deepStrictEqual([...yield* store.read(read, 0, read.bytes)], [...whole])
      assert.strictEqual((yield* Effect.flip(store.read(unread, 0, 1))).reason, "gone")
      yield* TestClock.adjust("59 seconds")
      yield* writeAt(store, 4)
      assert.deepStrictEqual([...yield* store.read(read, 0, read.bytes)], [...whole])
      yield* TestClock.adjust("60 seconds")
      yield* writeAt(store, 5)
      assert.strictEqual((yield* Effect.flip(store.read(read, 0, 1))).reason, "gone")
    }))
  )
}

const corruption = (on: On) => {
  it.effect(
    "a snapshot store fails to load a snapshot with any bit flipped, with the remedy in the message",
    on(Effect.fnUntraced(function*(fixture) {
      const stored = yield* use(fixture, (store) => writeAt(store, 6))
      const [name = ""] = yield* fixture.names
      for (let at = 0; at < stored.bytes; at++) {
        yield* fixture.flip(name, at)
        const error = yield* Effect.flip(use(fixture, loaded))
        assert.strictEqual(error.reason, "corrupt", `byte ${at}: ${error.message}`)
        assert.include(error.message, name)
        assert.include(error.message, "or start the node with --join")
        yield* fixture.flip(name, at)
      }
      assert.deepStrictEqual(yield* use(fixture, loaded), blocksOf(6))
    }))
  )

  it.effect(
    "writing the same state again replaces a corrupt snapshot",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      const stored = yield* writeAt(store, 6)
      const [name = ""] = yield* fixture.names
      yield* fixture.flip(name, stored.bytes - 60)
      assert.strictEqual((yield* Effect.flip(loaded(store))).reason, "corrupt")
      assert.deepStrictEqual(yield* writeAt(store, 6), stored)
      assert.deepStrictEqual(yield* loaded(store), blocksOf(6))
      assert.deepStrictEqual(yield* fixture.names, [name])
      assert.deepStrictEqual(yield* use(fixture, loaded), blocksOf(6))
    }))
  )

  it.effect(
    "reading a truncated snapshot file fails with `corrupt`",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      const stored = yield* writeAt(store, 1)
      const [name = ""] = yield* fixture.names
      yield* fixture.cut(name, 30)
      assert.lengthOf(yield* store.read(stored, 0, 30), 30)
      for (const [offset, length] of [[0, 31], [30, 9], [stored.bytes - 1, 9]] as const) {
        const error = yield* Effect.flip(store.read(stored, offset, length))
        assert.strictEqual(error.reason, "corrupt")
        assert.include(error.message, name)
      }
      assert.strictEqual((yield* Effect.flip(loaded(store))).reason, "corrupt")
    }))
  )
}

const failures = (on: On) => {
  it.effect.each(["full", "io"] as const)(
    "a snapshot store keeps its snapshot when the disk fails with %s, and works again when the disk recovers",
    (reason) =>
      on(Effect.fnUntraced(function*(fixture) {
        const before = yield* use(fixture, (store) =>
          Effect.gen(function*() {
            const before = yield* writeAt(store, 1)
            yield* fixture.fail(reason)
            const error = yield* Effect.flip(writeAt(store, 2))
            assert.strictEqual(error.reason, reason)
            assert.deepStrictEqual(store.latest(), before)
            assert.deepStrictEqual(yield* loaded(store), blocksOf(1))
            yield* fixture.fail(null)
            return before
          }))
        yield* use(fixture, (store) =>
          Effect.gen(function*() {
            assert.deepStrictEqual(store.latest(), before)
            yield* writeAt(store, 2)
            assert.deepStrictEqual(yield* loaded(store), blocksOf(2))
          }))
        assert.lengthOf(yield* fixture.names, 1)
      }))()
  )

  it.effect(
    "a snapshot store propagates a failure of the block stream, and keeps no partial file",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      const before = yield* writeAt(store, 1)
      const broken = Stream.concat(Stream.fromIterable(blocksOf(2)), Stream.fail("no more"))
      assert.strictEqual(yield* Effect.flip(store.write(snapshotAt(2), broken)), "no more")
      assert.deepStrictEqual(store.latest(), before)
      assert.lengthOf(yield* fixture.names, 1)
    }))
  )

  it.effect(
    "a snapshot store keeps no partial file after an interrupted write",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      const endless = Stream.concat(Stream.fromIterable(blocksOf(2)), Stream.never)
      const writing = yield* Effect.forkChild(store.write(snapshotAt(2), endless), { startImmediately: true })
      yield* Fiber.interrupt(writing)
      assert.isNull(store.latest())
      assert.lengthOf(yield* fixture.names, 0)
      yield* writeAt(store, 3)
      assert.deepStrictEqual(yield* loaded(store), blocksOf(3))
    }))
  )
}
