/**
 * A read is confirmed only by responses to messages that this leader sent in this term after the read arrived, and only
 * from voters with recorded stores. They prove that there is no other leader (dissertation §6.4).
 */
import { assert, describe, it } from "@effect/vitest"
import { Event } from "../../src/raft/Event.ts"
import type { RaftState } from "../../src/raft/RaftState.ts"
import {
  appended,
  appendEntries,
  connected,
  disconnected,
  from,
  leader,
  node,
  only,
  play,
  rejected,
  requestVote,
  sent,
  synced
} from "./support/build.ts"

const asked = Event.ReadRequested({ read: 1 })

/** Returns a leader of term 4 whose opening entry, at index 2, is committed. */
const leading = (): RaftState => {
  const state = leader({ log: [1], term: 3 })
  return play(state, synced(state), from("n2", appended({ term: 4, match: 2 }))).state
}

const confirmed = (...events: ReadonlyArray<Event>): number => only(play(leading(), ...events), "ConfirmRead").length

describe("Responses that do not confirm a read", () => {
  it("a read is not confirmed without a response", () => {
    assert.strictEqual(confirmed(asked), 0)
  })

  it("a read is not confirmed by a response to a round that started before the read", () => {
    assert.strictEqual(confirmed(asked, from("n2", appended({ term: 4, match: 2, round: 0 }))), 0)
  })

  it("a read is not confirmed by a response from an older term", () => {
    assert.strictEqual(confirmed(asked, from("n2", appended({ term: 3, match: 2, round: 1 }))), 0)
  })

  it("a read is not confirmed by a learner, or by a voter with an unrecorded store", () => {
    const withLearner = leader({ log: [1], voters: 3, learners: 1 })
    const answer = appended({ term: 2, match: 2, round: 1 })
    assert.lengthOf(only(play(withLearner, asked, from("n4", answer)), "ConfirmRead"), 0)
    assert.lengthOf(only(play(withLearner, asked, from("n3", answer)), "ConfirmRead"), 1)
    const replaced = [disconnected("n2"), connected("n2", { store: "store-new" })]
    assert.strictEqual(confirmed(...replaced, asked, from("n2", appended({ term: 4, match: 0, round: 1 }))), 0)
  })

  it("a read is not confirmed by the rejection of a message that this node sent as the leader of an older term", () => {
    // n1 led term 2 up to round 9. One of those messages reaches n2 when it is in term 4, which n1 leads as well.
    const voter =
      play(node({ self: "n2", log: [1], term: 3 }), from("n1", requestVote({ term: 4, last: [1, 1] }))).state
    const late = appendEntries({ term: 2, prev: [1, 1], round: 9 })
    const refusal = sent(play(voter, from("n1", late)), "n1")
    assert.deepStrictEqual(refusal, [rejected({ term: 4, prev: 1, hint: [1, 1], round: 0 })])
    assert.strictEqual(confirmed(asked, ...refusal.map((message) => from("n2", message))), 0)
  })

  it("a read is not confirmed by a node that no longer leads", () => {
    const response = from("n3", appended({ term: 4, match: 2, round: 1 }))
    assert.strictEqual(confirmed(asked, from("n2", requestVote({ term: 5, last: [2, 4] })), response), 0)
    assert.strictEqual(confirmed(asked, response), 1)
  })
})

describe("Responses that confirm a read", () => {
  it("a read is confirmed when a majority responds to a later message, whether or not their logs match", () => {
    assert.strictEqual(confirmed(asked, from("n3", appended({ term: 4, match: 0, round: 1 }))), 1)
    assert.strictEqual(confirmed(asked, from("n3", rejected({ term: 4, prev: 2, hint: [1, 1], round: 1 }))), 1)
  })

  it("a read is confirmed only once", () => {
    const answer = appended({ term: 4, match: 2, round: 1 })
    assert.strictEqual(confirmed(asked, from("n2", answer), from("n3", answer), from("n2", answer)), 1)
  })

  it("a read is confirmed together with all earlier reads", () => {
    const second = Event.ReadRequested({ read: 2 })
    assert.strictEqual(confirmed(asked, second, from("n2", appended({ term: 4, match: 2, round: 1 }))), 1)
    assert.strictEqual(confirmed(asked, second, from("n2", appended({ term: 4, match: 2, round: 2 }))), 2)
  })
})
