/**
 * Tests log compaction in a cluster. Compacted state is preserved for a restarted node, for a node that was down for a
 * long time, and for every lease.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import type { NodeId } from "../../../src/raft/Membership.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { type Cluster, clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"

const small = { snapshots: { entries: 20, bytesMin: 1024 * 1024, retainedEntries: 5 } }

const makeSmall = (size: number) => makeCluster(size, () => ourVersions, small)

/** Acquires and releases this many locks, each taking one or two log entries. */
const work = Effect.fnUntraced(function*(cluster: Cluster, asked: NodeId, cycles: number) {
  const { locks } = cluster.at(asked)
  for (let cycle = 0; cycle < cycles; cycle++) {
    const { session, token } = yield* during(locks.acquire("worked on", wanted))
    yield* during(SessionApi.release(locks, "worked on", { session, token }))
  }
})

const tokensOn = (cluster: Cluster, asked: NodeId, name: string) =>
  Effect.map(
    during(cluster.at(asked).locks.get(name, "linearizable")),
    ({ holders }) => holders.map(({ token }) => token)
  )

const staleTokensOn = (cluster: Cluster, asked: NodeId, name: string) =>
  Effect.map(during(cluster.at(asked).locks.get(name, "stale")), ({ holders }) => holders.map(({ token }) => token))

const snapshotIndexOf = (cluster: Cluster, id: NodeId) =>
  Effect.map(cluster.at(id).node.status, ({ snapshotIndex }) => snapshotIndex)

/** Waits one more heartbeat, so that followers learn the current commit index. */
const assertHasCaughtUp = Effect.fnUntraced(function*(cluster: Cluster, follower: NodeId, leader: NodeId) {
  const { commitIndex } = yield* cluster.at(leader).node.status
  yield* TestClock.adjust(100)
  assert.isAtLeast((yield* cluster.at(follower).node.status).lastApplied, commitIndex)
})

describe("A growing log", () => {
  clusterTest("a growing log is compacted into a snapshot, from which a restarted cluster resumes", function*() {
    const cluster = yield* makeSmall(3)
    const leader = yield* cluster.elect
    const held = yield* during(cluster.at(leader).locks.acquire("kept", { ...wanted, ttlMs: 60_000 }))
    yield* work(cluster, leader, 40)
    yield* TestClock.adjust(100)
    for (const id of cluster.ids) {
      const { entries, start } = cluster.disk(id).stored()
      assert.isAbove(start.index, 0)
      assert.isBelow(entries.length, 60)
      assert.isAtLeast(yield* snapshotIndexOf(cluster, id), start.index)
    }
    for (const id of cluster.ids) yield* cluster.crash(id)
    for (const id of cluster.ids) yield* cluster.start(id)
    const next = yield* cluster.elect
    assert.deepStrictEqual(yield* tokensOn(cluster, next, "kept"), [held.token])
    const later = yield* during(cluster.at(next).locks.acquire("later", wanted))
    assert.isAbove(later.token, held.token + 40)
  })

  clusterTest("a slightly lagging follower is sent retained entries instead of a snapshot", function*() {
    const cluster = yield* makeSmall(3)
    const leader = yield* cluster.elect
    const [away] = cluster.others(leader)
    yield* work(cluster, leader, 15)
    const before = yield* snapshotIndexOf(cluster, away!)
    yield* cluster.crash(away!)
    yield* work(cluster, leader, 1)
    yield* cluster.start(away!)
    yield* TestClock.adjust(1000)
    yield* assertHasCaughtUp(cluster, away!, leader)
    assert.strictEqual(yield* snapshotIndexOf(cluster, away!), before)
  })
})

describe("A node that was down", () => {
  clusterTest(
    "a node is caught up only once it has applied the leader's commit index",
    function*() {
      const cluster = yield* makeSmall(3)
      const leader = yield* cluster.elect
      const statusOf = (id: NodeId) => cluster.at(id).node.status
      const [away, other] = cluster.others(leader)
      yield* work(cluster, leader, 40)
      yield* TestClock.adjust(100)
      assert.deepInclude(yield* statusOf(leader), { isCaughtUp: true })
      assert.deepInclude(yield* statusOf(other!), { isCaughtUp: true })
      yield* cluster.crash(away!)
      yield* work(cluster, leader, 40)
      // The node needs a snapshot, which takes a while to write.
      yield* cluster.start(away!)
      cluster.disk(away!).slow(500)
      const { commitIndex } = yield* statusOf(leader)
      let waited = 0
      for (let now = yield* statusOf(away!); now.lastApplied < commitIndex; now = yield* statusOf(away!)) {
        assert.isFalse(now.isCaughtUp)
        if (now.leaderId !== null) waited += 10
        yield* TestClock.adjust(10)
      }
      assert.isAtLeast(waited, 500)
      yield* TestClock.adjust(100)
      assert.deepInclude(yield* statusOf(away!), { isCaughtUp: true })
      // The node must catch up again with a new leader.
      yield* cluster.crash(leader)
      yield* TestClock.adjust(2000)
      for (const id of [away!, other!]) assert.deepInclude(yield* statusOf(id), { isCaughtUp: true })
    }
  )
})

