/**
 * Rules of the core that no other test covers. Each test kills a mutant that survived a Stryker run.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Compaction from "../../src/raft/Compaction.ts"
import { type Entry, LogIndex, logIndex, Term } from "../../src/raft/Entry.ts"
import { Event } from "../../src/raft/Event.ts"
import { type Membership, NodeId } from "../../src/raft/Membership.ts"
import * as RaftState from "../../src/raft/RaftState.ts"
import * as ReplicationTargets from "../../src/raft/ReplicationTargets.ts"
import {
  addRequested,
  appended,
  connected,
  disconnected,
  from,
  leader,
  membershipOf,
  node,
  type NodeOptions,
  play,
  proposed,
  quorumChecked,
  removeRequested,
  sent,
  snapshotOf,
  synced,
  timedOut,
  timeoutNow,
  transferRequested,
  vote
} from "./support/build.ts"

/** Returns a leader of term 2 whose opening entry, at index 2, is committed. */
const leading = (options: NodeOptions = {}): RaftState.Leading => {
  const state = leader({ log: [1], ...options })
  const acks = ["n2", ...options.voters === 4 ? ["n3"] : []].map((id) => from(id, appended({ term: 2, match: 2 })))
  const led = play(state, synced(state), ...acks).state
  if (!RaftState.isLeading(led)) throw new Error("does not lead")
  return led
}

const progressOf = (state: RaftState.RaftState, id: string) =>
  RaftState.isLeading(state) ? state.role.progress.get(NodeId.make(id)) : undefined

const configEntry = (index: number, membership: Membership): Entry => ({
  index: LogIndex.make(index),
  term: Term.make(1),
  time: 0,
  payload: { _tag: "Config", membership }
})

describe("A log index", () => {
  it("a log index must be a non-negative integer", () => {
    assert.strictEqual(logIndex(0) as number, 0)
    assert.strictEqual(logIndex(2 ** 53 - 1) as number, 2 ** 53 - 1)
    for (const index of [-1, 0.5, NaN, Infinity, 2 ** 53]) assert.throws(() => logIndex(index), /not a valid log index/)
  })
})

describe("A heartbeat", () => {
  it("a heartbeat is not sent if its timer belongs to an earlier leadership", () => {
    const state = leading()
    assert.lengthOf(sent(play(state, Event.HeartbeatDue({ term: Term.make(2) }))), 2)
    assert.deepStrictEqual(play(state, Event.HeartbeatDue({ term: Term.make(1) })), { state, actions: [] })
  })

  it("a heartbeat is not sent to a disconnected node", () => {
    const { state } = play(leading(), disconnected("n3"))
    const beaten = play(state, Event.HeartbeatDue({ term: Term.make(2) }))
    assert.deepStrictEqual(beaten.actions.map((action) => "to" in action ? action.to as string : action), ["n2"])
  })
})

describe("A leader's count of uncommitted data", () => {
  it("the leader's count of uncommitted bytes drops with each commit, and no entry is subtracted twice", () => {
    const two = play(leading(), proposed(1), proposed(2)).state
    const first = play(two, Event.Persisted({ term: Term.make(2), index: LogIndex.make(3) }), synced(two))
    const [one, none] = [3, 4].map((match) => play(first.state, from("n2", appended({ term: 2, match }))).state)
    assert.isTrue(RaftState.isLeading(one!) && one.role.uncommittedBytes > 0)
    const both = play(one!, from("n2", appended({ term: 2, match: 4 }))).state
    assert.isTrue(RaftState.isLeading(both) && both.role.uncommittedBytes === 0)
    assert.isTrue(RaftState.isLeading(none!) && none.role.uncommittedBytes === 0)
  })
})

describe("A leader that removes itself", () => {
  it("a leader that removes itself does not step down when only entries before its removal are committed", () => {
    const state = play(leading({ voters: 4 }), proposed(1), removeRequested("n1")).state
    const acks = play(state, from("n2", appended({ term: 2, match: 3 })), from("n3", appended({ term: 2, match: 3 })))
    assert.strictEqual(acks.state.commitIndex as number, 3)
    assert.isTrue(RaftState.isLeading(acks.state))
  })
})

describe("A follower that has been removed", () => {
  const removed = play(leading({ voters: 4 }), removeRequested("n4")).state

  it("a removed follower is tracked until its removal is committed, even if it has the entry", () => {
    const notified = play(removed, from("n4", appended({ term: 2, match: 3 }))).state
    assert.isDefined(progressOf(notified, "n4"))
  })

  it("a removed follower is tracked until it has the removal entry, even if the entry is committed", () => {
    const acks = ["n2", "n3"].map((id) => from(id, appended({ term: 2, match: 3 })))
    const committed = play(removed, synced(removed), ...acks)
    assert.strictEqual(committed.state.commitIndex as number, 3)
    assert.isDefined(progressOf(play(committed.state, from("n4", appended({ term: 2, match: 2 }))).state, "n4"))
    assert.isUndefined(progressOf(play(committed.state, from("n4", appended({ term: 2, match: 3 }))).state, "n4"))
  })

  it("a removed follower is no longer tracked once it disconnects, unlike a member", () => {
    assert.isUndefined(progressOf(play(removed, disconnected("n4")).state, "n4"))
    assert.isDefined(progressOf(play(removed, disconnected("n3")).state, "n3"))
  })

  it("the loss of an unknown node does not change the leader's state", () => {
    const state = leading()
    assert.strictEqual(ReplicationTargets.lost(state, NodeId.make("n9")), state)
  })
})

