/**
 * Conformance scenarios for a client with many locks or a long life. They assert counts, and no rate.
 */
import { Array, Effect } from "effect"
import assert from "node:assert/strict"
import * as Proxy from "./Proxy.ts"
import { finish, hold, isRenewed, type Scenario } from "./Scenario.ts"

const [holderCount, waiterCount] = [100, 40]

export const manyLocks: Scenario = {
  title: "many locks: holders are renewed together, and waiters cost none of them its lock",
  run: Effect.fnUntraced(function*({ adapter, cluster, name }) {
    const proxy = yield* Proxy.terminating(cluster.proxy.key, cluster.nodes()[0]!.httpPort)
    const client = yield* adapter.open([proxy.url])
    const ttlMs = 36_000
    const names = Array.makeBy(holderCount, (index) => `${name}/${index}`)
    const holders = yield* Effect.forEach(names, (each) => hold(client, { name: each, ttlMs }), { concurrency: 4 })
    const busy = names[0]!
    const waiters = yield* Effect.replicateEffect(client.run({ name: busy, ttlMs }), waiterCount)
    yield* cluster.waitFor(busy, "the waiters are queued", ({ queueLength }) => queueLength === waiterCount)
    const before = proxy.posts("/renew")
    yield* isRenewed(cluster, names.at(-1)!, holders.at(-1)!)
    const renewals = proxy.posts("/renew") - before
    assert.ok(renewals < holderCount * 0.75, `${holderCount} locks needed ${renewals} renewal requests`)
    for (const waiter of waiters) assert.equal(yield* waiter.cancel, "cancelled")
    yield* Effect.forEach(holders, finish, { concurrency: 4 })
  })
}

const locksPerRound = 120
const bytesPerLockMax = 3_000

export const flatMemory: Scenario = {
  title: "memory: a client that uses another TTL for each lock does not grow",
  run: Effect.fnUntraced(function*({ cluster, name, workload: { adapter } }) {
    const client = yield* adapter.open(cluster.urls())
    let ttlMs = 600_000
    const cycle = Effect.suspend(() => Effect.flatMap(hold(client, { name: `${name}/${++ttlMs}`, ttlMs }), finish))
    const growthPerLock = Effect.gen(function*() {
      const before = yield* client.memory
      yield* Effect.replicateEffect(cycle, locksPerRound, { concurrency: 4, discard: true })
      return ((yield* client.memory) - before) / locksPerRound
    })
    // Compiled code, caches and connections grow in some rounds. A leak grows in all of them.
    const growth = yield* Effect.repeat(growthPerLock, { while: (bytes) => bytes > bytesPerLockMax, times: 9 })
    assert.ok(growth <= bytesPerLockMax, `the client keeps ${growth} bytes for each lock`)
  })
}
