/**
 * Dissertation §3.10, leadership transfer extension: three steps, aborted after a timeout. Capitalized titles quote the
 * dissertation.
 */
import { assert, describe, it } from "@effect/vitest"
import * as LeadershipTransfer from "../../../src/raft/LeadershipTransfer.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import {
  appended,
  appendEntries,
  assertHas,
  disconnected,
  from,
  leader,
  node,
  type NodeOptions,
  only,
  play,
  proposed,
  quorumChecked,
  requestVote,
  sent,
  synced,
  timeoutNow,
  transferRequested,
  vote
} from "../support/build.ts"

/** Returns a leader of term 2 with entries 1 and 2, which n2 has and n3 lacks. */
const leading = (options: NodeOptions = {}) =>
  play(leader({ log: [1], ...options }), from("n2", appended({ term: 2, match: 2 }))).state

const timeoutNowMessage = timeoutNow({ term: 2 })

describe("dissertation §3.10, leadership transfer", () => {
  it("1. The prior leader stops accepting new client requests.", () => {
    const { state } = play(leading(), transferRequested("n3"))
    assert.isTrue(LeadershipTransfer.isRunning(state))
    assert.deepStrictEqual(play(state, proposed(1)).actions, [])
    assert.isFalse(LeadershipTransfer.isRunning(leading()))
    assert.lengthOf(only(play(leading(), proposed(1)), "PersistEntries"), 1)
  })

  it("2. The prior leader fully updates the target server's log to match its own.", () => {
    const asked = play(leading(), transferRequested("n3"))
    assert.deepStrictEqual(sent(asked), [])
    const partly = play(asked.state, from("n3", appended({ term: 2, match: 1 })))
    assert.notDeepInclude(sent(partly), timeoutNowMessage)
    assert.deepInclude(sent(play(partly.state, from("n3", appended({ term: 2, match: 2 })))), timeoutNowMessage)
  })

  it("3. The prior leader sends a TimeoutNow request to the target server.", () => {
    assert.deepStrictEqual(sent(play(leading(), transferRequested("n2"))), [timeoutNowMessage])
  })

  it("the leader resends TimeoutNow on each response while it still leads, in case the first was lost", () => {
    const { state } = play(leading(), transferRequested("n2"))
    assert.deepStrictEqual(sent(play(state, from("n2", appended({ term: 2, match: 2 }))), "n2"), [timeoutNowMessage])
    assert.deepStrictEqual(sent(play(state, from("n3", appended({ term: 2, match: 2 }))), "n3"), [])
  })

  it("TimeoutNow has the same effect as the target server's election timer firing, without a pre-vote.", () => {
    const follower = play(node({ self: "n2", log: [1] }), from("n1", appendEntries({ term: 1, prev: [1, 1] }))).state
    const asked = play(follower, from("n1", timeoutNow({ term: 1 })))
    assertHas(asked.state, { term: 2, votedFor: "n2" })
    const request = requestVote({ term: 2, last: [1, 1], transfer: true })
    assert.deepStrictEqual(sent(asked), [request, request])
  })

  it("TimeoutNow is ignored by a node in a later term, by a non-voter and by a candidate", () => {
    const timeoutNowEvent = from("n1", timeoutNow({ term: 1 }))
    assert.deepStrictEqual(sent(play(node({ self: "n2", log: [1], term: 2 }), timeoutNowEvent)), [])
    assert.deepStrictEqual(sent(play(node({ self: "n4", log: [1], learners: 1 }), timeoutNowEvent)), [])
    const candidate = play(node({ self: "n2", log: [1] }), timeoutNowEvent).state
    assert.deepStrictEqual(sent(play(candidate, from("n1", timeoutNow({ term: 2 })))), [])
  })

  it("§4.2.3: a follower with an active leader grants a vote only for a leadership transfer", () => {
    const afterMessage =
      play(node({ self: "n3", log: [1] }), from("n1", appendEntries({ term: 1, prev: [1, 1] }))).state
    const ask = (transfer: boolean) =>
      sent(play(afterMessage, from("n2", requestVote({ term: 2, last: [1, 1], transfer }))))
    assert.deepStrictEqual(ask(true), [vote({ term: 2 })])
    assert.deepStrictEqual(ask(false), [])
  })

  it("The target's next message includes its new term number, causing the prior leader to step down.", () => {
    const { state } = play(leading(), transferRequested("n2"))
    const asked = play(state, from("n2", requestVote({ term: 3, last: [2, 2], transfer: true })))
    assert.strictEqual(asked.state.role._tag, "Follower")
    assert.deepStrictEqual(sent(asked), [vote({ term: 3 })])
  })

  it("After about an election timeout, the prior leader aborts the transfer and accepts client requests.", () => {
    const afterResponse = (state: ReturnType<typeof leading>) =>
      play(state, from("n3", appended({ term: 2, match: 1 }))).state
    const once = afterResponse(play(leading(), transferRequested("n3"), quorumChecked(2)).state)
    assert.isTrue(LeadershipTransfer.isRunning(once))
    const twice = afterResponse(play(once, quorumChecked(2)).state)
    assert.isFalse(LeadershipTransfer.isRunning(twice))
    assert.lengthOf(only(play(twice, proposed(1)), "PersistEntries"), 1)
    assert.notDeepInclude(sent(play(twice, from("n3", appended({ term: 2, match: 2 })))), timeoutNowMessage)
  })

  it("the leader aborts the transfer immediately when the target disconnects", () => {
    const { state } = play(leading(), transferRequested("n3"))
    assert.isTrue(LeadershipTransfer.isRunning(play(state, disconnected("n2")).state))
    assert.isFalse(LeadershipTransfer.isRunning(play(state, disconnected("n3")).state))
  })
})

