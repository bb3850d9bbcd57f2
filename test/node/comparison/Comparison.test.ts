/**
 * Tests whose hashes count in a comparison, and to whom a node sends its state.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Queue } from "effect"
import { TestClock } from "effect/testing"
import { version } from "../../../src/config/ReleaseVersion.ts"
import { LogIndex } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { Hello } from "../../../src/transport/Transport.ts"
import { connected, leader, play, snapshotOf, storeOf } from "../../raft/support/build.ts"
import { connect, makeReplica } from "../support/replica.ts"

/** The leader n1 of three voters and a learner has hashed its state. n2 has sent another hash. */
const setUp = Effect.fnUntraced(function*(peer: string, hello: Partial<Hello>) {
  const state = leader({ learners: 1, log: [1] })
  const applied = snapshotOf(state.log.lastIndex, state.term)
  const { replica, takePosted } = yield* makeReplica(state, { applied })
  connect(replica.peers, "n2", { version, storeId: storeOf("n2") }, 6)
  connect(replica.peers, peer, { version, storeId: storeOf(peer), ...hello }, 6)
  yield* replica.comparison.start()
  const recipients = takePosted().map(([to]) => to)
  yield* TestClock.adjust(100)
  const event = yield* Queue.take(replica.inbox)
  assert(event._tag === "StateHashed")
  const other = { ...event.message, hash: "other" }
  assert.isNull(replica.comparison.hashed(event.message))
  assert.isNull(replica.comparison.receiveHash(NodeId.make("n2"), other))
  return { comparison: replica.comparison, other, recipients }
})

describe("Comparison", () => {
  it.effect.each([
    { sender: "a voter", peer: "n3", hello: {}, counts: true },
    { sender: "a voter of another release", peer: "n3", hello: { version: "9.9.9" }, counts: false },
    { sender: "a voter with another data directory", peer: "n3", hello: { storeId: storeOf("new") }, counts: false },
    { sender: "a learner", peer: "n4", hello: {}, counts: false },
    { sender: "a non-member", peer: "n5", hello: {}, counts: false }
  ])("the hash of $sender counts toward a majority: $counts", ({ counts, hello, peer }) =>
    Effect.gen(function*() {
      const { comparison, other } = yield* setUp(peer, hello)
      assert.strictEqual(comparison.receiveHash(NodeId.make(peer), other) !== null, counts)
    }))

  it.effect("a hash of an earlier round at the same index does not count", () =>
    Effect.gen(function*() {
      const { comparison, other } = yield* setUp("n3", {})
      assert.isNull(comparison.receiveHash(NodeId.make("n3"), { ...other, round: "earlier" }))
      assert.isNotNull(comparison.receiveHash(NodeId.make("n3"), other))
    }))

  it.effect("a mismatch is not reported while a hash is outstanding, until the next round starts", () =>
    Effect.gen(function*() {
      const { comparison } = yield* setUp("n3", {})
      assert.isEmpty(comparison.diagnoses)
      yield* comparison.start()
      assert.include(comparison.diagnoses[0]?.message, "differs from that of n2")
    }))

  it.effect("the leader does not ask a node of another release for its hash", () =>
    Effect.gen(function*() {
      const { recipients } = yield* setUp("n3", { version: "9.9.9" })
      assert.deepStrictEqual<unknown>(recipients, ["n2"])
    }))
})

describe("SnapshotSender.offerRepair", () => {
  it.effect.each([
    { condition: "a member asks", peer: "n2", isDiverged: false, offers: 1 },
    { condition: "a non-member asks", peer: "n5", isDiverged: false, offers: 0 },
    { condition: "this node has diverged too", peer: "n2", isDiverged: true, offers: 0 }
  ])(
    "makes $offers offers if $condition, and keeps none after a silence",
    ({ isDiverged, offers, peer }) =>
      Effect.gen(function*() {
        const state = { ...play(leader({ log: [1] }), connected(peer)).state, isDiverged }
        const stored = { snapshot: snapshotOf(1, 1), bytes: 1, checksum: "" }
        const { replica, sent } = yield* makeReplica(state, {
          applied: stored.snapshot,
          snapshotStore: { latest: () => stored }
        })
        yield* replica.snapshotSender.offerRepair(NodeId.make(peer), LogIndex.make(1))
        yield* TestClock.adjust(1_999)
        assert.strictEqual(replica.snapshotSender.hasOffers, offers > 0)
        yield* TestClock.adjust(1)
        assert.isFalse(replica.snapshotSender.hasOffers)
        assert.lengthOf(sent, offers)
      })
  )
})
