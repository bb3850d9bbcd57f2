/**
 * The contract that every `LogStore` implementation must satisfy.
 */
import { assert, describe, it } from "@effect/vitest"
import { Arbitrary, Cause, Effect, Exit, type Scope } from "effect"
import { LogIndex } from "../../../src/raft/Entry.ts"
import type { LogStore, LogWrite } from "../../../src/storage/LogStore.ts"
import { commandOf, configOf, entriesOf, entryAt, hardStateOf, noopAt, placeOf } from "../../storage/log/Entries.ts"
import { AnyScript, emptyModel, type Model, modelOf, nextModel, type Script, writeOf } from "../../storage/log/Model.ts"
import { type Fixture, n1, n2, type On, reopened, use, write } from "./logstore/Fixture.ts"
import { marks } from "./logstore/Marks.ts"
import { starts } from "./logstore/Starts.ts"

const term1 = hardStateOf(1, null)

/** `runs` is the number of random histories to test; slower disks get fewer. */
export const logStoreContract = (
  name: string,
  makeFixture: Effect.Effect<Fixture, never, Scope.Scope>,
  runs: number
): void => {
  const on: On = (run) => () => Effect.flatMap(makeFixture, run)
  describe(`${name}: writes`, () => writes(on))
  describe(`${name}: compaction and reset`, () => starts(on))
  describe(`${name}: boot count and high-water marks`, () => marks(on))
  describe(`${name}: ownership`, () => owners(on, makeFixture))
  describe(`${name}: failures`, () => failures(on))
  describe(`${name}: invalid writes`, () => impossibleWrites(on))
  describe(`${name}: random histories`, () => atRandom(makeFixture, runs))
}

const writes = (on: On) => {
  it.effect(
    "a log store starts empty, with term 0, no vote and no entries",
    on(Effect.fnUntraced(function*(fixture) {
      assert.deepStrictEqual(yield* reopened(fixture), emptyModel)
    }))
  )

  it.effect(
    "a log store stores entries of every kind, in order",
    on(Effect.fnUntraced(function*(fixture) {
      const first = [configOf(1), noopAt(2)]
      const second = [commandOf(3, new Uint8Array(0)), commandOf(4, new Uint8Array(300_000).fill(9)), entryAt(5)]
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          yield* write(store, { hardState: hardStateOf(1, n2), entries: first })
          yield* write(store, { entries: second })
        }))
      assert.deepStrictEqual(yield* reopened(fixture), {
        ...emptyModel,
        hardState: hardStateOf(1, n2),
        entries: [...first, ...second]
      })
    }))
  )

  it.effect(
    "a log store stores numbers up to the largest safe integer",
    on(Effect.fnUntraced(function*(fixture) {
      const largest = Number.MAX_SAFE_INTEGER
      const entry = entryAt(1, { term: largest, time: largest })
      yield* use(fixture, (store) => write(store, { hardState: hardStateOf(largest, n1), entries: [entry] }))
      assert.deepStrictEqual(yield* reopened(fixture), {
        ...emptyModel,
        hardState: hardStateOf(largest, n1),
        entries: [entry]
      })
    }))
  )

  it.effect(
    "a write replaces all entries from the index of its first entry onward",
    on(Effect.fnUntraced(function*(fixture) {
      const replacement = [entryAt(3, { term: 2 })]
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          yield* write(store, { hardState: term1, entries: entriesOf(1, 5) })
          yield* write(store, { hardState: hardStateOf(2, null), entries: replacement })
        }))
      assert.deepStrictEqual((yield* reopened(fixture)).entries, [...entriesOf(1, 2), ...replacement])
    }))
  )

  it.effect(
    "writing only the hard state leaves the entries unchanged, and vice versa",
    on(
      Effect.fnUntraced(function*(fixture) {
        yield* use(fixture, (store) =>
          Effect.gen(function*() {
            yield* write(store, { hardState: hardStateOf(1, n1) })
            yield* write(store, { entries: entriesOf(1, 2) })
            yield* write(store, { hardState: hardStateOf(4, n2) })
            yield* write(store, {})
          }))
        assert.deepStrictEqual(yield* reopened(fixture), {
          ...emptyModel,
          hardState: hardStateOf(4, n2),
          entries: entriesOf(1, 2)
        })
      })
    )
  )

  it.effect(
    "later writes do not modify the state that was recovered when the store was opened",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, (store) => write(store, { hardState: term1, entries: entriesOf(1, 2) }))
      yield* use(fixture, (store) =>
        Effect.gen(function*() {
          yield* write(store, { hardState: hardStateOf(2, n1), entries: [entryAt(1, { term: 2 })] })
          assert.deepStrictEqual(modelOf(store.recovered), {
            ...emptyModel,
            hardState: term1,
            entries: entriesOf(1, 2)
          })
        }))
    }))
  )
}

