/**
 * Conformance scenarios in which the path in use fails without an error, while another path works.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { type Client, variablesOf } from "../../support/adapters/Adapter.ts"
import { withHosts } from "../../support/Namespaces.ts"
import { succeeds } from "../../support/Prerequisite.ts"
import { relayTo } from "../../support/Relay.ts"
import { until } from "../../support/Until.ts"
import { urlOf } from "./Cluster.ts"
import * as Gateway from "./Gateway.ts"
import * as Proxy from "./Proxy.ts"
import {
  avoidsNode,
  type Context,
  cycle,
  enqueue,
  finish,
  granted,
  hold,
  isRenewed,
  renewedTtlMs,
  type Scenario,
  warmUp
} from "./Scenario.ts"

export const slowNode: Scenario = {
  title: "slow node: a holder keeps its lock, and later acquires use another node",
  run: Effect.fnUntraced(function*(context) {
    const { adapter, cluster, name } = context
    const slow = yield* Gateway.make(cluster)
    const healthy = yield* Effect.forEach(cluster.nodes().slice(1), ({ httpPort }) => Proxy.faulty(httpPort))
    // The healthy nodes refuse connections at first, so that the clients select the node that will be slow.
    yield* Effect.forEach(healthy, ({ refuse }) => refuse(true))
    const open = adapter.open([slow, ...healthy].map(({ url }) => url))
    const [holding, acquiring] = [yield* open, yield* open]
    yield* Effect.forEach([holding, acquiring], (client) => warmUp(context, client, slow))
    const holder = yield* hold(holding, { name, ttlMs: renewedTtlMs })
    yield* Effect.forEach(healthy, ({ refuse }) => refuse(false))
    // Connections, pings and health checks stay fast, as on a node with a slow disk.
    const writes = /open|renew|end|acquire|release/
    yield* slow.use(({ op }, forward) => writes.test(op) ? Effect.delay(forward, renewedTtlMs) : forward)
    yield* isRenewed(cluster, name, holder)
    yield* finish(holder)
    const usage = () => slow.requests(writes).length
    assert.ok(yield* avoidsNode(acquiring, name, usage), "the client kept using the slow node")
  })
}

const addresses = ["127.0.0.2", "127.0.0.3", "127.0.0.4"]

const canReplaceHosts = succeeds(...withHosts("/etc/hosts"), "true")

/** Starts a process in which one host name has an address for each of three ports. */
const behindOneName = Effect.fnUntraced(function*({ account, cluster, spawn }: Context, ports: ReadonlyArray<number>) {
  const hosts = join(cluster.directory, `${account.name}.hosts`)
  writeFileSync(hosts, addresses.map((address) => `${address} locks.test\n`).join(""))
  const proxies: Array<Effect.Success<ReturnType<typeof Proxy.faulty>>> = []
  for (const [index, host] of addresses.entries()) {
    proxies.push(yield* Proxy.faulty(ports[index]!, { host, port: proxies[0]?.port ?? 0 }))
  }
  const adapter = yield* spawn({ HOLDFAST_KEY_FILE: account.keyFile }, withHosts(hosts))
  return { proxies, open: adapter.open([`https://locks.test:${proxies[0]!.port}`]) }
})

export const oneName: Scenario = {
  title: "DNS: if one address of a name freezes, the holder keeps its lock",
  needs: [canReplaceHosts],
  run: Effect.fnUntraced(function*(context) {
    const { cluster, name } = context
    const { open, proxies } = yield* behindOneName(context, cluster.nodes().map(({ httpPort }) => httpPort))
    const holder = yield* hold(yield* open, { name, ttlMs: renewedTtlMs })
    yield* proxies.toSorted((one, other) => other.activeAt() - one.activeAt())[0]!.partition
    yield* isRenewed(cluster, name, holder)
    yield* finish(holder)
  })
}

export const wipedBehindName: Scenario = {
  title: "DNS: if the first address of a name is a wiped node, every new client gets its lock",
  needs: [canReplaceHosts],
  isSerial: true,
  run: Effect.fnUntraced(function*(context) {
    const { cluster, name } = context
    const ports = [yield* cluster.wipedNode, ...cluster.nodes()].map(({ httpPort }) => httpPort)
    const { open, proxies } = yield* behindOneName(context, ports)
    const lockWithNewClient = Effect.scoped(Effect.flatMap(open, (client) => cycle(client, { name })))
    const hasDialedWiped = Effect.map(
      Effect.replicateEffect(lockWithNewClient, 10),
      () => proxies[0]!.activeAt() || null
    )
    yield* Effect.orDie(until("a client dials the wiped node", hasDialedWiped))
  })
}

