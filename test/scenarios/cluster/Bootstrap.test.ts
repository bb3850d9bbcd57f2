/**
 * Tests bootstrapping: either all listed nodes create a cluster or none does, and no configuration creates a second
 * one.
 */
import { assert, describe } from "@effect/vitest"
import { Cause, Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { type Cluster, clusterTest, during, makeCluster, wanted } from "./Cluster.ts"

/** Stopped nodes with empty disks. */
const stopped = Effect.fnUntraced(function*(size = 3) {
  const cluster = yield* makeCluster(size)
  for (const id of cluster.ids) yield* cluster.crash(id)
  return cluster
})

/** Starts nodes with the given peer lists, and records why each node stops. */
const watched = Effect.fnUntraced(function*(cluster: Cluster, starts: ReadonlyArray<readonly [NodeId, Array<NodeId>]>) {
  const ends = new Map<NodeId, string>()
  for (const [id, lists] of starts) {
    yield* cluster.start(id, ourVersions, lists)
    const joined = Effect.tapCause(
      cluster.at(id).node.join,
      (cause) => Effect.sync(() => ends.set(id, Cause.pretty(cause)))
    )
    yield* Effect.forkChild(Effect.exit(joined))
  }
  return ends
})

const waitsFor = (cluster: Cluster, id: NodeId) =>
  Effect.map(cluster.at(id).node.status, ({ waitsFor }) => waitsFor ?? "for nobody")

describe("Three new nodes", () => {
  clusterTest(
    "new nodes bootstrap only once all have started, and report which node they are waiting for",
    function*() {
      const cluster = yield* makeCluster(3)
      const [first, second, late] = cluster.ids
      yield* cluster.crash(late!)
      yield* TestClock.adjust("1 minute")
      assert.isNull(yield* cluster.leader)
      for (const id of [first!, second!]) {
        assert.match(yield* waitsFor(cluster, id), /is waiting for node3 at 127\.0\.0\.1:9083 \(no connection\)/)
      }
      yield* cluster.start(late!)
      yield* cluster.elect
      assert.strictEqual(yield* waitsFor(cluster, first!), "for nobody")
    }
  )

  clusterTest("new nodes bootstrap without a missing node only once no peer list includes it", function*() {
    const cluster = yield* stopped()
    const [first, second, third] = cluster.ids as [NodeId, NodeId, NodeId]
    yield* cluster.start(first, ourVersions, [first, second])
    yield* cluster.start(second)
    yield* TestClock.adjust("1 minute")
    assert.isNull(yield* cluster.leader)
    assert.match(yield* waitsFor(cluster, first), /it lists different peers: node1, node2, node3/)
    yield* cluster.crash(second)
    yield* cluster.start(second, ourVersions, [first, second])
    yield* TestClock.adjust("2 seconds")
    assert.isNotNull(yield* cluster.leader)
    yield* cluster.join(third)
    yield* TestClock.adjust("10 seconds")
    const { members } = yield* cluster.at(first).node.status
    assert.deepStrictEqual(members.map(({ nodeId, voter }) => [nodeId, voter]), cluster.ids.map((id) => [id, true]))
  })

  clusterTest("new nodes bootstrap even if one is started with --join", function*() {
    const cluster = yield* stopped()
    const [first, second, third] = cluster.ids as [NodeId, NodeId, NodeId]
    yield* cluster.join(third)
    yield* cluster.start(first)
    yield* TestClock.adjust("1 minute")
    assert.isNull(yield* cluster.leader)
    yield* cluster.start(second)
    yield* cluster.elect
  })
})

describe("A former single-node cluster whose peer list adds two new nodes", () => {
  clusterTest("a single-node cluster keeps its locks when two new nodes are added to its peer list", function*() {
    const cluster = yield* stopped()
    const [old, second, third] = cluster.ids as [NodeId, NodeId, NodeId]
    yield* cluster.start(old, ourVersions, [old])
    yield* TestClock.adjust("2 seconds")
    const held = yield* during(cluster.at(old).locks.acquire("job", { ...wanted, ttlMs: 60_000 }))
    yield* cluster.crash(old)
    const ends = yield* watched(cluster, cluster.ids.map((id) => [id, [...cluster.ids]]))
    yield* TestClock.adjust("2 seconds")
    assert.strictEqual(yield* cluster.leader, old)
    yield* TestClock.adjust("10 seconds")
    assert.deepStrictEqual([...ends.keys()].toSorted(), [second, third])
    for (const end of ends.values()) assert.match(end, /not a member of the cluster according to node1.*--join/)
    const next = yield* during(cluster.at(old).locks.acquire("other", wanted))
    assert.isAbove(next.token, held.token)
  })

  clusterTest("new nodes do not bootstrap while a listed node that has data is down", function*() {
    const cluster = yield* stopped()
    const [old, ...others] = cluster.ids as [NodeId, NodeId, NodeId]
    yield* cluster.start(old, ourVersions, [old])
    yield* TestClock.adjust("2 seconds")
    yield* cluster.crash(old)
    for (const id of others) yield* cluster.start(id)
    yield* TestClock.adjust("1 minute")
    assert.isNull(yield* cluster.leader)
  })
})

describe("A restored backup", () => {
  clusterTest("restoring one backup on all three nodes starts no cluster, rather than three", function*() {
    const cluster = yield* stopped()
    for (const id of cluster.ids) yield* cluster.disk(id).restored(makeLockTable())
    const ends = yield* watched(cluster, cluster.ids.map((id) => [id, [...cluster.ids]]))
    for (let seconds = 0; seconds < 30; seconds++) {
      yield* TestClock.adjust("1 second")
      assert.isNull(yield* cluster.leader)
    }
    assert.sameMembers([...ends.keys()], [...cluster.ids])
    for (const end of ends.values()) assert.match(end, /has the data of cluster restored-on-node/)
  })

  clusterTest("a restored node starts the cluster once all other listed nodes are joining", function*() {
    const cluster = yield* stopped()
    const [first, second, third] = cluster.ids as [NodeId, NodeId, NodeId]
    yield* cluster.disk(first).restored(makeLockTable())
    yield* cluster.start(first)
    yield* cluster.join(second)
    yield* TestClock.adjust("1 minute")
    assert.isNull(yield* cluster.leader)
    assert.match(yield* waitsFor(cluster, first), /restored from a backup.* is waiting for node3 at 127/)
    yield* cluster.join(third)
    yield* TestClock.adjust("10 seconds")
    assert.strictEqual(yield* cluster.leader, first)
    assert.lengthOf((yield* cluster.at(first).node.status).members.filter(({ voter }) => voter), 3)
  })
})

describe("A first leader of release 0.1.0 that crashed before it replicated its bootstrap entry", () => {
  const withAbandonedBootstrap = Effect.fnUntraced(function*(voters: (others: ReadonlyArray<NodeId>) => Array<NodeId>) {
    const cluster = yield* stopped()
    const [id, ...others] = cluster.ids as [NodeId, NodeId, NodeId]
    const voted = [id, ...voters(others)]
    cluster.disk(id).bootstrappedBy("vain", voted, others.filter((other) => !voted.includes(other)))
    for (const other of others) cluster.disk(other).bootstrappedBy("real", others, [id])
    const ends = yield* watched(cluster, cluster.ids.map((one) => [one, [...cluster.ids]]))
    return { cluster, id, ends }
  })

  for (const votes of [0, 1, 2]) {
    clusterTest(`a node with a stale bootstrap entry joins the real cluster (${votes} other votes)`, function*() {
      const { cluster, ends, id } = yield* withAbandonedBootstrap((others) => others.slice(0, votes))
      yield* cluster.elect
      yield* TestClock.adjust("10 seconds")
      assert.lengthOf([...ends], 0)
      const [{ commitIndex }, all] = [
        yield* cluster.at(id).node.status,
        yield* Effect.forEach(cluster.ids, (one) => cluster.at(one).node.status)
      ]
      assert.isAbove(commitIndex, 1)
      assert.deepStrictEqual(all.map((one) => one.commitIndex), all.map(() => commitIndex))
    })
  }
})

describe("The only member of a cluster", () => {
  clusterTest("a sole member is not stopped by a removed node that has another cluster's data", function*() {
    const cluster = yield* makeCluster(3, () => ourVersions, {
      snapshots: { entries: 16, bytesMin: 1, retainedEntries: 0 }
    })
    const leader = yield* cluster.elect
    const [foreign, other] = cluster.others(leader)
    yield* cluster.crash(foreign!)
    const remove = (nodeId: NodeId) => {
      const change = { _tag: "Change", change: { _tag: "Remove", nodeId } } as const
      return Effect.flatMap(cluster.elect, (asked) => during(cluster.at(asked).node.administer(change)))
    }
    yield* remove(foreign!)
    // After a snapshot, no node remembers that the removed node was ever a member.
    for (let lock = 0; lock < 20; lock++) yield* during(cluster.at(leader).locks.acquire(`lock${lock}`, wanted))
    for (const id of [other!, leader]) {
      yield* cluster.crash(id)
      yield* cluster.start(id)
    }
    cluster.disk(foreign!).bootstrapped("elsewhere")
    yield* cluster.start(foreign!)
    yield* TestClock.adjust(1_000)
    const last = yield* cluster.elect
    const { node } = cluster.at(last)
    const end = yield* Effect.forkChild(Effect.exit(node.join))
    yield* remove(last === leader ? other! : leader)
    yield* TestClock.adjust(5_000)
    assert.deepStrictEqual((yield* node.status).members.map(({ nodeId }) => nodeId), [last])
    assert.isUndefined(end.pollUnsafe())
  })
})
