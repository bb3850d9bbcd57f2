/**
 * Conformance scenarios for identity tokens: permissions, rotation, and verification of the node.
 */
import { Clock, Effect } from "effect"
import assert from "node:assert/strict"
import * as Gateway from "./Gateway.ts"
import {
  attempt,
  endlessTtlMs,
  enqueue,
  failure,
  finish,
  handOver,
  hold,
  rejectsImpostor,
  type Scenario
} from "./Scenario.ts"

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
    // This client sends no renewal before the token expires, so it has to replace the token of its stream unprompted.
    const idle = context.transport === "stream"
      ? [yield* enqueue(cluster, yield* adapter.open(cluster.urls()), { name, ttlMs: endlessTtlMs })]
      : []
    yield* replaceToken()
    // This waiter has an access key, so it moves ahead if another waiter has to join the queue again.
    const last = yield* enqueue(cluster, withKey, { name })
    // Nodes end the waits of an expired token within a second.
    yield* Effect.sleep((exp + 2) * 1_000 - (yield* Clock.currentTimeMillis))
    yield* cluster.waitForRenewal(name)
    yield* handOver(context, holder, [first, ...idle, last])
  })
}

export const unverifiedNode: Scenario = {
  title: "unverified node: a client with an identity token and a CA file neither sends the token nor accepts a lock",
  run: Effect.fnUntraced(function*(context) {
    const { account, cluster, name } = context
    const { adapter } = context.workload
    yield* rejectsImpostor({ ...context, adapter })
    const plain = yield* Gateway.make(cluster, { key: (yield* cluster.createKey(account.name)).key })
    const client = yield* adapter.tryOpen([plain.url])
    if (client !== null) {
      const { outcome } = yield* attempt(client, { name, waitMs: 0 })
      assert.equal(outcome.event, "done", "the client accepted a lock from an unverified node")
    }
    assert.doesNotMatch(plain.received(), /eyJ[\w-]*\./, "the client sent the token in plaintext")
  })
}

export const openCluster: Scenario = {
  title: "unverified node: a client with an access key rejects an open cluster, and one with only a CA file warns",
  run: Effect.fnUntraced(function*(context) {
    const { account, adapter, cluster, name, spawn } = context
    const plain = yield* Gateway.make(cluster, { key: (yield* cluster.createKey(account.name)).key })
    assert.equal(yield* adapter.tryOpen([plain.url]), null, "the client accepted an http:// URL")
    const keyless = yield* spawn({ HOLDFAST_CA_FILE: cluster.certificateFile })
    yield* finish(yield* hold(yield* keyless.open([plain.url]), { name }))
    yield* Effect.repeat(keyless.events.next("warning"), { until: ({ message }) => /verif/i.test(message) })
  })
}