const owners = (on: On, makeFixture: Effect.Effect<Fixture, never, Scope.Scope>) => {
  it.effect(
    "a log store keeps its node id and store id across restarts",
    on(Effect.fnUntraced(function*(fixture) {
      const ids = () => use(fixture, ({ recovered: { nodeId, storeId } }) => Effect.succeed({ nodeId, storeId }))
      const first = yield* ids()
      assert.strictEqual(first.nodeId, n1)
      assert.deepStrictEqual(yield* ids(), first)
    }))
  )

  it.effect(
    "a log store gets a different store id on a different disk",
    on(Effect.fnUntraced(function*(fixture) {
      const other = yield* makeFixture
      const first = yield* use(fixture, ({ recovered }) => Effect.succeed(recovered.storeId))
      const second = yield* use(other, ({ recovered }) => Effect.succeed(recovered.storeId))
      assert.notStrictEqual(first, second)
    }))
  )

  it.effect(
    "a log store cannot be opened by another node, and stays usable for its owner",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, (store) => write(store, { hardState: term1, entries: entriesOf(1, 1) }))
      const error = yield* Effect.flip(Effect.scoped(fixture.open(n2)))
      assert.strictEqual(error.reason, "wrong-node")
      assert.include(error.message, "belongs to node n1, and this is node n2")
      assert.deepStrictEqual((yield* reopened(fixture)).entries, entriesOf(1, 1))
    }))
  )

  it.effect(
    "a log store cannot be opened again until it has been closed",
    on(Effect.fnUntraced(function*(fixture) {
      yield* use(fixture, () =>
        Effect.gen(function*() {
          const error = yield* Effect.flip(Effect.scoped(fixture.open(n1)))
          assert.strictEqual(error.reason, "in-use")
        }))
      assert.deepStrictEqual(yield* reopened(fixture), emptyModel)
    }))
  )
}

const failures = (on: On) => {
  const before = { hardState: term1, entries: entriesOf(1, 3) }
  const failedWrite = { hardState: hardStateOf(2, n1), entries: [entryAt(2, { term: 2 }), entryAt(3, { term: 2 })] }

  it.effect(
    "a log store discards a write when the disk is full, and accepts it once there is space",
    on(
      Effect.fnUntraced(function*(fixture) {
        yield* use(fixture, (store) =>
          Effect.gen(function*() {
            yield* store.write(before)
            yield* fixture.fail("full")
            for (const _ of [1, 2]) assert.strictEqual((yield* Effect.flip(store.write(failedWrite))).reason, "full")
            yield* fixture.fail(null)
          }))
        assert.deepStrictEqual(yield* reopened(fixture), { ...emptyModel, ...before })
        yield* use(fixture, (store) =>
          Effect.gen(function*() {
            yield* fixture.fail("full")
            yield* Effect.flip(store.write(failedWrite))
            yield* fixture.fail(null)
            yield* store.write(failedWrite)
          }))
        assert.deepStrictEqual(yield* reopened(fixture), {
          ...emptyModel,
          ...failedWrite,
          entries: [entryAt(1), ...failedWrite.entries]
        })
      })
    )
  )

  it.effect(
    "a log store fails all writes after a failed sync, even if the disk recovers",
    on(
      Effect.fnUntraced(function*(fixture) {
        yield* use(fixture, (store) =>
          Effect.gen(function*() {
            yield* store.write(before)
            yield* fixture.fail("io")
            assert.strictEqual((yield* Effect.flip(store.write(failedWrite))).reason, "io")
            yield* fixture.fail(null)
            const error = yield* Effect.flip(store.write(failedWrite))
            assert.strictEqual(error.reason, "io")
            assert.include(error.message, "an earlier write failed")
          }))
        assert.deepStrictEqual(yield* reopened(fixture), { ...emptyModel, ...before })
      })
    )
  )
}

