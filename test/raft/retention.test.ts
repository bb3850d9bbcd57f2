/**
 * Log retention after a snapshot (§7): a slightly lagging follower receives entries instead of repeated snapshots.
 */
import { assert, describe, it } from "@effect/vitest"
import { defaultSettings, type RaftState } from "../../src/raft/RaftState.ts"
import {
  appended,
  connected,
  disconnected,
  from,
  leader,
  only,
  play,
  rejected,
  sent,
  snapshotOf,
  snapshotTaken,
  synced,
  tagsOf
} from "./support/build.ts"
import { follower, keepsNothing } from "./support/compaction.ts"

describe("§7, log retention for lagging followers", () => {
  const log = [1, 1, 1, 1, 1, 1, 1, 1]
  const compactedTo = (state: RaftState, index: number) =>
    only(play(state, snapshotTaken(snapshotOf(index, 1))), "CompactLog").map(({ to }) => Number(to))

  it("a node always keeps the configured number of entries that the snapshot covers", () => {
    const keeps = (retainedEntries: number) => follower(log, { ...defaultSettings, retainedEntries })
    assert.deepStrictEqual([0, 3, 6, 7, 100].map((count) => compactedTo(keeps(count), 7)), [[7], [4], [1], [], []])
  })

  it("the retained entries do not exceed the byte limit", () => {
    const keeps = (retainedBytes: number) => follower(log, { ...defaultSettings, retainedEntries: 5, retainedBytes })
    assert.deepStrictEqual([0, 66, 3 * 66, 1000].map((bytes) => compactedTo(keeps(bytes), 7)), [[7], [6], [4], [2]])
  })

  const leading = (settings = keepsNothing) => {
    const state = leader({ log: log.slice(1), settings })
    return play(state, synced(state), from("n2", appended({ term: 2, match: 8 }))).state
  }

  it("a leader keeps the entries that a connected follower has not acknowledged", () => {
    assert.deepStrictEqual(compactedTo(leading(), 7), [7])
    const behind = play(leading(), from("n3", appended({ term: 2, match: 3 }))).state
    assert.deepStrictEqual(compactedTo(behind, 7), [3])
    assert.deepStrictEqual(compactedTo(play(behind, disconnected("n3")).state, 7), [7])
    assert.deepStrictEqual(compactedTo({ ...behind, settings: { ...keepsNothing, retainedBytes: 3 * 66 } }, 7), [4])
  })

  it("a leader keeps the entries after an in-flight snapshot, so that no second snapshot is needed", () => {
    const compacted = play(leading(), snapshotTaken(snapshotOf(5, 1))).state
    const waiting = play(compacted, from("n3", rejected({ term: 2, prev: 7, hint: [1, 1] })))
    assert.lengthOf(only(waiting, "SendSnapshot"), 1)
    const { actions, state } = play(waiting.state, snapshotTaken(snapshotOf(7, 1)))
    assert.deepStrictEqual(actions, [])
    assert.deepStrictEqual(
      sent(play(state, from("n3", appended({ term: 2, match: 5 }))), "n3").map(({ _tag }) => _tag),
      [
        "AppendEntries"
      ]
    )
  })

  it("a follower that is too far behind is sent the snapshot immediately", () => {
    const behind = play(leading(), from("n3", appended({ term: 2, match: 3 }))).state
    const lost = play(behind, disconnected("n3"), connected("n3")).state
    const after = play({ ...lost, settings: { ...keepsNothing, retainedBytes: 0 } }, snapshotTaken(snapshotOf(7, 1)))
    assert.deepStrictEqual(tagsOf(after), ["CompactLog", "SendSnapshot"])
  })
})
