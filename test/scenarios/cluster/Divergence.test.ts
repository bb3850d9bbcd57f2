/**
 * Tests the comparison of replicas, and the repair of a diverged node, on whole nodes.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { copyName, markerName } from "../../../src/storage/snapshots/DivergenceFiles.ts"
import { addPhantomSession, hasPhantomSession } from "../../support/PhantomSession.ts"
import { clusterTest, during, makeCluster, wanted } from "./Cluster.ts"

const intervalSeconds = 10

const seconds = (count: number) => Effect.replicateEffect(TestClock.adjust(50), count * 20, { discard: true })

const setUp = Effect.fnUntraced(
  function*(size = 3, interval = intervalSeconds) {
    const cluster = yield* makeCluster(size, undefined, { compareIntervalMillis: 1000 * interval })
    const leader = yield* cluster.elect
    const followers = cluster.others(leader) as [NodeId, NodeId]
    yield* seconds(1)
    const statusOf = (id: NodeId) => cluster.at(id).node.status
    return {
      cluster,
      leader,
      followers,
      statusOf,
      diverge: (id: NodeId, label?: string) => addPhantomSession(cluster.at(id).lockStore, label),
      hasPhantom: (id: NodeId) =>
        Effect.map(during(cluster.at(id).locks.sessions({ limit: 10, consistency: "stale" })), hasPhantomSession),
      countsAt: (id: NodeId) =>
        Effect.map(
          cluster.at(id).node.readings,
          ({ metrics }) => [metrics.comparisons, metrics.divergences, metrics.repairs]
        ),
      diagnosesAt: (id: NodeId) => Effect.map(statusOf(id), ({ diagnoses }) => diagnoses.map(({ message }) => message))
    }
  }
)

/** A follower that has detected its divergence, and whose slow disk delays the repair. */
const duringRepair = Effect.fnUntraced(function*() {
  const context = yield* setUp()
  const { cluster, diverge, followers: [id], leader } = context
  yield* during(cluster.at(leader).locks.acquire("held", { ...wanted, ttlMs: 3_600_000 }))
  diverge(id)
  yield* during(cluster.at(id).node.takeSnapshot)
  const waiter = yield* Effect.forkChild(
    Effect.flip(cluster.at(id).locks.acquire("held", { ...wanted, ttlMs: 60_000, waitMs: 60_000 }))
  )
  cluster.disk(id).slow(1_000)
  yield* during(cluster.at(id).node.untilDiverged, 2_000 * intervalSeconds)
  return { ...context, id, waiter }
})

describe("replica comparison", () => {
  clusterTest("an idle cluster is compared once per interval, without a log entry", function*() {
    const { cluster, countsAt, leader, statusOf } = yield* setUp()
    const { lastLogIndex } = yield* statusOf(leader)
    yield* seconds(intervalSeconds - 2)
    assert.deepStrictEqual(yield* countsAt(leader), [0, 0, 0])
    yield* seconds(intervalSeconds + 3)
    for (const id of cluster.ids) assert.deepStrictEqual(yield* countsAt(id), [2, 0, 0])
    assert.strictEqual((yield* statusOf(leader)).lastLogIndex, lastLogIndex)
  })

  clusterTest("with an interval of 0, a diverged node is not detected", function*() {
    const { countsAt, diverge, followers: [id] } = yield* setUp(3, 0)
    diverge(id)
    yield* seconds(2 * intervalSeconds)
    assert.deepStrictEqual(yield* countsAt(id), [0, 0, 0])
  })

  clusterTest("without a majority, nodes report the mismatch and keep serving", function*() {
    const { cluster, countsAt, diagnosesAt, diverge, followers: [id, stopped], hasPhantom, leader } = yield* setUp()
    yield* cluster.crash(stopped)
    diverge(id)
    yield* seconds(intervalSeconds + 4)
    assert.deepStrictEqual(yield* diagnosesAt(id), [
      `${id}: its state differs from that of ${leader}, and no majority agrees`
    ])
    assert.lengthOf(yield* diagnosesAt(leader), 1)
    assert.isTrue(yield* hasPhantom(id))
    assert.strictEqual(yield* cluster.leader, leader)

    yield* cluster.start(stopped)
    yield* seconds(intervalSeconds + 4)
    assert.deepStrictEqual(yield* countsAt(id), [1, 1, 1])
    assert.deepStrictEqual(yield* diagnosesAt(leader), [])
  })

  clusterTest("three different states repair no node", function*() {
    const { cluster, countsAt, diverge } = yield* setUp()
    for (const id of cluster.ids) diverge(id, id)
    yield* seconds(intervalSeconds + 1)
    for (const id of cluster.ids) assert.deepStrictEqual(yield* countsAt(id), [0, 0, 0])
  })

  clusterTest("two diverged nodes of five are both repaired from the majority", function*() {
    const { cluster, diverge, followers: [follower], hasPhantom, leader } = yield* setUp(5)
    for (const id of [leader, follower]) diverge(id)
    yield* seconds(intervalSeconds + 1)
    for (const id of cluster.ids) assert.isFalse(yield* hasPhantom(id))
  })
})

