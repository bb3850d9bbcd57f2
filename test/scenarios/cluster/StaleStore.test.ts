/**
 * Tests stale store detection. A node whose disk was replaced by an older copy lacks data that the cluster relies on.
 * Its peers detect that, and the node stops with advice instead of voting. A node that has lost only unacknowledged
 * data is not rejected.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import type { NodeId } from "../../../src/raft/Membership.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { type Cluster, clusterTest, during, endOf, makeCluster, pass, wanted } from "./Cluster.ts"

const why = /has a stale data directory: its log ends with entry \d+, but it has acknowledged entry \d+\..*--rejoin/

const write = (cluster: Cluster, id: NodeId, count: number) =>
  Effect.replicateEffect(
    Effect.flatMap(
      during(cluster.at(id).locks.acquire("door", wanted)),
      ({ session, token }) => during(SessionApi.release(cluster.at(id).locks, "door", { session, token }))
    ),
    count,
    { discard: true }
  )

/** A cluster, and a function that rolls one node's disk back to before the latest writes. */
const written = Effect.fnUntraced(function*(pick: (cluster: Cluster, leader: NodeId) => NodeId) {
  const cluster = yield* makeCluster(3)
  const leader = yield* cluster.elect
  yield* write(cluster, leader, 3)
  yield* TestClock.adjust(100)
  const picked = pick(cluster, leader)
  const putBack = cluster.disk(picked).backup()
  yield* write(cluster, leader, 5)
  yield* TestClock.adjust(1_000)
  return { cluster, leader, picked, putBack }
})

const follower = (cluster: Cluster, leader: NodeId) => cluster.others(leader)[0]!

describe("A disk that was rolled back to an older copy", () => {
  clusterTest("the leader detects a rolled-back disk, whose node can then rejoin as a new member", function*() {
    const { cluster, leader, picked, putBack } = yield* written(follower)
    yield* cluster.crash(picked)
    putBack()
    yield* cluster.start(picked)
    assert.match(yield* endOf(cluster, picked), why)
    assert.strictEqual((yield* cluster.at(leader).node.status).role, "Leader")
    yield* cluster.crash(picked)
    cluster.disk(picked).wipe()
    yield* cluster.join(picked)
    yield* TestClock.adjust(3_000)
    assert.strictEqual((yield* cluster.at(picked).node.status).role, "Follower")
  })

  clusterTest("a follower detects a rolled-back disk, whose node takes no part in an election", function*() {
    const { cluster, leader, picked, putBack } = yield* written(follower)
    const other = cluster.others(leader).find((id) => id !== picked)
    yield* cluster.crash(leader)
    yield* cluster.crash(picked)
    putBack()
    yield* cluster.start(picked)
    assert.match(yield* endOf(cluster, picked), why)
    yield* TestClock.adjust(3_000)
    assert.isNull((yield* cluster.at(other!).node.status).leaderId)
  })

  clusterTest("a rolled-back disk is detected even after all nodes were restarted", function*() {
    const { cluster, leader, picked, putBack } = yield* written(follower)
    // The high-water marks are persisted with the next write.
    yield* write(cluster, leader, 1)
    for (const id of cluster.ids) yield* cluster.crash(id)
    putBack()
    for (const id of cluster.ids) yield* cluster.start(id)
    assert.match(yield* endOf(cluster, picked), why)
    yield* TestClock.adjust(1_000)
    assert.isNotNull(yield* cluster.leader)
  })

  clusterTest("a rolled-back disk is detected when it belongs to the former leader", function*() {
    const { cluster, picked, putBack } = yield* written((_, leader) => leader)
    yield* cluster.crash(picked)
    putBack()
    yield* cluster.start(picked)
    assert.match(yield* endOf(cluster, picked), why)
  })
})

describe("A node that loses unacknowledged writes", () => {
  clusterTest("a node that loses only unacknowledged writes in a crash is never considered stale", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    for (const millis of [0, 1, 2, 5, 13, 55, 233]) {
      const [first] = cluster.others(leader)
      const busy = yield* Effect.forkChild(Effect.forever(write(cluster, leader, 1)))
      yield* pass(millis)
      yield* cluster.crash(first!)
      yield* cluster.start(first!)
      yield* TestClock.adjust(500)
      busy.interruptUnsafe()
      yield* TestClock.adjust(500)
      assert.strictEqual((yield* cluster.at(first!).node.status).leaderId, leader)
    }
  })
})
