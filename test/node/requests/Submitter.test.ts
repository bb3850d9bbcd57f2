/**
 * Tests a renewal that the pacer delays until the inbox is full. It gets at most one outcome, and `overloaded` only if
 * it was certainly not executed.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { SessionHash } from "../../../src/lock/Identifiers.ts"
import { inboxLengthMax } from "../../../src/node/Inbox.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import type { Outcome } from "../../../src/node/requests/PendingRequests.ts"
import { paceMillis, unpacedMax } from "../../../src/node/requests/RenewalBatcher.ts"
import { Term } from "../../../src/raft/Entry.ts"
import { RaftMessage } from "../../../src/raft/RaftMessage.ts"
import { layer, peers, timings, Wire } from "../ScriptedPeers.ts"

const [two, three] = peers
const term = Term.make(2)

const nodeLayer = layer(timings)

const vote = (preVote: boolean) => RaftMessage.cases.Vote.make({ term, preVote, granted: true })

/** A leader whose next disk write hangs. `begin` triggers that write. */
const lead = Effect.gen(function*() {
  const wire = yield* Wire
  for (const peer of peers) yield* wire.connect(peer)
  yield* TestClock.adjust(400)
  for (const preVote of [true, false]) {
    yield* wire.receive(two, vote(preVote))
    yield* TestClock.adjust(0)
  }
  wire.hang()
  const node = yield* RaftNode
  const renew = (settle: (outcome: Outcome) => void) =>
    node.propose((request) => ({ _tag: "RenewSession", request, session: SessionHash.make("session") }), 0, settle)
  const outcomes: Array<Outcome> = []
  const renewMany = Effect.sync(() => {
    for (let at = 0; at < unpacedMax; at++) renew(() => {})
    return renew((outcome) => outcomes.push(outcome))
  })
  let received = 0
  const more = Effect.andThen(wire.receive(two, vote(true)), Effect.sync(() => received++))
  const fillInbox = Effect.andThen(
    Effect.forkChild(Effect.replicateEffect(more, inboxLengthMax, { discard: true })),
    Effect.repeat(Effect.yieldNow, { until: () => received >= inboxLengthMax - 2 * unpacedMax })
  )
  const begin = Effect.andThen(Effect.sync(() => renew(() => {})), TestClock.adjust(0))
  return { begin, renewMany, outcomes, fillInbox, wire }
})

describe("A delayed renewal that finds the inbox full", () => {
  it.effect("a delayed renewal does not fail as overloaded if it was already sent to the leader", () =>
    Effect.gen(function*() {
      const { fillInbox, renewMany, outcomes, wire } = yield* lead
      yield* renewMany
      // A new connection triggers a retry of all unsent requests.
      yield* wire.connect(three)
      yield* fillInbox
      yield* TestClock.adjust(paceMillis)
      assert.deepStrictEqual(outcomes, [])
    }).pipe(Effect.provide(nodeLayer)))

  it.effect("a delayed renewal gets no outcome if its caller has disconnected", () =>
    Effect.gen(function*() {
      const { begin, fillInbox, renewMany, outcomes } = yield* lead
      yield* begin
      const forget = yield* renewMany
      forget()
      yield* fillInbox
      yield* TestClock.adjust(paceMillis)
      assert.deepStrictEqual(outcomes, [])
    }).pipe(Effect.provide(nodeLayer)))

  it.effect("a delayed renewal that was never sent fails as overloaded when the inbox is full", () =>
    Effect.gen(function*() {
      const { begin, fillInbox, renewMany, outcomes } = yield* lead
      yield* begin
      yield* renewMany
      yield* fillInbox
      yield* TestClock.adjust(paceMillis)
      assert.deepStrictEqual(outcomes, [{ failure: "overloaded" }])
    }).pipe(Effect.provide(nodeLayer)))
})
