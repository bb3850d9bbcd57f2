/**
 * Log compaction (§7 and figure 13). Many titles quote the paper.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Compaction from "../../../src/raft/Compaction.ts"
import { LogIndex } from "../../../src/raft/Entry.ts"
import { Event } from "../../../src/raft/Event.ts"
import { isLeading, type RaftState } from "../../../src/raft/RaftState.ts"
import {
  appended,
  appendEntries,
  assertHas,
  connected,
  disconnected,
  entriesOf,
  from,
  installSnapshot,
  leader,
  membershipOf,
  node,
  only,
  play,
  rejected,
  requestVote,
  sent,
  snapshotFailed,
  snapshotOf,
  snapshotTaken,
  synced,
  tagsOf,
  termsOf,
  vote
} from "../support/build.ts"
import { follower, keepsNothing } from "../support/compaction.ts"

const at = (index: number) => LogIndex.make(index)

/** A leader of term 3 whose `log` is committed, and compacted up to its snapshot at entry 4. */
const compactedLeader = (settings = keepsNothing) => leader({ log: [1, 1, 2, 2, 2], snapshot: 4, start: 4, settings })

const progressOf = (state: RaftState, peer: string) =>
  isLeading(state) ? [...state.role.progress].find(([id]) => id === peer)?.[1] : undefined

describe("§7, snapshots", () => {
  it("Each server takes snapshots independently, covering just the committed entries in its log.", () => {
    const state = follower([1, 1, 1])
    const { actions, state: after } = play(state, snapshotTaken(Compaction.snapshotAt(state, state.commitIndex)))
    assert.deepStrictEqual(tagsOf({ actions }), ["CompactLog"])
    assert.strictEqual(after.snapshot?.index, 3)
  })

  it("a snapshot records the index and term of the last entry that it replaces", () => {
    assertHas(Compaction.snapshotAt(follower([1, 1, 2]), at(2)), { index: 2, term: 1 })
    assertHas(Compaction.snapshotAt(follower([1, 1, 2]), at(3)), { index: 3, term: 2 })
  })

  it("the snapshot's last index and term support the consistency check for the next entry", () => {
    const state = node({ self: "n2", log: [1, 1, 2], snapshot: 3, start: 3 })
    const answer = (prev: readonly [number, number]) =>
      sent(play(state, from("n1", appendEntries({ term: 3, prev, entries: entriesOf([3], {}, 4) }))), "n1")
    assert.deepStrictEqual(answer([3, 2]), [appended({ term: 3, match: 4 })])
    assert.deepStrictEqual(answer([3, 1]), [rejected({ term: 3, prev: 3, hint: [3, 2] })])
  })

  it("the snapshot also includes the latest configuration in the log as of last included index.", () => {
    const state = follower([1, 1, 1])
    assertHas(Compaction.snapshotAt(state, at(2)), { configIndex: 1, membership: membershipOf() })
    const learner = { membership: membershipOf({ learners: 1 }), configIndex: at(2) }
    const restarted = node({ log: [1, 1, 1], snapshot: 3, start: 3 })
    assert.strictEqual(restarted.configs.length, 1)
    assertHas(
      Compaction.snapshotAt(
        { ...state, configs: [...state.configs, { index: at(2), membership: learner.membership }] },
        at(3)
      ),
      learner
    )
  })

  it("Once a server completes writing a snapshot, it may delete all log entries that the snapshot covers.", () => {
    const { actions, state } = play(follower([1, 1, 2, 2]), snapshotTaken(snapshotOf(3, 2)))
    assert.deepStrictEqual(only({ actions }, "CompactLog").map(({ to }) => Number(to)), [3])
    assert.deepStrictEqual([termsOf(state), Number(state.log.lastIndex)], [[2], 4])
  })

  it("a snapshot older than the latest one changes nothing", () => {
    const state = play(follower([1, 1, 1]), snapshotTaken(snapshotOf(2, 1))).state
    for (const index of [1, 2]) assert.strictEqual(play(state, snapshotTaken(snapshotOf(index, 1))).state, state)
  })

  it("at startup, the commit index is the last index of the snapshot", () => {
    const state = node({ log: [1, 1, 2, 2], snapshot: 3, start: 2 })
    assert.deepStrictEqual([Number(state.commitIndex), termsOf(state)], [3, [2, 2]])
  })

  it("a log that is inconsistent with its snapshot stops the node at startup", () => {
    assert.throws(() => node({ log: [1, 1], start: 2 }), /recovery \(§7\)/)
    assert.throws(() => node({ log: [1, 1, 1], snapshot: 1, start: 2 }), /recovery \(§7\)/)
  })

  it("a node with a fully compacted log votes and campaigns with the log's start position (§5.4.1)", () => {
    const state = node({ log: [1, 2], snapshot: 2, start: 2 })
    const answer = (last: readonly [number, number]) => sent(play(state, from("n2", requestVote({ term: 3, last }))))
    assert.deepStrictEqual(answer([2, 2]), [vote({ term: 3 })])
    assert.deepStrictEqual(answer([1, 2]), [vote({ term: 3, granted: false })])
    assert.strictEqual(leader({ log: [1, 2], snapshot: 2, start: 2 }).log.lastIndex, 3)
  })
})

