/** The number of sessions of a client that computes a new TTL for each lock. */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { clusterTest, during } from "../scenarios/cluster/Cluster.ts"
import { makeClientCluster } from "./ClientCluster.ts"

const pass = (millis: number) => Effect.replicateEffect(TestClock.adjust(50), millis / 50, { discard: true })

const useTtls = Effect.fnUntraced(function*(count: number) {
  const { client, cluster } = yield* makeClientCluster()
  const one = yield* client()
  const held = yield* during(one.acquire("held"))
  for (let at = 0; at < count; at++) yield* during(Effect.scoped(one.acquire("a", { ttl: 50_000 + at })))
  yield* pass(2_000)
  yield* held.assertHeld
  const { locks } = cluster.at((yield* cluster.leader)!)
  return (yield* locks.sessions({ limit: 1_000, consistency: "stale" })).sessions.length
})

describe("Idle sessions", () => {
  clusterTest("a client with few TTLs keeps a session for each", function*() {
    assert.strictEqual(yield* useTtls(7), 8)
  })

  clusterTest("a client with many TTLs ends idle sessions until eight are left, and keeps its lock", function*() {
    assert.strictEqual(yield* useTtls(40), 8)
  })
})
