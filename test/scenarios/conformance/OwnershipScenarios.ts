/**
 * Conformance scenarios for the rule that every lock, session and connection has an owner, whatever a gateway does.
 *
 * The scenarios look for orphans while the client is still open, and with a TTL that outlasts the scenario, because
 * closing the client or an expiry would remove them.
 */
import { Duration, Effect, Fiber } from "effect"
import assert from "node:assert/strict"
import * as Gateway from "./Gateway.ts"
import { fieldsOf, forwardAll, ownResponse, type Rule } from "./GatewayRule.ts"
import * as Proxy from "./Proxy.ts"
import {
  attempt,
  becomesFree,
  behindGateway,
  endlessTtlMs as ttlMs,
  enqueue,
  eventually,
  failure,
  finish,
  forVariants,
  granted,
  hold,
  isRenewed,
  lossReason,
  renewedTtlMs,
  type Scenario,
  shortTtlMs,
  type Step
} from "./Scenario.ts"

const concurrently = { concurrency: "unbounded" } as const

type GatewayContext = Effect.Success<ReturnType<typeof behindGateway>>

/** Runs a scenario once for each variant, each with its own gateway, client and lock name. */
const forEach = <A>(variants: ReadonlyArray<A>, run: (context: GatewayContext, variant: A) => Step) =>
  forVariants(variants, (context, variant) => Effect.flatMap(behindGateway(context), (own) => run(own, variant)))

/** Responds with this status to the next `count` requests whose operation matches. */
const intercept = (status: number, ops: RegExp, count: number): Rule => {
  let left = count
  return ({ op }, forward) => ops.test(op) && left-- > 0 ? ownResponse(status) : forward
}

/** The requests with which a client can withdraw an acquire or release a lock. */
const cleanupOps = /acquire|release|end/

export const rejectedRetry: Scenario = {
  title: "ownership: if a grant is lost and a gateway responds to the retry, no lock is orphaned",
  run: forEach(
    [200, 401, 404],
    Effect.fnUntraced(function*({ client, cluster, gateway, name }, status) {
      const loseResponse = Effect.andThen(gateway.use(intercept(status, cleanupOps, 2)), ownResponse(502))
      yield* gateway.use(({ op }, forward) => op === "acquire" ? Effect.andThen(forward, loseResponse) : forward)
      const { outcome, run } = yield* attempt(client, { name, ttlMs })
      if (outcome.event === "granted") yield* finish(run)
      yield* becomesFree(cluster, name)
    })
  )
}

export const rejectedCleanup: Scenario = {
  title: "ownership: a withdrawal or release to which a gateway responds is retried",
  run: forEach(
    [200, 401, 404],
    Effect.fnUntraced(function*({ client, cluster, gateway, name }, status) {
      const holder = yield* hold(client, { name, ttlMs })
      const waiter = yield* enqueue(cluster, client, { name, ttlMs })
      yield* gateway.use(intercept(status, cleanupOps, 2))
      yield* waiter.cancel
      yield* cluster.waitFor(name, "the waiter is withdrawn", ({ queueLength }) => queueLength === 0)
      yield* gateway.use(intercept(status, cleanupOps, 2))
      yield* finish(holder)
      yield* becomesFree(cluster, name)
    })
  )
}

export const rejectedRenewal: Scenario = {
  title: "ownership: a gateway's rejection of one renewal does not end the lease",
  run: forEach(
    [401, 404],
    Effect.fnUntraced(function*({ client, cluster, gateway, name }, status) {
      const holder = yield* hold(client, { name, ttlMs: renewedTtlMs })
      yield* gateway.use(intercept(status, /renew/, 1))
      yield* isRenewed(cluster, name, holder)
      yield* finish(holder)
    })
  )
}

export const falseRenewal: Scenario = {
  title: "ownership: a gateway's own 200 does not extend a lease",
  run: Effect.fnUntraced(function*(context) {
    const { client, cluster, gateway, name } = yield* behindGateway(context)
    const holder = yield* hold(client, { name, ttlMs: shortTtlMs })
    yield* gateway.use(intercept(200, /renew/, Infinity))
    yield* cluster.acquire(name)
    assert.ok(!(yield* holder.isHeld), "the lock is still held after another client got it")
    assert.equal(yield* holder.finish, "lock-lost")
  })
}

export const blockedBatch: Scenario = {
  title: "ownership: if a gateway does not forward renew-many, the locks are renewed singly",
  transport: "http",
  run: forEach(
    [200, 302, 403, 503, "silent"] as const,
    Effect.fnUntraced(function*({ client, cluster, gateway, name }, status) {
      const response = status === "silent" ? Effect.never : ownResponse(status)
      yield* gateway.use(({ op }, forward) => op === "renew-many" ? response : forward)
      const names = [`${name}/a`, `${name}/b`, `${name}/c`]
      const holders = yield* Effect.forEach(names, (name) => hold(client, { name, ttlMs: renewedTtlMs }), concurrently)
      yield* Effect.sleep(renewedTtlMs)
      for (const [index, holder] of holders.entries()) {
        assert.ok(yield* holder.isHeld, `${names[index]} was lost`)
        assert.equal((yield* cluster.inspect(names[index]!)).holders[0]?.token, holder.token)
      }
      yield* Effect.forEach(holders, finish, concurrently)
    })
  )
}

