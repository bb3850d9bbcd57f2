/**
 * Conformance scenarios in which the network, a node, the client's process or its access key fails.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { relayTo } from "../../support/Relay.ts"
import { until } from "../../support/Until.ts"
import { type Cluster, urlOf } from "./Cluster.ts"
import * as Gateway from "./Gateway.ts"
import * as Proxy from "./Proxy.ts"
import {
  attempt,
  avoidsNode,
  enqueue,
  failure,
  finish,
  granted,
  handOver,
  hold,
  isRenewed,
  lossReason,
  rejectsImpostor,
  renewedTtlMs,
  type Scenario,
  shortTtlMs,
  startingAt
} from "./Scenario.ts"

export const partition: Scenario = {
  title: "partition: the holder loses the lock before another client gets it",
  run: Effect.fnUntraced(function*({ adapter, cluster, name }) {
    const proxy = yield* Proxy.faulty(cluster.nodes()[0]!.httpPort)
    const client = yield* adapter.open([proxy.url])
    const checked = yield* hold(client, { name, ttlMs: shortTtlMs })
    const unchecked = yield* hold(client, { name: `${name}/unchecked`, ttlMs: shortTtlMs })
    yield* proxy.partition
    yield* cluster.acquire(name)
    assert.ok(!(yield* checked.isHeld), "the lock is still held after another client got it")
    assert.equal(yield* lossReason(unchecked), "expired")
    const { outcome } = yield* attempt(client, { name: `${name}/free`, waitMs: 100 })
    assert.deepEqual(outcome, { event: "done", error: "unavailable" })
  })
}

export const blockedLog: Scenario = {
  title: "blocked log handler: the client still renews its locks and reports a loss",
  run: Effect.fnUntraced(function*({ account, cluster, name, spawn }) {
    const adapter = yield* spawn({ HOLDFAST_KEY_FILE: account.keyFile, ADAPTER_BLOCK_LOGS: "1" })
    const healthy = yield* hold(yield* adapter.open(cluster.urls()), { name, ttlMs: renewedTtlMs })
    const proxy = yield* Proxy.faulty(cluster.nodes()[0]!.httpPort)
    const client = yield* adapter.open([proxy.url])
    const partitioned = yield* hold(client, { name: `${name}/partitioned`, ttlMs: 9_000 })
    yield* proxy.partition
    yield* client.run({ name: `${name}/waiter`, ttlMs: renewedTtlMs })
    yield* adapter.events.next("warning")
    assert.equal(yield* lossReason(partitioned), "expired")
    yield* isRenewed(cluster, name, healthy)
    yield* finish(healthy)
  })
}

export const lostResponse: Scenario = {
  title: "lost response: the client retries and gets the same grant",
  run: Effect.fnUntraced(function*({ adapter, cluster, name }) {
    const proxy = yield* Proxy.faulty(cluster.nodes()[0]!.httpPort)
    const rival = yield* cluster.acquire(name)
    const waiter = yield* enqueue(cluster, yield* adapter.open([proxy.url]), { name })
    yield* proxy.dropResponses
    yield* rival.release
    const { holders } = yield* cluster.inspect(name)
    yield* proxy.reset
    assert.deepEqual([yield* granted(waiter)], holders.map(({ token }) => token))
    yield* finish(waiter)
  })
}

export const impostor: Scenario = {
  title: "TLS: the access key is sent to a proxy whose certificate is in HOLDFAST_CA_FILE, but not to an impostor",
  run: Effect.fnUntraced(function*(context) {
    const { adapter, cluster, name } = context
    yield* rejectsImpostor(context)
    const trusted = yield* Gateway.make(cluster)
    yield* finish(yield* hold(yield* adapter.open([trusted.url]), { name }))
  })
}

export const wipedNode: Scenario = {
  title: "wiped node: a client with an access key gets its locks from the cluster that knows the key",
  run: Effect.fnUntraced(function*({ adapter, cluster, name }) {
    const { httpPort } = yield* cluster.wipedNode
    const lockWithNewClient = Effect.scoped(Effect.gen(function*() {
      const wiped = yield* relayTo(httpPort)
      const holder = yield* hold(yield* adapter.open([urlOf(wiped.port), ...cluster.urls().slice(0, 2)]), { name })
      assert.deepEqual((yield* cluster.inspect(name)).holders.map(({ token }) => token), [holder.token])
      yield* finish(holder)
      return wiped.connections().accepted > 0 || null
    }))
    // A client may start at any address.
    yield* Effect.replicateEffect(Effect.orDie(until("a client dials the wiped node", lockWithNewClient)), 3)
  })
}

export const pausedClient: Scenario = {
  title: "paused client: after the pause, the first check reports the loss",
  run: Effect.fnUntraced(function*({ adapter, client, cluster, name }) {
    const holder = yield* hold(client, { name, ttlMs: shortTtlMs })
    yield* adapter.signal("SIGSTOP")
    const rival = yield* Effect.ensuring(cluster.acquire(name), adapter.signal("SIGCONT"))
    assert.ok(!(yield* holder.isHeld), "the lock is still held after another client got it")
    assert.equal(yield* holder.finish, "lock-lost")
    assert.deepEqual((yield* cluster.inspect(name)).holders.map(({ token }) => token), [rival.token])
  })
}

export const revokedKey: Scenario = {
  title: "access keys: the holder keeps its lock when its key is rotated, and loses it when its key is revoked",
  run: Effect.fnUntraced(function*({ account, client, cluster, name }) {
    assert.equal(yield* failure(client, { name: "outside the prefix" }), "forbidden")
    const holder = yield* hold(client, { name, ttlMs: 12_000 })
    const replace = Effect.tap(
      cluster.createKey(account.name),
      ({ key }) => Effect.sync(() => writeFileSync(account.keyFile, `${key}\n`))
    )
    const revoke = (id: string) => cluster.send("DELETE", `/access/accounts/${account.name}/keys/${id}`)
    const rotated = yield* replace
    yield* revoke(account.keyId)
    yield* cluster.waitForRenewal(name)
    assert.ok(yield* holder.isHeld, "the lock was lost during the rotation")
    yield* revoke(rotated.id)
    assert.equal(yield* lossReason(holder), "session-ended")
    assert.equal(yield* failure(client, { name: `${name}/other` }), "unauthenticated")
    yield* replace
    yield* finish(yield* hold(client, { name: `${name}/other` }))
  })
}

export const freezeFollower = (cluster: Cluster) => {
  const node = cluster.nodes()[1]!
  return Effect.acquireRelease(node.kill("SIGSTOP"), () => node.kill("SIGCONT"))
}

export const frozenNode: Scenario = {
  title: "frozen node: holders and waiters move to another node, and later locks avoid the frozen one",
  fault: freezeFollower,
  prepare: Effect.fnUntraced(function*(context) {
    const { adapter, cluster, name } = context
    const { admitOthers, client: affected, proxy: frozen } = yield* startingAt(context, 1)
    const unaffected = yield* adapter.open(cluster.urls().toSpliced(1, 1))
    const holder = yield* hold(affected, { name })
    const waiters = [yield* enqueue(cluster, affected, { name }), yield* enqueue(cluster, unaffected, { name })]
    const verify = Effect.gen(function*() {
      yield* admitOthers
      assert.ok(yield* avoidsNode(affected, name, frozen.activeAt), "the client kept trying the frozen node")
      yield* handOver(context, holder, waiters)
    })
    return { verify }
  })
}

export const killedLeader: Scenario = {
  title: "killed leader: the holder keeps the lock, and the waiters keep their order",
  fault: (cluster) => cluster.nodes()[0]!.kill("SIGKILL"),
  prepare: Effect.fnUntraced(function*(context) {
    const { cluster, name } = context
    const { admitOthers, client } = yield* startingAt(context, 0)
    const holder = yield* hold(client, { name })
    const waiters = yield* Effect.replicateEffect(enqueue(cluster, client, { name }), 2)
    yield* admitOthers
    return { verify: handOver(context, holder, waiters) }
  })
}
