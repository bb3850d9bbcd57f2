/**
 * Tests which messages wait for which write, and how a node behaves while its writes are late.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import type { NodeConfig } from "../../src/config/NodeConfig.ts"
import { type HeldMessage, WriteQueue } from "../../src/node/WriteQueue.ts"
import { Action } from "../../src/raft/Action.ts"
import { Event } from "../../src/raft/Event.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import * as RaftCore from "../../src/raft/RaftCore.ts"
import { followerOf, hardStateOf, isLeading, type RaftState } from "../../src/raft/RaftState.ts"
import {
  appended,
  appendEntries,
  entriesOf,
  from,
  leader,
  node,
  play,
  proposed,
  quorumChecked,
  quorumChecks,
  requestVote,
  snapshotOf,
  synced,
  timedOut,
  vote,
  win
} from "../raft/support/build.ts"

const config = { timings: { heartbeatMillis: 60, electionMillisMax: 600 } } as NodeConfig["Service"]

/** A Raft core with a write queue, and a disk that the test operates. */
class Harness {
  nowMillis = 0
  state: RaftState
  readonly writes = new WriteQueue({ config, now: () => this.nowMillis }, { takeUnwritten: () => new Map() })

  constructor(state: RaftState) {
    this.state = state
  }

  /** Returns the messages that would have waited for the disk, but need not. */
  step(...events: ReadonlyArray<Event>) {
    const [state, actions] = RaftCore.steps(this.state, this.writes.filterEvents(events))
    this.state = state
    const ready = this.writes.add(state, actions)
    if (this.writes.canStart) this.writes.start()
    return messagesOf(ready)
  }

  /** Completes the current write, and starts the next. */
  sync() {
    const { messages, ...rest } = this.writes.finish()
    const next = this.writes.canStart ? this.writes.start() : null
    return { ...rest, messages: messagesOf(messages), next }
  }
}

const messagesOf = (held: ReadonlyArray<HeldMessage>) => held.map(({ message }) => message)

const follower = () => new Harness(node({ self: "n2", log: [1] }))

const append = (after: number, terms: ReadonlyArray<number>, round = 0) =>
  from("n1", appendEntries({ term: 1, prev: [after, 1], entries: entriesOf(terms, {}, after + 1), round }))

describe("An acknowledgment", () => {
  it("an acknowledgment waits for the write of its own entries, and later entries share one write", () => {
    const node = follower()
    for (const after of [1, 2, 3]) assert.isEmpty(node.step(append(after, [1])))
    const first = node.sync()
    assert.deepStrictEqual(first.messages, [appended({ term: 1, match: 2 })])
    assert.deepStrictEqual(first.next?.entries.map(({ index }) => index as number), [3, 4])
    assert.deepStrictEqual(node.sync().messages, [3, 4].map((match) => appended({ term: 1, match })))
  })

  it("the response to a heartbeat waits for the write in flight, and is immediate on an idle disk", () => {
    const node = follower()
    node.step(append(1, [1]))
    assert.isEmpty(node.step(append(2, [])))
    assert.lengthOf(node.sync().messages, 2)
    assert.deepStrictEqual(node.step(append(2, [])), [appended({ term: 1, match: 2 })])
  })

  it("an acknowledgment is dropped if a new leader replaces its entries before they are written", () => {
    const node = follower()
    node.step(append(1, [1]))
    node.step(append(2, [1, 1]))
    node.step(from("n3", appendEntries({ term: 2, prev: [2, 1], entries: entriesOf([2], {}, 3) })))
    const { messages, next } = node.sync()
    assert.deepStrictEqual(messages, [appended({ term: 1, match: 2 })])
    assert.deepEqual<unknown>(next?.entries.map(({ index, term }) => [index, term]), [[3, 2]])
    assert.deepStrictEqual(node.sync().messages, [appended({ term: 2, match: 3 })])
  })

  it("a hung write holds back at most 1,024 messages, and keeps the latest", () => {
    const node = follower()
    node.step(append(1, [1]))
    for (let round = 1; round <= 2_000; round++) node.step(append(2, [], round))
    const { messages } = node.sync()
    assert.lengthOf(messages, 1_024)
    assert.deepStrictEqual(messages.at(-1), appended({ term: 1, match: 2, round: 2_000 }))
  })
})

