/**
 * The `LogStore` contract for the boot count and the high-water marks of other stores.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { LogIndex } from "../../../../src/raft/Entry.ts"
import { StoreId } from "../../../../src/raft/Membership.ts"
import type { PeerMark } from "../../../../src/storage/StoreHighWaterMark.ts"
import { hardStateOf } from "../../../storage/log/Entries.ts"
import { type Fixture, type On, use, write } from "./Fixture.ts"

const markOf = (boots: number, matchIndex: number): PeerMark => ({ boots, matchIndex: LogIndex.make(matchIndex) })
const storeId = (n: number) => StoreId.make(`s${n}`)

const recoveredOf = (fixture: Fixture) => use(fixture, ({ recovered }) => Effect.succeed(recovered))

export const marks = (on: On): void => {
  it.effect(
    "the boot count includes only the starts that wrote something",
    on(Effect.fnUntraced(function*(fixture) {
      for (const boots of [1, 2, 3]) {
        for (const _ of ["this one writes nothing", "nor does this"]) {
          assert.strictEqual((yield* recoveredOf(fixture)).boots, boots)
        }
        yield* use(fixture, (store) => write(store, { hardState: hardStateOf(boots, null) }))
      }
    }))
  )

  it.effect(
    "the boot count increases with the first successful write after a start",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          yield* fixture.fail("full")
          yield* Effect.flip(write(store, { hardState: hardStateOf(1, null) }))
          yield* fixture.fail(null)
        }))
      assert.strictEqual((yield* recoveredOf(fixture)).boots, 1)
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          yield* fixture.fail("full")
          yield* Effect.flip(write(store, { hardState: hardStateOf(1, null) }))
          yield* fixture.fail(null)
          yield* write(store, { hardState: hardStateOf(1, null) })
        }))
      assert.strictEqual((yield* recoveredOf(fixture)).boots, 2)
    }))
  )

  it.effect(
    "a log store keeps the most recently written high-water mark of each peer's store",
    on(Effect.fnUntraced(function*(fixture) {
      assert.strictEqual((yield* recoveredOf(fixture)).peers.size, 0)
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          yield* write(store, { peers: new Map([[storeId(1), markOf(1, 10)], [storeId(2), markOf(4, 0)]]) })
          yield* write(store, { peers: new Map([[storeId(1), markOf(2, 11)]]) })
        }))
      const { peers } = yield* recoveredOf(fixture)
      assert.deepStrictEqual(new Map(peers), new Map([[storeId(1), markOf(2, 11)], [storeId(2), markOf(4, 0)]]))
    }))
  )

  it.effect(
    "a log store keeps the high-water marks of the 64 most recently updated peer stores",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          for (let n = 1; n <= 65; n++) yield* write(store, { peers: new Map([[storeId(n), markOf(n, n)]]) })
          yield* write(store, { peers: new Map([[storeId(2), markOf(2, 9)]]) })
          yield* write(store, { peers: new Map([[storeId(66), markOf(66, 66)]]) })
        }))
      const { peers } = yield* recoveredOf(fixture)
      assert.strictEqual(peers.size, 64)
      for (const gone of [1, 3]) assert.isFalse(peers.has(storeId(gone)))
      assert.deepStrictEqual(peers.get(storeId(2)), markOf(2, 9))
    }))
  )
}
