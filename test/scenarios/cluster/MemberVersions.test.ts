/**
 * Tests what a cluster knows about the version of a member that is down, by submitting a command of a later release.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { NodeId } from "../../../src/raft/Membership.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { type Cluster, clusterTest, during, makeCluster } from "./Cluster.ts"

const [one, two, three] = [NodeId.make("node1"), NodeId.make("node2"), NodeId.make("node3")]

/** The protocol versions of release 0.1.0+5a4fc2e, which lacks transactions and keeps no version records. */
const oldVersions = { oldest: 2, newest: 4 }

const accepted = { _tag: "Transacted" }
const old = { _tag: "NodeTooOld", node: "node3" }
const unknown = { ...old, versionUnknown: true }

const assertTransaction = Effect.fnUntraced(function*(cluster: Cluster, expected: object) {
  const { node } = cluster.at(yield* cluster.elect)
  const reply = yield* during(
    node.submit({ _tag: "Transact", request: yield* node.nextRequest, expect: [], changes: [] })
  )
  assert.deepStrictEqual(reply._tag === "NodeTooOld" ? reply : { _tag: reply._tag }, expected)
})

const restart = Effect.fnUntraced(function*(cluster: Cluster, ids: ReadonlyArray<NodeId>, versions = ourVersions) {
  for (const id of ids) if (cluster.isUp(id)) yield* cluster.crash(id)
  for (const id of ids) yield* cluster.start(id, versions)
  yield* TestClock.adjust(2_000)
})

const transferTo = Effect.fnUntraced(function*(cluster: Cluster, to: NodeId) {
  yield* during(cluster.at(yield* cluster.elect).node.administer({ _tag: "Transfer", to }))
  assert.strictEqual(yield* cluster.elect, to)
})

const started = Effect.fnUntraced(function*(third = ourVersions) {
  const cluster = yield* makeCluster(3, (at: number) => at === 2 ? third : ourVersions)
  yield* TestClock.adjust(2_000)
  return cluster
})

describe("A member that is down", () => {
  clusterTest("does not disable new features in a cluster that restarts without it", function*() {
    const cluster = yield* started()
    yield* cluster.crash(three)
    yield* restart(cluster, [one, two])
    yield* assertTransaction(cluster, accepted)
  })

  clusterTest("is still known to be old after the other nodes restart, until it is upgraded", function*() {
    const cluster = yield* started(oldVersions)
    yield* cluster.crash(three)
    yield* restart(cluster, [one, two])
    yield* assertTransaction(cluster, old)
    yield* restart(cluster, [three])
    yield* assertTransaction(cluster, accepted)
  })

  clusterTest("is known to a leader that joined later and has never connected to it", function*() {
    const cluster = yield* started()
    yield* transferTo(cluster, one)
    yield* cluster.network.partition(three, NodeId.make("node4"))
    const joined = yield* cluster.join("node4")
    yield* TestClock.adjust(3_000)
    yield* cluster.crash(three)
    yield* transferTo(cluster, joined)
    yield* assertTransaction(cluster, accepted)
  })

  clusterTest("is known to be downgraded to a node that was down during the downgrade", function*() {
    const cluster = yield* started()
    yield* cluster.crash(one)
    yield* restart(cluster, [three], oldVersions)
    yield* cluster.crash(three)
    yield* restart(cluster, [one, two])
    yield* transferTo(cluster, one)
    yield* assertTransaction(cluster, old)
  })

  clusterTest("has an unknown version if it restarted while the other nodes were downgraded", function*() {
    const cluster = yield* started()
    const before = cluster.ids.map((id) => [cluster.disk(id).versions, cluster.disk(id).versions.records] as const)
    yield* restart(cluster, cluster.ids, oldVersions)
    for (const id of cluster.ids) yield* cluster.crash(id)
    // The old release does not update the records.
    for (const [disk, records] of before) disk.records = records
    yield* restart(cluster, [one, two])
    yield* assertTransaction(cluster, unknown)
  })

  clusterTest("has an unknown version only if no running node has a record of it", function*() {
    const cluster = yield* started()
    for (const id of cluster.ids) yield* cluster.crash(id)
    const { records } = cluster.disk(two).versions
    for (const id of [one, two]) cluster.disk(id).versions.records = []
    yield* restart(cluster, [one, two])
    yield* assertTransaction(cluster, unknown)

    yield* cluster.crash(two)
    cluster.disk(two).versions.records = records
    yield* restart(cluster, [two])
    yield* transferTo(cluster, one)
    yield* assertTransaction(cluster, accepted)
  })
})
