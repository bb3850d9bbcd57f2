/**
 * The rules that keep a slow or distant majority live: the tie-break, and the time that a follower has to respond.
 */
import { assert, describe, it } from "@effect/vitest"
import { Event } from "../../src/raft/Event.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import { isLeading, memberOf, type RaftState } from "../../src/raft/RaftState.ts"
import {
  appended,
  from,
  leader,
  node,
  play,
  proposed,
  quorumChecked,
  quorumChecks,
  requestVote,
  sent,
  synced,
  timedOut,
  timeoutNow,
  vote
} from "./support/build.ts"

const afterTimeout = (state: RaftState) => play(state, timedOut(state)).state
const roleAfter = (state: RaftState, ...events: ReadonlyArray<Event>) => play(state, ...events).state.role._tag
const acknowledges = (id: string, match: number) => from(id, appended({ term: 2, match }))
const campaigns = (id: string) => Event.CampaignReported({ peer: NodeId.make(id) })
const rival = (id: string, lastIndex: number, term = 2) =>
  from(id, requestVote({ term, last: [lastIndex, 1], preVote: true }))

describe("Simultaneous pre-candidates", () => {
  const n2 = afterTimeout(node({ self: "n2", log: [1, 1] }))
  const preVote = from("n3", vote({ term: 2, preVote: true }))

  it.each([
    ["yields to", "the same log and an earlier position", rival("n1", 2)],
    ["yields to", "a newer log and a later position", rival("n3", 3)],
    ["ignores", "the same log and a later position", rival("n3", 2)],
    ["ignores", "an older log", rival("n1", 1)],
    ["ignores", "an older term", rival("n1", 2, 1)]
  ])(
    "a pre-candidate %s a rival with %s",
    (expected, _, request) =>
      assert.strictEqual(roleAfter(n2, request, preVote), expected === "ignores" ? "Candidate" : "PreCandidate")
  )

  it("a pre-candidate yields only once, so a rival that never wins costs one timeout", () => {
    const retrying = afterTimeout(play(n2, rival("n1", 2)).state)
    assert.strictEqual(roleAfter(retrying, rival("n1", 2), preVote), "Candidate")
    assert.strictEqual(roleAfter(afterTimeout(retrying), rival("n1", 2), preVote), "Candidate")
  })

  it("a node that has yielded still wins its previous campaign with a late vote", () => {
    const retrying = afterTimeout(play(n2, preVote).state)
    assert.strictEqual(roleAfter(retrying, rival("n1", 2, 3), from("n3", vote({ term: 2 }))), "Leader")
  })
})

describe("The first quorum checks of a term", () => {
  const elected = leader({ log: [1] })

  it("a leader without any response steps down at its fourth check", () => {
    assert.strictEqual(roleAfter(elected, ...quorumChecks(2, 3)), "Leader")
    assert.strictEqual(roleAfter(elected, ...quorumChecks(2, 4)), "Follower")
  })

  it("a leader that has committed steps down at the first check without a quorum", () =>
    assert.strictEqual(roleAfter(elected, synced(elected), acknowledges("n2", 2), ...quorumChecks(2, 2)), "Follower"))
})

/** Runs quorum checks, each after its own events, on a leader that has committed entry 2 and appended entry 3. */
const check = (voters: number, ...rounds: ReadonlyArray<ReadonlyArray<Event>>) => {
  const elected = leader({ voters, log: [1] })
  const { state } = play(elected, synced(elected), acknowledges("n2", 2), acknowledges("n3", 2), proposed(1))
  return play(state, ...rounds.flatMap((events) => [...events, quorumChecked(2)]))
}

describe("A leader that cannot commit", () => {
  const [current, stalled] = [acknowledges("n2", 3), acknowledges("n3", 2)]

  it.each([
    ["a follower's disk", 5, [current, stalled, campaigns("n4"), campaigns("n5")]],
    ["its own disk", 3, [current, campaigns("n3")]]
  ])("a leader that waits for %s resigns at the fourth check if the others form a quorum", (_, voters, round) => {
    assert.isTrue(isLeading(check(voters, round, round, round).state))
    const resigned = check(voters, round, round, round, round)
    assert.isFalse(isLeading(resigned.state))
    assert.deepStrictEqual(sent(resigned, "n2").at(-1), timeoutNow({ term: 2 }))
  })

  it.each([
    ["all followers are slow", ["n2", "n3", "n4", "n5"].map((id) => acknowledges(id, 2))],
    ["all reachable followers are slow", [acknowledges("n2", 2), stalled, campaigns("n4"), campaigns("n5")]],
    ["a silent follower may be frozen", [current, stalled, campaigns("n4")]],
    ["a follower responds after its campaign", [
      current,
      stalled,
      campaigns("n4"),
      campaigns("n5"),
      acknowledges("n5", 2)
    ]]
  ])(
    "a leader remains if %s",
    (_, round) => assert.isTrue(isLeading(check(5, ...Array.from({ length: 20 }, () => round)).state))
  )

  it("a campaign report expires after three checks", () => {
    const [quiet, reported] = [[current], [current, campaigns("n3")]]
    assert.isFalse(isLeading(check(3, quiet, reported, quiet, quiet).state))
    assert.isTrue(isLeading(check(3, reported, quiet, quiet, quiet).state))
  })
})

describe("A learner under load", () => {
  it.each([[3, "is"], [4, "is not"]])("a learner that lags by %i quorum checks %s promoted", (lag, expected) => {
    let state: RaftState = leader({ learners: 1, log: [1] })
    for (let index = 3; index < 12; index++) {
      const responses = [
        acknowledges("n2", index),
        acknowledges("n3", index),
        acknowledges("n4", Math.max(0, index - lag))
      ]
      state = play(state, proposed(index), ...responses, quorumChecked(2)).state
    }
    assert.strictEqual(memberOf(state, NodeId.make("n4"))!.voter, expected === "is")
  })
})
