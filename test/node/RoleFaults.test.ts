/**
 * Tests a node with failing components and misbehaving peers. It either stops visibly or ignores the invalid input.
 */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { RequestId, SessionHash } from "../../src/lock/Identifiers.ts"
import * as Codec from "../../src/node/codec/Codec.ts"
import { RaftNode, type Request } from "../../src/node/RaftNode.ts"
import { LogIndex, Term } from "../../src/raft/Entry.ts"
import { ClusterId } from "../../src/raft/Membership.ts"
import { RaftMessage } from "../../src/raft/RaftMessage.ts"
import type { PeerMessage } from "../../src/transport/PeerMessage.ts"
import { electionMillis, layer, peers, timings, Wire } from "./ScriptedPeers.ts"

const [two, three] = peers

const nodeLayer = layer(timings)

const vote = (preVote: boolean) => RaftMessage.cases.Vote.make({ term: Term.make(2), preVote, granted: true })

/** Makes the node leader of term 2. */
const lead = Effect.gen(function*() {
  const wire = yield* Wire
  for (const peer of peers) yield* wire.connect(peer)
  yield* TestClock.adjust(electionMillis)
  for (const preVote of [true, false]) {
    yield* wire.receive(two, vote(preVote))
    yield* TestClock.adjust(0)
  }
  const node = yield* RaftNode
  assert.strictEqual((yield* node.status).role, "Leader")
  // Discards the version records that each new link carries.
  wire.takeMessages()
  return { node, wire }
})

describe("A defect in a role's fiber", () => {
  it.effect("a defect in a replicator fiber stops the node, so that the node does not remain leader", () =>
    Effect.gen(function*() {
      const { node, wire } = yield* lead
      const join = yield* Effect.forkChild(Effect.exit(node.join))
      wire.breakConnection()
      yield* TestClock.adjust(100)
      assert.isDefined(join.pollUnsafe(), "the node has stopped")
      const exit = yield* Fiber.join(join)
      assert.isTrue(Exit.isFailure(exit) && Cause.pretty(exit.cause).includes("the connection is broken"))
    }).pipe(Effect.provide(nodeLayer)))
})

describe("An InstallSnapshot message without a preceding transfer", () => {
  it.effect("a node ignores InstallSnapshot if the snapshot was not transferred first", () =>
    Effect.gen(function*() {
      const { node, wire } = yield* lead
      const { commitIndex } = yield* node.status
      const join = yield* Effect.forkChild(Effect.exit(node.join))
      const membership = { clusterId: ClusterId.make("another"), members: [] }
      const at = { index: LogIndex.make(1000), term: Term.make(9) }
      const snapshot = { ...at, time: 0, configIndex: at.index, membership }
      yield* wire.receive(two, RaftMessage.cases.InstallSnapshot.make({ term: at.term, round: 0, snapshot }))
      yield* TestClock.adjust(10)
      assert.isUndefined(join.pollUnsafe(), "the node has not stopped")
      assert.strictEqual((yield* node.status).commitIndex, commitIndex)
    }).pipe(Effect.provide(nodeLayer)))
})

describe("A peer that reuses another node's request id", () => {
  const request = RequestId.make("node1/boot/1")
  const open: Request = {
    _tag: "OpenSession",
    request,
    session: SessionHash.make("session"),
    ttlMs: 60_000,
    label: ""
  }
  const end: Request = { _tag: "EndSession", request, session: SessionHash.make("another") }

  for (
    const [how, name] of [["as its own", request], ["under another name", RequestId.make("node3/boot/1")]] as const
  ) {
    it.effect(`a caller still gets its reply when a peer reuses the caller's request ID (${how})`, () =>
      Effect.gen(function*() {
        const { node, wire } = yield* lead
        const forward = wire.receiveMessage(three, {
          _tag: "Propose",
          request: name,
          command: Codec.command.encode(end)
        })
        if (name !== request) yield* forward
        const caller = yield* Effect.forkChild(node.submit(open), { startImmediately: true })
        if (name === request) yield* forward
        yield* TestClock.adjust(0)
        const matchIndex = LogIndex.make((yield* node.status).lastLogIndex)
        yield* wire.receive(two, RaftMessage.cases.Appended.make({ term: Term.make(2), matchIndex, round: 0 }))
        yield* TestClock.adjust(0)
        assert.isDefined(caller.pollUnsafe(), "the caller has its answer")
        assert.strictEqual((yield* Fiber.join(caller))._tag, "SessionOpened")
      }).pipe(Effect.provide(nodeLayer)))
  }
})