describe("A transfer", () => {
  const refusalOf = (to: string | null, state = leading()) => {
    const refusal = LeadershipTransfer.refusal(state, to === null ? null : NodeId.make(to))
    if (refusal !== null) assert.deepStrictEqual(play(state, transferRequested(to)), { state, actions: [] })
    return refusal
  }

  it("a transfer is rejected by a non-leader, and by a leader with a transfer in progress", () => {
    assert.strictEqual(refusalOf("n2", play(node({ log: [1] })).state), "not-leader")
    assert.strictEqual(refusalOf("n2", play(leading(), transferRequested("n3")).state), "in-progress")
  })

  it("a transfer to a non-member, a learner, or a disconnected or unrecorded voter is rejected", () => {
    assert.strictEqual(refusalOf("n9"), "no-such-member")
    assert.strictEqual(refusalOf("n4", leading({ learners: 1 })), "not-a-voter")
    assert.strictEqual(refusalOf("n3", play(leading(), disconnected("n3")).state), "unreachable")
    assert.strictEqual(refusalOf("n3", leading({ recorded: ["n1", "n2"] })), "unreachable")
    assert.isNull(refusalOf("n3"))
  })

  it("a transfer without a target picks the most up-to-date voter", () => {
    const chosen = play(leading({ voters: 5, learners: 1 }), from("n4", appended({ term: 2, match: 1 })))
    assert.deepStrictEqual(sent(play(chosen.state, transferRequested(null))), [timeoutNowMessage])
    assert.deepStrictEqual(sent(play(chosen.state, transferRequested(null)), "n2"), [timeoutNowMessage])
    assert.strictEqual(refusalOf(null, leader({ log: [1], voters: 1, learners: 1 })), "unreachable")
  })

  it("a transfer to the leader itself completes immediately", () => {
    assert.isNull(refusalOf("n1"))
    assert.isFalse(LeadershipTransfer.isRunning(play(leading(), transferRequested("n1")).state))
  })

  it("a transfer loses no accepted proposal, because the target first receives every entry", () => {
    const { state } = play(leading(), proposed(1), transferRequested("n2"))
    const answered = play(state, synced(state), from("n2", appended({ term: 2, match: 3 })))
    assert.deepStrictEqual(only(answered, "Commit").map(({ index }) => index as number), [2, 3])
    assert.deepInclude(sent(answered, "n2"), timeoutNowMessage)
  })
})
