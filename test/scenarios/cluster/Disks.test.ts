/**
 * Tests a node with a faulty disk: it acknowledges only durable data, waits for space, stops on a failure, and is
 * rejected after its disk is replaced.
 */
import { assert, describe } from "@effect/vitest"
import { Cause, Effect, Exit, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"

describe("A full disk", () => {
  clusterTest("a leader with a full disk resigns, and keeps serving through the new leader", function*() {
    const cluster = yield* makeCluster(3)
    const first = yield* cluster.elect
    cluster.disk(first).trouble("full")
    const { token } = yield* during(cluster.at(first).locks.acquire("door", wanted))
    yield* pass(700)
    assert.include(cluster.others(first), yield* cluster.leader)
    assert.isNotNull((yield* cluster.at(first).node.status).stalled)
    assert.isAbove((yield* during(cluster.at(first).locks.acquire("gate", wanted))).token, token)
  })

  clusterTest("a cluster whose disks are all full grants nothing, and resumes once they have space", function*() {
    const cluster = yield* makeCluster(3)
    const first = yield* cluster.elect
    for (const id of cluster.ids) cluster.disk(id).trouble("full")
    const error = yield* during(Effect.flip(cluster.at(first).locks.acquire("door", wanted)))
    assert.strictEqual(error._tag, "OutcomeUnknown")
    assert.isNull(yield* cluster.leader)
    for (const id of cluster.ids) cluster.disk(id).trouble(null)
    yield* during(cluster.at(yield* cluster.elect).locks.acquire("gate", wanted))
  })

  clusterTest("a follower with a full disk does not block the cluster, and catches up once it has space", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [full] = cluster.others(leader)
    cluster.disk(full!).trouble("full")
    for (const name of ["a", "b", "c"]) yield* during(cluster.at(leader).locks.acquire(name, wanted))
    yield* TestClock.adjust(3000)
    yield* TestClock.adjust(3000)
    const { diagnoses } = yield* cluster.at(leader).node.status
    assert.deepStrictEqual(diagnoses.map(({ message }) => message), [`${full}: the disk is full`])
    cluster.disk(full!).trouble(null)
    yield* TestClock.adjust(3000)
    const [one, other] = [yield* cluster.at(leader).node.status, yield* cluster.at(full!).node.status]
    assert.isNull(other.stalled)
    assert.strictEqual(other.leaderId, leader)
    assert.isAtLeast(other.lastLogIndex, one.commitIndex)
    assert.deepStrictEqual(
      cluster.disk(full!).stored().entries.map(({ index }) => index),
      Array.from({ length: other.lastLogIndex }, (_, at) => at + 1)
    )
  })
})

describe("A hung disk", () => {
  clusterTest("a leader with a hung disk serves briefly, and is then replaced by another node", function*() {
    const cluster = yield* makeCluster(3)
    const first = yield* cluster.elect
    cluster.disk(first).trouble("hangs")
    const { token } = yield* during(cluster.at(first).locks.acquire("door", wanted))
    assert.isAbove(token, 0)
    yield* TestClock.adjust(10_000)
    const second = yield* cluster.leader
    assert.notStrictEqual(second, first)
    const later = yield* during(cluster.at(second!).locks.acquire("gate", wanted))
    assert.isAbove(later.token, token)
  })

  clusterTest("a follower with a hung disk keeps serving writes and linearizable reads", function*() {
    const cluster = yield* makeCluster(3)
    const [hung] = cluster.others(yield* cluster.elect)
    const { locks } = cluster.at(hung!)
    cluster.disk(hung!).trouble("hangs")
    // More entries than the leader sends without an acknowledgment.
    for (let count = 0; count < 300; count++) yield* during(locks.acquire(`door ${count}`, wanted))
    assert.lengthOf((yield* during(locks.get("door 299", "linearizable"))).holders, 1)
  })

  clusterTest("a cluster keeps its leader while all disks hang, and commits when they recover", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const { locks, node } = cluster.at(leader)
    yield* during(locks.acquire("door", { ...wanted, ttlMs: 60_000 }))
    const { commitIndex, term } = yield* node.status
    for (const id of cluster.ids) cluster.disk(id).syncTakes(20_000)
    yield* TestClock.adjust(19_000)
    assert.include(yield* node.status, { role: "Leader", term, commitIndex })
    for (const id of cluster.ids) cluster.disk(id).trouble(null)
    yield* during(locks.acquire("gate", wanted))
    assert.strictEqual((yield* node.status).term, term)
  })
})

