/**
 * Tests a leader that offers a snapshot: the offer can be lost, and the turn must never block on its own inbox.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Queue } from "effect"
import { TestClock } from "effect/testing"
import { LogIndex, Term } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import * as Progress from "../../../src/raft/Progress.ts"
import type { PeerMessage } from "../../../src/transport/PeerMessage.ts"
import { appendEntries, leader, node, snapshotOf } from "../../raft/support/build.ts"
import { inboxCapacity, makeReplica } from "../support/replica.ts"

const follower = NodeId.make("n2")
const snapshot = snapshotOf(10, 1)
const checksum = "c".repeat(64)

/** A leader whose latest snapshot is `latest`. */
const makeLeader = Effect.fnUntraced(function*(latest: typeof snapshot, state = leader()) {
  const { replica: { inbox, snapshotSender: sender }, sent, takePosted } = yield* makeReplica(state, {
    snapshotStore: {
      latest: () => ({ snapshot: latest, bytes: 1000, checksum }),
      read: (_, offset, length) => Effect.succeed(new Uint8Array(length).fill(offset))
    }
  })
  const offer = sender.offer(follower, { _tag: "InstallSnapshot", term: Term.make(1), snapshot, round: 0 })
  const posted = () => takePosted().flatMap(([to, message]) => to === follower ? [message] : [])
  return { inbox, offer, posted, sender, sent }
})

const leads = (count: number, group = {}) => leader({ log: Array.from({ length: count }, () => 1), ...group })

/** A leader that is sending its snapshot to this follower. */
const withSnapshotFor = (id: NodeId) => {
  const state = leads(30)
  const progress = new Map(state.role.progress)
  progress.set(id, Progress.snapshotSent(progress.get(id)!, snapshot))
  return { ...state, role: { ...state.role, progress } }
}

const offersIn = (messages: ReadonlyArray<PeerMessage>) =>
  messages.filter(({ _tag }) => _tag === "SnapshotOffer").length

describe("A leader that offers a snapshot", () => {
  it.effect("a leader repeats a snapshot offer every two seconds while the follower requests no chunks", () =>
    Effect.gen(function*() {
      const { offer, posted, sent } = yield* makeLeader(snapshot)
      yield* offer
      const first = posted()
      assert.strictEqual(offersIn(first), 1)
      yield* TestClock.adjust("1999 millis")
      assert.deepStrictEqual(sent, [])
      yield* TestClock.adjust("1 millis")
      assert.deepStrictEqual(sent, first)
      yield* TestClock.adjust("4 seconds")
      assert.strictEqual(offersIn(sent), 3)
    }).pipe(Effect.scoped))

  it.effect("a leader does not repeat a snapshot offer while the follower requests chunks", () =>
    Effect.gen(function*() {
      const { offer, sender, sent } = yield* makeLeader(snapshot)
      yield* offer
      for (let offset = 0; offset < 6; offset++) {
        yield* TestClock.adjust("1 second")
        yield* sender.receiveChunkRequest(follower, { _tag: "SnapshotWanted", checksum, offset, length: 1 })
      }
      yield* TestClock.adjust("1 second")
      assert.deepStrictEqual(sent.map(({ _tag }) => _tag), Array.from({ length: 6 }, () => "SnapshotChunk" as const))
    }).pipe(Effect.scoped))

  it.effect("a leader adds a heartbeat to each chunk for a follower that needs the snapshot", () =>
    Effect.gen(function*() {
      const { offer, sender, sent } = yield* makeLeader(snapshot, withSnapshotFor(follower))
      yield* offer
      yield* sender.receiveChunkRequest(follower, { _tag: "SnapshotWanted", checksum, offset: 0, length: 1 })
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(sent.slice(1), [{ _tag: "Raft", message: appendEntries({ term: 2, prev: [10, 1] }) }])
    }).pipe(Effect.scoped))

  it.effect("a leader sends at most 1 MiB per chunk, and serves only the latest 16 requests of a burst", () =>
    Effect.gen(function*() {
      const { offer, sender, sent } = yield* makeLeader(snapshot)
      yield* offer
      for (let offset = 0; offset < 20; offset++) {
        const length = offset === 19 ? 1_048_577 : 1
        yield* sender.receiveChunkRequest(follower, { _tag: "SnapshotWanted", checksum, offset, length })
      }
      yield* Effect.replicateEffect(TestClock.adjust(1), 40)
      assert.deepStrictEqual(
        sent.map((chunk) => chunk._tag === "SnapshotChunk" && [chunk.offset, chunk.bytes.length]),
        [...Array.from({ length: 15 }, (_, at) => [4 + at, 1]), [19, 1_048_576]]
      )
    }))

  const ends = [
    ["has caught up", leads(30)],
    ["is no longer a member", leads(30, { voters: 1 })],
    ["has another leader", node({ log: [1] })]
  ] as const

  it.effect.each(ends)(
    "a leader withdraws its snapshot offer from a follower that %s",
    ([, after]) =>
      Effect.gen(function*() {
        const { offer, sender, sent } = yield* makeLeader(snapshot)
        yield* offer
        yield* sender.withdrawUnneeded(withSnapshotFor(follower))
        yield* TestClock.adjust("2 seconds")
        assert.strictEqual(offersIn(sent), 1)
        yield* sender.withdrawUnneeded(after)
        yield* TestClock.adjust("10 seconds")
        assert.strictEqual(offersIn(sent), 1)
      }).pipe(Effect.scoped)
  )

  it.effect("a leader responds with SnapshotEnded to a request for a file that it is not offering", () =>
    Effect.gen(function*() {
      const { offer, posted, sender, sent } = yield* makeLeader(snapshot)
      const wanted = { _tag: "SnapshotWanted", checksum, offset: 0, length: 1 } as const
      yield* sender.receiveChunkRequest(follower, wanted)
      assert.deepStrictEqual(posted(), [{ _tag: "SnapshotEnded", checksum }])
      yield* offer
      yield* sender.receiveChunkRequest(follower, { ...wanted, checksum: "d".repeat(64) })
      assert.deepStrictEqual(posted().at(-1), { _tag: "SnapshotEnded", checksum: "d".repeat(64) })
      yield* TestClock.adjust(0)
      assert.deepStrictEqual(sent, [])
    }).pipe(Effect.scoped))

  it.effect("a leader reports an outdated snapshot offer without blocking on its own full inbox", () =>
    Effect.gen(function*() {
      const { inbox, offer } = yield* makeLeader(snapshotOf(20, 1))
      for (let event = 0; event < inboxCapacity; event++) Queue.offerUnsafe(inbox, { _tag: "RetryDue" })
      const offering = yield* Effect.forkChild(offer, { startImmediately: true })
      yield* TestClock.adjust(0)
      assert.isDefined(offering.pollUnsafe(), "the turn continues")
      assert.lengthOf(yield* Queue.takeAll(inbox), inboxCapacity)
      yield* TestClock.adjust(0)
      const [failed] = yield* Queue.takeAll(inbox)
      assert.deepInclude(failed, {
        _tag: "SnapshotFailed",
        peer: follower,
        index: LogIndex.make(10)
      })
    }).pipe(Effect.scoped))
})
