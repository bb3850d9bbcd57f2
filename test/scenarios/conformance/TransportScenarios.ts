/**
 * Conformance scenarios for the choice between the stream and HTTP, and for load balancers in front of the nodes.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { relayTo } from "../../support/Relay.ts"
import * as HAProxy from "../../support/servers/HAProxy.ts"
import * as Nginx from "../../support/servers/Nginx.ts"
import { until } from "../../support/Until.ts"
import type { Cluster } from "./Cluster.ts"
import { freezeFollower } from "./FaultScenarios.ts"
import * as Gateway from "./Gateway.ts"
import * as Proxy from "./Proxy.ts"
import {
  avoidsNode,
  behindGateway,
  type Context,
  cycle,
  enqueue,
  eventually,
  forVariants,
  handOver,
  hold,
  isRenewed,
  renewedTtlMs,
  type Scenario,
  warmUp
} from "./Scenario.ts"

export const expectedTransport: Scenario = {
  title: "transport: the metrics of the nodes show that the client uses the expected transport",
  isSerial: true,
  run: Effect.fnUntraced(function*({ client, cluster, name, transport }) {
    const cycles = 10
    // After the rejected key of the previous scenario, a client may use HTTP for a second.
    const isWarm = Effect.gen(function*() {
      const before = yield* cluster.metric("stream_requests_total")
      yield* cycle(client, { name })
      return transport === "http" || (yield* cluster.metric("stream_requests_total")) >= before + 2 || null
    })
    yield* Effect.orDie(until("the client uses a stream", isWarm, 10_000))
    const before = yield* cluster.metric("stream_requests_total")
    yield* Effect.replicateEffect(cycle(client, { name }), cycles)
    const requests = yield* cluster.metric("stream_requests_total")
    const connections = yield* cluster.metric("stream_connections")
    // The counter also covers all earlier scenarios.
    if (transport === "http") return assert.deepEqual({ requests, connections }, { requests: 0, connections: 0 })
    assert.ok(connections > 0, "no stream is open")
    assert.ok(requests - before >= 2 * cycles, `${cycles} cycles sent ${requests - before} requests on a stream`)
  })
}

export const noUpgrade: Scenario = {
  title: "transport: behind a proxy that rejects, strips or drops upgrades, the client uses HTTP",
  transport: "stream",
  run: forVariants<Gateway.Upgrades>(
    [403, "strip", "close", "hang"],
    Effect.fnUntraced(function*(context, upgrades) {
      const { client, cluster, gateway, name } = yield* behindGateway({ ...context, transport: "http" }, { upgrades })
      const holder = yield* hold(client, { name })
      yield* handOver(context, holder, [yield* enqueue(cluster, client, { name })])
      assert.ok(gateway.handshakes() > 0, "the client did not try the stream")
      assert.ok(yield* avoidsNode(client, name, gateway.handshakes), "the client tried the stream for every lock")
    })
  )
}

export const movedWait: Scenario = {
  title: "transport: a wait that moves from the stream to HTTP and back keeps its place in the queue",
  transport: "stream",
  run: Effect.fnUntraced(function*(context) {
    const { adapter, cluster, name } = context
    const route = Effect.fnUntraced(function*(position: number, upgrades: Gateway.Upgrades) {
      const gateway = yield* Gateway.make(cluster, { port: cluster.nodes()[position]!.httpPort, upgrades })
      return { gateway, proxy: yield* Proxy.faulty(gateway.port) }
    })
    const routes = { stream: yield* route(0, "forward"), http: yield* route(1, "strip") }
    yield* routes.http.proxy.refuse(true)
    const client = yield* adapter.open([routes.stream.proxy.url, routes.http.proxy.url])
    yield* warmUp(context, client, routes.stream.gateway)
    const holder = yield* hold(context.client, { name })
    const waiters = [yield* enqueue(cluster, client, { name }), yield* enqueue(cluster, context.client, { name })]
    for (const [from, to] of [["stream", "http"], ["http", "stream"]] as const) {
      const acquires = () => routes[to].gateway.requests(/acquire/).filter(({ transport }) => transport === to).length
      const before = acquires()
      yield* Effect.all([routes[to].proxy.refuse(false), routes[from].proxy.refuse(true), routes[from].proxy.reset])
      yield* eventually(`the wait moves to ${to}`, () => acquires() > before)
      // The node notices the closed connection only now, and must not dequeue the waiter after the grace period.
      yield* routes[from].gateway.closeConnections
      if (from === "stream") yield* Effect.sleep(3_000)
    }
    yield* handOver(context, holder, waiters)
  })
}

const fronts = {
  haproxy: (upstreams: ReadonlyArray<string>) => HAProxy.start({ upstreams, mode: "tcp" }),
  nginx: (upstreams: ReadonlyArray<string>, { proxy }: Cluster) =>
    Nginx.start({ upstreams, upgrades: true, tls: proxy.key, more: "proxy_ssl_protocols TLSv1.3;" })
}

const prepareBehind = Effect.fnUntraced(function*(context: Context, front: keyof typeof fronts) {
  const { adapter, cluster } = context
  const name = `${context.name}/${front}`
  const ports = cluster.nodes().map(({ httpPort }) => httpPort)
  // At first, all backends lead to the node that will freeze, so that the client is connected to that node.
  const relays = yield* Effect.replicateEffect(relayTo(ports[1]!), ports.length)
  const address = yield* fronts[front](relays.map(({ port }) => `127.0.0.1:${port}`), cluster)
  const client = yield* adapter.open([`https://${address}`])
  // nginx opens a connection to a node for each HTTP request.
  const connections = () => relays.reduce((sum, relay) => sum + relay.connections().accepted, 0)
  assert.ok(yield* avoidsNode(client, name, connections), `the client has no stream through ${front}`)
  const holder = yield* hold(client, { name, ttlMs: renewedTtlMs })
  const waiter = yield* enqueue(cluster, client, { name })
  const survives = Effect.gen(function*() {
    relays.forEach((relay, position) => (relay.target = ports[position]!))
    yield* isRenewed(cluster, name, holder)
    yield* handOver({ ...context, name }, holder, [waiter])
  })
  return { survives: Effect.withSpan(survives, `behind ${front}`) }
})

export const frozenBehindFront: Scenario = {
  title:
    "one address: if a node behind HAProxy or nginx freezes, the holder keeps its lock and the waiter gets it next",
  transport: "stream",
  needs: Object.keys(fronts),
  fault: freezeFollower,
  prepare: Effect.fnUntraced(function*(context) {
    const [haproxy, nginx] = [yield* prepareBehind(context, "haproxy"), yield* prepareBehind(context, "nginx")]
    return { verify: Effect.all([haproxy.survives, nginx.survives], { concurrency: 2 }) }
  })
}
