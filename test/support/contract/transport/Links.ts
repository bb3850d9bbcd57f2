/**
 * Link events. Both sides report each change promptly and exactly once, and only for links that were established.
 */
import { assert, type Vitest } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { numbered } from "../../../transport/Node.ts"
import { collect, expectNext, expectSilence, n1, n2, n3, type On } from "./Harness.ts"

export const links = (test: Vitest.Tester<Scope.Scope>, on: On, agreed: number): void => {
  test(
    "both nodes get Connected with the peer's hello and the newest common version",
    on(Effect.fnUntraced(function*(harness) {
      const a = yield* harness.open(n1)
      const b = yield* harness.open(n2)
      const atA = yield* expectNext(harness, a, "Connected")
      const atB = yield* expectNext(harness, b, "Connected")
      assert.deepStrictEqual([atA.peer, atA.hello.nodeId, atA.hello.storeId], [n2, n2, "store-2"])
      assert.deepStrictEqual([atB.peer, atB.hello.nodeId, atB.hello.storeId], [n1, n1, "store-1"])
      assert.deepStrictEqual([atA.version, atB.version], [agreed, agreed])
    }))
  )

  test(
    "a node gets exactly one Disconnected when its peer stops",
    on(Effect.fnUntraced(function*(harness) {
      const a = yield* harness.open(n1)
      const scope = yield* Scope.make()
      yield* Scope.provide(harness.open(n2), scope)
      yield* expectNext(harness, a, "Connected")
      yield* Scope.close(scope, Exit.void)
      assert.strictEqual((yield* expectNext(harness, a, "Disconnected")).peer, n2)
      yield* expectSilence(harness, a, "300 millis")
    }))
  )

  test(
    "a restarted peer reconnects with its new hello",
    on(Effect.fnUntraced(function*(harness) {
      const a = yield* harness.open(n1)
      const scope = yield* Scope.make()
      yield* Scope.provide(harness.open(n2), scope)
      yield* expectNext(harness, a, "Connected")
      yield* Scope.close(scope, Exit.void)
      yield* expectNext(harness, a, "Disconnected")
      const b = yield* harness.open(n2)
      assert.strictEqual((yield* expectNext(harness, a, "Connected")).hello.storeId, "store-3")
      yield* expectNext(harness, b, "Connected")
      yield* b.offer(n1, [numbered(7)])
      assert.deepStrictEqual(yield* collect(harness, a, 1), [7])
    }))
  )

  test(
    "three nodes form a full mesh",
    on(Effect.fnUntraced(function*(harness) {
      for (const node of [yield* harness.open(n1), yield* harness.open(n2), yield* harness.open(n3)]) {
        const peers = [yield* expectNext(harness, node, "Connected"), yield* expectNext(harness, node, "Connected")]
        assert.sameMembers(peers.map(({ peer }) => peer), [n1, n2, n3].filter((id) => id !== node.id))
      }
    }))
  )
}
