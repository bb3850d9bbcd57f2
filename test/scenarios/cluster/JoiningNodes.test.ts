/**
 * Tests joining nodes: the effect of their failure, and members that have not learned of them yet.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import type { Entry } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { type Cluster, clusterTest, during, makeCluster, pass, votersOn, wanted } from "./Cluster.ts"

describe("A joining node that knows only one follower", () => {
  clusterTest("a joining node that knows only a follower is admitted through that follower", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [follower] = cluster.others(leader)
    const joined = yield* cluster.join("node4", [follower!])
    yield* TestClock.adjust(3_000)
    assert.include(yield* votersOn(cluster, leader), "node4")
    assert.strictEqual((yield* cluster.at(joined).node.status).leaderId, leader)
  })

  clusterTest("a joining node is admitted even if a leader is elected only later", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [follower, other] = cluster.others(leader)
    yield* cluster.crash(leader)
    yield* cluster.crash(other!)
    const joined = yield* cluster.join("node4", [follower!])
    yield* TestClock.adjust(3_000)
    yield* cluster.start(leader)
    yield* cluster.start(other!)
    yield* TestClock.adjust(5_000)
    assert.include(yield* votersOn(cluster, (yield* cluster.leader)!), joined)
  })
})

describe("A node that joins a leader without a quorum and then restarts", () => {
  clusterTest("a joining node whose first admission was never committed is admitted by the next leader", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const others = cluster.others(leader)
    const newcomer = NodeId.make("node4")
    const apart = others.flatMap((other) => [[leader, other], [newcomer, other]] as const)
    for (const [one, other] of apart) yield* cluster.network.partition(one, other)
    yield* cluster.join(newcomer)
    yield* pass(100)
    assert.include(cluster.disk(newcomer).stored().entries.flatMap(namesIn), newcomer)
    for (const id of [newcomer, leader]) yield* cluster.crash(id)
    for (const [one, other] of apart) yield* cluster.network.repair(one, other)
    yield* pass(2_000)
    yield* cluster.start(leader)
    yield* cluster.join(newcomer)
    yield* pass(3_000)
    assert.include(yield* votersOn(cluster, (yield* cluster.leader)!), newcomer)
  })
})

const namesIn = ({ payload }: Entry): ReadonlyArray<NodeId> =>
  payload._tag === "Config" ? payload.membership.members.map(({ nodeId }) => nodeId) : []

describe("Nodes that join and then crash", () => {
  clusterTest("nodes that join and then crash never cost three healthy nodes their quorum", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    for (const name of ["node4", "node5", "node6"]) {
      const joined = yield* cluster.join(name)
      yield* pass(2_000)
      yield* cluster.crash(joined)
      yield* pass(1_000)
    }
    assert.deepStrictEqual(yield* votersOn(cluster, leader), ["node1", "node2", "node3", "node4", "node5"])
    yield* during(cluster.at(leader).locks.acquire("door", wanted))
  })

  clusterTest("a single-node cluster grows to two and then three voters as nodes join", function*() {
    const cluster = yield* makeCluster(1)
    const leader = yield* cluster.elect
    for (const name of ["node2", "node3"]) {
      yield* cluster.join(name)
      yield* TestClock.adjust(2_000)
    }
    assert.deepStrictEqual(yield* votersOn(cluster, leader), ["node1", "node2", "node3"])
  })
})

describe("A node that was added and removed before it learned of either", () => {
  clusterTest("a node that missed its own addition and removal is rejected by a restarted leader", function*() {
    const snapshots = { entries: 16, bytesMin: 1, retainedEntries: 16 }
    const cluster = yield* makeCluster(1, () => ourVersions, { snapshots })
    const leader = yield* cluster.elect
    const acquire = (names: ReadonlyArray<string>) =>
      during(Effect.forEach(names, (name) => cluster.at(leader).locks.acquire(name, wanted)))
    yield* acquire(twenty("before"))
    yield* cluster.network.delay(leader, NodeId.make("node2"), 20)
    const joined = yield* cluster.join("node2")
    yield* waitFor(cluster, leader, ["node1", "node2"])
    yield* cluster.network.hold(leader, joined)
    yield* acquire(twenty("after"))
    const change = { _tag: "Change", change: { _tag: "Remove", nodeId: joined } } as const
    assert.strictEqual((yield* during(cluster.at(leader).node.administer(change)))._tag, "Done")
    const { lastLogIndex, snapshotIndex } = yield* cluster.at(leader).node.status
    assert.isAbove(lastLogIndex, snapshotIndex)
    yield* cluster.crash(leader)
    yield* cluster.network.repair(leader, joined)
    yield* cluster.start(leader)
    const end = yield* Effect.forkChild(Effect.exit(cluster.at(joined).node.join))
    yield* TestClock.adjust(5_000)
    assert.include(String(JSON.stringify(end.pollUnsafe())), "was removed from its cluster")
  })
})

const twenty = (word: string) => Array.from({ length: 20 }, (_, at) => `${word}-${at}`)

/** Advances the clock one millisecond at a time until the node lists exactly `members`. */
const waitFor = Effect.fnUntraced(function*(cluster: Cluster, id: NodeId, members: ReadonlyArray<string>) {
  for (let millis = 0; millis < 2000; millis++) {
    const known = (yield* cluster.at(id).node.status).members.map(({ nodeId }) => String(nodeId))
    if (known.join() === members.join()) return
    yield* TestClock.adjust(1)
  }
  assert.fail(`the members are never ${members.join()}`)
})

describe("A follower that was down while its leader rejoined with a new disk", () => {
  clusterTest("a follower that was down catches up from a leader that rejoined with a new disk", function*() {
    const cluster = yield* makeCluster(5)
    const leader = yield* cluster.elect
    const [away, replaced] = cluster.others(leader)
    yield* cluster.crash(away!)
    yield* cluster.crash(replaced!)
    cluster.disk(replaced!).wipe()
    yield* cluster.join(replaced!)
    yield* pass(3_000)
    const transfer = { _tag: "Transfer", to: replaced! } as const
    assert.strictEqual((yield* during(cluster.at(leader).node.administer(transfer)))._tag, "Done")
    const held = yield* during(cluster.at(replaced!).locks.acquire("kept", { ...wanted, ttlMs: 60_000 }))
    yield* cluster.start(away!)
    yield* pass(3_000)
    assert.strictEqual((yield* cluster.at(away!).node.status).leaderId, replaced)
    const { holders } = yield* during(cluster.at(away!).locks.get("kept", "linearizable"))
    assert.deepStrictEqual(holders.map(({ token }) => token), [held.token])
  })
})
