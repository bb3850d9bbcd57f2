/**
 * Tests a cluster at its memory limit. Every node rejects new state, and holders are served until memory is available
 * again, also after all nodes restart.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Result } from "effect"
import { MemoryLimit } from "../../../src/node/MemoryQuota.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { type Cluster, clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"

/** Gives every node a memory limit of this many bytes. */
const withMemoryLimit = (bytes: number) => Effect.provideService(MemoryLimit, bytes)

const hour = 3_600_000

/** Acquires locks until one is rejected. */
const fill = Effect.fnUntraced(function*(cluster: Cluster, asked: NodeId) {
  const held = []
  for (let at = 0; at < 1_000; at++) {
    const name = `jobs/${at}`
    const result = yield* Effect.result(during(cluster.at(asked).locks.acquire(name, { ...wanted, ttlMs: hour })))
    if (Result.isFailure(result)) return { held, refusal: result.failure._tag }
    held.push(result.success)
  }
  return { held, refusal: "none" }
})

describe("A cluster at its memory limit", () => {
  clusterTest("the cluster enforces the smallest memory limit of any voter, on every node", function*() {
    const cluster = yield* withMemoryLimit(100_000)(makeCluster(3))
    const [small] = cluster.others(yield* cluster.elect)
    yield* cluster.crash(small!)
    yield* withMemoryLimit(20_000)(cluster.start(small!))
    yield* pass(100)
    const leader = yield* cluster.elect
    const { held, refusal } = yield* fill(cluster, cluster.others(leader)[0]!)
    assert.strictEqual(refusal, "Overloaded")
    // A lock with its own session takes about 950 bytes.
    assert.isTrue(held.length >= 18 && held.length <= 22, `${held.length} locks`)
    for (const id of cluster.ids) {
      const refused = yield* during(Effect.flip(cluster.at(id).locks.acquire("another", wanted)))
      assert.strictEqual(refused._tag, "Overloaded", id)
    }
    const { memory } = yield* cluster.at(leader).node.status
    assert.deepStrictEqual(memory, { usedBytes: memory.usedBytes, maxBytes: 20_000 })
    assert.isAtMost(memory.usedBytes, 20_000)
  })

  clusterTest("the limit of a voter that is down still applies after the other nodes restart", function*() {
    const cluster = yield* withMemoryLimit(100_000)(makeCluster(3))
    const [small] = cluster.others(yield* cluster.elect)
    yield* cluster.crash(small!)
    yield* withMemoryLimit(20_000)(cluster.start(small!))
    yield* pass(100)
    for (const id of cluster.ids) yield* cluster.crash(id)
    for (const id of cluster.others(small!)) yield* withMemoryLimit(100_000)(cluster.start(id))
    const { memory } = yield* cluster.at(yield* cluster.elect).node.status
    assert.strictEqual(memory.maxBytes, 20_000)
  })

  clusterTest("a full cluster still serves renewals, reads and releases, which free memory", function*() {
    const cluster = yield* withMemoryLimit(20_000)(makeCluster(3))
    const { locks } = cluster.at(yield* cluster.elect)
    const { held } = yield* fill(cluster, cluster.ids[0]!)
    const [first, second] = held
    yield* during(SessionApi.renew(locks, first!.session))
    assert.lengthOf((yield* during(locks.get(first!.name, "linearizable"))).holders, 1)
    yield* during(SessionApi.release(locks, first!.name, first!))
    yield* during(SessionApi.end(locks, first!.session))
    yield* during(SessionApi.end(locks, second!.session))
    yield* during(locks.acquire("another", wanted))
  })

  clusterTest("a cluster can restart with a memory limit below its usage, and then be emptied", function*() {
    const cluster = yield* withMemoryLimit(20_000)(makeCluster(3))
    const { held } = yield* fill(cluster, yield* cluster.elect)
    for (const id of cluster.ids) yield* cluster.crash(id)
    for (const id of cluster.ids) yield* withMemoryLimit(5_000)(cluster.start(id))
    const { locks } = cluster.at(yield* cluster.elect)
    yield* pass(100)
    assert.strictEqual((yield* during(Effect.flip(locks.acquire("another", wanted))))._tag, "Overloaded")
    for (const { name, session } of held.slice(1)) {
      yield* during(SessionApi.renew(locks, session))
      yield* during(locks.free(name, { label: "", withinMs: 0, scope: "lock" }))
      yield* during(SessionApi.end(locks, session))
    }
    yield* during(locks.acquire("another", wanted))
    assert.lengthOf((yield* during(locks.get(held[0]!.name, "linearizable"))).holders, 1)
  })
})
