/** Tests what a cluster knows about the version of a member that is down, and that older nodes cannot take part. */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { NodeId } from "../../../src/raft/Membership.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { type Cluster, clusterTest, during, makeCluster } from "./Cluster.ts"

const [one, two, three] = [NodeId.make("node1"), NodeId.make("node2"), NodeId.make("node3")]

const unsupported = { oldest: 2, newest: ourVersions.oldest - 1 }

/** A transaction needs a later entry format than an acquire. */
const assertTransacts = Effect.fnUntraced(function*(cluster: Cluster) {
  const { node } = cluster.at(yield* cluster.elect)
  const reply = yield* during(
    node.submit({ _tag: "Transact", request: yield* node.nextRequest, expect: [], changes: [] })
  )
  assert.strictEqual(reply._tag, "Transacted")
})

const restart = Effect.fnUntraced(function*(cluster: Cluster, ids: ReadonlyArray<NodeId>, versions = ourVersions) {
  for (const id of ids) if (cluster.isUp(id)) yield* cluster.crash(id)
  for (const id of ids) yield* cluster.start(id, versions)
  yield* TestClock.adjust(2_000)
})

const started = Effect.tap(makeCluster(3), () => TestClock.adjust(2_000))

const recordOfThree = (cluster: Cluster, at: NodeId) =>
  cluster.disk(at).versions.records.find(({ storeId }) => storeId === "store-of-node3")

describe("A member that is down", () => {
  for (const [name, protocol] of [["has no record", null], ["is recorded with an unsupported version", 2]] as const) {
    clusterTest(`does not block a command of a supported release if it ${name}`, function*() {
      const cluster = yield* started
      for (const id of cluster.ids) yield* cluster.crash(id)
      for (const id of [one, two]) {
        cluster.disk(id).versions.records = protocol === null ? [] : [{ ...recordOfThree(cluster, id)!, protocol }]
      }
      yield* restart(cluster, [one, two])
      yield* assertTransacts(cluster)
    })
  }

  clusterTest("is known to a node that joined later and has never connected to it", function*() {
    const cluster = yield* started
    yield* during(cluster.at(yield* cluster.elect).node.administer({ _tag: "Transfer", to: one }))
    yield* cluster.network.partition(three, NodeId.make("node4"))
    const joined = yield* cluster.join("node4")
    yield* TestClock.adjust(3_000)
    assert.strictEqual(recordOfThree(cluster, joined)?.protocol, ourVersions.newest)
  })

  clusterTest("is known with its latest version to a node that was down during its upgrade", function*() {
    const cluster = yield* started
    const next = { ...ourVersions, newest: ourVersions.newest + 1 }
    yield* cluster.crash(one)
    yield* restart(cluster, [two, three], next)
    yield* cluster.crash(three)
    yield* restart(cluster, [one])
    assert.strictEqual(recordOfThree(cluster, one)?.protocol, next.newest)
  })
})

clusterTest("a member of an unsupported release finds no leader, and follows again after its upgrade", function*() {
  const cluster = yield* started
  const leaderOfThree = Effect.suspend(() => Effect.map(cluster.at(three).node.status, ({ leaderId }) => leaderId))
  yield* restart(cluster, [three], unsupported)
  yield* assertTransacts(cluster)
  assert.isNull(yield* leaderOfThree)
  yield* restart(cluster, [three])
  assert.strictEqual(yield* leaderOfThree, yield* cluster.elect)
})
