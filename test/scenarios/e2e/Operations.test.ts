/**
 * Operations on a running cluster of real processes: adding, removing, replacing and stopping nodes, leadership
 * transfer and log compaction. Locks stay held throughout.
 */
import { assert, layer } from "@effect/vitest"
import { Context, Effect, Fiber, Layer } from "effect"
import { acquire, openSession, release, show, tokensOf } from "../../support/Locks.ts"
import { longTimeouts, makeNodes, settled } from "../../support/TestCluster.ts"
import { make, type TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"

/** Three running nodes, and a non-member that is configured with their addresses and its own. */
const threeAndOne = Effect.fnUntraced(function*(flags: ReadonlyArray<string>) {
  const nodes = yield* makeNodes(4, flags)
  const [first, second, third, fourth] = nodes
  if (!first || !second || !third || !fourth) throw new Error("expected four nodes")
  const peers = fourth.peers.split(",").slice(0, 3).join(",")
  const members = yield* Effect.forEach([first, second, third], (node) => make({ ...node, peers }))
  yield* Effect.forEach(members, ({ start }) => start, { concurrency: "unbounded", discard: true })
  const joiner = yield* make({ ...fourth, peers, flags: ["--join", ...flags] })
  return { members, joiner }
})

/** A cluster that the tests share and modify in sequence. */
class Fixture extends Context.Service<Fixture, {
  /** The current members. */
  members: ReadonlyArray<TestNode>
  readonly joiner: TestNode
}>()("test/scenarios/e2e/Ground") {
  static readonly layer = Layer.effect(Fixture, Effect.suspend(() => threeAndOne([...longTimeouts, ...shortLog])))
}

const isVoter = (observer: TestNode, { nodeId }: TestNode) =>
  Effect.map(
    observer.status,
    ({ members }) => members.some((member) => member.nodeId === nodeId && member.voter) ? true : null
  )

const isGone = (observer: TestNode, { nodeId }: TestNode) =>
  Effect.map(observer.status, ({ members }) => members.every((member) => member.nodeId !== nodeId) ? true : null)

/** A node that is down for a while needs a snapshot. */
const shortLog = ["--snapshot-entries=50", "--snapshot-retained-entries=10"]

/** What a node logs when it loses contact with its leader. */
const preVoteMessage = "starting a pre-vote"

/** Appends at least this many entries to the log. */
const work = Effect.fnUntraced(function*(node: TestNode, cycles: number) {
  const session = yield* openSession(node, 60_000)
  for (let cycle = 0; cycle < cycles; cycle++) {
    const { body } = yield* acquire(node, "worked on", { session })
    yield* release(node, "worked on", { session, token: body["token"] })
  }
})

layer(Fixture.layer, { excludeTestServices: true, timeout: 90_000 })("A running cluster", (it) => {
  it.effect("the leader transfers leadership to the named node, and the cluster keeps accepting writes", () =>
    Effect.gen(function*() {
      const { members } = yield* Fixture
      const { followers: [target], leader, term } = yield* settled(members)
      assert.isDefined(target)
      const moved = yield* leader.request("POST", "/cluster/leader/transfer", { to: target.nodeId })
      assert.strictEqual(moved.status, 200, JSON.stringify(moved.body))
      assert.deepStrictEqual(moved.body, { leaderId: target.nodeId, term: term + 1 })
      assert.strictEqual((yield* acquire(leader, "after", { ttlMs: 1_000 })).status, 200)
      assert.strictEqual((yield* settled(members)).leader.nodeId, target.nodeId)
    }))

  it.effect("a leader that is stopped transfers leadership without waiting for an election timeout", () =>
    Effect.gen(function*() {
      const { members } = yield* Fixture
      const { followers, leader } = yield* settled(members)
      const [follower] = followers
      assert.isDefined(follower)
      const held = yield* acquire(follower, "handed over", { ttlMs: 60_000 })
      const elections = Effect.sync(() => followers.map((node) => node.said().split(preVoteMessage).length))
      const before = yield* elections
      assert.isAbove(Math.max(...before), 1, "the first election logged a pre-vote")
      const stopping = yield* Effect.forkChild(leader.kill("SIGTERM"))
      const next = yield* acquire(follower, "next", { ttlMs: 60_000 })
      yield* Fiber.join(stopping)
      assert.strictEqual(next.status, 200)
      assert.isAbove(Number(next.body["token"]), Number(held.body["token"]))
      // No follower had to time out first.
      assert.deepStrictEqual(yield* elections, before)
      const { leader: now } = yield* settled(followers)
      assert.deepStrictEqual(tokensOf(yield* show(now, "handed over")), [held.body["token"]])
      yield* leader.start
    }))

  it.effect("an empty node started with --join becomes a voter, and a removed node stops", () =>
    Effect.gen(function*() {
      const fixture = yield* Fixture
      const { joiner, members } = fixture
      const { followers: [follower], leader } = yield* settled(members)
      assert.isDefined(follower)
      const held = yield* acquire(leader, "kept", { ttlMs: 60_000 })
      yield* joiner.start
      yield* until("the new node is a voter", isVoter(follower, joiner))
      yield* settled([...members, joiner])
      assert.deepStrictEqual(tokensOf(yield* show(joiner, "kept")), [held.body["token"]])
      const removed = yield* joiner.request("DELETE", `/cluster/members/${follower.nodeId}`)
      assert.strictEqual(removed.status, 200, JSON.stringify(removed.body))
      yield* until("the node is no longer a member", isGone(leader, follower))
      yield* until("the removed node has stopped", Effect.sync(() => follower.isRunning() ? null : true))
      fixture.members = [...members.filter((node) => node !== follower), joiner]
      yield* settled(fixture.members)
      assert.strictEqual((yield* acquire(joiner, "another", { ttlMs: 1_000 })).status, 200)
    }))

  it.effect("the leader sends a snapshot to a node that needs compacted entries", () =>
    Effect.gen(function*() {
      const { members } = yield* Fixture
      const { followers: [away], leader } = yield* settled(members)
      assert.isDefined(away)
      const held = yield* acquire(leader, "kept by a snapshot", { ttlMs: 600_000 })
      yield* away.kill("SIGKILL")
      yield* work(leader, 100)
      yield* away.start
      const { commitIndex } = yield* leader.status
      yield* until(
        "the node has caught up",
        Effect.map(away.status, ({ lastApplied }) => lastApplied >= commitIndex ? true : null)
      )
      assert.include(away.said(), "fetching a snapshot from")
      assert.deepStrictEqual(tokensOf(yield* show(away, "kept by a snapshot")), [held.body["token"]])
      yield* Effect.forEach(members, (node) => node.kill("SIGKILL"), { discard: true })
      yield* Effect.forEach(members, ({ start }) => start, { concurrency: "unbounded", discard: true })
      const { leader: next } = yield* settled(members)
      assert.deepStrictEqual(tokensOf(yield* show(next, "kept by a snapshot")), [held.body["token"]])
    }))

  it.effect("the cluster keeps serving after its leader is removed", () =>
    Effect.gen(function*() {
      const { followers, leader } = yield* settled((yield* Fixture).members)
      const held = yield* acquire(leader, "led", { ttlMs: 60_000 })
      const removed = yield* leader.request("DELETE", `/cluster/members/${leader.nodeId}`)
      assert.strictEqual(removed.status, 200, JSON.stringify(removed.body))
      const { leader: next } = yield* settled(followers)
      assert.deepStrictEqual(tokensOf(yield* show(next, "led")), [held.body["token"]])
      yield* until("the removed node has stopped", Effect.sync(() => leader.isRunning() ? null : true))
    }))
})
