/**
 * Tests leader placement, the diagnosis and readiness on whole nodes with slow disks, processes and links.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { makeLogs } from "../../transport/Logs.ts"
import { clusterTest, during, makeCluster, type Settings, wanted } from "./Cluster.ts"

const seconds = (count: number) => Effect.replicateEffect(TestClock.adjust(50), count * 20, { discard: true })

/** Three nodes with one session, so that the leader keeps writing to advance the clock. */
const setUp = Effect.fnUntraced(function*(settings: Settings = {}) {
  const lags = new Map<NodeId, number>()
  const cluster = yield* makeCluster(3, undefined, { ...settings, lagMillis: (id) => lags.get(id) ?? 0 })
  const leader = yield* cluster.elect
  yield* during(cluster.at(leader).locks.acquire("held", { ...wanted, ttlMs: 3_600_000 }))
  const statusOf = (id: NodeId) => cluster.at(id).node.status
  yield* seconds(4)
  return {
    cluster,
    lags,
    leader,
    followers: cluster.others(leader) as [NodeId, NodeId],
    statusOf,
    term: Effect.map(Effect.forEach(cluster.ids, statusOf), (all) => Math.max(...all.map(({ term }) => term))),
    diagnosesAt: (id: NodeId) => Effect.map(statusOf(id), ({ diagnoses }) => diagnoses.map(({ message }) => message)),
    delayLinks: (id: NodeId, millis: number) =>
      Effect.forEach(cluster.others(id), (other) => cluster.network.delay(id, other, millis))
  }
})

describe.each([0, 250, 500, 750])("a leader whose syncs have taken 1.8 s for %d ms", (millis) => {
  const slowLeader = Effect.tap(setUp(), ({ cluster, leader }) => {
    cluster.disk(leader).syncTakes(1_800)
    return seconds(millis / 1_000)
  })

  clusterTest("the leader keeps its term if a follower freezes", function*() {
    const { cluster, followers: [frozen], leader, statusOf } = yield* slowLeader
    const { term } = yield* statusOf(leader)
    yield* cluster.network.isolate(frozen, { silent: true })
    yield* seconds(8)
    assert.deepInclude(yield* statusOf(leader), { role: "Leader", term })
  })

  clusterTest("the leader is replaced within 2 s if only its own link to a follower fails", function*() {
    const { cluster, followers, leader } = yield* slowLeader
    yield* cluster.network.partition(leader, followers[0], { silent: true })
    yield* seconds(2)
    assert.include(followers, yield* cluster.leader)
  })
})

describe("a leader that was elected without a link to one follower", () => {
  const electedWithoutLink = Effect.fnUntraced(function*(farSyncMillis: number) {
    const { cluster, followers: [leader, far], leader: near, statusOf } = yield* setUp()
    cluster.disk(far).syncTakes(farSyncMillis)
    yield* seconds(4 * farSyncMillis / 1_000)
    yield* cluster.network.partition(leader, far)
    yield* seconds(1)
    yield* during(cluster.at(near).node.administer({ _tag: "Transfer", to: leader }))
    yield* seconds(1)
    assert.strictEqual(yield* cluster.leader, leader)
    return { cluster, leader, near, statusOf }
  })

  clusterTest("the leader resigns within 2 s if its disk hangs, and logs the reason", function*() {
    const logs = makeLogs()
    yield* logs.keep(Effect.gen(function*() {
      const { cluster, leader, near } = yield* electedWithoutLink(0)
      cluster.disk(leader).syncTakes(60_000)
      yield* seconds(2)
      assert.strictEqual(yield* cluster.leader, near)
      const warnings = logs.lines.filter(({ level, message }) =>
        level === "WARN" && message.startsWith("stepping down")
      )
      assert.lengthOf(warnings, 1)
      assert.include(warnings[0]!.message, `in favor of ${near}: this node cannot commit`)
    }))
  })

  clusterTest("the leader remains if its disk is slow, but the unreachable follower's disk is as slow", function*() {
    const { cluster, leader, statusOf } = yield* electedWithoutLink(1_500)
    const { term } = yield* statusOf(leader)
    cluster.disk(leader).syncTakes(1_500)
    yield* seconds(8)
    assert.deepInclude(yield* statusOf(leader), { role: "Leader", term })
  })
})

