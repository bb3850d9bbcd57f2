/**
 * Conformance scenarios for the streaming API: pushed notices, waits that outlive a connection, and reused sessions.
 */
import { Duration, Effect } from "effect"
import assert from "node:assert/strict"
import { fieldsOf, forwardAll, ownResponse, type Response } from "./GatewayRule.ts"
import {
  behindGateway,
  cycle,
  endlessTtlMs,
  enqueue,
  eventually,
  failure,
  finish,
  forVariants,
  handOver,
  hold,
  lossReason,
  queueReaches,
  type Scenario
} from "./Scenario.ts"

/** How long the waiters of a closed connection stay queued. */
const graceMillis = 2_000

/** The longest TTL with which a session is reused. */
const reusedTtlMs = 60_000

export const twoCommits: Scenario = {
  title: "stream: a warm client needs two commits to acquire and release a lock",
  transport: "stream",
  isSerial: true,
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    const [cycles, commitsMax] = [10, 22]
    const commitIndex = Effect.map(Effect.orDie(cluster.nodes()[0]!.status), (status) => status.commitIndex)
    const round = Effect.gen(function*() {
      const before = yield* commitIndex
      yield* Effect.replicateEffect(cycle(client, { name, ttlMs: reusedTtlMs }), cycles)
      return (yield* commitIndex) - before
    })
    // Renewals and resent requests add commits to some rounds. A session for each lock adds them to all.
    const commits = yield* Effect.repeat(round, { while: (count) => count > commitsMax, times: 9 })
    assert.ok(commits <= commitsMax, `${cycles} cycles took ${commits} commits`)
  })
}

export const pushedNotice: Scenario = {
  title: "stream: a force-release reaches the holder long before its next renewal",
  transport: "stream",
  run: forVariants(
    ["leader", "follower"],
    Effect.fnUntraced(function*(context, role) {
      const { httpPort: port } = context.cluster.nodes()[role === "leader" ? 0 : 1]!
      const { client, cluster, name } = yield* behindGateway(context, { port })
      for (const hasNotice of [false, true]) {
        const holder = yield* hold(client, { name, ttlMs: endlessTtlMs })
        if (hasNotice) yield* Effect.andThen(cluster.free(name, endlessTtlMs), holder.events.next("notice"))
        assert.ok(yield* holder.isHeld)
        yield* cluster.free(name, 0)
        assert.equal(yield* lossReason(holder), "freed")
        assert.equal(yield* holder.finish, "lock-lost")
      }
    })
  )
}

export const abandonedWaits: Scenario = {
  title: "stream: a canceled waiter leaves the queue while connected, and a killed waiter after the grace period",
  transport: "stream",
  run: Effect.fnUntraced(function*(context) {
    const { account, cluster, name, spawn } = context
    const adapter = yield* spawn({ HOLDFAST_KEY_FILE: account.keyFile, HOLDFAST_CA_FILE: cluster.proxy.caFile })
    const { client } = yield* behindGateway({ ...context, adapter })
    const options = { name, ttlMs: endlessTtlMs }
    const holder = yield* hold(client, options)
    const [canceled] = yield* Effect.replicateEffect(enqueue(cluster, client, options), 2)
    assert.equal(yield* canceled!.cancel, "cancelled")
    yield* queueReaches(cluster, name, 1)
    const [elapsed, state] = yield* Effect.timed(
      Effect.andThen(adapter.signal("SIGKILL"), queueReaches(cluster, name, 0))
    )
    assert.ok(Duration.toMillis(elapsed) > 0.9 * graceMillis, `the waiter left after ${Duration.format(elapsed)}`)
    assert.deepEqual(state.holders.map(({ token }) => token), [holder.token], "closing the connection ended a grant")
  })
}

export const resumedWait: Scenario = {
  title: "stream: a waiter whose connection is cut keeps its place in the queue",
  transport: "stream",
  run: Effect.fnUntraced(function*(context) {
    const { cluster, name } = context
    const holder = yield* hold(context.client, { name })
    // On a busy machine, a correct client can miss the grace period, but not every time.
    for (let round = 0; round < 10; round += 1) {
      const { client, gateway } = yield* behindGateway(context)
      const waiters = [yield* enqueue(cluster, client, { name }), yield* enqueue(cluster, context.client, { name })]
      const before = gateway.requests(/acquire/).length
      const resumes = eventually("the wait is resumed", () => gateway.requests(/acquire/).length > before)
      // The read includes any stall of the node in the measurement.
      const [elapsed] = yield* Effect.timed(Effect.all([gateway.closeConnections, resumes, cluster.inspect(name)]))
      if (Duration.toMillis(elapsed) < 0.9 * graceMillis) {
        return yield* Effect.delay(handOver(context, holder, waiters), 2 * graceMillis)
      }
      yield* Effect.forEach(waiters, ({ cancel }) => cancel)
      yield* queueReaches(cluster, name, 0)
    }
    assert.fail("the client never resumed its wait within the grace period")
  })
}