describe("A follower whose write is late", () => {
  it("a follower sends a keep-alive after one heartbeat interval, unless its disk is full", () => {
    const node = follower()
    node.step(append(1, [1]))
    node.nowMillis = 59
    assert.isEmpty(node.step(append(2, [])))
    node.nowMillis = 60
    assert.lengthOf(node.step(append(2, [])), 1)
    node.writes.fullReason = "full"
    assert.isEmpty(node.step(append(2, [])))
  })

  it("a follower that has lost its log neither responds, campaigns nor votes", () => {
    const node = follower()
    node.writes.lossReason = "missing"
    node.step(append(1, [1]))
    node.nowMillis = 60
    assert.isEmpty(node.step(append(2, [])))
    node.step(timedOut(node.state))
    assert.deepStrictEqual(node.state.role, followerOf(null))
    assert.isEmpty(node.step(from("n3", requestVote({ term: 2, last: [2, 1] }))))
  })

  it("a follower with a full disk forgets a silent leader, but does not campaign", () => {
    const node = follower()
    node.step(append(1, [1]))
    node.writes.fullReason = "full"
    node.step(timedOut(node.state))
    assert.deepStrictEqual(node.state.role, followerOf(null))
  })

  it("a follower sends no keep-alive for a vote request, for another node's message, or without a message", () => {
    const node = follower()
    node.step(append(1, [1]))
    node.nowMillis = 60
    assert.isEmpty(node.step())
    const [n1, n3] = [NodeId.make("n1"), NodeId.make("n3")]
    const respond = (to: NodeId, message = appended({ term: 1, match: 2 })) =>
      node.writes.add(node.state, [Action.SendAfterSync({ to, message })])
    assert.isEmpty([...respond(n1, vote({ term: 1 })), ...respond(n3)])
    expect(respond(n1)).toMatchObject([{ _tag: "SendAfterSync", to: n1 }])
  })

  it("a follower takes part in elections until its write has taken 5 s, and then drops only pre-vote requests", () => {
    const node = follower()
    node.nowMillis = 1_000
    node.step(append(1, [1]))
    const kept = [from("n3", requestVote({ term: 2, last: [2, 1] })), from("n3", vote({ term: 2, preVote: true }))]
    const events = [...kept, from("n3", requestVote({ term: 2, last: [2, 1], preVote: true }))]
    node.nowMillis = 5_999
    expect(node.writes.filterEvents(events)).toEqual(events)
    node.nowMillis = 6_000
    expect(node.writes.filterEvents(events)).toEqual(kept)
  })

  it("a follower sends no keep-alive in a term that is not durable", () => {
    const node = follower()
    const heartbeat = from("n1", appendEntries({ term: 2, prev: [1, 1] }))
    node.step(heartbeat)
    node.nowMillis = 1_000
    assert.isEmpty(node.step(heartbeat))
  })

  it("a keep-alive counts for the leader's quorum check, and acknowledges no entry", () => {
    const leading = leader({ log: [1] })
    const node = follower()
    node.step(from("n1", appendEntries({ term: 2, prev: [1, 1] })))
    node.sync()
    const request = from("n1", appendEntries({ term: 2, prev: [1, 1], entries: entriesOf([2], {}, 2) }))
    node.step(request)
    node.nowMillis = 60
    const [keepAlive] = node.step(request)
    const { state } = play(leading, synced(leading), from("n2", keepAlive!), quorumChecked(2))
    assert.isTrue(isLeading(state))
    assert.strictEqual(state.commitIndex, 0)
  })
})

describe("An election with slow disks", () => {
  const candidate = () => {
    const node = follower()
    node.step(timedOut(node.state))
    node.step(from("n1", vote({ term: 2, preVote: true })))
    return node
  }

  it("a candidate ignores timeouts and pre-votes until its vote is durable, and then restarts its timer", () => {
    const node = candidate()
    const events = [timedOut(node.state), from("n3", requestVote({ term: 3, last: [1, 1], preVote: true }))]
    assert.lengthOf(node.writes.filterEvents(events), 1)
    node.step(...events)
    assert.strictEqual(node.state.role._tag, "Candidate")
    const { messages, restartsTimer } = node.sync()
    assert.deepStrictEqual(messages.map(({ _tag }) => _tag), ["RequestVote", "RequestVote"])
    assert.isTrue(restartsTimer)
    assert.deepStrictEqual(node.writes.filterEvents(events), events)
  })

  it("a candidate wins with a vote that arrives after its timeouts", () => {
    const node = candidate()
    node.sync()
    for (const _ of [1, 2]) node.step(timedOut(node.state))
    node.step(from("n3", vote({ term: 2 })))
    assert.deepStrictEqual([node.state.role._tag, node.state.term], ["Leader", 2])
  })

  it("a former leader does not lead its term again when a late vote arrives", () => {
    const node = new Harness(play(leader({ log: [1] }), ...quorumChecks(2, 4)).state)
    node.step(timedOut(node.state))
    node.step(from("n3", vote({ term: 2 })))
    assert.strictEqual(node.state.role._tag, "PreCandidate")
  })

  it("a leader does not count a sync that it started in an earlier term", () => {
    const node = new Harness(leader({ log: [1] }))
    node.step(proposed(1), proposed(2))
    node.step(from("n2", appendEntries({ term: 3, prev: [1, 1], entries: entriesOf([3], {}, 2) })))
    const { state } = play(win(node.state).state, node.sync().persisted!, from("n2", appended({ term: 4, match: 3 })))
    assert.isTrue(isLeading(state))
    assert.strictEqual(state.commitIndex, 0)
  })
})

