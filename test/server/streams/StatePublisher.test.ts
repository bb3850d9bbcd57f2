/** The pace at which a node's clients are notified of its state. */
import { expect, it } from "@effect/vitest"
import { Array, Effect } from "effect"
import { TestClock } from "effect/testing"
import { ClientDrain } from "../../../src/server/streams/ClientDrain.ts"
import { batchSize, make } from "../../../src/server/streams/StatePublisher.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"

const setUp = Effect.fnUntraced(function*(batches: number) {
  const node = { leader: "a" }
  const subscribe = yield* Effect.provide(make(Effect.sync(() => ({ ...node }))), serverDefaults)
  const received = Array.replicate("", batches * batchSize)
  yield* Effect.forEach(received, (_, at) => subscribe(({ leader }) => received[at] += leader))
  /** The states that the last client of each batch has received. */
  const after = (millis: number) =>
    Effect.map(TestClock.adjust(millis), () => Array.chunksOf(received, batchSize).map(Array.lastNonEmpty))
  return { node, after, subscribe }
})

it.effect("a change reaches one batch of clients at a time", () =>
  Effect.gen(function*() {
    const { after, node } = yield* setUp(3)
    node.leader = "b"
    expect(yield* after(250)).toEqual(["ab", "a", "a"])
    expect(yield* after(10)).toEqual(["ab", "ab", "a"])
    expect(yield* after(1_000)).toEqual(["ab", "ab", "ab"])
  }))

it.effect("after further changes, the most outdated clients are first, and all end with the latest state", () =>
  Effect.gen(function*() {
    const { after, node } = yield* setUp(3)
    node.leader = "b"
    yield* after(250)
    node.leader = "c"
    expect(yield* after(10)).toEqual(["ab", "ac", "a"])
    node.leader = "a"
    expect(yield* after(1_000)).toEqual(["aba", "aca", "a"])
  }))

it.effect("a client that disconnects before its batch is not notified", () =>
  Effect.gen(function*() {
    const { after, node, subscribe } = yield* setUp(1)
    let [disconnected, connected] = ["", ""]
    yield* subscribe(({ leader }) => connected += leader)
    yield* Effect.scoped(Effect.gen(function*() {
      yield* subscribe(({ leader }) => disconnected += leader)
      node.leader = "b"
      yield* after(250)
    }))
    yield* after(1_000)
    expect([disconnected, connected]).toEqual(["a", "ab"])
  }))

it.effect("during a drain, the notifications are spread over 80% of its duration", () =>
  Effect.gen(function*() {
    const { after, node } = yield* setUp(4)
    node.leader = "b"
    expect(yield* after(250 + 299)).toEqual(["ab", "ab", "ab", "a"])
    expect(yield* after(1)).toEqual(["ab", "ab", "ab", "ab"])
  }).pipe(Effect.provideService(ClientDrain, { isActive: () => true, millisMax: 500, run: Effect.void })))
