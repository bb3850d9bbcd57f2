/**
 * Message delivery on an established link.
 */
import { assert, type Vitest } from "@effect/vitest"
import { Effect, Schema, Scope } from "effect"
import { NodeId } from "../../../../src/raft/Membership.ts"
import { PeerMessage } from "../../../../src/transport/PeerMessage.ts"
import { numbered } from "../../../transport/Node.ts"
import { collect, expectNext, expectSilence, type Harness, linked, MiB, n1, n2, type On, range } from "./Harness.ts"

export const messages = (
  test: Vitest.Tester<Scope.Scope>,
  on: On,
  makeHarness: Effect.Effect<Harness, never, Scope.Scope>
): void => {
  test(
    "messages arrive in order in both directions",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      for (const n of range(500)) {
        yield* n % 2 === 0 ? a.offer(n2, [numbered(n)]) : a.send(n2, [numbered(n)])
        yield* b.offer(n1, [numbered(n), numbered(n)])
      }
      assert.deepStrictEqual(yield* collect(harness, b, 500), range(500))
      assert.deepStrictEqual(yield* collect(harness, a, 1000), range(500).flatMap((n) => [n, n]))
    }))
  )

  test(
    "messages that are sent in one call arrive in one event",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      yield* a.offer(n2, [numbered(1), numbered(2)])
      yield* a.offer(n2, [])
      yield* a.offer(n2, [numbered(3)])
      assert.deepStrictEqual((yield* expectNext(harness, b, "Received")).messages, [numbered(1), numbered(2)])
      assert.deepStrictEqual((yield* expectNext(harness, b, "Received")).messages, [numbered(3)])
    }))
  )

  test.prop(
    "messages of every kind arrive intact",
    { sent: Schema.Array(PeerMessage) },
    ({ sent }) =>
      Effect.scoped(Effect.gen(function*() {
        const harness = yield* makeHarness
        const [a, b] = yield* linked(harness)
        const whole = sent.filter((message) => !/\\ud[89a-f]/.test(JSON.stringify(message)))
        yield* a.offer(n2, [...whole, numbered(0)])
        assert.deepStrictEqual((yield* expectNext(harness, b, "Received")).messages, [...whole, numbered(0)])
      })),
    { arbitrary: { runs: 15 } }
  )

  test(
    "messages are dropped if addressed to an unlinked peer, an unknown node or the sender itself",
    on(Effect.fnUntraced(function*(harness) {
      const a = yield* harness.open(n1)
      for (const nobody of [n2, NodeId.make("n9"), n1]) {
        yield* a.offer(nobody, [numbered(1)])
        yield* a.send(nobody, [numbered(1)])
      }
      const b = yield* harness.open(n2)
      yield* expectNext(harness, b, "Connected")
      yield* expectNext(harness, a, "Connected")
      yield* a.offer(n2, [numbered(2)])
      assert.deepStrictEqual(yield* collect(harness, b, 1), [2])
      yield* expectSilence(harness, a, "50 millis")
    }))
  )

  test(
    "messages that together exceed one frame are split across frames and all arrive",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      yield* Effect.forkScoped(a.send(n2, range(17).map((n) => numbered(n, MiB))))
      assert.deepStrictEqual(yield* collect(harness, b, 17), range(17))
    }))
  )
}