describe("A forwarded command", () => {
  const request = RequestId.make("node3/boot/1")
  const session = SessionHash.make("session")
  const command = Codec.command.encode({ _tag: "OpenSession", request, session, ttlMs: 60_000, label: "" })
  const propose = (term?: number): PeerMessage => ({
    _tag: "Propose",
    request,
    command,
    ...(term === undefined ? {} : { term: Term.make(term) })
  })

  it.effect("a leader executes a forwarded command once, even if it is resent after the response", () =>
    Effect.gen(function*() {
      const { node, wire } = yield* lead
      yield* wire.receiveMessage(three, propose(2))
      yield* TestClock.adjust(0)
      const { lastLogIndex } = yield* node.status
      yield* wire.receive(
        two,
        RaftMessage.cases.Appended.make({ term: Term.make(2), matchIndex: lastLogIndex, round: 0 })
      )
      yield* TestClock.adjust(0)
      assert.deepStrictEqual(wire.takeMessages().map(({ message }) => message._tag), ["Answer"])
      for (const copy of [propose(2), propose()]) {
        yield* wire.receiveMessage(three, copy)
        yield* TestClock.adjust(0)
        assert.strictEqual((yield* node.status).lastLogIndex, lastLogIndex)
      }
      assert.deepStrictEqual(wire.takeMessages(), [])
    }).pipe(Effect.provide(nodeLayer)))

  it.effect("a leader rejects a command forwarded for an earlier term, and accepts it for the current term", () =>
    Effect.gen(function*() {
      const { node, wire } = yield* lead
      const { lastLogIndex } = yield* node.status
      yield* wire.receiveMessage(three, propose(1))
      yield* TestClock.adjust(0)
      assert.deepStrictEqual(wire.takeMessages().map(({ message }) => message), [
        { _tag: "Refuse", request, reason: "not-leader" }
      ])
      assert.strictEqual((yield* node.status).lastLogIndex, lastLogIndex)
      yield* wire.receiveMessage(three, propose(2))
      yield* TestClock.adjust(0)
      assert.strictEqual((yield* node.status).lastLogIndex, lastLogIndex + 1)
    }).pipe(Effect.provide(nodeLayer)))
})

describe("A peer message with an undecodable body", () => {
  it.effect("a leader drops peer messages with undecodable bodies and keeps running", () =>
    Effect.gen(function*() {
      const { node, wire } = yield* lead
      const garbage = new Uint8Array([255, 1, 2, 3])
      const tick = Codec.command.encode({ _tag: "Tick" })
      const { lastLogIndex } = yield* node.status
      yield* wire.receiveMessage(three, { _tag: "Propose", request: "a", command: garbage })
      yield* wire.receiveMessage(three, { _tag: "Propose", request: "b", command: tick })
      yield* wire.receiveMessage(three, { _tag: "Query", request: "c", query: garbage })
      yield* wire.receiveMessage(three, { _tag: "Answer", request: "d", answer: garbage })
      yield* TestClock.adjust(100)
      assert.deepStrictEqual(wire.takeMessages(), [])
      const status = yield* node.status
      assert.deepStrictEqual([status.role, status.lastLogIndex], ["Leader", lastLogIndex])
    }).pipe(Effect.provide(nodeLayer)))
})

const entries = (term: number, from: number, count: number): RaftMessage =>
  RaftMessage.cases.AppendEntries.make({
    term: Term.make(term),
    prevLogIndex: LogIndex.make(from - 1),
    prevLogTerm: Term.make(1),
    entries: Array.from({ length: count }, (_, at) => ({
      index: LogIndex.make(from + at),
      term: Term.make(term),
      time: 0,
      payload: { _tag: "Noop" }
    })),
    leaderCommit: LogIndex.make(1),
    round: 0
  })

it.effect("a follower resends a forwarded command after one second without a response", () =>
  Effect.gen(function*() {
    const [wire, node] = [yield* Wire, yield* RaftNode]
    const request = RequestId.make("node1/boot/1")
    yield* wire.connect(two)
    const proposalsWithin = Effect.fnUntraced(function*(millis: number) {
      for (let elapsed = 0; elapsed < millis; elapsed += 50) {
        yield* wire.receive(two, entries(1, 2, 0))
        yield* TestClock.adjust(50)
      }
      return wire.takeMessages().filter(({ message }) => message._tag === "Propose").length
    })
    yield* proposalsWithin(100)
    yield* Effect.forkChild(node.submit({ _tag: "EndSession", request, session: SessionHash.make("session") }))
    assert.deepStrictEqual([yield* proposalsWithin(950), yield* proposalsWithin(550)], [1, 1])
  }).pipe(Effect.provide(nodeLayer)))

describe("A follower whose disk hangs", () => {
  it.effect("a follower stops responding to heartbeats while a disk write hangs", () =>
    Effect.gen(function*() {
      const wire = yield* Wire
      yield* wire.connect(two)
      const answersTo = Effect.fnUntraced(function*(count: number) {
        yield* wire.receive(two, entries(1, 2, count))
        yield* TestClock.adjust(0)
        return wire.take().map(({ message }) => message._tag)
      })
      assert.deepStrictEqual([yield* answersTo(0), yield* answersTo(0)], [["Appended"], ["Appended"]])
      wire.hang()
      assert.deepStrictEqual([yield* answersTo(1), yield* answersTo(0)], [[], []])
    }).pipe(Effect.provide(nodeLayer)))
})

describe("A follower that receives entries and conflicting replacements in one turn", () => {
  it.effect("a follower does not write or acknowledge entries that are overwritten in the same input batch", () =>
    Effect.gen(function*() {
      const wire = yield* Wire
      const node = yield* RaftNode
      for (const peer of peers) yield* wire.connect(peer)
      yield* TestClock.adjust(0)
      yield* wire.receive(two, entries(1, 2, 3))
      yield* wire.receive(three, entries(2, 2, 1))
      yield* TestClock.adjust(0)
      assert.strictEqual((yield* node.status).lastLogIndex, 2)
      assert.strictEqual(wire.storedTo(), 2)
      const acknowledged = wire.take().flatMap(({ message, to }) =>
        message._tag === "Appended" ? [{ to, term: message.term, matchIndex: message.matchIndex }] : []
      )
      assert.deepEqual<unknown>(acknowledged, [{ to: three, term: 2, matchIndex: 2 }])
    }).pipe(Effect.provide(nodeLayer)))
})