describe("A snapshot from a different cluster than the log", () => {
  clusterTest("a node fails to start if its snapshot and its log belong to different clusters", function*() {
    const cluster = yield* makeSmall(3)
    const leader = yield* cluster.elect
    const [mixed] = cluster.others(leader)
    yield* work(cluster, leader, 40)
    yield* cluster.crash(mixed!)
    cluster.disk(mixed!).bootstrapped("another")
    const { message } = yield* Effect.flip(cluster.start(mixed!))
    assert.match(message, /^The log in .* belongs to cluster another, but the snapshot belongs to cluster .*--rejoin/)
  })
})

describe("A follower that lacks compacted entries", () => {
  clusterTest("a follower that lacks compacted entries catches up from a snapshot", function*() {
    const cluster = yield* makeSmall(3)
    const leader = yield* cluster.elect
    const [away] = cluster.others(leader)
    yield* cluster.crash(away!)
    const held = yield* during(cluster.at(leader).locks.acquire("kept", { ...wanted, ttlMs: 60_000 }))
    yield* work(cluster, leader, 60)
    yield* cluster.start(away!)
    yield* work(cluster, leader, 5)
    yield* TestClock.adjust(1000)
    yield* assertHasCaughtUp(cluster, away!, leader)
    assert.deepStrictEqual(yield* staleTokensOn(cluster, away!, "kept"), [held.token])
    assert.isAbove(yield* snapshotIndexOf(cluster, away!), 0)
    // It has the full state: with another node down it completes the quorum, and can become leader.
    yield* cluster.crash(leader)
    const next = yield* cluster.elect
    assert.deepStrictEqual(yield* tokensOn(cluster, next, "kept"), [held.token])
  })

  clusterTest(
    "a follower that crashes during a snapshot transfer is sent the snapshot again",
    function*() {
      const cluster = yield* makeSmall(3)
      const leader = yield* cluster.elect
      const [away] = cluster.others(leader)
      const held = yield* during(cluster.at(leader).locks.acquire("kept", { ...wanted, ttlMs: 60_000 }))
      yield* cluster.crash(away!)
      yield* work(cluster, leader, 60)
      // The transfer takes a few milliseconds, and the node crashes at some point during it.
      for (const millis of [1, 3, 5, 8, 13]) {
        yield* cluster.start(away!)
        yield* pass(millis)
        yield* cluster.crash(away!)
      }
      yield* cluster.start(away!)
      yield* TestClock.adjust(2000)
      assert.deepStrictEqual(yield* staleTokensOn(cluster, away!, "kept"), [held.token])
    }
  )
})

describe("A snapshot installation", () => {
  clusterTest("a lease expires at its original time after a snapshot is installed", function*() {
    const cluster = yield* makeSmall(3)
    const leader = yield* cluster.elect
    const [away, other] = cluster.others(leader)
    yield* cluster.crash(away!)
    const held = yield* during(cluster.at(leader).locks.acquire("door", { ...wanted, ttlMs: 20_000 }))
    const waiter = yield* Effect.forkChild(
      cluster.at(leader).locks.acquire("door", { ...wanted, ttlMs: 60_000, waitMs: 60_000 })
    )
    yield* TestClock.adjust(100)
    yield* work(cluster, leader, 60)
    yield* cluster.start(away!)
    yield* TestClock.adjust(2000)
    // Only the node that installed the snapshot and one other remain.
    yield* cluster.crash(other!)
    yield* TestClock.adjust(10_000)
    assert.isUndefined(waiter.pollUnsafe())
    assert.deepStrictEqual(yield* staleTokensOn(cluster, away!, "door"), [held.token])
    yield* TestClock.adjust(10_000)
    assert.isAbove((yield* Fiber.join(waiter)).token, held.token)
  })

  clusterTest("a waiter gets OutcomeUnknown if its node skips the result by installing a snapshot", function*() {
    const cluster = yield* makeSmall(3)
    const leader = yield* cluster.elect
    const [away] = cluster.others(leader)
    const held = yield* during(cluster.at(leader).locks.acquire("door", { ...wanted, ttlMs: 60_000 }))
    const waiter = yield* Effect.forkChild(
      Effect.flip(cluster.at(away!).locks.acquire("door", { ...wanted, ttlMs: 60_000, waitMs: 60_000 }))
    )
    yield* TestClock.adjust(100)
    yield* cluster.network.isolate(away!)
    // The wait ends, and its entry is compacted, before the node would fail the request for lack of a leader.
    yield* during(SessionApi.release(cluster.at(leader).locks, "door", held))
    yield* work(cluster, leader, 60)
    for (const other of cluster.others(away!)) yield* cluster.network.repair(away!, other)
    assert.isUndefined(waiter.pollUnsafe())
    yield* pass(1500)
    assert.isAbove(yield* snapshotIndexOf(cluster, away!), 0)
    assert.isDefined(waiter.pollUnsafe())
    assert.strictEqual((yield* Fiber.join(waiter))._tag, "OutcomeUnknown")
  })
})

describe("A client that requests a snapshot", () => {
  clusterTest("takeSnapshot covers the applied state, and returns the same file if nothing changed", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    yield* during(cluster.at(leader).locks.acquire("kept", wanted))
    const { node } = cluster.at(leader)
    const stored = yield* during(node.takeSnapshot)
    const { lastApplied } = yield* node.status
    assert.strictEqual(stored.snapshot.index, lastApplied)
    assert.strictEqual((yield* during(node.takeSnapshot)).checksum, stored.checksum)
  })
})
