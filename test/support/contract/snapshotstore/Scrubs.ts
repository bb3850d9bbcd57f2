/**
 * The part of the snapshot store's contract that covers finding and replacing a corrupt snapshot.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { SnapshotStore } from "../../../../src/storage/SnapshotStore.ts"
import { blocksOf, largeBlocks, loaded, writeAt } from "../../../storage/snapshots/Snapshots.ts"
import { type On, use } from "./Fixture.ts"

const corruptionIn = <E = never>(store: SnapshotStore["Service"], pause: Effect.Effect<unknown, E> = Effect.void) =>
  Effect.map(store.scrub(Effect.asVoid(Effect.orDie(pause))), ({ corruption }) => corruption)

export const scrubs = (on: On): void => {
  it.effect(
    "a scrub finds a flipped bit anywhere in a snapshot of more than a megabyte, and a truncated end",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      assert.isNull(yield* corruptionIn(store))
      const { bytes } = yield* writeAt(store, 3, largeBlocks)
      const [name = ""] = yield* fixture.names
      for (const at of [0, 11, 40, 1_048_575, 1_048_576, bytes - 1]) {
        assert.isNull(yield* corruptionIn(store))
        yield* fixture.flip(name, at)
        assert.match((yield* corruptionIn(store)) ?? "", /is corrupt/, `byte ${at}`)
        yield* fixture.flip(name, at)
      }
      yield* fixture.cut(name, bytes - 1)
      assert.match((yield* corruptionIn(store)) ?? "", /is truncated/)
    }))
  )

  for (const [which, blocks] of [["the same", blocksOf(3)], ["other", blocksOf(4)]] as const) {
    it.effect(
      `a snapshot with the same index and ${which} bytes replaces a corrupt one, also for its readers`,
      on(Effect.fnUntraced(function*(fixture) {
        yield* use(fixture, (store) =>
          Effect.gen(function*() {
            const corrupt = yield* writeAt(store, 3)
            yield* store.read(corrupt, 0, 1)
            yield* fixture.flip((yield* fixture.names)[0]!, corrupt.bytes - 50)
            yield* writeAt(store, 3, blocks)
            assert.isNull(yield* corruptionIn(store))
            assert.deepStrictEqual(yield* loaded(store), blocks)
          }))
        assert.deepStrictEqual(yield* use(fixture, loaded), blocks)
      }))
    )
  }

  it.effect(
    "a scrub reports nothing about a snapshot that a newer one has replaced meanwhile",
    on(Effect.fnUntraced(function*(fixture) {
      const store = yield* fixture.open
      yield* writeAt(store, 3)
      yield* fixture.flip((yield* fixture.names)[0]!, 40)
      assert.isNull(yield* corruptionIn(store, writeAt(store, 4)))
    }))
  )
}