describe("the repair of a diverged node", () => {
  clusterTest("a diverged leader yields, keeps its log and a copy of its state, and reports the repair", function*() {
    const { cluster, countsAt, diagnosesAt, diverge, hasPhantom, leader } = yield* setUp()
    const { entries, storeId } = cluster.disk(leader).stored()
    diverge(leader)
    yield* seconds(intervalSeconds + 4)
    assert.notStrictEqual(yield* cluster.leader, leader)
    assert.isFalse(yield* hasPhantom(leader))
    assert.deepStrictEqual(yield* countsAt(leader), [1, 1, 1])
    assert.match((yield* diagnosesAt(leader)).join(), /its state differed from that of the majority, and was repaired/)
    assert.sameMembers(cluster.disk(leader).snapshotNames().filter((name) => !name.endsWith(".snapshot")), [copyName])
    assert.deepStrictEqual(cluster.disk(leader).stored().entries.slice(0, entries.length), entries)
    assert.strictEqual(cluster.disk(leader).stored().storeId, storeId)
  })

  clusterTest("a diverged node serves nothing, but still acknowledges entries", function*() {
    const { cluster, followers: [, other], id, leader, statusOf, waiter } = yield* duringRepair()
    const { locks, node } = cluster.at(id)
    const failureOf = <A, E extends { readonly _tag: string }>(request: Effect.Effect<A, E>) =>
      during(Effect.match(Effect.timeout(request, 100), { onFailure: ({ _tag }) => _tag, onSuccess: () => "success" }))
    assert.strictEqual(yield* failureOf(locks.acquire("free", wanted)), "NoLeader")
    assert.strictEqual(yield* failureOf(locks.get("held", "stale")), "NoLeader")
    assert.strictEqual(yield* failureOf(locks.get("held", "linearizable")), "NoLeader")
    assert.strictEqual(yield* failureOf(node.takeSnapshot), "SnapshotRefused")
    assert.strictEqual(yield* failureOf(node.administer({ _tag: "Transfer", to: null })), "RequestFailed")
    assert.isDefined(waiter.pollUnsafe())
    assert.isTrue(node.events.isSuspended)
    const { lastApplied, tooSlow } = yield* statusOf(id)
    assert.include(tooSlow, "diverged")

    yield* cluster.crash(other)
    yield* during(cluster.at(leader).locks.acquire("free", wanted), 100)
    assert.strictEqual((yield* statusOf(id)).lastApplied, lastApplied)
  })

  clusterTest("a diverged node votes, but does not campaign", function*() {
    const { cluster, followers: [, other], id, leader } = yield* duringRepair()
    yield* cluster.crash(leader)
    yield* cluster.crash(other)
    yield* seconds(2)
    assert.strictEqual((yield* cluster.at(id).node.status).role, "Follower")
    yield* cluster.start(other)
    assert.strictEqual(yield* cluster.elect, other)
    assert.isTrue(cluster.at(id).node.isDiverged())
  })

  clusterTest("a diverged node with the longest log is repaired without a leader, and then wins", function*() {
    const { cluster, followers: [, other], hasPhantom, id, leader } = yield* duringRepair()
    yield* seconds(1)
    yield* cluster.network.partition(leader, other)
    yield* during(cluster.at(leader).locks.acquire("free", wanted))
    yield* cluster.crash(leader)
    yield* seconds(2)
    assert.isNull(yield* cluster.leader)
    cluster.disk(id).slow(0)
    assert.strictEqual(yield* cluster.elect, id)
    assert.isFalse(yield* hasPhantom(id))
  })

  clusterTest("without a leader, a diverged node is repaired from a node that has applied fewer entries", function*() {
    const { cluster, countsAt, diverge, followers: [id, lagging], hasPhantom, leader, statusOf } = yield* setUp()
    diverge(id)
    yield* seconds(intervalSeconds - 2)
    // The hash that completes the majority arrives only after the diverged node has applied another entry.
    yield* cluster.network.delay(id, lagging, 400)
    while ((yield* countsAt(leader))[0] === 0) yield* TestClock.adjust(10)
    yield* cluster.network.partition(leader, lagging)
    yield* during(cluster.at(leader).locks.acquire("held", { ...wanted, ttlMs: 3_600_000 }))
    yield* TestClock.adjust(100)
    yield* cluster.crash(leader)
    yield* during(cluster.at(id).node.untilDiverged)
    assert.isAbove((yield* statusOf(id)).lastApplied, (yield* statusOf(lagging)).lastApplied)
    yield* cluster.network.delay(id, lagging, 0)
    yield* seconds(8)
    assert.isNotNull(yield* cluster.leader)
    assert.isFalse(yield* hasPhantom(id))
    assert.lengthOf((yield* during(cluster.at(id).locks.get("held", "stale"))).holders, 1)
  })

  clusterTest("a node that restarts during its repair does not serve its stored state", function*() {
    const { cluster, hasPhantom, id } = yield* duringRepair()
    while (!cluster.disk(id).snapshotNames().includes(markerName)) yield* seconds(1)
    cluster.disk(id).slow(0)
    yield* during(cluster.crash(id))
    yield* cluster.start(id)
    assert.isTrue(cluster.at(id).node.isDiverged())
    yield* seconds(3)
    assert.isFalse(yield* hasPhantom(id))
    assert.notInclude(cluster.disk(id).snapshotNames(), markerName)
  })
})