/** Each write is applied to entries 1 to 3 of term 2, in term 2, with a vote for n1. */
const impossible: ReadonlyArray<readonly [name: string, write: Partial<LogWrite>, message: string]> = [
  ["a gap", { entries: [entryAt(5, { term: 2 })] }, "entry 3 is followed by entry 5"],
  ["an entry before the first", { entries: [entryAt(0)] }, "entry 0 is followed by entry 0"],
  ["entries out of order", { entries: [entryAt(4, { term: 2 }), entryAt(6, { term: 2 })] }, "entry 4 is followed by"],
  ["a decreasing entry term", { entries: [entryAt(4, { term: 1 })] }, "entry 4 has term 1, less than the 2"],
  [
    "a decreasing entry term after a truncation",
    { entries: [entryAt(3, { term: 1 })] },
    "entry 3 has term 1, less than the 2"
  ],
  ["a decreasing entry time", { entries: [entryAt(4, { term: 2, time: 1 })] }, "entry 4 has time 1, less than"],
  ["an entry from a future term", { entries: [entryAt(4, { term: 3 })] }, "but the node's own term is 2"],
  ["compaction beyond the last entry", { compactTo: LogIndex.make(4) }, "entry 4 is compacted, and the last one is 3"],
  [
    "a snapshot from a future term",
    { reset: placeOf(entryAt(9, { term: 3 })) },
    "entry 9 has term 3, but the node's own term is 2"
  ],
  [
    "a gap after a snapshot",
    { reset: placeOf(entryAt(9, { term: 2 })), entries: [entryAt(4, { term: 2 })] },
    "entry 9 is followed by entry 4"
  ],
  ["a decreasing current term", { hardState: hardStateOf(1, null) }, "the term falls from 2 to 1"],
  ["a second vote in one term", { hardState: hardStateOf(2, n2) }, "the vote of term 2 changes from n1 to n2"],
  ["a withdrawn vote", { hardState: hardStateOf(2, null) }, "the vote of term 2 changes from n1 to null"]
]

const impossibleWrites = (on: On) => {
  const before = { hardState: hardStateOf(2, n1), entries: entriesOf(1, 3, { term: 2 }) }

  it.effect.each(impossible)(
    "a log store treats %s as a defect, and stores none of it",
    ([, broken, message]) =>
      on(Effect.fnUntraced(function*(fixture) {
        yield* use(fixture, (store) =>
          Effect.gen(function*() {
            yield* store.write(before)
            const exit = yield* Effect.exit(write(store, broken))
            assert.isTrue(Exit.isFailure(exit) && Cause.hasDies(exit.cause))
            assert.include(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", message)
          }))
        assert.deepStrictEqual(yield* reopened(fixture), { ...emptyModel, ...before })
      }))()
  )
}

/** Runs one script against a store that matches the model, and returns the resulting model. */
const play = Effect.fnUntraced(function*(store: LogStore["Service"], before: Model, script: Script) {
  assert.deepStrictEqual(modelOf(store.recovered), before)
  let model = before
  for (const step of script) {
    const next = writeOf(model, step)
    yield* store.write(next)
    model = nextModel(model, next)
  }
  return model
})

const atRandom = (makeFixture: Effect.Effect<Fixture, never, Scope.Scope>, runs: number) => {
  it.effect.prop(
    "a log store matches a naive model after every restart",
    { scripts: Arbitrary.array(AnyScript, { minLength: 1, maxLength: 4 }) },
    ({ scripts }) =>
      Effect.scoped(Effect.gen(function*() {
        const fixture = yield* makeFixture
        let model = emptyModel
        for (const script of scripts) model = yield* use(fixture, (store) => play(store, model, script))
        assert.deepStrictEqual(yield* reopened(fixture), model)
      })),
    { arbitrary: { runs } }
  )
}
