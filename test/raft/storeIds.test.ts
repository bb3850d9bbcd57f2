/**
 * Recorded stores, an extension to Raft (docs/internals/divergence.md): a voter counts only with the disk that the
 * latest membership in the log records for it. A wiped disk has lost its promises, so it must not count.
 */
import { assert, describe, it } from "@effect/vitest"
import { membersOf, type RaftState } from "../../src/raft/RaftState.ts"
import {
  appended,
  appendEntries,
  connected,
  disconnected,
  entriesOf,
  from,
  leader,
  namesOf,
  node,
  only,
  play,
  requestVote,
  sent,
  storeOf,
  synced,
  timedOut,
  vote
} from "./support/build.ts"

const storesOf = (state: RaftState): Record<string, string | null> =>
  Object.fromEntries(membersOf(state).map(({ nodeId, storeId }) => [nodeId, storeId]))

const roleAfter = (state: RaftState, ...votes: ReadonlyArray<ReturnType<typeof from>>): string =>
  play(play(state, timedOut(state)).state, ...votes).state.role._tag

describe("Votes and recorded store IDs", () => {
  const yes = (voter: string) => from(voter, vote({ term: 2, preVote: true }))

  it("a vote counts if it comes from the store ID that the candidate's log records", () => {
    assert.strictEqual(roleAfter(node({ log: [1] }), yes("n2")), "Candidate")
  })

  it("a vote does not count if the voter's store ID differs from the recorded ID", () => {
    const wiped = play(node({ log: [1] }), disconnected("n2"), connected("n2", { store: "store-new" })).state
    assert.strictEqual(roleAfter(wiped, yes("n2")), "PreCandidate")
  })

  it("a vote does not count if the voter's store ID is not recorded yet", () => {
    assert.strictEqual(roleAfter(node({ log: [1], recorded: ["n1", "n2"] }), yes("n3")), "PreCandidate")
  })

  it("a vote does not count if the voter is disconnected, so that its store ID is unknown", () => {
    const unlinked = node({ log: [1], recorded: ["n1", "n2"], linked: ["n2"] })
    assert.strictEqual(roleAfter(unlinked, yes("n3")), "PreCandidate")
    assert.strictEqual(roleAfter(node({ log: [1], linked: [] }), yes("n2")), "PreCandidate")
    assert.strictEqual(roleAfter(node({ linked: [] }), from("n2", vote({ term: 1, preVote: true }))), "PreCandidate")
  })

  it("a node starts an election only if its own store is recorded", () => {
    assert.strictEqual(roleAfter(node({ log: [1], recorded: ["n2", "n3"] })), "Follower")
  })
})

describe("Store IDs in the bootstrap entry", () => {
  const bootstrappedBy = (voters: number, ...events: ReadonlyArray<ReturnType<typeof from>>) => {
    const asked = play(node({ voters }), timedOut(node({ voters }))).state
    const preVotes = namesOf(voters).slice(1).map((name) => from(name, vote({ term: 1, preVote: true })))
    const { state } = play(asked, ...preVotes, ...events)
    assert.strictEqual(state.role._tag, "Leader")
    return storesOf(state)
  }

  const voted = (...names: ReadonlyArray<string>) => names.map((name) => from(name, vote({ term: 1 })))

  it("the bootstrap entry records the store IDs of the electing voters and of connected joining nodes", () => {
    const joins = connected("n3", { hasEntries: false, joins: "n3:9081", store: "store-new" })
    assert.deepStrictEqual(bootstrappedBy(3, disconnected("n3"), joins, ...voted("n2")), {
      n1: storeOf("n1"),
      n2: storeOf("n2"),
      n3: "store-new"
    })
  })

  it("the bootstrap entry records a voter that disconnected after voting, so that the entry can commit", () => {
    assert.deepStrictEqual(bootstrappedBy(3, ...voted("n2"), disconnected("n2"), ...voted("n3")), {
      n1: storeOf("n1"),
      n2: storeOf("n2"),
      n3: storeOf("n3")
    })
  })

  it("the bootstrap entry records the store that voted, not an empty disk that has since replaced it", () => {
    const replaced = [disconnected("n2"), connected("n2", { store: "store-new", hasEntries: false })]
    assert.strictEqual(bootstrappedBy(3, ...voted("n2"), ...replaced, ...voted("n3"))["n2"], storeOf("n2"))
  })
})

describe("An empty store", () => {
  it("an empty node votes for a non-empty log, so that a first leader's early crash cannot block bootstrap", () => {
    const { actions, state } = play(node({ self: "n2" }), from("n1", requestVote({ term: 2, last: [1, 1] })))
    assert.strictEqual(state.votedFor, "n1")
    assert.deepStrictEqual(sent({ actions }, "n1"), [vote({ term: 2 })])
  })

  it("an empty node that asks to join votes only for a non-empty log, so it never bootstraps a cluster", () => {
    const state = node({ self: "n4", voters: 4 })
    const asking = { ...state, initialMembers: state.initialMembers.filter(({ nodeId }) => nodeId !== state.self) }
    for (const preVote of [true, false]) {
      const answer = (last: readonly [number, number]) =>
        sent(play(asking, from("n1", requestVote({ term: 2, last, preVote }))), "n1")
      assert.deepStrictEqual(answer([0, 0]), [vote({ term: preVote ? 0 : 2, preVote, granted: false })])
      assert.deepStrictEqual(answer([1, 1]), [vote({ term: 2, preVote })])
    }
  })
})