describe("A leader with a stalled disk", () => {
  /** Whether the leader remains after its write of entry 3 has taken `millis`. */
  const remains = (millis: number, matches: Readonly<Record<string, number>>) => {
    const leading = leader({ log: [1] })
    const node = new Harness(play(leading, synced(leading)).state)
    const responses = Object.entries(matches).map(([id, match]) => from(id, appended({ term: 2, match })))
    node.step(proposed(1), proposed(2), ...responses, quorumChecked(2))
    node.nowMillis = millis
    node.step(...responses, quorumChecked(2))
    return isLeading(node.state)
  }

  it("a leader resigns after 5 s if its followers keep up with the log", () => {
    assert.isTrue(remains(4_999, { n2: 4, n3: 4 }))
    assert.isFalse(remains(5_000, { n2: 4, n3: 4 }))
  })

  it("a leader resigns after 5 s if one follower keeps up and the other is silent", () => {
    assert.isTrue(remains(4_999, { n2: 4 }))
    assert.isFalse(remains(5_000, { n2: 4 }))
  })

  it("a leader that cannot reach a follower remains if the other follower's disk is stalled too", () => {
    assert.isTrue(remains(1_000, { n2: 3 }))
    assert.isTrue(remains(60_000, { n2: 3 }))
  })

  it("a leader resigns when 64 MiB wait for its disk, even if its followers lag", () => {
    const leading = leader({ log: [1] })
    const node = new Harness(play(leading, synced(leading)).state)
    const large = Event.Proposed({ bytes: new Uint8Array(32 * 1024 * 1024), time: 0 })
    const check = [...["n2", "n3"].map((id) => from(id, appended({ term: 2, match: 2 }))), quorumChecked(2)]
    node.step(proposed(1))
    node.step(large)
    node.step(...check)
    assert.isTrue(isLeading(node.state))
    node.step(large)
    node.step(...check)
    assert.isFalse(isLeading(node.state))
  })

  it("a leader remains if a follower's disk is stalled too, even one entry later", () => {
    assert.isTrue(remains(60_000, { n2: 4, n3: 3 }))
  })
})

describe("A batch", () => {
  const entries = entriesOf([1, 1], {}, 2)

  it.each([
    { keepsLog: true, expected: { entries, reset: null } },
    { keepsLog: false, expected: { entries: [], reset: { index: 2, term: 1, time: 0 } } }
  ])("a snapshot replaces the unwritten entries unless it keeps the log: $keepsLog", ({ expected, keepsLog }) => {
    const [{ state, writes }, snapshot] = [follower(), snapshotOf(2, 1)]
    writes.add(state, [Action.PersistEntries({ entries }), Action.CompactLog({ to: snapshot.index })])
    assert.isFalse(writes.isInstalling)
    writes.add(state, [Action.InstallSnapshot({ snapshot, keepsLog })])
    assert.isTrue(writes.isInstalling)
    expect(writes.start()).toMatchObject({ ...expected, install: snapshot, compactTo: 2 })
    assert.isTrue(writes.isInstalling)
    writes.finish()
    assert.isFalse(writes.isInstalling)
  })

  it("a probe adds nothing while another batch is waiting or being written", () => {
    const { state, writes } = follower()
    writes.requestBatch()
    writes.probe(hardStateOf(state))
    assert.isNull(writes.start().hardState)
    writes.probe(hardStateOf(state))
    writes.finish()
    assert.isFalse(writes.canStart)
  })

  it("a new term without a vote keeps the messages of that term, and neither restarts the timer nor stalls", () => {
    const { state, writes } = follower()
    const persist = Action.PersistHardState({ hardState: hardStateOf(state) })
    const held = Action.SendAfterSync({ to: state.self, message: appended({ term: 1, match: 1 }) })
    writes.add(state, [persist, held, persist])
    expect(writes.filterEvents([quorumChecked(1)])).toEqual([quorumChecked(1)])
    writes.start()
    expect(writes.finish()).toMatchObject({ messages: [held], restartsTimer: false })
  })
})
