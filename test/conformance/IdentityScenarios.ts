/**
 * Conformance scenarios for identity tokens: permissions, rotation, and verification of the node.
 */
import { Clock, Effect } from "effect"
import assert from "node:assert/strict"
import * as Proxy from "./Proxy.ts"
import { attempt, enqueue, failure, finish, handOver, hold, rejectsImpostor, type Scenario } from "./Scenario.ts"

export const authentication: Scenario = {
  title: "identity token: a valid token has the permissions of its account, and a rejected token is read again",
  run: Effect.fnUntraced(function*({ account, cluster, name, workload: { adapter, replaceToken } }) {
    yield* replaceToken({ aud: "another service" })
    const client = yield* adapter.open(cluster.urls())
    assert.equal(yield* failure(client, { name }), "unauthenticated")
    yield* replaceToken()
    const holder = yield* hold(client, { name })
    assert.deepEqual((yield* cluster.inspect(name)).holders.map((held) => held.account), [account.name])
    assert.equal(yield* failure(client, { name: "outside the prefix" }), "forbidden")
    yield* finish(holder)
  })
}

/** Long enough for a busy machine to queue the waiters, and for a client to reload the file and poll again. */
const tokenLifetimeSeconds = 35

export const rotation: Scenario = {
  title: "identity token: after a rotation, the holder keeps its lock and a waiter keeps its place in the queue",
  run: Effect.fnUntraced(function*(context) {
    const { client: withKey, cluster, name } = context
    const { adapter, replaceToken } = context.workload
    const exp = Math.ceil((yield* Clock.currentTimeMillis) / 1_000) + tokenLifetimeSeconds
    yield* replaceToken({ exp })
    const client = yield* adapter.open(cluster.urls())
    const ttlMs = 12_000
    const holder = yield* hold(client, { name, ttlMs })
    const first = yield* enqueue(cluster, client, { name, ttlMs })
    yield* replaceToken()
    // This waiter has an access key, so it moves ahead if the first waiter has to join the queue again.
    const second = yield* enqueue(cluster, withKey, { name })
    // Nodes end the waits of an expired token within a second.
    yield* Effect.sleep((exp + 2) * 1_000 - (yield* Clock.currentTimeMillis))
    yield* cluster.waitForRenewal(name)
    yield* handOver(context, holder, [first, second])
  })
}

export const unverifiedNode: Scenario = {
  title: "identity token: the client does not send it to an unverified node or over http://",
  run: Effect.fnUntraced(function*(context) {
    const { cluster, name } = context
    const { adapter } = context.workload
    yield* rejectsImpostor({ ...context, adapter })
    const plain = yield* Proxy.recording(cluster.nodes()[0]!.httpPort)
    const { outcome } = yield* attempt(yield* adapter.open([plain.url]), { name, waitMs: 0 })
    assert.match(plain.sent(), /HTTP\/1\.1/, "the client did not connect")
    assert.doesNotMatch(plain.sent(), /eyJ[\w-]*\./, "the client sent the token in plaintext")
    assert.equal(outcome.event, "done")
  })
}
