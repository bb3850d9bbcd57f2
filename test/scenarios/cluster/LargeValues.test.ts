/**
 * Tests large volumes. Data that does not fit in one peer message is split or rejected, and other requests are
 * unaffected.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { clusterTest, during, makeCluster, wanted } from "./Cluster.ts"

// Each value has the largest configurable size, and together they exceed the frame limit.
const count = 260
// The codec deduplicates equal strings, so all values differ.
const optionsOf = (at: number) =>
  ({ ...wanted, mode: "shared", ttlMs: 60_000, value: String(at).padStart(65_536, "v") }) as const

describe("Hundreds of large values submitted at once", () => {
  clusterTest("260 large values are all stored, but a forwarded read of them is rejected as too large", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [follower] = cluster.others(leader)
    const before = yield* cluster.at(leader).node.status
    const acquires = Array.from({ length: count }, (_, at) => cluster.at(leader).locks.acquire("hall", optionsOf(at)))
    const grants = yield* during(Effect.all(acquires, { concurrency: "unbounded" }))
    assert.strictEqual(new Set(grants.map(({ token }) => token)).size, count)
    const refused = yield* during(Effect.flip(cluster.at(follower!).locks.get("hall", "linearizable")))
    assert.strictEqual(refused._tag, "Overloaded")
    assert.lengthOf((yield* during(cluster.at(leader).locks.get("hall", "linearizable"))).holders, count)
    const after = yield* cluster.at(leader).node.status
    assert.deepStrictEqual([after.role, after.term], ["Leader", before.term])
  }, 120_000)
})
