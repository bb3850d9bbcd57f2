/** When the interruption of a wait returns, relative to its withdrawal in the cluster. */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { clusterTest, during, pass } from "../cluster/Cluster.ts"
import { makeClientCluster } from "./ClientCluster.ts"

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

  clusterTest("without a response, the interruption returns after half a second", function*() {
    const { cluster, faults, lockAfterInterruption } = yield* setUp(true)
    for (const id of cluster.ids) faults.slowMillis.set(id, 800)
    const interruption = yield* Effect.forkChild(lockAfterInterruption, { startImmediately: true })
    yield* pass(499)
    assert.isUndefined(interruption.pollUnsafe())
    yield* pass(2)
    assert.isDefined(interruption.pollUnsafe())
    faults.slowMillis.clear()
  })

  clusterTest("with an in-memory transport, the interruption returns while the clock is frozen", function*() {
    const { lockAfterInterruption } = yield* setUp(false)
    assert.deepStrictEqual(yield* lockAfterInterruption, [1, 1])
  })
})
