/**
 * Tests that a leader responds as soon as a quorum has the entry, even if more work has arrived in the meantime, and
 * that applying many entries does not block the event loop.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Queue } from "effect"
import { TestClock } from "effect/testing"
import { SessionHash } from "../../src/lock/Identifiers.ts"
import { RaftNode } from "../../src/node/RaftNode.ts"
import type { Outcome } from "../../src/node/requests/PendingRequests.ts"
import * as Role from "../../src/node/Role.ts"
import { LogIndex, Term } from "../../src/raft/Entry.ts"
import { RaftMessage } from "../../src/raft/RaftMessage.ts"
import * as Build from "../raft/support/build.ts"
import { layer, peers, timings, Wire } from "./ScriptedPeers.ts"
import { makeReplica } from "./support/replica.ts"

const [two] = peers
const term = Term.make(2)

const nodeLayer = layer(timings)

const appended = (matchIndex: number) =>
  RaftMessage.cases.Appended.make({ term, matchIndex: LogIndex.make(matchIndex), round: 0 })

const lead = Effect.gen(function*() {
  const wire = yield* Wire
  for (const peer of peers) yield* wire.connect(peer)
  yield* TestClock.adjust(400)
  for (const preVote of [true, false]) {
    yield* wire.receive(two, RaftMessage.cases.Vote.make({ term, preVote, granted: true }))
    yield* TestClock.adjust(0)
  }
  const node = yield* RaftNode
  const openSession = (name: string, settle: (outcome: Outcome) => void) =>
    node.propose(
      (request) => ({ _tag: "OpenSession", request, session: SessionHash.make(name), ttlMs: 10_000, label: "" }),
      0,
      settle
    )
  return { openSession, wire }
})

describe("A leader", () => {
  it.effect("a leader responds to committed requests while its write of newly arrived requests hangs", () =>
    Effect.gen(function*() {
      const { openSession, wire } = yield* lead
      const answers: Array<string> = []
      openSession("first", () => answers.push("first"))
      yield* TestClock.adjust(0)
      const first = wire.storedTo()
      assert.deepStrictEqual(answers, [])
      wire.hang()
      yield* wire.receive(two, appended(first))
      openSession("second", () => answers.push("second"))
      yield* TestClock.adjust(0)
      assert.deepStrictEqual(answers, ["first"])
      yield* wire.receive(two, appended(first + 1))
      yield* TestClock.adjust(0)
      assert.deepStrictEqual(answers, ["first"], "one follower and an unsynced leader are no quorum")
    }).pipe(Effect.provide(nodeLayer)))
})

describe("A node with four committed entries", () => {
  for (const [entryMillis, expected] of [[10, 4], [1, 1]] as const) {
    it.effect(`if each takes ${entryMillis} ms, it applies them in ${expected} iterations of the event loop`, () =>
      Effect.gen(function*() {
        let [millis, iteration] = [0, 0]
        const iterations: Array<number> = []
        const apply = () => {
          millis += entryMillis
          iterations.push(iteration)
          return { requests: [], settled: [], events: [], sessionsToNotify: [] }
        }
        const state = { ...Build.node({ log: [1, 1, 1, 1] }), commitIndex: LogIndex.make(4) }
        const { replica } = yield* makeReplica(state, { now: () => millis, lockStore: { apply } })
        yield* Queue.offer(replica.inbox, { _tag: "ApplyDue" })
        yield* Effect.forkChild(Role.run(replica))
        for (; iteration < 20; iteration++) yield* Effect.yieldNow
        assert.deepStrictEqual([iterations.length, new Set(iterations).size], [4, expected])
      }))
  }
})