describe("§7, the leader must occasionally send snapshots to followers that lag behind", () => {
  const asksForMore = from("n2", rejected({ term: 3, prev: 5, hint: [2, 1] }))

  it("the leader sends a snapshot when it has discarded the next entry that a follower needs", () => {
    const { actions, state } = play(compactedLeader(), asksForMore)
    assert.deepStrictEqual(tagsOf({ actions }), ["SendSnapshot"])
    assert.deepStrictEqual(sent({ actions }, "n2"), [
      installSnapshot({ term: 3, snapshot: snapshotOf(4, 2), round: 0 })
    ])
    assert.strictEqual(progressOf(state, "n2")?.mode, "Snapshot")
  })

  it("a snapshot is sent if the logs match nowhere after it, even if the follower's log is longer", () => {
    const conflicts = from("n2", rejected({ term: 3, prev: 5, hint: [5, 1] }))
    assert.deepStrictEqual(tagsOf(play(compactedLeader(), conflicts)), ["SendSnapshot"])
  })

  it("a follower that has kept up with the leader is sent entries instead of a snapshot", () => {
    const { actions } = play(compactedLeader(), from("n2", rejected({ term: 3, prev: 5, hint: [4, 2] })))
    assert.deepStrictEqual(tagsOf({ actions }), ["Send"])
    assertHas(sent({ actions }, "n2")[0], { prevLogIndex: 4, prevLogTerm: 2 })
  })

  it("while a snapshot is in flight, the follower receives only heartbeats positioned after it", () => {
    const waiting = play(compactedLeader(), asksForMore).state
    assert.deepStrictEqual(sent(play(waiting, Event.Proposed({ bytes: Uint8Array.of(1), time: 0 })), "n2"), [])
    const beat = play(waiting, Event.HeartbeatDue({ term: waiting.term }))
    assert.deepStrictEqual(sent(beat, "n2"), [appendEntries({ term: 3, prev: [4, 2], commit: 4 })])
    const notYet = play(waiting, from("n2", rejected({ term: 3, prev: 4, hint: [2, 1] })))
    assert.deepStrictEqual(notYet.actions, [])
    assert.isTrue(progressOf(notYet.state, "n2")?.active)
  })

  it("acknowledging the snapshot, or a heartbeat after it, ends the transfer and resumes replication", () => {
    const waiting = play(compactedLeader(), asksForMore).state
    const { actions, state } = play(waiting, from("n2", appended({ term: 3, match: 4 })))
    assertHas(progressOf(state, "n2"), { mode: "Replicate", matchIndex: 4, nextIndex: 7 })
    assertHas(sent({ actions }, "n2")[0], { prevLogIndex: 4, prevLogTerm: 2 })
  })

  it("a failed transfer is retried, but only after the follower responds to the next heartbeat", () => {
    const failed = play(compactedLeader(), asksForMore, snapshotFailed("n2", 4))
    assert.deepStrictEqual(only(failed, "SendSnapshot").length, 1)
    const beat = play(failed.state, Event.HeartbeatDue({ term: failed.state.term }))
    assert.deepStrictEqual(sent(beat, "n2"), [appendEntries({ term: 3, prev: [6, 3], commit: 4 })])
    const again = play(beat.state, from("n2", rejected({ term: 3, prev: 6, hint: [2, 1] })))
    assert.deepStrictEqual(tagsOf(again), ["SendSnapshot"])
  })

  it("a late failure report, for another snapshot or with none in flight, changes nothing", () => {
    const waiting = play(compactedLeader(), asksForMore).state
    assert.strictEqual(play(waiting, snapshotFailed("n2", 3)).state, waiting)
    assert.strictEqual(play(waiting, snapshotFailed("n3", 4)).state, waiting)
    const state = follower([1, 1])
    assert.strictEqual(play(state, snapshotFailed("n1", 2)).state, state)
  })

  it("a follower that reconnects is probed before it is sent another snapshot", () => {
    const waiting = play(compactedLeader(), asksForMore).state
    const back = play(waiting, disconnected("n2"), connected("n2"))
    assert.deepStrictEqual(only(back, "SendSnapshot"), [])
    assert.strictEqual(progressOf(back.state, "n2")?.mode, "Probe")
  })

  it("a follower that reconnects is probed even if all entries it may lack have been compacted", () => {
    const state = leader({ log: [1, 1, 1, 1], settings: keepsNothing })
    const gone = play(state, from("n2", appended({ term: 2, match: 2 })), disconnected("n2")).state
    const committed = play(gone, synced(gone), from("n3", appended({ term: 2, match: 5 }))).state
    const back = play(committed, snapshotTaken(snapshotOf(4, 1)), connected("n2"))
    assert.deepStrictEqual(only(back, "SendSnapshot"), [])
    assert.deepStrictEqual(sent(back, "n2"), [appendEntries({ term: 2, prev: [5, 2], commit: 5 })])
  })

  it("the latest snapshot is sent, and a newer one does not abort a transfer in flight", () => {
    const waiting = play(compactedLeader(), asksForMore).state
    const acknowledged = play(waiting, synced(waiting), from("n3", appended({ term: 3, match: 6 }))).state
    const settings = { ...keepsNothing, retainedBytes: 0 }
    const newer = play({ ...acknowledged, settings }, snapshotTaken(snapshotOf(6, 3)))
    assert.deepStrictEqual(tagsOf(newer), ["CompactLog"])
    const beat = play(newer.state, Event.HeartbeatDue({ term: waiting.term }))
    assert.deepStrictEqual(sent(beat, "n2"), [appendEntries({ term: 3, prev: [4, 2], commit: 6 })])
    const installed = play(newer.state, from("n2", appended({ term: 3, match: 4 })))
    assert.deepStrictEqual(sent(installed, "n2"), [installSnapshot({ term: 3, snapshot: snapshotOf(6, 3) })])
  })
})
