/**
 * §8 and dissertation §6.4, processing read-only queries more efficiently; dissertation §6.2, a partitioned leader
 * steps down. Capitalized titles follow the paper.
 */
import { assert, describe, it } from "@effect/vitest"
import { Event } from "../../../src/raft/Event.ts"
import type { RaftState } from "../../../src/raft/RaftState.ts"
import {
  appended,
  assertHas,
  disconnected,
  from,
  leader,
  node,
  type NodeOptions,
  only,
  play,
  proposed,
  quorumChecks,
  sent,
  synced
} from "../support/build.ts"

const read = (number: number) => Event.ReadRequested({ read: number })
const readsOf = (played: ReturnType<typeof play>) =>
  only(played, "ConfirmRead").map(({ index, read }) => [read, Number(index)])

/** Returns a leader of term 2 whose opening entry, at index 2, is committed. */
const settled = (options: Parameters<typeof leader>[0] = {}): RaftState => {
  const state = leader({ log: [1], ...options })
  return play(state, synced(state), from("n2", appended({ term: 2, match: 2 }))).state
}

describe("§8 and dissertation §6.4, read-only queries", () => {
  it("Each leader commits a blank no-op entry into the log at the start of its term.", () => {
    const { log, role } = leader({ log: [1, 1] })
    assertHas(log.buffer.at(-1), { index: log.lastIndex, term: 2, payload: { _tag: "Noop" } })
    assert.strictEqual(role.opening, log.lastIndex)
  })

  it("A read waits until the leader has committed an entry from its own term.", () => {
    const begun = leader({ log: [1, 1] })
    const asked = play(begun, read(1), from("n2", appended({ term: 2, match: 2, round: 1 })))
    assert.deepStrictEqual(readsOf(asked), [[1, 3]], "it is to be answered when the no-op at 3 is applied")
    assert.strictEqual(asked.state.commitIndex, 0)
  })

  it("The leader saves its current commit index in a local variable readIndex.", () => {
    const busy = play(settled(), proposed(7)).state
    const asked = play(busy, read(1), synced(busy), from("n2", appended({ term: 2, match: 3, round: 1 })))
    assert.deepStrictEqual(readsOf(asked), [[1, 2]], "what is committed after the read came is not needed")
  })

  it("A read waits until a majority of the cluster has acknowledged a new round of heartbeats.", () => {
    const asked = play(settled({ voters: 5 }), from("n3", appended({ term: 2, match: 2 })), read(1))
    for (const peer of ["n2", "n3", "n4", "n5"]) assertHas(sent(asked, peer).at(-1), { round: 1, entries: [] })
    const one = play(asked.state, from("n4", appended({ term: 2, match: 0, round: 1 })))
    assert.deepStrictEqual(readsOf(one), [])
    assert.deepStrictEqual(readsOf(play(one.state, from("n5", appended({ term: 2, match: 0, round: 1 })))), [[1, 2]])
  })

  it("a sole voter confirms a read without a round of heartbeats", () => {
    const begun = leader({ log: [1], voters: 1 })
    assert.deepStrictEqual(readsOf(play(begun, synced(begun), read(1))), [[1, 2]])
  })

  it("the next heartbeat confirms a read whose heartbeat was lost", () => {
    const beat = play(play(settled(), read(1)).state, Event.HeartbeatDue({ term: settled().term }))
    assertHas(sent(beat, "n2")[0], { round: 1 })
  })

  it("a non-leader serves no reads", () => {
    const follower = node({ log: [1] })
    assert.deepStrictEqual(play(follower, read(1)).actions, [])
  })
})

/** A leader whose first responses are overdue. */
const afterGrace = (options: NodeOptions) => play(leader(options), ...quorumChecks(2, 3)).state

describe("dissertation §6.2, routing requests to the leader", () => {
  const due = (state: RaftState) => Event.QuorumCheckDue({ term: state.term })
  const afterMessage = (state: RaftState, ...names: ReadonlyArray<string>) =>
    play(state, ...names.map((name) => from(name, appended({ term: 2, match: 0 })))).state

  it("A leader in Raft steps down if an election timeout elapses without a successful round of heartbeats.", () => {
    const checked = play(afterGrace({ log: [1] }), due(afterGrace({ log: [1] })))
    assert.strictEqual(checked.state.role._tag, "Follower")
    assert.deepStrictEqual(only(checked, "ArmElectionTimer").map(({ after }) => after), ["timeout"])
  })

  it("a leader that steps down keeps its term and vote, so it cannot vote twice", () => {
    const { state } = play(afterGrace({ log: [1] }), due(afterGrace({ log: [1] })))
    assertHas(state, { term: 2, votedFor: state.self })
  })

  it("the quorum check needs responses from a majority of the cluster", () => {
    const state = afterGrace({ log: [1], voters: 5, learners: 1 })
    const roles = (...names: ReadonlyArray<string>) => play(afterMessage(state, ...names), due(state)).state.role._tag
    assert.strictEqual(roles("n2", "n3"), "Leader")
    assert.strictEqual(roles("n2"), "Follower")
    assert.strictEqual(roles("n2", "n6"), "Follower", "a learner does not count toward the majority")
    assert.strictEqual(play(afterGrace({ log: [1], voters: 1 }), due(state)).state.role._tag, "Leader")
  })

  it("the quorum check counts only responses from the current election timeout", () => {
    const first = play(afterMessage(afterGrace({ log: [1] }), "n2"), due(afterGrace({ log: [1] }))).state
    assert.strictEqual(first.role._tag, "Leader")
    assert.strictEqual(play(first, due(first)).state.role._tag, "Follower")
  })

  it("A quorum check that was scheduled in an older term is ignored.", () => {
    const state = leader({ log: [1], term: 4 })
    assert.strictEqual(play(state, Event.QuorumCheckDue({ term: leader({ log: [1] }).term })).state, state)
  })

  it("Pending reads are abandoned when the leader steps down.", () => {
    const deposed = play(settled(), read(1), disconnected("n2"), due(settled()), due(settled()))
    assert.strictEqual(deposed.state.role._tag, "Follower")
    assert.deepStrictEqual(readsOf(play(deposed.state, from("n2", appended({ term: 2, match: 2, round: 1 })))), [])
  })
})