describe("A learner", () => {
  it("a new learner's store ID is recorded only if the learner is connected", () => {
    const stores = (state: RaftState.RaftState) =>
      RaftState.membersOf(play(state, addRequested("n4")).state).map(({ storeId }) => storeId as string | null)
    assert.deepStrictEqual(stores(play(leading(), connected("n4")).state).at(-1), "store-n4")
    assert.isNull(stores(leading()).at(-1))
  })

  it("a learner's pre-vote does not count toward the first election", () => {
    const state = node({ voters: 2, learners: 1 })
    const asked = play(state, timedOut(state), from("n3", vote({ term: 1, preVote: true })))
    assert.strictEqual(asked.state.role._tag, "PreCandidate")
    assert.strictEqual(play(asked.state, from("n2", vote({ term: 1, preVote: true }))).state.role._tag, "Candidate")
  })
})

describe("A learner that has caught up", () => {
  const votersAfter = (state: RaftState.RaftState, learner: string) => {
    const acks = RaftState.membersOf(state).map(({ nodeId }) => nodeId).filter((id) => state.links.has(id))
      .map((id) => from(id, appended({ term: 2, match: 2 })))
    const after = play(state, synced(state), ...acks, quorumChecked(2), ...acks, quorumChecked(2)).state
    return RaftState.memberOf(after, NodeId.make(learner))?.voter
  }

  it("a caught-up learner is promoted only if the connected voters are a majority without it", () => {
    const state = leader({ log: [1], learners: 1 })
    assert.isTrue(votersAfter(state, "n4"))
    assert.isFalse(votersAfter(play(state, disconnected("n3")).state, "n4"))
  })

  it("a caught-up learner is promoted in a single-voter cluster", () => {
    assert.isTrue(votersAfter(leader({ log: [1], voters: 1, learners: 1 }), "n2"))
  })
})

describe("A transfer", () => {
  it("a leadership transfer survives one quorum check, and still reacts to a response from its target", () => {
    const { state } = play(leading(), transferRequested("n3"), quorumChecked(2))
    assert.deepInclude(
      sent(play(state, from("n2", appended({ term: 2, match: 2 })), from("n3", appended({ term: 2, match: 2 }))), "n3"),
      timeoutNow({ term: 2 })
    )
  })

  it("a leadership transfer without a target picks the voter with the most entries, even if it is listed last", () => {
    const acks = [["n2", 2], ["n3", 3], ["n4", 4], ["n5", 1]] as const
    const written = play(leading({ voters: 5 }), proposed(1), proposed(2)).state
    const state = play(written, ...acks.map(([id, match]) => from(id, appended({ term: 2, match })))).state
    assert.deepInclude(sent(play(state, transferRequested(null)), "n4"), timeoutNow({ term: 2 }))
  })
})

describe("Memberships covered by a snapshot", () => {
  const configs = Array.from({ length: 30 }, (_, at) => configEntry(at + 1, membershipOf({ voters: 3, learners: at })))

  const started = { ...node(), hardState: { term: Term.make(1), votedFor: null } }
  const indexesOf = (state: RaftState.RaftState) => state.configs.map(({ index }) => index as number)

  it("a snapshot discards old memberships, except for the sixteen before its own", () => {
    const state = RaftState.initial({ ...started, entries: configs })
    const [adopted] = Compaction.adopt(state, snapshotOf(25, 1, { configIndex: LogIndex.make(25) }))
    assert.deepStrictEqual(indexesOf(adopted), Array.from({ length: 22 }, (_, at) => at + 9))
  })

  it("startup restores only the snapshot's membership and later memberships", () => {
    const state = RaftState.initial({
      ...started,
      entries: configs.slice(0, 6),
      snapshot: snapshotOf(4, 1, { configIndex: LogIndex.make(4), membership: membershipOf() })
    })
    assert.deepStrictEqual(indexesOf(state), [4, 5, 6])
    const at = (index: number) => RaftState.configAt(state, LogIndex.make(index))?.index as number | undefined
    assert.deepStrictEqual([3, 4, 5, 6, 7].map(at), [undefined, 4, 5, 6, 6])
  })
})

describe("A leader whose log is compacted but whose snapshot is missing", () => {
  it("a leader throws instead of leaving a gap if its log is compacted and it has no snapshot", () => {
    const state = { ...leading({ log: [1, 1, 1], snapshot: 3, start: 3 }), snapshot: null }
    const asked = () =>
      play(state, connected("n3", { store: "store-new" }), from("n3", appended({ term: 2, match: 0 })))
    assert.throws(asked, /broken invariant: compaction/)
  })
})
