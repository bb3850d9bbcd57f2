/**
 * When a majority of a cluster is gone for good, nothing brings it back by itself. So the nodes that are left say which
 * ones are missing and what to do, and so does everything that fails because of that.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import { RaftNode } from "../../src/node/RaftNode.ts"
import type { NodeId } from "../../src/raft/Membership.ts"
import { ClusterAdmin } from "../../src/server/ClusterAdmin.ts"
import * as ClusterAdminNode from "../../src/server/ClusterAdminNode.ts"
import * as ClusterStatusNode from "../../src/server/ClusterStatusNode.ts"
import { makeLogs } from "../node/transport/Logs.ts"
import { clusterTest, during, makeCluster, wanted } from "./Cluster.ts"

const wayOut = /gone for good, see "A majority is lost" in docs\/operate\.md\.$/

/** A cluster of three that has granted a lock and has then lost two disks. */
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

/** What the operators of this node use. */
const adminOf = (node: RaftNode["Service"]) =>
  Effect.provide(
    ClusterAdmin,
    ClusterAdminNode.layer.pipe(
      Layer.provide(ClusterStatusNode.layer),
      Layer.provide(Layer.succeed(RaftNode, node)),
      Layer.fresh
    )
  )

describe("A cluster that has lost two of three disks", () => {
  clusterTest("says who is missing, and where the way out is", function*() {
    const { left, lost, waitsFor } = yield* lostTwo
    const words = yield* waitsFor(left)
    assert.include(words, `Missing: ${lost.toSorted().join(", ")}. A leader needs a majority of the 3 voters`)
    assert.match(words, wayOut)
  })

  clusterTest("says so to those whose requests fail", function*() {
    const { cluster, left, lost: [first] } = yield* lostTwo
    const read = yield* Effect.flip(during(cluster.at(left).locks.get("job", "linearizable")))
    assert.match(read.detail, /^The cluster has had no leader for too long, and this read requires one\. /)
    assert.match(read.detail, wayOut)
    assert.include(read.detail, first)
    const admin = yield* adminOf(cluster.at(left).node)
    const change = yield* Effect.flip(during(admin.removeMember(first)))
    assert.match(String(change), /has had no leader for too long\. Nothing was done\. Missing: /)
    assert.match(String(change), wayOut)
  })

  clusterTest("counts a node with a new disk as missing, and that one says why it is not let in", function*() {
    const logs = makeLogs()
    yield* logs.keep(Effect.gen(function*() {
      const { cluster, left, lost: [first], waitsFor } = yield* lostTwo
      yield* cluster.join(first)
      yield* TestClock.adjust("1 minute")
      assert.include(yield* waitsFor(left), first)
      const words = yield* waitsFor(first)
      assert.include(words, `is asking to join the cluster of ${left}`)
      assert.match(words, wayOut)
      assert.lengthOf(logs.lines.filter(({ level, message }) => level === "WARN" && message === words), 1)
    }))
  })

  clusterTest("makes a backup of the node that is left, and has it when that one is started anew", function*() {
    const { cluster, left } = yield* lostTwo
    const { snapshot } = yield* during(cluster.at(left).node.takeSnapshot)
    assert.isAbove(snapshot.index, 0)
    yield* cluster.crash(left)
    yield* cluster.start(left)
    assert.strictEqual((yield* during(cluster.at(left).node.takeSnapshot)).snapshot.index, snapshot.index)
  })

  clusterTest("makes no backup of a node that was started anew without a snapshot, and says why", function*() {
    const { cluster, left } = yield* lostTwo
    yield* cluster.crash(left)
    yield* cluster.start(left)
    const refused = yield* Effect.flip(during(cluster.at(left).node.takeSnapshot))
    assert.match(refused.message, /has had no leader.*restore the latest backup/)
  })
})

describe("A cluster of three", () => {
  clusterTest("says nothing of the kind when one is down, or when the others are back", function*() {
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
