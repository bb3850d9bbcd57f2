/**
 * Tests a cluster that has permanently lost its majority and cannot recover by itself. The remaining nodes report which
 * nodes are missing and what to do, and so does every request that fails as a result.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { ClusterAdmin } from "../../../src/server/cluster/ClusterAdmin.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { makeLogs } from "../../transport/Logs.ts"
import { clusterTest, during, makeCluster, wanted } from "./Cluster.ts"

const recoveryHint = /permanently lost.*, see "A majority is lost" in docs\/operate\/backup\.md\.$/

/** A three-node cluster that has granted a lock and then lost two disks. */
const lostTwo = Effect.gen(function*() {
  const cluster = yield* makeCluster(3)
  const left = yield* cluster.elect
  yield* during(cluster.at(left).locks.acquire("job", wanted))
  const lost = cluster.others(left) as [NodeId, NodeId]
  for (const id of lost) {
    yield* cluster.crash(id)
    cluster.disk(id).wipe()
  }
  yield* TestClock.adjust("10 seconds")
  const waitsFor = (id: NodeId) => Effect.map(cluster.at(id).node.status, (status) => status.waitsFor ?? "for nobody")
  return { cluster, left, lost, waitsFor }
})

/** This node's administrative services. */
const adminOf = (node: RaftNode["Service"]) =>
  Effect.provide(
    ClusterAdmin,
    ClusterAdmin.layer.pipe(
      Layer.provide(ClusterStatus.layer),
      Layer.provide(serverDefaults),
      Layer.provide(Layer.succeed(RaftNode, node)),
      Layer.fresh
    )
  )

describe("A cluster that has lost two of three disks", () => {
  clusterTest("the surviving node reports the missing nodes and points to the recovery procedure", function*() {
    const { left, lost, waitsFor } = yield* lostTwo
    const report = yield* waitsFor(left)
    assert.include(report, `Missing: ${lost.toSorted().join(", ")}. A leader needs a majority of the 3 voters`)
    assert.match(report, recoveryHint)
  })

  clusterTest("failed requests name the missing nodes and point to the recovery procedure", function*() {
    const { cluster, left, lost: [first] } = yield* lostTwo
    const read = yield* Effect.flip(during(cluster.at(left).locks.get("job", "linearizable")))
    assert.match(read.detail, /^The cluster has had no leader for too long, and this read requires one\. /)
    assert.match(read.detail, recoveryHint)
    assert.include(read.detail, first)
    const admin = yield* adminOf(cluster.at(left).node)
    const change = yield* Effect.flip(during(admin.removeMember(first)))
    assert.match(String(change), /has had no leader for too long\. Nothing was done\. Missing: /)
    assert.match(String(change), recoveryHint)
  })

  clusterTest("the surviving node serves a backup, unless a restart has left its log unapplied", function*() {
    const { cluster, left } = yield* lostTwo
    const download = Effect.suspend(() =>
      Effect.flatMap(adminOf(cluster.at(left).node), (admin) => admin.downloadSnapshot)
    )
    yield* Effect.asVoid(during(download))
    yield* Effect.andThen(cluster.crash(left), cluster.start(left))
    assert.include((yield* Effect.flip(during(download))).detail, "snapshot save FILE --data-dir DIR")
  })

  clusterTest("a node with a new disk still counts as missing, and reports why it is not admitted", function*() {
    const logs = makeLogs()
    yield* logs.keep(Effect.gen(function*() {
      const { cluster, left, lost: [first], waitsFor } = yield* lostTwo
      yield* cluster.join(first)
      yield* TestClock.adjust("1 minute")
      assert.include(yield* waitsFor(left), first)
      const report = yield* waitsFor(first)
      assert.include(report, `is asking to join the cluster of ${left}`)
      assert.match(report, recoveryHint)
      assert.lengthOf(logs.lines.filter(({ level, message }) => level === "WARN" && message === report), 1)
    }))
  })

  clusterTest("the surviving node can be backed up, also after it restarts", function*() {
    const { cluster, left } = yield* lostTwo
    const { snapshot } = yield* during(cluster.at(left).node.takeSnapshot)
    assert.isAbove(snapshot.index, 0)
    yield* cluster.crash(left)
    yield* cluster.start(left)
    assert.strictEqual((yield* during(cluster.at(left).node.takeSnapshot)).snapshot.index, snapshot.index)
  })

  clusterTest("a backup fails with an explanation if the surviving node restarted without a snapshot", function*() {
    const { cluster, left } = yield* lostTwo
    yield* cluster.crash(left)
    yield* cluster.start(left)
    const refused = yield* Effect.flip(during(cluster.at(left).node.takeSnapshot))
    assert.match(refused.message, /has had no leader.*restore the latest backup/)
  })
})

describe("A three-node cluster", () => {
  clusterTest("no lost majority is reported while only one of three nodes is down", function*() {
    const cluster = yield* makeCluster(3)
    const [first, second] = cluster.others(yield* cluster.elect) as [NodeId, NodeId]
    const waiting = Effect.suspend(() =>
      Effect.map(
        Effect.forEach(cluster.ids.filter(cluster.isUp), (id) => cluster.at(id).node.status),
        (all) => all.flatMap(({ waitsFor }) => waitsFor ?? [])
      )
    )
    yield* cluster.crash(first)
    yield* TestClock.adjust("10 seconds")
    assert.deepStrictEqual(yield* waiting, [])
    yield* cluster.crash(second)
    yield* TestClock.adjust("10 seconds")
    assert.lengthOf(yield* waiting, 1)
    yield* cluster.start(second)
    yield* cluster.elect
    assert.deepStrictEqual(yield* waiting, [])
  })
})