describe("leader placement", () => {
  clusterTest(
    "a leader with syncs of 200 ms yields once, and every node names its disk until it recovers",
    function*() {
      const { cluster, diagnosesAt, leader, statusOf, term } = yield* setUp()
      const before = yield* term
      cluster.disk(leader).syncTakes(200)
      yield* seconds(2)
      assert.strictEqual(yield* cluster.leader, leader)
      yield* seconds(8)
      assert.notStrictEqual(yield* cluster.leader, leader)
      for (const id of cluster.ids) assert.match((yield* diagnosesAt(id)).join(), RegExp(`^${leader}: disk syncs take`))
      assert.isNull((yield* statusOf(leader)).tooSlow)
      cluster.disk(leader).trouble(null)
      yield* seconds(15)
      assert.deepStrictEqual(yield* diagnosesAt(leader), [])
      assert.strictEqual(yield* term, before + 1)
    }
  )

  clusterTest("a transfer without a target avoids a follower whose timers run 80 ms late", function*() {
    const { cluster, followers: [sick, healthy], lags, leader } = yield* setUp()
    lags.set(sick, 80)
    yield* seconds(8)
    yield* during(cluster.at(leader).node.administer({ _tag: "Transfer", to: null }))
    assert.strictEqual(yield* cluster.elect, healthy)
  })

  clusterTest("a leader whose timers run 80 ms late yields, and its process is named", function*() {
    const { cluster, lags, diagnosesAt, followers, leader } = yield* setUp()
    lags.set(leader, 80)
    yield* seconds(10)
    assert.notStrictEqual(yield* cluster.leader, leader)
    assert.deepStrictEqual(yield* diagnosesAt(followers[0]), [
      `${leader}: the process is starved of CPU, and its event loop lags by 80 ms`
    ])
  })

  clusterTest("a leader yields over links whose round trip exceeds the election timeout", function*() {
    const { cluster, delayLinks, diagnosesAt, followers, leader, statusOf, term } = yield* setUp()
    const before = yield* term
    // A sudden delay of 300 ms would cause an ordinary election.
    for (const millis of [100, 200, 300]) yield* Effect.andThen(delayLinks(leader, millis), seconds(1))
    yield* seconds(11)
    assert.notStrictEqual(yield* cluster.leader, leader)
    assert.strictEqual(yield* term, before + 1)
    assert.deepStrictEqual(yield* diagnosesAt(followers[0]), [`${leader}: round trips to its peers take 600 ms`])
    yield* seconds(3)
    assert.include((yield* statusOf(leader)).tooSlow, "round trips to its peers take 600 ms")
  })

  clusterTest("a distant leader yields, but not after a requested transfer, unless it becomes sick", function*() {
    const { cluster, delayLinks, leader: far } = yield* setUp()
    yield* delayLinks(far, 30)
    yield* seconds(22)
    assert.notStrictEqual(yield* cluster.leader, far)
    yield* during(cluster.at(far).node.administer({ _tag: "Transfer", to: far }))
    yield* seconds(70)
    assert.strictEqual(yield* cluster.leader, far)
    cluster.disk(far).syncTakes(200)
    yield* seconds(10)
    assert.notStrictEqual(yield* cluster.leader, far)
  })

  clusterTest("if the fault follows the leadership, the pauses between transfers grow", function*() {
    const { cluster, lags, term } = yield* setUp()
    const before = yield* term
    for (let second = 0; second < 80; second++) {
      const leader = yield* cluster.leader
      for (const id of cluster.ids) lags.set(id, id === leader ? 50 : 0)
      yield* seconds(1)
    }
    assert.oneOf((yield* term) - before, [4, 5])
  })

  clusterTest("with placement off, a slow leader is named but stays", function*() {
    const { cluster, lags, diagnosesAt, leader } = yield* setUp({ leaderPlacement: "off" })
    lags.set(leader, 80)
    yield* seconds(15)
    assert.strictEqual(yield* cluster.leader, leader)
    assert.lengthOf(yield* diagnosesAt(leader), 1)
  })

  clusterTest("a sick follower lets the other follower campaign first, and votes for it", function*() {
    const { cluster, followers: [first, second], leader } = yield* setUp()
    cluster.disk(first).syncTakes(120)
    yield* seconds(8)
    yield* cluster.crash(leader)
    assert.strictEqual(yield* cluster.elect, second)
  })
})

describe("slow disks", () => {
  for (const [name, millis] of [["take 2 s", 2_000], ["hang", Infinity]] as const) {
    for (const role of ["leader", "follower"]) {
      clusterTest(`if the syncs of a ${role} ${name}, grants continue and the node turns clients away`, function*() {
        const { cluster, followers: [follower, healthy], leader, statusOf, term } = yield* setUp()
        const [slow, before] = [role === "leader" ? leader : follower, yield* term]
        cluster.disk(slow).syncTakes(millis)
        for (let grant = 0; grant < 40; grant++) {
          yield* during(cluster.at(healthy).locks.acquire(`lock-${grant}`, wanted), 100)
          yield* seconds(0.25)
        }
        assert.notStrictEqual(yield* cluster.leader, slow)
        assert.strictEqual(yield* term, role === "leader" ? before + 1 : before)
        assert.match((yield* statusOf(slow)).tooSlow ?? "", RegExp(`use another node. ${slow}: .*disk sync`))
        for (const id of cluster.others(slow)) assert.isNull((yield* statusOf(id)).tooSlow)
      })
    }
  }

  clusterTest("if all nodes share slow storage, the leader stays and no node turns clients away", function*() {
    const { cluster, diagnosesAt, leader, statusOf, term } = yield* setUp()
    const before = yield* term
    for (const id of cluster.ids) cluster.disk(id).syncTakes(2_000)
    for (let second = 0; second < 20; second++) {
      yield* seconds(1)
      for (const id of cluster.ids) assert.isNull((yield* statusOf(id)).tooSlow)
    }
    assert.strictEqual(yield* term, before)
    assert.lengthOf(yield* diagnosesAt(leader), 3)
  })
})

describe("the diagnosis", () => {
  clusterTest("every node names the missing link between the leader and a follower", function*() {
    const { cluster, diagnosesAt, followers: [cutOff], leader, statusOf } = yield* setUp()
    yield* cluster.network.partition(leader, cutOff, { silent: true })
    yield* seconds(8)
    const message = `${cutOff}: no link to the leader, ${leader}`
    for (const id of cluster.ids) assert.deepStrictEqual(yield* diagnosesAt(id), [message])
    assert.include((yield* statusOf(cutOff)).waitsFor, `no link to ${leader}`)
  })

  clusterTest("a crash and a restart cause no diagnosis", function*() {
    const { cluster, diagnosesAt, followers, leader } = yield* setUp()
    yield* cluster.crash(leader)
    for (let second = 0; second < 16; second++) {
      if (second === 8) yield* cluster.start(leader)
      yield* seconds(1)
      for (const id of followers) assert.deepStrictEqual(yield* diagnosesAt(id), [])
    }
  })
})
