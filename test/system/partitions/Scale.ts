/**
 * Divides 4,096 partitions among 100 workers on three nodes, and prints the time to balance after each change. Each
 * worker has its own TypeScript client in this process.
 */
import { assert } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { once } from "node:events"
import { createClient } from "../../../src/promise.ts"
import { addressesOf } from "../../support/Cluster.ts"
import { until } from "../../support/Until.ts"
import { threeNodes } from "../Clusters.ts"

const [partitions, workers] = [4_096, 100]

export const hundredWorkers = Effect.gen(function*() {
  const nodes = addressesOf((yield* threeNodes("current")).nodes)
  const shares = new Map<object, number>()
  const running = new Set<number>()
  let [starts, overlaps] = [0, 0]
  const launch = Effect.gen(function*() {
    const client = yield* Effect.promise(() => createClient({ nodes, ttl: "10 seconds" }))
    const count = (change: number) => shares.has(client) && shares.set(client, shares.get(client)! + change)
    shares.set(client, 0)
    const call = client.partitions("orders", partitions, async ({ partition, signal }) => {
      overlaps += Number(running.has(partition))
      starts++
      running.add(partition)
      count(1)
      await once(signal, "abort")
      running.delete(partition)
      count(-1)
    })
    const stop = Effect.promise(() => Promise.all([shares.delete(client), client.close(), call]))
    yield* Effect.addFinalizer(() => stop)
    return stop
  })
  const isBalanced = Effect.sync(() => {
    const sizes = [...shares.values()]
    return sizes.reduce((sum, size) => sum + size) === partitions && Math.max(...sizes) - Math.min(...sizes) <= 1 ||
      null
  })
  const change = Effect.fnUntraced(function*<R>(title: string, action: Effect.Effect<unknown, never, R>) {
    const before = starts
    const [time] = yield* Effect.timed(
      Effect.andThen(action, until("the shares are balanced", isBalanced, 120_000, 10))
    )
    yield* Effect.sleep("1 second") // Moves that keep the shares equal may follow.
    console.log(`${title}: balanced after ${Duration.toSeconds(time).toFixed(2)} s and ${starts - before} moves`)
    return starts - before
  })
  const stopFirst = yield* launch
  yield* change("the first worker starts", Effect.void)
  yield* change(`${workers - 1} more start`, Effect.replicateEffect(launch, workers - 1))
  assert.isBelow(yield* change("one more starts", launch), 3 * partitions / workers)
  assert.isBelow(yield* change("one stops", stopFirst), 3 * partitions / workers)
  assert.strictEqual(overlaps, 0)
})
