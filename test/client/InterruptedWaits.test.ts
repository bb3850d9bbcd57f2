/** When the interruption of a wait returns, relative to its withdrawal in the cluster. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Scope } from "effect"
import { TestClock } from "effect/testing"
import { clusterTest, during, pass } from "../scenarios/cluster/Cluster.ts"
import { makeClientCluster } from "./ClientCluster.ts"
import { ScriptedNodes } from "./streaming/ScriptedNodes.ts"

const setUp = Effect.fnUntraced(function*(isRemote: boolean) {
  const { client, cluster, faults } = yield* makeClientCluster()
  const holder = yield* client()
  const held = yield* during(holder.acquire("a"))
  const waiter = yield* Effect.forkChild(Effect.scoped((yield* client({ isRemote })).acquire("a")))
  yield* pass(100)
  const { locks } = cluster.at(yield* cluster.elect)
  const lock = Effect.map(locks.get("a", "stale"), ({ holders, queueLength }) => [holders.length, queueLength])
  assert.deepStrictEqual(yield* lock, [1, 1])
  for (const id of cluster.ids) cluster.disk(id).syncTakes(30)
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => cluster.ids.forEach((id) => cluster.disk(id).trouble(null))).pipe(Effect.andThen(pass(1_000)))
  )
  return { cluster, faults, held, lockAfterInterruption: Effect.andThen(Fiber.interrupt(waiter), lock) }
})

describe("An interrupted wait", () => {
  clusterTest("the waiter has left the queue when the interruption returns", function*() {
    const { lockAfterInterruption } = yield* setUp(true)
    assert.deepStrictEqual(yield* during(lockAfterInterruption), [1, 0])
  })

  clusterTest("a grant that was on its way is released when the interruption returns", function*() {
    const { held, lockAfterInterruption } = yield* setUp(true)
    yield* Effect.forkChild(held.release)
    yield* pass(5)
    assert.deepStrictEqual(yield* during(lockAfterInterruption), [0, 0])
  })

  clusterTest(
    "if the node has responded before but is now slow, the interruption returns after half a second",
    function*() {
      const { cluster, faults, lockAfterInterruption } = yield* setUp(true)
      for (const id of cluster.ids) faults.slowMillis.set(id, 800)
      const interruption = yield* Effect.forkChild(lockAfterInterruption, { startImmediately: true })
      yield* pass(499)
      assert.isUndefined(interruption.pollUnsafe())
      yield* pass(2)
      assert.isDefined(interruption.pollUnsafe())
      faults.slowMillis.clear()
    }
  )

  it.effect("if the node has sent nothing, the interruption returns after 100 ms, and closing waits", () =>
    Effect.gen(function*() {
      const [nodes, scope] = [Object.assign(new ScriptedNodes(), { isRemote: true }), yield* Scope.make()]
      const client = yield* Scope.provide(nodes.client(["node1"]), scope)
      yield* Effect.scoped(client.acquire("a"))
      nodes.faults.set("node1", "frozen")
      const call = yield* Effect.forkChild(Effect.timeoutOption(Effect.scoped(client.acquire("a")), 100))
      yield* TestClock.adjust(199)
      assert.isUndefined(call.pollUnsafe())
      yield* TestClock.adjust(1)
      assert.isDefined(call.pollUnsafe())
      assert.containSubset(nodes.peer.messages.at(-1), [{ op: "acquire", waitMs: 0 }])
      const closing = yield* Effect.forkChild(Scope.close(scope, Exit.void))
      yield* TestClock.adjust(999)
      assert.isUndefined(closing.pollUnsafe())
      yield* TestClock.adjust(1)
      assert.isDefined(closing.pollUnsafe())
    }))

  clusterTest("with an in-memory transport, the interruption returns while the clock is frozen", function*() {
    const { lockAfterInterruption } = yield* setUp(false)
    assert.deepStrictEqual(yield* lockAfterInterruption, [1, 1])
  })
})
