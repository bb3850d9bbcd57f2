/**
 * The rules that keep a slow or distant majority live: the tie-break, the time that a follower has to respond, and the
 * resignation of a blocked leader.
 */
import { assert, describe, it } from "@effect/vitest"
import { LogIndex, Term } from "../../src/raft/Entry.ts"
import { Event } from "../../src/raft/Event.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import * as RaftLog from "../../src/raft/RaftLog.ts"
import { isLeading, memberOf, type RaftState } from "../../src/raft/RaftState.ts"
import { isWorthReporting } from "../../src/raft/Resignation.ts"
import {
  appended,
  appendEntries,
  connected,
  disconnected,
  entriesOf,
  from,
  leader,
  node,
  type NodeOptions,
  only,
  play,
  type Played,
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
const campaigns = (id: string, by = "n2") => Event.CampaignReported({ peer: NodeId.make(id), by: NodeId.make(by) })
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

  it("a pre-candidate that yields restarts its timer, so the rival has a full timeout", () => {
    const yielded = play(n2, rival("n1", 2))
    assert.strictEqual(only(yielded, "ArmElectionTimer").at(-1)?.after, "timeout")
    assert.strictEqual(roleAfter(yielded.state, timedOut(n2), preVote), "PreCandidate")
    assert.strictEqual(roleAfter(yielded.state, timedOut(yielded.state), preVote), "Candidate")
  })

  it("a pre-candidate yields again if it could not have won the previous pre-vote", () =>
    assert.strictEqual(
      roleAfter(afterTimeout(play(n2, rival("n1", 2)).state), rival("n1", 2), preVote),
      "PreCandidate"
    ))

  it("a pre-candidate gives up only one campaign, so a rival that never wins costs one timeout", () => {
    const retrying = afterTimeout(play(n2, rival("n1", 2), preVote).state)
    assert.strictEqual(roleAfter(retrying, rival("n1", 2), preVote), "Candidate")
    assert.strictEqual(roleAfter(afterTimeout(retrying), rival("n1", 2), preVote), "Candidate")
  })

  describe("after the rival's campaign", () => {
    const request = (id: string, term: number) => from(id, requestVote({ term, last: [2, 1] }))
    const voted = play(n2, rival("n1", 2), preVote, request("n1", 2)).state
    const roleInNextTie = (state: RaftState) => {
      const term = state.term + 1
      return roleAfter(afterTimeout(state), rival("n1", 2, term), from("n3", vote({ term, preVote: true })))
    }

    it("a node does not yield again if the rival has not become leader", () =>
      assert.strictEqual(roleInNextTie(voted), "Candidate"))

    it.each([
      ["the rival has become leader", from("n1", appendEntries({ term: 2, prev: [2, 1] }))],
      ["the vote was split", request("n3", 2)],
      ["another term has begun", request("n1", 3)]
    ])(
      "a node yields again if %s",
      (_, event) => assert.strictEqual(roleInNextTie(play(voted, event).state), "PreCandidate")
    )
  })

  it("a node that has yielded still wins its previous campaign with a late vote", () => {
    const retrying = afterTimeout(play(n2, preVote).state)
    assert.strictEqual(roleAfter(retrying, rival("n1", 2, 3), from("n3", vote({ term: 2 }))), "Leader")
  })
})

