/**
 * Rejected handshakes, and what each side observes.
 */
import { assert, type Vitest } from "@effect/vitest"
import { Effect, Queue, Scope } from "effect"
import { numbered } from "../../../transport/Node.ts"
import { collect, expectNext, expectSilence, n1, n2, n3, next, numbersIn, type On, unknownNode } from "./Harness.ts"

export const refusals = (test: Vitest.Tester<Scope.Scope>, on: On): void => {
  test(
    "a rejected node receives the reason, and connects once the peer admits it",
    on(Effect.fnUntraced(function*(harness) {
      const b = yield* harness.open(n2)
      b.admit = ({ nodeId }) => nodeId === n1 ? unknownNode : null
      const a = yield* harness.open(n1)
      const rejected = yield* expectNext(harness, a, "Refused")
      assert.deepStrictEqual([rejected.peer, rejected.refusal], [n2, unknownNode])
      yield* a.offer(n2, [numbered(1)])
      yield* expectSilence(harness, b, "300 millis")
      b.admit = () => null
      yield* expectNext(harness, b, "Connected")
      while ((yield* next(harness, a))._tag !== "Connected") continue
      yield* a.offer(n2, [numbered(2)])
      assert.deepStrictEqual(yield* collect(harness, b, 1), [2])
    }))
  )

  test(
    "messages from a rejected node are not delivered, and other connections keep working",
    on(Effect.fnUntraced(function*(harness) {
      const a = yield* harness.open(n1)
      a.admit = ({ nodeId }) => nodeId === n2 ? unknownNode : null
      const b = yield* harness.open(n2)
      const c = yield* harness.open(n3)
      assert.strictEqual((yield* expectNext(harness, a, "Connected")).peer, n3)
      while ((yield* next(harness, b))._tag !== "Refused") continue
      while ((yield* next(harness, c)).peer !== n1) continue
      // On a busy machine a link may time out and lose messages, so they are sent repeatedly.
      const received: Array<number> = []
      while (!received.includes(2)) {
        yield* b.offer(n1, [numbered(1)])
        yield* c.offer(n1, [numbered(2)])
        yield* harness.pass("200 millis")
        received.push(...numbersIn(yield* Queue.clear(a.events)))
      }
      assert.notInclude(received, 1)
    }))
  )
}