export const releaseAfterOutage: Scenario = {
  title: "ownership: a release is retried through an outage that outlasts the lease",
  run: Effect.fnUntraced(function*(context) {
    const { client, cluster, gateway, name } = yield* behindGateway(context)
    const [other, leaseMs] = [`${name}/other`, 8_000]
    const released = yield* hold(client, { name, ttlMs: leaseMs })
    const working = yield* hold(client, { name: other, ttlMs: leaseMs })
    yield* gateway.use(() => ownResponse(503))
    // Sessions do not expire while a cluster is down. A longer TTL has the same effect.
    yield* Effect.forEach(
      gateway.requests(/acquire/),
      (acquire) => gateway.post("/v1/sessions/renew", { session: acquire.fields["session"], ttlMs }, acquire),
      concurrently
    )
    const releasing = yield* Effect.forkScoped(released.finish)
    assert.equal(yield* lossReason(working), "expired")
    yield* Effect.sleep(leaseMs + 1_000)
    yield* gateway.use(forwardAll)
    yield* Fiber.join(releasing)
    yield* becomesFree(cluster, name)
    assert.equal((yield* cluster.inspect(other)).holders.length, 1, "a lock was released while its work was running")
    assert.equal(yield* working.finish, "lock-lost")
    yield* becomesFree(cluster, other)
  })
}

export const rejectedGroup: Scenario = {
  title: "ownership: an acquire of several locks fails only after it has released the earlier ones",
  run: Effect.fnUntraced(function*(context) {
    const { client, cluster, gateway, name } = yield* behindGateway(context)
    const [first, second] = [`${name}/a`, `${name}/b`]
    const rival = yield* cluster.acquire(second)
    yield* gateway.use(({ op }, forward) => /release|end/.test(op) ? Effect.delay(forward, 500) : forward)
    assert.equal(yield* failure(client, { name: first, also: [second], ttlMs, waitMs: 0 }), "lock-held")
    assert.deepEqual((yield* cluster.inspect(first)).holders, [])
    yield* rival.release
  })
}

export const surplusSessions: Scenario = {
  title: "ownership: if a slow request to open a session is resent, the surplus sessions are ended",
  run: Effect.fnUntraced(function*({ adapter, cluster, name }) {
    // A client with a stream resends the request only to another node.
    const gateways = yield* Effect.forEach(cluster.nodes(), ({ httpPort }) => Gateway.make(cluster, { port: httpPort }))
    const client = yield* adapter.open(gateways.map(({ url }) => url))
    const open = new Set<unknown>()
    let opened = 0
    const rule: Rule = Effect.fnUntraced(function*({ fields, op }, forward) {
      const response = yield* forward
      if (response.status >= 300) return response
      if (op === "end") open.delete(fields["session"])
      if (op !== "open") return response
      open.add(fieldsOf(response.body)["session"])
      opened += 1
      return yield* Effect.as(eventually("the client resends the request", () => opened > 1), response)
    })
    yield* Effect.forEach(gateways, (gateway) => gateway.use(rule))
    const holder = yield* hold(client, { name, ttlMs })
    yield* eventually("only the holder's session is open", () => open.size === 1)
    yield* finish(holder)
  })
}

export const boundedRetries: Scenario = {
  title: "ownership: waiters retry at a bounded rate while a gateway fails, and all get the lock afterward",
  run: Effect.fnUntraced(function*(context) {
    const { client, cluster, gateway, name } = yield* behindGateway(context)
    const count = 20
    const rival = yield* cluster.acquire(name)
    const waiters = yield* Effect.replicateEffect(client.run({ name, ttlMs, shared: true }), count)
    yield* cluster.waitFor(name, "the waiters are queued", ({ queueLength }) => queueLength === count)
    const before = gateway.requests(/acquire/).length
    const outage = [gateway.use(intercept(502, /acquire/, Infinity)), gateway.closeConnections, Effect.sleep(3_000)]
    const seconds = Duration.toSeconds((yield* Effect.timed(Effect.all(outage)))[0])
    const retries = (gateway.requests(/acquire/).length - before) / count
    assert.ok(retries <= 4 + 2 * seconds, `each waiter sent ${retries} requests in ${seconds} s`)
    yield* gateway.use(forwardAll)
    yield* rival.release
    yield* Effect.forEach(waiters, (waiter) => Effect.andThen(granted(waiter), finish(waiter)))
    yield* becomesFree(cluster, name)
  })
}

export const forbiddenCandidate: Scenario = {
  title: "ownership: a candidate without permission gets the error, and does not keep campaigning",
  run: Effect.fnUntraced(function*({ client }) {
    assert.equal(yield* failure(client, { name: "outside the prefix", lead: true }), "forbidden")
  })
}

export const closedConnections: Scenario = {
  title: "ownership: close leaves no connection open, whether it is idle, waiting or in a handshake",
  run: Effect.fnUntraced(function*({ adapter, cluster, name }) {
    const [gateway, frozen] = [yield* Gateway.make(cluster), yield* Proxy.silent]
    const clients = [yield* adapter.open([gateway.url]), yield* adapter.open([frozen.url])] as const
    const rival = yield* cluster.acquire(name)
    yield* enqueue(cluster, clients[0], { name, ttlMs })
    yield* finish(yield* hold(clients[0], { name: `${name}/other`, ttlMs }))
    yield* clients[1].run({ name, ttlMs })
    yield* eventually("a handshake has started", () => frozen.openConnections() > 0)
    for (const { close, events } of clients) yield* Effect.andThen(close, events.next("closed"))
    const areClosed = () => gateway.openConnections() + frozen.openConnections() === 0
    // The limit is below the idle timeouts of the clients.
    yield* eventually("all connections are closed", areClosed, 15_000)
    yield* rival.release
    yield* becomesFree(cluster, name)
  })
}