describe("A snapshot that is ahead of its node's log", () => {
  clusterTest("a leader whose snapshot is ahead of its unsynced log recovers after a crash", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    yield* TestClock.adjust(1000)
    const disk = cluster.disk(leader)
    disk.trouble("hangs")
    yield* during(cluster.at(leader).locks.acquire("door", wanted))
    const { snapshot } = yield* during(cluster.at(leader).node.takeSnapshot)
    assert.isAbove(snapshot.index, disk.stored().entries.length)
    yield* TestClock.adjust(400)
    yield* cluster.crash(leader)
    disk.trouble(null)
    yield* cluster.start(leader)
    yield* during(cluster.at(leader).locks.acquire("gate", wanted))
    assert.strictEqual(disk.stored().start.index, snapshot.index)
  })
})

describe("A slow disk", () => {
  for (const slow of ["both survivors", "one survivor"] as const) {
    clusterTest(`after the leader crashes, a cluster elects another although ${slow} sync in 2 s`, function*() {
      const cluster = yield* makeCluster(3)
      const first = yield* cluster.elect
      const survivors = cluster.others(first)
      for (const id of survivors.slice(slow === "one survivor" ? 1 : 0)) cluster.disk(id).syncTakes(2_000)
      yield* cluster.crash(first)
      yield* TestClock.adjust(10_000)
      const second = yield* cluster.leader
      assert.include(survivors, second)
      const { term } = yield* cluster.at(second!).node.status
      yield* during(cluster.at(second!).locks.acquire("door", { ...wanted, ttlMs: 60_000 }))
      yield* TestClock.adjust(10_000)
      assert.include(yield* cluster.at(second!).node.status, { role: "Leader", term })
    })
  }

  clusterTest(
    "a new leader with a slow disk commits its first entry even if the quorum needs that disk",
    function*() {
      const cluster = yield* makeCluster(3)
      const first = yield* cluster.elect
      for (const id of cluster.others(first)) cluster.disk(id).trouble("slow")
      yield* cluster.crash(first)
      const second = yield* cluster.elect
      yield* TestClock.adjust(1000)
      const { commitIndex, lastLogIndex } = yield* cluster.at(second).node.status
      assert.strictEqual(commitIndex, lastLogIndex)
    }
  )
})

describe("A failed disk", () => {
  clusterTest("a failed disk sync stops the leader even if the sync ran in the background", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    cluster.disk(leader).trouble("io")
    const join = yield* Effect.forkChild(Effect.exit(cluster.at(leader).node.join))
    yield* Effect.forkChild(Effect.exit(cluster.at(leader).locks.acquire("door", wanted)))
    const exit = yield* during(Fiber.join(join))
    assert.isTrue(Exit.isFailure(exit))
    if (Exit.isFailure(exit)) assert.include(Cause.pretty(exit.cause), "is in trouble")
  })

  clusterTest("a disk failure stops a follower, and `join` reports the cause", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [broken] = cluster.others(leader)
    cluster.disk(broken!).trouble("io")
    yield* during(cluster.at(leader).locks.acquire("door", wanted))
    const exit = yield* during(Effect.exit(cluster.at(broken!).node.join))
    assert.isTrue(Exit.isFailure(exit))
    if (Exit.isFailure(exit)) assert.include(Cause.pretty(exit.cause), "is in trouble")
  })
})

describe("A replaced disk", () => {
  clusterTest("a node with a replaced disk is rejected, and stops with an error that names it", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [wiped] = cluster.others(leader)
    yield* during(cluster.at(leader).locks.acquire("door", wanted))
    yield* TestClock.adjust(500)
    yield* cluster.crash(wiped!)
    cluster.disk(wiped!).wipe()
    yield* cluster.start(wiped!)
    const exit = yield* during(Effect.exit(cluster.at(wiped!).node.join))
    assert.isTrue(Exit.isFailure(exit))
    if (Exit.isFailure(exit)) assert.include(Cause.pretty(exit.cause), `disk replaced: ${wiped}`)
    assert.strictEqual((yield* cluster.at(leader).node.status).role, "Leader")
  })

  clusterTest("a node with a replaced disk does not count toward electing a leader", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [wiped, other] = cluster.others(leader)
    yield* during(cluster.at(leader).locks.acquire("door", wanted))
    yield* TestClock.adjust(500)
    yield* cluster.crash(leader)
    yield* cluster.crash(wiped!)
    cluster.disk(wiped!).wipe()
    yield* cluster.start(wiped!)
    yield* TestClock.adjust(5000)
    assert.isNull((yield* cluster.at(other!).node.status).leaderId)
    assert.isNull(yield* cluster.leader)
  })
})