describe("A store ID that the leader sees for the first time", () => {
  const begun = () => leader({ log: [1], recorded: ["n1", "n2"], linked: ["n2"] })
  /** Returns a leader whose opening entry is committed, because it is on the disks of n1 and n2. */
  const opened = () => {
    const state = begun()
    return play(state, synced(state), from("n2", appended({ term: 2, match: 2 }))).state
  }

  it("a leader records a new store ID only after an entry of its term commits (dissertation §4.1)", () => {
    const tooEarly = play(begun(), connected("n3")).state
    assert.strictEqual(tooEarly.log.lastIndex, 2)
    assert.isNull(storesOf(tooEarly)["n3"])

    const { actions, state } = play(tooEarly, synced(tooEarly), from("n2", appended({ term: 2, match: 2 })))
    assert.deepStrictEqual(only({ actions }, "Commit").map(({ index }) => Number(index)), [2])
    assert.strictEqual(state.log.lastIndex, 3)
    assert.strictEqual(storesOf(state)["n3"], storeOf("n3"))
  })

  it("a leader records a member's store ID when that member first connects", () => {
    assert.strictEqual(storesOf(play(opened(), connected("n3")).state)["n3"], storeOf("n3"))
  })

  it("a leader records new store IDs in one membership change at a time", () => {
    const group = { log: [1], voters: 5, recorded: ["n1", "n2", "n3"], linked: ["n2", "n3"] }
    const state = leader(group)
    const acknowledged = (match: number) => ["n2", "n3"].map((name) => from(name, appended({ term: 2, match })))
    const first = play(state, synced(state), ...acknowledged(2), connected("n4")).state
    const both = play(first, connected("n5")).state
    assert.strictEqual(storesOf(both)["n4"], storeOf("n4"))
    assert.isNull(storesOf(both)["n5"])
    assert.strictEqual(storesOf(play(both, synced(both), ...acknowledged(3)).state)["n5"], storeOf("n5"))
  })

  it("a leader never replaces a recorded store ID with another", () => {
    const state = play(opened(), connected("n3"), from("n2", appended({ term: 2, match: 3 }))).state
    const replaced = play(state, disconnected("n3"), connected("n3", { store: "store-new" })).state
    assert.strictEqual(replaced.log.lastIndex, 3)
    assert.strictEqual(storesOf(replaced)["n3"], storeOf("n3"))
  })

  it("a member's acknowledgments count toward a commit once its store ID is recorded", () => {
    const state = play(opened(), connected("n3"), disconnected("n2")).state
    const { actions } = play(state, synced(state), from("n3", appended({ term: 2, match: 3 })))
    assert.deepStrictEqual(only({ actions }, "Commit").map(({ index }) => Number(index)), [3])
  })
})

describe("Acknowledgments and recorded store IDs", () => {
  const commitsOf = (state: RaftState, ...events: ReadonlyArray<ReturnType<typeof from>>) =>
    only(play(state, synced(state), ...events), "Commit").length

  it("an acknowledgment from an unrecorded store does not count toward a commit", () => {
    const state = leader({ log: [1], recorded: ["n1", "n2"] })
    assert.strictEqual(commitsOf(state, from("n3", appended({ term: 2, match: 2 }))), 0)
    assert.strictEqual(commitsOf(state, from("n2", appended({ term: 2, match: 2 }))), 1)
  })

  it("a replacement disk does not count, and the old disk's acknowledgements are discarded", () => {
    const state = leader({ log: [1], linked: ["n2"] })
    const replaced = [disconnected("n2"), connected("n2", { store: "store-new" })]
    assert.strictEqual(commitsOf(state, ...replaced, from("n2", appended({ term: 2, match: 2 }))), 0)
    const acknowledged = play(state, from("n2", appended({ term: 2, match: 2 })), ...replaced).state
    assert.strictEqual(commitsOf(acknowledged), 0)
  })

  it("an acknowledgment from the recorded store still counts after the follower disconnects", () => {
    const state = play(leader({ log: [1] }), from("n2", appended({ term: 2, match: 2 })), disconnected("n2")).state
    assert.strictEqual(commitsOf(state), 1)
  })
})

describe("A truncated membership entry (dissertation §4.1)", () => {
  it("the membership follows the log when a membership entry is overwritten", () => {
    const [bootstrapEntry] = entriesOf([1], { recorded: ["n1", "n2"] })
    const [other] = entriesOf([2], { recorded: ["n2", "n3"] })
    const follower = play(
      node({ self: "n3" }),
      from("n1", appendEntries({ term: 1, prev: [0, 0], entries: [bootstrapEntry!] }))
    )
    assert.isNull(storesOf(follower.state)["n3"])
    const { state } = play(follower.state, from("n2", appendEntries({ term: 2, prev: [0, 0], entries: [other!] })))
    assert.strictEqual(state.configs.length, 1)
    assert.isNull(storesOf(state)["n1"])
    assert.strictEqual(storesOf(state)["n3"], storeOf("n3"))
  })
})