describe("The first election", () => {
  /** The nodes that campaign although they have received the pre-vote requests of all others. */
  const candidatesWith = (orders: Readonly<Record<string, ReadonlyArray<string>>>, log: ReadonlyArray<number> = []) =>
    Object.keys(orders).filter((self) => {
      const others = Object.keys(orders).filter((id) => id !== self)
      const started = node({ self, log })
      const initialMembers = orders[self]!.map((id) => memberOf(started, NodeId.make(id))!)
      const links = others.map((id) => connected(id, { hasEntries: false, listed: orders[id]! }))
      const term = started.term + 1
      const request = requestVote({ term, last: [log.length, started.term], preVote: true })
      const messages = [request, vote({ term, preVote: true })].flatMap((sent) => others.map((id) => from(id, sent)))
      return roleAfter({ ...started, initialMembers }, ...links, timedOut(started), ...messages) === "Candidate"
    })
  const reversed = ["n3", "n2", "n1"]

  it.each([
    ["itself first", { n1: ["n1", "n2", "n3"], n2: ["n2", "n3", "n1"], n3: ["n3", "n1", "n2"] }],
    ["itself last", { n1: reversed, n2: ["n3", "n1", "n2"], n3: ["n2", "n1", "n3"] }]
  ])("the lowest node ID wins a tie if each node lists %s", (_, orders) => {
    assert.deepStrictEqual(candidatesWith(orders), ["n1"])
  })

  it("the first listed node wins a tie if all nodes list the same order, as in 0.7.0", () =>
    assert.deepStrictEqual(candidatesWith({ n1: reversed, n2: reversed, n3: reversed }), ["n3"]))

  it("a later election follows the order of the stored membership, even if it is not sorted", () => {
    const started = node({ self: "n2", log: [1, 1] })
    const [{ index, membership }] = started.configs as [RaftState["configs"][number]]
    const configs = [{ index, membership: { ...membership, members: membership.members.toReversed() } }]
    const roleWith = (id: string) =>
      roleAfter(afterTimeout({ ...started, configs }), rival(id, 2), from(id, vote({ term: 2, preVote: true })))
    assert.deepStrictEqual([roleWith("n1"), roleWith("n3")], ["Candidate", "PreCandidate"])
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

type Rounds = ReadonlyArray<ReadonlyArray<Event>>

/** Runs quorum checks, each after its own events, on a leader that has committed entry 2 and appended entry 3. */
const checkOn = (group: NodeOptions, ...rounds: Rounds) => {
  const elected = leader({ ...group, log: [1] })
  const responses = ["n2", "n3"].filter((id) => group.linked?.includes(id) ?? true).map((id) => acknowledges(id, 2))
  const { state } = play(elected, synced(elected), ...responses, proposed(1))
  return play(state, ...rounds.flatMap((events) => [...events, quorumChecked(2)]))
}
const check = (voters: number, ...rounds: Rounds) => checkOn({ voters }, ...rounds)
const times = <A>(length: number, item: A) => Array.from({ length }, () => item)
const resignations = (played: Played) =>
  only(played, "SteppedDown").map(({ reason, successor }) => `${reason}: ${successor}`)

describe("A leader whose quorum falls silent", () => {
  const heartbeat = Event.HeartbeatDue({ term: Term.make(2) })
  const [response, other] = [acknowledges("n2", 2), acknowledges("n3", 2)]

  /** Five heartbeats make a period. Returns the heartbeat at which the leader steps down, or null. */
  const stepsDownAt = (events: Readonly<Record<number, ReadonlyArray<Event>>>, voters = 3) => {
    const quorum = voters === 3 ? [response] : [response, other]
    let { state } = check(voters, ...times(3, [...times(5, heartbeat), ...quorum]))
    for (let count = 1; count <= 20; count++) {
      state = play(state, heartbeat, ...events[count] ?? [], ...count % 5 === 0 ? [quorumChecked(2)] : []).state
      if (!isLeading(state)) return count
    }
    return null
  }

  it.each([1, 2, 3, 4])("a leader steps down two periods after a last response at heartbeat %i", (count) => {
    assert.strictEqual(stepsDownAt({ [count]: [response] }), count + 10)
  })

  it("a leader remains if a retransmission delays the responses for more than a period", () =>
    assert.isNull(stepsDownAt({ 4: [response], 13: [response], 18: [response] })))

  it("a leader remains if the two followers of its quorum are silent one after the other", () => {
    const both = [response, other]
    assert.isNull(stepsDownAt({ 4: both, 9: [other], 11: [response], 16: both }, 5))
  })

  it("a leader that has also lost its connections steps down at the first check without a response", () =>
    assert.strictEqual(stepsDownAt({ 4: [response, disconnected("n2"), disconnected("n3")] }), 10))
})

describe("A leader that cannot commit", () => {
  const [current, stalled] = [acknowledges("n2", 3), acknowledges("n3", 2)]
  const persisted = Event.Persisted({ term: Term.make(2), index: LogIndex.make(3) })
  const bothCampaign = (by: string) => [campaigns("n4", by), campaigns("n5", by)]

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
    [3, ["n2"], [current, campaigns("n3")]],
    [5, ["n2", "n3"], [current, stalled, campaigns("n4"), campaigns("n5")]]
  ])("a leader of %i voters counts those that have had no link to it in its term", (voters, linked, round) => {
    assert.deepStrictEqual(resignations(checkOn({ voters, linked }, ...times(4, round))), ["blocked: n2"])
  })

  it("a leader does not count a voter that has returned with another disk", () => {
    const round = [current, campaigns("n3")]
    const replaced = [connected("n3", { store: "new" }), disconnected("n3")]
    assert.isTrue(isLeading(check(3, [current, ...replaced], ...times(20, round)).state))
  })

  it("a leader counts itself for its successor's quorum only if its own disk keeps up", () => {
    const round = [current, stalled, campaigns("n4")]
    assert.deepStrictEqual(resignations(check(4, ...times(4, [persisted, ...round]))), ["blocked: n2"])
    assert.deepStrictEqual(resignations(check(4, ...times(20, round))), [])
  })

  it("a leader resigns in favor of the follower that reaches the other voters", () => {
    const round = [current, acknowledges("n3", 3), campaigns("n4", "n3")]
    assert.deepStrictEqual(resignations(check(5, ...times(4, round))), ["blocked: n3"])
  })

  it.each([
    ["all followers are slow", ["n2", "n3", "n4", "n5"].map((id) => acknowledges(id, 2))],
    ["all reachable followers are slow", [acknowledges("n2", 2), stalled, campaigns("n4"), campaigns("n5")]],
    ["a silent follower may be frozen", [current, stalled, campaigns("n4")]],
    ["only a slow follower reaches the others", [persisted, current, stalled, ...bothCampaign("n3")]],
    ["a follower responds after its campaign", [current, stalled, ...bothCampaign("n2"), acknowledges("n5", 2)]]
  ])("a leader remains if %s", (_, round) => assert.isTrue(isLeading(check(5, ...times(20, round)).state)))

  it("a follower's report expires although another follower keeps reporting the same campaign", () => {
    const round = [current, stalled, ...bothCampaign("n3")]
    assert.isTrue(isLeading(check(5, [...round, ...bothCampaign("n2")], ...times(20, round)).state))
  })

  it("a campaign report expires after three checks", () => {
    const [quiet, reported] = [[current], [current, campaigns("n3")]]
    assert.isFalse(isLeading(check(3, quiet, reported, quiet, quiet).state))
    assert.isTrue(isLeading(check(3, reported, quiet, quiet, quiet).state))
  })
})

describe("A campaign report", () => {
  it.each([
    [299, 0, "is"],
    [300, 900, "is not"],
    [300, 901, "is"],
    [1_500, 3_000, "is not"]
  ])("with syncs of %i ms, and an entry that has waited %i ms, a campaign %s reported", (sync, waited, expected) => {
    const entries = entriesOf([1, 1, 1]).map((entry) => ({ ...entry, time: entry.index === 3 ? waited : 0 }))
    const follower = { ...node({ log: [1] }), log: RaftLog.fromEntries(entries), commitIndex: LogIndex.make(1) }
    assert.strictEqual(isWorthReporting(follower, sync, 300), expected === "is")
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
