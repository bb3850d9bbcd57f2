/**
 * Tests membership changes in a running cluster: a join, a removal, the leader's removal and a replaced disk. Locks,
 * tokens and waiters survive all of them.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { NodeId } from "../../../src/raft/Membership.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import type { AdminOutcome } from "../../../src/transport/AdminRequest.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { type Cluster, clusterTest, during, endOf, makeCluster, pass, votersOn, wanted } from "./Cluster.ts"

const remove = (nodeId: NodeId) => ({ _tag: "Change", change: { _tag: "Remove", nodeId } }) as const

const add = (name: string, raft: string) =>
  ({ _tag: "Change", change: { _tag: "AddLearner", nodeId: NodeId.make(name), raft } }) as const

const tagOf = ({ _tag }: AdminOutcome) => _tag

const heldOn = (cluster: Cluster, id: NodeId) =>
  Effect.map(
    during(cluster.at(id).locks.get("kept", "linearizable")),
    ({ holders }) => holders.map(({ token }) => token)
  )

describe("A node that joins with an empty disk", () => {
  clusterTest("a joining node becomes a learner and then a voter, and has the full state", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const held = yield* during(cluster.at(leader).locks.acquire("kept", { ...wanted, ttlMs: 60_000 }))
    const joined = yield* cluster.join("node4")
    yield* TestClock.adjust(2_000)
    const four = ["node1", "node2", "node3", "node4"]
    for (const id of [leader, joined]) assert.deepStrictEqual(yield* votersOn(cluster, id), four)
    assert.deepStrictEqual(yield* heldOn(cluster, joined), [held.token])
    // Its vote counts: with one original node down, a quorum of three out of four needs it.
    yield* cluster.crash(cluster.others(leader)[0]!)
    assert.isAbove((yield* during(cluster.at(leader).locks.acquire("later", wanted))).token, held.token)
  })

  clusterTest("a joining node is sent a snapshot if the log has been compacted", function*() {
    const snapshots = { entries: 20, bytesMin: 1024 * 1024, retainedEntries: 5 }
    const cluster = yield* makeCluster(3, () => ourVersions, { snapshots })
    const leader = yield* cluster.elect
    const held = yield* during(cluster.at(leader).locks.acquire("kept", { ...wanted, ttlMs: 60_000 }))
    for (let cycle = 0; cycle < 40; cycle++) {
      const { session, token } = yield* during(cluster.at(leader).locks.acquire("worked on", wanted))
      yield* during(SessionApi.release(cluster.at(leader).locks, "worked on", { session, token }))
    }
    const joined = yield* cluster.join("node4")
    yield* TestClock.adjust(3_000)
    assert.include(yield* votersOn(cluster, leader), "node4")
    assert.deepStrictEqual(yield* heldOn(cluster, joined), [held.token])
  })

  clusterTest("a joining node becomes a voter even if it crashes at any point while joining", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    for (const millis of [1, 2, 3, 5, 8, 50, 100]) {
      const joining = yield* cluster.join("node4")
      yield* pass(millis)
      yield* cluster.crash(joining)
    }
    yield* cluster.join("node4")
    yield* TestClock.adjust(3_000)
    assert.include(yield* votersOn(cluster, leader), "node4")
  })

  clusterTest("a node that has joined is still a member after a restart", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const joined = yield* cluster.join("node4")
    yield* TestClock.adjust(2_000)
    yield* cluster.crash(joined)
    yield* cluster.join("node4")
    yield* TestClock.adjust(1_000)
    assert.include(yield* votersOn(cluster, joined), "node4")
    assert.strictEqual((yield* cluster.at(joined).node.status).leaderId, leader)
  })
})

describe("A removed member", () => {
  clusterTest("a removed member stops with the reason and does not disrupt the cluster", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [removed, other] = cluster.others(leader)
    const { term } = yield* cluster.at(leader).node.status
    assert.strictEqual(tagOf(yield* during(cluster.at(other!).node.administer(remove(removed!)))), "Done")
    assert.include(yield* endOf(cluster, removed!), `${removed} was removed from its cluster`)
    yield* TestClock.adjust(3_000)
    assert.strictEqual(yield* cluster.leader, leader)
    assert.strictEqual((yield* cluster.at(leader).node.status).term, term)
    assert.lengthOf(yield* votersOn(cluster, leader), 2)
  })

  clusterTest("a removed member learns of its removal even if only one other node remains", function*() {
    const cluster = yield* makeCluster(2)
    const leader = yield* cluster.elect
    const [removed] = cluster.others(leader)
    yield* cluster.crash(removed!)
    assert.strictEqual(tagOf(yield* during(cluster.at(leader).node.administer(remove(removed!)))), "Done")
    yield* cluster.start(removed!)
    assert.include(yield* endOf(cluster, removed!), `${removed} was removed from its cluster`)
  })

  clusterTest("a removed member learns of its removal even if all other nodes but one have empty disks", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [removed, other] = cluster.others(leader)
    yield* cluster.crash(removed!)
    for (const one of [removed!, other!]) {
      assert.strictEqual(tagOf(yield* during(cluster.at(leader).node.administer(remove(one)))), "Done")
    }
    yield* cluster.crash(other!)
    cluster.disk(other!).wipe()
    yield* cluster.network.partition(leader, other!)
    yield* cluster.join(other!)
    yield* cluster.start(removed!)
    assert.include(yield* endOf(cluster, removed!), `${removed} was removed from its cluster`)
  })

  clusterTest("a removed member learns of its removal when it returns after an absence", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [removed] = cluster.others(leader)
    yield* cluster.crash(removed!)
    assert.strictEqual(tagOf(yield* during(cluster.at(leader).node.administer(remove(removed!)))), "Done")
    yield* cluster.start(removed!)
    assert.include(yield* endOf(cluster, removed!), "removed from its cluster")
    assert.strictEqual(yield* cluster.leader, leader)
  })

  clusterTest("a removed member learns of its removal from followers if the leader cannot reach it", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [removed] = cluster.others(leader)
    yield* cluster.network.partition(leader, removed!)
    assert.strictEqual(tagOf(yield* during(cluster.at(leader).node.administer(remove(removed!)))), "Done")
    yield* TestClock.adjust(1_000)
    yield* cluster.network.repair(leader, removed!)
    assert.include(yield* endOf(cluster, removed!), "removed from its cluster")
    assert.strictEqual(yield* cluster.leader, leader)
  })

  clusterTest("a removed member that can reach only the leader learns of its removal from the leader", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [removed, other] = cluster.others(leader)
    yield* cluster.network.partition(removed!, other!)
    assert.strictEqual(tagOf(yield* during(cluster.at(leader).node.administer(remove(removed!)))), "Done")
    assert.include(yield* endOf(cluster, removed!), "was removed from its cluster")
    assert.strictEqual((yield* cluster.at(leader).node.status).role, "Leader")
  })

  clusterTest("a removed member learns of its removal even if it lacks compacted entries", function*() {
    const snapshots = { entries: 20, bytesMin: 1024 * 1024, retainedEntries: 5 }
    const cluster = yield* makeCluster(3, () => ourVersions, { snapshots })
    const leader = yield* cluster.elect
    const [removed] = cluster.others(leader)
    yield* cluster.crash(removed!)
    for (let cycle = 0; cycle < 40; cycle++) {
      const { session, token } = yield* during(cluster.at(leader).locks.acquire("worked on", wanted))
      yield* during(SessionApi.release(cluster.at(leader).locks, "worked on", { session, token }))
    }
    yield* cluster.start(removed!)
    assert.strictEqual(tagOf(yield* during(cluster.at(leader).node.administer(remove(removed!)))), "Done")
    assert.include(yield* endOf(cluster, removed!), "removed from its cluster")
    assert.strictEqual((yield* cluster.at(removed!).node.status).snapshotIndex, 0)
    assert.strictEqual(yield* cluster.leader, leader)
  })

  clusterTest("removing the leader loses no lock or waiter, and another node takes over", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [asked] = cluster.others(leader)
    const held = yield* during(cluster.at(leader).locks.acquire("kept", { ...wanted, ttlMs: 60_000 }))
    const waiter = yield* Effect.forkChild(
      cluster.at(asked!).locks.acquire("kept", { ...wanted, ttlMs: 60_000, waitMs: 60_000 })
    )
    yield* TestClock.adjust(100)
    assert.strictEqual(tagOf(yield* during(cluster.at(leader).node.administer(remove(leader)))), "Done")
    assert.include(yield* endOf(cluster, leader), "was removed")
    yield* TestClock.adjust(1_000)
    const next = yield* cluster.elect
    assert.notStrictEqual(next, leader)
    assert.deepStrictEqual(yield* heldOn(cluster, next), [held.token])
    yield* during(SessionApi.release(cluster.at(next).locks, "kept", { session: held.session, token: held.token }))
    assert.isAbove((yield* during(Fiber.join(waiter))).token, held.token)
  })

  clusterTest("removing the last voter is rejected", function*() {
    const cluster = yield* makeCluster(1)
    const leader = yield* cluster.elect
    const outcome = yield* during(cluster.at(leader).node.administer(remove(leader)))
    assert.deepStrictEqual(outcome, { _tag: "Refused", reason: "last-voter" })
  })
})

describe("A leader that joined while another node was down", () => {
  clusterTest("a node that was down follows a leader that its own log does not list yet", function*() {
    const cluster = yield* makeCluster(5)
    const leader = yield* cluster.elect
    const [away] = cluster.others(leader)
    yield* cluster.crash(away!)
    const joined = yield* cluster.join("node6")
    yield* TestClock.adjust(2_000)
    assert.include(yield* votersOn(cluster, leader), "node6")
    const transfer = { _tag: "Transfer", to: joined } as const
    assert.strictEqual(tagOf(yield* during(cluster.at(leader).node.administer(transfer))), "Done")
    const held = yield* during(cluster.at(joined).locks.acquire("kept", { ...wanted, ttlMs: 60_000 }))
    yield* cluster.start(away!)
    yield* TestClock.adjust(2_000)
    assert.strictEqual((yield* cluster.at(away!).node.status).leaderId, joined)
    assert.deepStrictEqual(yield* heldOn(cluster, away!), [held.token])
    assert.strictEqual(yield* cluster.leader, joined)
  })
})

describe("An operator who adds a member", () => {
  clusterTest("a member can be added before it starts, and becomes a voter once it connects", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [asked] = cluster.others(leader)
    const { node } = cluster.at(asked!)
    assert.strictEqual(tagOf(yield* during(node.administer(add("node4", "127.0.0.1:9085")))), "Done")
    assert.strictEqual(tagOf(yield* during(node.administer(add("node4", "127.0.0.1:9085")))), "Done")
    assert.deepStrictEqual(yield* during(node.administer(add("node4", "127.0.0.1:9999"))), {
      _tag: "Refused",
      reason: "already-member"
    })
    assert.deepStrictEqual(yield* during(node.administer(add("node5", "127.0.0.1:9085"))), {
      _tag: "Refused",
      reason: "address-in-use"
    })
    yield* TestClock.adjust(1_000)
    assert.lengthOf(yield* votersOn(cluster, leader), 3)
    yield* cluster.join("node4")
    yield* TestClock.adjust(2_000)
    assert.lengthOf(yield* votersOn(cluster, leader), 4)
  })

  clusterTest("adding a member fails with NoLeader if there is no leader", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [asked, other] = cluster.others(leader)
    yield* cluster.crash(leader)
    yield* cluster.crash(other!)
    const outcome = yield* during(cluster.at(asked!).node.administer(add("node4", "127.0.0.1:9085")))
    assert.strictEqual(tagOf(outcome), "NoLeader")
  })
})

describe("A node with another cluster's data", () => {
  clusterTest("a node with another cluster's data is rejected, even though that data lists no peers", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [foreign] = cluster.others(leader)
    yield* cluster.crash(foreign!)
    for (const other of cluster.others(foreign!)) yield* cluster.network.partition(foreign!, other)
    cluster.disk(foreign!).bootstrapped("another")
    yield* cluster.start(foreign!)
    yield* TestClock.adjust(2_000)
    assert.strictEqual((yield* cluster.at(foreign!).node.status).role, "Leader")
    for (const other of cluster.others(foreign!)) yield* cluster.network.repair(foreign!, other)
    assert.include(yield* endOf(cluster, foreign!), `${foreign} has the data of cluster another`)
    assert.strictEqual((yield* cluster.at(leader).node.status).role, "Leader")
  })
})

describe("A member that has lost its disk", () => {
  clusterTest("a member that lost its disk becomes a voter again when it asks to join", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [lost] = cluster.others(leader)
    const held = yield* during(cluster.at(leader).locks.acquire("kept", { ...wanted, ttlMs: 60_000 }))
    yield* cluster.crash(lost!)
    cluster.disk(lost!).wipe()
    yield* cluster.join(lost!)
    yield* TestClock.adjust(3_000)
    assert.include(yield* votersOn(cluster, leader), String(lost))
    assert.deepStrictEqual(yield* heldOn(cluster, lost!), [held.token])
  })
})