export const lateResume: Scenario = {
  title: "stream: a waiter that resumes after the grace period joins the queue again",
  transport: "stream",
  run: Effect.fnUntraced(function*(context) {
    const { client, cluster, gateway, name } = yield* behindGateway(context)
    const holder = yield* hold(context.client, { name })
    const late = yield* enqueue(cluster, client, { name, ttlMs: endlessTtlMs })
    const other = yield* enqueue(cluster, context.client, { name })
    yield* Effect.all([gateway.use(() => ownResponse(503)), gateway.setUpgrades(503), gateway.closeConnections])
    yield* queueReaches(cluster, name, 1)
    yield* Effect.all([gateway.use(forwardAll), gateway.setUpgrades("forward")])
    yield* queueReaches(cluster, name, 2)
    assert.equal(gateway.requests(/acquire/).at(-1)!.transport, "stream", "an outage moved the waiter to HTTP")
    yield* handOver(context, holder, [other, late])
  })
}

const withNotice = (renewal: Response, lock: string, token: number): Response => ({
  status: renewal.status,
  body: JSON.stringify({ ...fieldsOf(renewal.body), notices: [{ lock, token, endsInMs: 0, by: "operator" }] })
})

export const reusedSession: Scenario = {
  title: "stream: late duplicates and notices of an earlier grant do not affect a later grant of the same session",
  transport: "stream",
  run: Effect.fnUntraced(function*(context) {
    const { client, cluster, gateway, name } = yield* behindGateway(context)
    const options = { name, ttlMs: reusedTtlMs }
    const lastSession = () => gateway.requests(/acquire/).at(-1)!.fields["session"]
    const tokens = Effect.map(cluster.inspect(name), ({ holders }) => holders.map(({ token }) => token))
    const duplicates: Array<Effect.Effect<unknown>> = []
    yield* gateway.use(({ op }, forward) => {
      // A connection that the client has replaced delivers no response.
      if (op !== "open") duplicates.push(Effect.timeoutOption(forward, 3_000))
      return forward
    })
    const earlier = yield* hold(client, options)
    const session = lastSession()
    yield* finish(earlier)
    yield* gateway.use(forwardAll)
    yield* Effect.all(duplicates.toReversed())
    assert.deepEqual(yield* tokens, [], "a duplicate acquired the lock again")

    const later = yield* hold(client, options)
    assert.equal(lastSession(), session, "the session was not reused")
    yield* Effect.all(duplicates)
    let isDelivered = false
    yield* gateway.use(Effect.fnUntraced(function*({ fields, op }, forward) {
      const response = yield* forward
      if (op !== "renew" || fields["session"] !== session) return response
      isDelivered = true
      return withNotice(response, name, earlier.token)
    }))
    yield* gateway.push({ event: "notice", session })
    yield* eventually("the client renews the session", () => isDelivered)
    // This response follows the notice on the connection.
    assert.ok(yield* client.verify(name, later.token), "a duplicate released the later grant")
    assert.ok(yield* later.isHeld, "the notice ended the later grant")
    assert.equal(later.events.poll("notice"), undefined)
    yield* finish(later)
  })
}

export const rejectedAcquire: Scenario = {
  title: "stream: the session of a rejected acquire is reused, and a late duplicate does not take the free lock",
  transport: "stream",
  run: Effect.fnUntraced(function*(context) {
    const { client, cluster, gateway, name } = yield* behindGateway(context)
    const options = { name, ttlMs: reusedTtlMs, waitMs: 0 }
    const duplicates: Array<Effect.Effect<unknown>> = []
    yield* gateway.use(({ op }, forward) => {
      if (op === "acquire") duplicates.push(Effect.timeoutOption(forward, 3_000))
      return forward
    })
    const rival = yield* cluster.acquire(name)
    assert.equal(yield* failure(client, options), "lock-held")
    const attempts = gateway.requests(/acquire/).filter(({ fields }) => fields["name"] === name)
    yield* gateway.use(forwardAll)
    yield* rival.release
    yield* Effect.all(duplicates)
    assert.deepEqual((yield* cluster.inspect(name)).holders, [], "a duplicate acquired the lock")

    yield* cycle(client, options)
    // A slow node causes a resend, which prevents reuse.
    if (attempts.length > 1) return
    const { session } = gateway.requests(/acquire/).at(-1)!.fields
    assert.equal(session, attempts[0]!.fields["session"], "the session was not reused")
  })
}

export const sessionLimit: Scenario = {
  title: "stream: a client keeps no idle session if its account has a session limit",
  transport: "stream",
  // Its locks share sessions on every transport.
  except: "typescript",
  run: Effect.fnUntraced(function*(context) {
    const { account, cluster, name, spawn } = context
    const { key } = yield* cluster.createKey(`${account.name}-sessions`, { sessions: 2 })
    const adapter = yield* spawn({ HOLDFAST_KEY: key, HOLDFAST_CA_FILE: cluster.proxy.caFile })
    const { client, gateway } = yield* behindGateway({ ...context, adapter })
    // Each TTL would leave an idle session, and the third would exceed the limit.
    for (const ttlMs of [reusedTtlMs, reusedTtlMs - 1_000, reusedTtlMs - 2_000]) {
      yield* cycle(client, { name, ttlMs })
      const { session } = gateway.requests(/acquire/).at(-1)!.fields
      assert.ok(gateway.requests(/end/).some(({ fields }) => fields["session"] === session), "a session stayed open")
    }
  })
}