export const orderedNodes: Scenario = {
  title: "ordered nodes: every new client dials the first address, and uses the next if that does not respond",
  isSerial: true,
  run: Effect.fnUntraced(function*({ account, cluster, name, spawn }) {
    const adapter = yield* spawn({ HOLDFAST_KEY_FILE: account.keyFile, HOLDFAST_NODES_ORDERED: "true" })
    const lockWithNewClient = Effect.fnUntraced(function*(isSilent: boolean) {
      const first = yield* relayTo(cluster.nodes()[1]!.httpPort)
      if (isSilent) first.hold("onward")
      yield* cycle(yield* adapter.open([urlOf(first.port), ...cluster.urls()]), { name })
      assert.ok(first.connections().accepted > 0, "the client skipped its first address")
    }, Effect.scoped)
    yield* lockWithNewClient(true)
    yield* Effect.replicateEffect(lockWithNewClient(false), 5)
  })
}

/** Leaves this many connections idle, breaks them, and checks that a lock is still renewed. */
const survivesDeadConnections = Effect.fnUntraced(function*(
  { cluster, name }: Context,
  client: Client,
  breakConnections: Effect.Effect<void>,
  idleConnections: number
) {
  // Waits that end together leave their connections idle.
  const gate = { name: `${name}/gate`, shared: true, ttlMs: 600_000 }
  const rival = yield* cluster.acquire(gate.name)
  const readers = yield* Effect.replicateEffect(client.run(gate), idleConnections)
  yield* cluster.waitFor(gate.name, "the readers are queued", ({ queueLength }) => queueLength === idleConnections)
  yield* rival.release
  yield* Effect.forEach(readers, (reader) => Effect.andThen(granted(reader), finish(reader)))
  const holder = yield* hold(client, { name, ttlMs: renewedTtlMs })
  yield* breakConnections
  yield* isRenewed(cluster, name, holder)
  yield* finish(holder)
})

const overTls = (idleConnections: number, fault: "forget" | "closeOnUse" = "forget") =>
  Effect.fnUntraced(function*(context: Context) {
    const proxy = yield* Proxy.faulty(context.cluster.nodes()[0]!.httpPort)
    yield* survivesDeadConnections(context, yield* context.adapter.open([proxy.url]), proxy[fault], idleConnections)
  })

export const deadConnection: Scenario = {
  title: "dead connections: if one connection goes silent while new ones work, the holder keeps its lock",
  run: overTls(0)
}

export const deadConnections: Scenario = {
  title: "dead connections: if all idle connections to the only URL go silent, the holder keeps its lock",
  transport: "http",
  run: overTls(16)
}

export const staleConnections: Scenario = {
  title: "dead connections: if each idle connection closes at its next use, the holder keeps its lock",
  transport: "http",
  run: overTls(32, "closeOnUse")
}

export const staleStream: Scenario = {
  title: "dead connections: if the stream closes at its next use, the holder keeps its lock",
  transport: "stream",
  run: overTls(1, "closeOnUse")
}

export const deadPlaintextConnections: Scenario = {
  title: "dead connections: if all idle plaintext connections go silent, the holder keeps its lock",
  transport: "http",
  run: Effect.fnUntraced(function*(context) {
    const { account, cluster, spawn } = context
    // A client with a key rejects plaintext, so the gateway adds the key.
    const adapter = yield* spawn(variablesOf("http"))
    const plain = yield* Gateway.make(cluster, { key: (yield* cluster.createKey(account.name)).key })
    const proxy = yield* Proxy.faulty(plain.port)
    const url = `http://127.0.0.1:${proxy.port}`
    yield* survivesDeadConnections(context, yield* adapter.open([url]), proxy.forget, 16)
  })
}

export const deadWait: Scenario = {
  title: "dead connections: if all connections go silent during a wait, the waiter still gets its grant",
  run: Effect.fnUntraced(function*({ adapter, cluster, name }) {
    const proxy = yield* Proxy.faulty(cluster.nodes()[0]!.httpPort)
    const rival = yield* cluster.acquire(name)
    const client = yield* adapter.open([proxy.url])
    const waiter = yield* enqueue(cluster, client, { name, ttlMs: renewedTtlMs })
    // This leaves an idle connection, as renewals do during a longer wait.
    yield* finish(yield* hold(client, { name: `${name}/other` }))
    yield* proxy.forget
    yield* rival.release
    const { holders } = yield* cluster.inspect(name)
    assert.deepEqual([yield* granted(waiter)], holders.map(({ token }) => token))
    yield* finish(waiter)
  })
}
