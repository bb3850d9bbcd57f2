/**
 * A cluster whose memory is full: it takes nothing new, wherever it is asked, and serves its holders until there is
 * room again, also when all its nodes have started anew.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Result } from "effect"
import { MemoryLimit } from "../../src/node/MemoryQuota.ts"
import type { NodeId } from "../../src/raft/Membership.ts"
import * as InSession from "../../src/server/InSession.ts"
import { clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"

/** Every node has room for so many bytes of locks. */
const withRoom = (bytes: number) => Effect.provideService(MemoryLimit, bytes)

type Cluster = Effect.Success<ReturnType<typeof makeCluster>>

const hour = 3_600_000

/** Takes locks until one is refused. */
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

describe("A cluster whose memory is full", () => {
  clusterTest("goes by the voter with the least room, and tells it at every node", function*() {
    const cluster = yield* withRoom(100_000)(makeCluster(3))
    const [small] = cluster.others(yield* cluster.elect)
    yield* cluster.crash(small!)
    yield* withRoom(20_000)(cluster.start(small!))
    yield* pass(100)
    const leader = yield* cluster.elect
    const { held, refusal } = yield* fill(cluster, cluster.others(leader)[0]!)
    assert.strictEqual(refusal, "Overloaded")
    // A lock with a session of its own takes some 950 bytes.
    assert.isTrue(held.length >= 18 && held.length <= 22, `${held.length} locks`)
    for (const id of cluster.ids) {
      const refused = yield* during(Effect.flip(cluster.at(id).locks.acquire("another", wanted)))
      assert.strictEqual(refused._tag, "Overloaded", id)
    }
    const { memory } = yield* cluster.at(leader).node.status
    assert.deepStrictEqual(memory, { usedBytes: memory.usedBytes, maxBytes: 20_000 })
    assert.isAtMost(memory.usedBytes, 20_000)
  })

  clusterTest("renews, reads and releases, and what is released is room", function*() {
    const cluster = yield* withRoom(20_000)(makeCluster(3))
    const { locks } = cluster.at(yield* cluster.elect)
    const { held } = yield* fill(cluster, cluster.ids[0]!)
    const [first, second] = held
    yield* during(InSession.renew(locks, first!.session))
    assert.lengthOf((yield* during(locks.get(first!.name, "linearizable"))).holders, 1)
    yield* during(InSession.release(locks, first!.name, first!))
    yield* during(InSession.end(locks, first!.session))
    yield* during(InSession.end(locks, second!.session))
    yield* during(locks.acquire("another", wanted))
  })

  clusterTest("starts again with less room than it needs, and can be emptied", function*() {
    const cluster = yield* withRoom(20_000)(makeCluster(3))
    const { held } = yield* fill(cluster, yield* cluster.elect)
    for (const id of cluster.ids) yield* cluster.crash(id)
    for (const id of cluster.ids) yield* withRoom(5_000)(cluster.start(id))
    const { locks } = cluster.at(yield* cluster.elect)
    yield* pass(100)
    assert.strictEqual((yield* during(Effect.flip(locks.acquire("another", wanted))))._tag, "Overloaded")
    for (const { name, session } of held.slice(1)) {
      yield* during(InSession.renew(locks, session))
      yield* during(locks.free(name, { label: "", withinMs: 0, scope: "lock" }))
      yield* during(InSession.end(locks, session))
    }
    yield* during(locks.acquire("another", wanted))
    assert.lengthOf((yield* during(locks.get(held[0]!.name, "linearizable"))).holders, 1)
  })
})
