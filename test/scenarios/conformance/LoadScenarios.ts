/**
 * Conformance scenarios for a client with many locks or a long life. They assert counts, and no rate.
 */
import { Array, Effect } from "effect"
import assert from "node:assert/strict"
import type { Run } from "../../support/adapters/Adapter.ts"
import { relayTo } from "../../support/Relay.ts"
import { urlOf } from "./Cluster.ts"
import {
  becomesFree,
  behindGateway,
  endlessTtlMs,
  eventually,
  finish,
  granted,
  hold,
  isRenewed,
  queueReaches,
  type Scenario
} from "./Scenario.ts"

const [holderCount, waiterCount] = [100, 40]

export const manyLocks: Scenario = {
  title: "many locks: holders are renewed together, and waiters cost none of them its lock",
  run: Effect.fnUntraced(function*(context) {
    const { client, cluster, gateway, name } = yield* behindGateway(context)
    const messages = () => new Set(gateway.requests(/renew/).map(({ message }) => message)).size
    const ttlMs = 36_000
    const names = Array.makeBy(holderCount, (index) => `${name}/${index}`)
    const holders = yield* Effect.forEach(names, (each) => hold(client, { name: each, ttlMs }), { concurrency: 4 })
    const busy = names[0]!
    const waiters = yield* Effect.replicateEffect(client.run({ name: busy, ttlMs }), waiterCount)
    yield* cluster.waitFor(busy, "the waiters are queued", ({ queueLength }) => queueLength === waiterCount)
    const before = messages()
    yield* isRenewed(cluster, names.at(-1)!, holders.at(-1)!)
    const renewals = messages() - before
    assert.ok(renewals < holderCount * 0.75, `${holderCount} locks needed ${renewals} renewal messages`)
    for (const waiter of waiters) assert.equal(yield* waiter.cancel, "cancelled")
    yield* Effect.forEach(holders, finish, { concurrency: 4 })
  })
}

export const manyWaiters = (count: number): Scenario => ({
  title: `stream: ${count} waiters use at most 3 connections, also after a reconnect, and all get the lock`,
  transport: "stream",
  isSerial: true,
  run: Effect.fnUntraced(function*({ adapter, cluster, name }) {
    const relays = yield* Effect.forEach(cluster.nodes(), ({ httpPort }) => relayTo(httpPort))
    const total = (kind: "open" | "accepted") => relays.reduce((sum, relay) => sum + relay.connections()[kind], 0)
    const usesFewConnections = eventually("1 to 3 connections are open", () => total("open") > 0 && total("open") <= 3)
    const client = yield* adapter.open(relays.map(({ port }) => urlOf(port)))
    const holder = yield* hold(client, { name, ttlMs: 60_000 })
    const waiters: Array<Run> = []
    while (waiters.length < count) {
      const more = Math.min(1_000, count - waiters.length)
      waiters.push(...yield* Effect.replicateEffect(client.run({ name, ttlMs: endlessTtlMs, shared: true }), more))
      yield* queueReaches(cluster, name, waiters.length)
    }
    yield* usesFewConnections
    const before = total("accepted")
    for (const relay of relays) {
      relay.cut()
      relay.heal()
    }
    yield* usesFewConnections
    yield* finish(holder)
    yield* Effect.forEach(waiters, granted)
    assert.ok(total("accepted") - before <= 20, `the reconnect opened ${total("accepted") - before} connections`)
    yield* Effect.forEach(waiters, finish, { concurrency: 100 })
    yield* becomesFree(cluster, name)
  }, Effect.scoped)
})

const locksPerRound = 120
const bytesPerLockMax = 500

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
    const growth = yield* Effect.repeat(growthPerLock, { while: (bytes) => bytes > bytesPerLockMax, times: 59 })
    assert.ok(growth <= bytesPerLockMax, `the client keeps ${growth} bytes for each lock`)
  })
}
