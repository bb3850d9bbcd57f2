/**
 * Conformance scenarios for errors: each names its real cause, and none is preceded by a flood of requests.
 */
import { Duration, Effect } from "effect"
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Gateway from "./Gateway.ts"
import * as Proxy from "./Proxy.ts"
import { cycle, enqueue, failure, finish, hold, type Scenario, startingAt, unknownOutcomes } from "./Scenario.ts"

/** Allows for requests at the start and the end, and for retries while the machine is stalled. */
const assertAtMostOnePerSecond = (requests: number, elapsed: Duration.Duration): void => {
  const seconds = Duration.toSeconds(elapsed)
  assert.ok(requests <= 5 + 1.2 * seconds, `the client sent ${requests} requests in ${seconds} s`)
}

export const accountLimit: Scenario = {
  title: "errors: an account limit is not an outage, and the client honors Retry-After",
  run: Effect.fnUntraced(function*({ account, cluster, name, spawn }) {
    const { key } = yield* cluster.createKey(`${account.name}-limited`, { locks: 1 })
    const gateway = yield* Gateway.make(cluster)
    const adapter = yield* spawn({ HOLDFAST_KEY: key, HOLDFAST_CA_FILE: cluster.proxy.caFile })
    const client = yield* adapter.open([gateway.url])
    const holder = yield* hold(client, { name })
    const before = gateway.requests(/acquire/).length
    const [elapsed, error] = yield* Effect.timed(failure(client, { name: `${name}/second`, waitMs: 0 }))
    assert.equal(error, "overloaded")
    assertAtMostOnePerSecond(gateway.requests(/acquire/).length - before, elapsed)
    yield* finish(holder)
  })
}

export const revokedWithSilentNode: Scenario = {
  title: "errors: a revoked key is not an outage if another address is silent, and its replacement works",
  needsCurrentNodes: true,
  run: Effect.fnUntraced(function*({ account, cluster, name, spawn }) {
    const owner = `${account.name}-revoked`
    const keyFile = join(cluster.directory, `${owner}.key`)
    const issueKey = Effect.tap(cluster.createKey(owner), ({ key }) => Effect.sync(() => writeFileSync(keyFile, key)))
    yield* issueKey
    const adapter = yield* spawn({ HOLDFAST_KEY_FILE: keyFile })
    const client = yield* adapter.open([cluster.urls()[0]!, (yield* Proxy.silent).url])
    yield* hold(client, { name })
    const waiter = yield* enqueue(cluster, client, { name })
    yield* cluster.send("DELETE", `/access/accounts/${owner}`)
    assert.equal((yield* waiter.events.next("done")).error, "unauthenticated")
    yield* issueKey
    yield* cycle(client, { name: `${name}/other` })
  })
}

export const timeoutAfterFailover: Scenario = {
  title: "errors: a wait that times out after a failover is a timeout",
  run: Effect.fnUntraced(function*(context) {
    const { cluster, name } = context
    const rival = yield* cluster.acquire(name)
    const waitThroughFailover = Effect.gen(function*() {
      const { admitOthers, client, proxy } = yield* startingAt(context, 0)
      const run = yield* client.run({ name, ttlMs: 60_000, waitMs: 4_000 })
      const queued = cluster.waitFor(name, "the waiter is queued", ({ queueLength }) => queueLength > 0)
      yield* Effect.forkScoped(Effect.all([queued, admitOthers, proxy.refuse(true), proxy.reset]))
      return (yield* run.events.next("done")).error
    })
    // A stall can make the outcome unknown, but not every time.
    const error = yield* Effect.repeat(Effect.scoped(waitThroughFailover), {
      while: (outcome) => unknownOutcomes.has(outcome),
      times: 8
    })
    assert.equal(error, "wait-timeout")
    yield* rival.release
  })
}

export const ttlWithoutUnit: Scenario = {
  title: "errors: a TTL of 15 nanoseconds or milliseconds is rejected",
  run: Effect.fnUntraced(function*({ adapter, cluster, name }) {
    const gateway = yield* Gateway.make(cluster)
    const client = yield* adapter.open([gateway.url])
    for (const ttlMs of [0.000015, 15]) {
      const before = gateway.requests(/./).length
      const [elapsed, error] = yield* Effect.timed(failure(client, { name, ttlMs }))
      assert.equal(error, "invalid-request")
      // The shortest delay between attempts is 100 ms.
      assertAtMostOnePerSecond((gateway.requests(/./).length - before) / 10, elapsed)
    }
  })
}
