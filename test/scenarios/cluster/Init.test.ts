/** Tests the default `bootstrap` setting: nodes without data form a cluster only at an operator's request. */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import { StartupCorruption } from "../../../src/node/integrity/Corruptions.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { type Cluster, clusterTest, during, makeCluster, votersOn, wanted } from "./Cluster.ts"

const waiting = Effect.fnUntraced(function*(size = 3) {
  const cluster = yield* makeCluster(size, undefined, { bootstrap: "manual" })
  return [cluster, ...cluster.ids as [NodeId, NodeId, NodeId]] as const
})

const init = (cluster: Cluster, id: NodeId) => during(cluster.at(id).node.init(5_000))

const assertNoLeader = Effect.fnUntraced(function*(cluster: Cluster) {
  yield* TestClock.adjust("20 seconds")
  assert.isNull(yield* cluster.leader)
})

const wipe = Effect.fnUntraced(function*(cluster: Cluster, ids: ReadonlyArray<NodeId>, lists = cluster.ids) {
  for (const id of ids) yield* cluster.crash(id)
  for (const id of ids) cluster.disk(id).wipe()
  for (const id of ids) yield* cluster.start(id, ourVersions, lists)
})

/** A cluster that has grown from one node to three. The first node still lists only itself. */
const grown = Effect.gen(function*() {
  const [cluster, first, ...others] = yield* waiting()
  for (const id of cluster.ids) yield* cluster.crash(id)
  yield* cluster.start(first, ourVersions, [first])
  yield* init(cluster, first)
  for (const id of others) yield* cluster.start(id, ourVersions, [first, id])
  yield* TestClock.adjust("10 seconds")
  assert.deepStrictEqual(yield* votersOn(cluster, first), cluster.ids)
  return [cluster, first, ...others] as const
})

describe("Nodes without data", () => {
  for (const size of [1, 3]) {
    clusterTest(`${size} of them wait for init, and then issue tokens from 1`, function*() {
      const [cluster] = yield* waiting(size)
      const last = cluster.ids.at(-1)!
      yield* assertNoLeader(cluster)
      assert.match((yield* cluster.at(last).node.status).waitsFor!, /`holdfast init`.*`holdfast snapshot restore`/)
      assert.strictEqual((yield* init(cluster, last)).outcome, "created")
      assert.strictEqual((yield* during(cluster.at(last).locks.acquire("job", wanted))).token, 1)
    })
  }

  clusterTest("concurrent requests create one cluster, and a later request changes nothing", function*() {
    const [cluster, first] = yield* waiting()
    const requests = Effect.forEach(cluster.ids, (id) => cluster.at(id).node.init(5_000), { concurrency: 3 })
    const results = yield* during(requests)
    assert.strictEqual(results.filter(({ outcome }) => outcome === "created").length, 1)
    yield* TestClock.adjust("1 second")
    const { clusterId, term } = yield* cluster.at(first).node.status
    for (const id of cluster.ids) {
      assert.deepStrictEqual<unknown>(yield* init(cluster, id), { outcome: "exists", clusterId })
    }
    assert.deepStrictEqual(results, results.map(({ outcome }) => ({ outcome, clusterId })) as typeof results)
    assert.strictEqual((yield* cluster.at(first).node.status).term, term)
  })

  clusterTest("init names a missing node, has no effect after it has failed, and can be repeated", function*() {
    const [cluster, first, , late] = yield* waiting()
    yield* cluster.crash(late)
    const result = yield* init(cluster, first)
    assert.strictEqual(result.outcome, "waiting")
    assert.match(JSON.stringify(result), /needs all nodes in peers.*node3 at 127\.0\.0\.1:9083 \(no connection\)/)
    yield* cluster.start(late)
    yield* assertNoLeader(cluster)
    assert.strictEqual((yield* init(cluster, first)).outcome, "created")
  })

  clusterTest("init reports a cluster as created only when its first entry is committed", function*() {
    const [cluster, first, ...others] = yield* waiting()
    // The votes are stored, and the followers' disks hang on the first entry.
    for (const id of others) cluster.disk(id).hangOnEntries()
    assert.strictEqual((yield* init(cluster, first)).outcome, "waiting")
    const { commitIndex, lastLogIndex } = yield* cluster.at(first).node.status
    assert.deepStrictEqual<unknown>([commitIndex, lastLogIndex > 0], [0, true])
  })

  clusterTest("a node that was started with --join refuses init, and prevents it on the others", function*() {
    const [cluster, first, , third] = yield* waiting()
    yield* cluster.crash(third)
    yield* cluster.join(third)
    assert.match(JSON.stringify(yield* init(cluster, third)), /"refused".*--join/)
    assert.match(JSON.stringify(yield* init(cluster, first)), /"waiting".*has none from node3/)
  })

  clusterTest("they join a restored node without --join or init", function*() {
    const [cluster, first] = yield* waiting()
    yield* cluster.crash(first)
    yield* cluster.disk(first).restored(makeLockTable())
    yield* cluster.start(first)
    yield* TestClock.adjust("10 seconds")
    assert.deepStrictEqual(yield* votersOn(cluster, first), cluster.ids)
  })
})

describe("After the loss of disks", () => {
  clusterTest("a cluster that has lost all its disks does not start again", function*() {
    const [cluster, first] = yield* waiting()
    yield* init(cluster, first)
    yield* wipe(cluster, cluster.ids)
    yield* assertNoLeader(cluster)
  })

  clusterTest("a wiped node that lists only itself rejoins its cluster, which keeps its locks", function*() {
    const [cluster, first, second] = yield* grown
    const lock = { ...wanted, ttlMs: 60_000 }
    yield* during(cluster.at(second).locks.acquire("job", lock))
    yield* wipe(cluster, [first], [first])
    yield* TestClock.adjust("10 seconds")
    assert.deepStrictEqual(yield* votersOn(cluster, first), cluster.ids)
    assert.strictEqual((yield* during(Effect.flip(cluster.at(first).locks.acquire("job", lock))))._tag, "LockHeld")
  })

  clusterTest("a wiped node refuses init once a member with corrupt data has contacted it", function*() {
    const [cluster, first, second, third] = yield* grown
    for (const id of [second, third]) yield* cluster.crash(id)
    yield* wipe(cluster, [first], [first])
    // A corrupt node runs on a new store, and so knows no cluster ID.
    cluster.disk(second).wipe()
    yield* Effect.provideService(cluster.join(second, [first]), StartupCorruption, { store: "log", hasRejoined: false })
    yield* TestClock.adjust("5 seconds")
    assert.match(JSON.stringify(yield* init(cluster, first)), /"refused".*existing cluster has contacted node1/)
  })

  clusterTest("a wiped node that lists its peers creates no cluster while they cannot reach it", function*() {
    const [cluster, first] = yield* grown
    yield* cluster.network.isolate(first)
    yield* wipe(cluster, [first])
    assert.strictEqual((yield* init(cluster, first)).outcome, "waiting")
  })

  clusterTest("a wiped node refuses init once a member has contacted it, even after that member is gone", function*() {
    const [cluster, first, second, third] = yield* grown
    yield* cluster.crash(third)
    yield* wipe(cluster, [first], [first])
    yield* TestClock.adjust("5 seconds")
    yield* cluster.crash(second)
    assert.match(JSON.stringify(yield* init(cluster, first)), /"refused".*existing cluster has contacted node1/)
    yield* assertNoLeader(cluster)
  })
})
