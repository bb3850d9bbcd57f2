/**
 * The `LogStore` contract for the start of the log, after compaction or after a snapshot replaces the log (§7).
 */
import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { LogIndex } from "../../../../src/raft/Entry.ts"
import { entriesOf, entryAt, hardStateOf, placeOf } from "../../../storage/log/Entries.ts"
import { emptyModel } from "../../../storage/log/Model.ts"
import { type On, reopened, use, write } from "./Fixture.ts"

const term1 = hardStateOf(1, null)
const to = (index: number) => LogIndex.make(index)

export const starts = (on: On): void => {
  it.effect(
    "a compacted log starts after the compacted entry, and keeps that entry's position",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          yield* write(store, { hardState: term1, entries: entriesOf(1, 9) })
          yield* write(store, { compactTo: to(4) })
        }))
      const compacted = { hardState: term1, start: placeOf(entryAt(4)), entries: entriesOf(5, 9) }
      assert.deepStrictEqual(yield* reopened(fixture), compacted)
      yield* use(fixture, (store) => write(store, { entries: [entryAt(10)], compactTo: to(9) }))
      assert.deepStrictEqual(yield* reopened(fixture), {
        hardState: term1,
        start: placeOf(entryAt(9)),
        entries: [entryAt(10)]
      })
    }))
  )

  it.effect(
    "a log store can compact the whole log, including entries of the same write",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, (store) => write(store, { hardState: term1, entries: entriesOf(1, 3), compactTo: to(3) }))
      assert.deepStrictEqual(yield* reopened(fixture), {
        hardState: term1,
        start: placeOf(entryAt(3)),
        entries: []
      })
      yield* use(fixture, (store) => write(store, { entries: entriesOf(4, 5) }))
      assert.deepStrictEqual((yield* reopened(fixture)).entries, entriesOf(4, 5))
    }))
  )

  it.effect(
    "a log store ignores a compaction of entries that are already compacted",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          yield* write(store, { hardState: term1, entries: entriesOf(1, 5), compactTo: to(3) })
          yield* write(store, { compactTo: to(2) })
          yield* write(store, { compactTo: to(3) })
        }))
      assert.deepStrictEqual(yield* reopened(fixture), {
        hardState: term1,
        start: placeOf(entryAt(3)),
        entries: entriesOf(4, 5)
      })
    }))
  )

  // More rows than one write deletes. The remaining ones must never be read again.
  it.effect(
    "a log store never returns compacted entries, even while their rows still exist",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, (store) => write(store, { hardState: term1, entries: entriesOf(1, 500), compactTo: to(499) }))
      const ahead = placeOf(entryAt(700))
      yield* use(fixture, (store) => write(store, { reset: ahead }))
      assert.deepStrictEqual(yield* reopened(fixture), { hardState: term1, start: ahead, entries: [] })
      yield* use(fixture, (store) => write(store, { entries: entriesOf(701, 703) }))
      assert.deepStrictEqual((yield* reopened(fixture)).entries, entriesOf(701, 703))
    }))
  )

  it.effect.each([["ahead of its end", 20], ["in its middle", 3], ["at its start", 0]] as const)(
    "a log store drops the whole log for a snapshot %s",
    ([, index]) =>
      on(Effect.fnUntraced(function*(fixture) {
        const place = placeOf(entryAt(index, { term: 2 }))
        const next = [entryAt(index + 1, { term: 2 })]
        yield* use(fixture, (store) => write(store, { hardState: hardStateOf(2, null), entries: entriesOf(1, 9) }))
        yield* use(fixture, (store) => write(store, { reset: place }))
        assert.deepStrictEqual(yield* reopened(fixture), { hardState: hardStateOf(2, null), start: place, entries: [] })
        yield* use(fixture, (store) => write(store, { reset: place, entries: next }))
        assert.deepStrictEqual((yield* reopened(fixture)).entries, next)
      }))()
  )

  it.effect(
    "moving the start of the log backward is a defect",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          yield* write(store, { hardState: term1, entries: entriesOf(1, 9), compactTo: to(5) })
          for (const wanted of [{ reset: placeOf(entryAt(4)) }, { entries: [entryAt(5)] }]) {
            assert.isTrue(Exit.hasDies(yield* Effect.exit(write(store, wanted))))
          }
        }))
      assert.deepStrictEqual((yield* reopened(fixture)).entries, entriesOf(6, 9))
    }))
  )

  it.effect(
    "the start of the log is unchanged after a failed compaction or reset",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          yield* write(store, { hardState: term1, entries: entriesOf(1, 5) })
          yield* fixture.fail("full")
          yield* Effect.flip(write(store, { compactTo: to(4) }))
          yield* Effect.flip(write(store, { reset: placeOf(entryAt(9)) }))
          yield* fixture.fail(null)
          yield* write(store, { entries: [entryAt(6)] })
        }))
      assert.deepStrictEqual(yield* reopened(fixture), { ...emptyModel, hardState: term1, entries: entriesOf(1, 6) })
    }))
  )
}
