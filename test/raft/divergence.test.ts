/**
 * Tests the Raft core of a node whose state machine has diverged.
 */
import { assert, describe, it } from "@effect/vitest"
import { Event } from "../../src/raft/Event.ts"
import { hardStateOf } from "../../src/raft/RaftState.ts"
import { from, leader, node, play, sent, snapshotOf, tagsOf, termsOf, timedOut, timeoutNow } from "./support/build.ts"

describe("A diverged node", () => {
  it("a diverged leader steps down within its term, and asks another voter to campaign", () => {
    const before = leader()
    const played = play(before, Event.Diverged())
    assert.strictEqual(played.state.role._tag, "Follower")
    assert.deepStrictEqual(hardStateOf(played.state), hardStateOf(before))
    assert.strictEqual(sent(played).at(-1)?._tag, "TimeoutNow")
  })

  it("a diverged node abandons its campaign, and starts none until it is repaired", () => {
    const follower = node({ log: [1] })
    const { state } = play(follower, timedOut(follower), Event.Diverged())
    assert.strictEqual(state.role._tag, "Follower")
    assert.isEmpty(sent(play(state, timedOut(state), from("n2", timeoutNow({ term: state.term })))))
    assert.isNotEmpty(sent(play(state, Event.Repaired(), timedOut(state))))
  })

  it("a repair commits the snapshot's entries and keeps the later ones", () => {
    const played = play(node({ log: [1, 1, 2] }), Event.Diverged(), Event.RepairFetched({ snapshot: snapshotOf(2, 1) }))
    assert.deepStrictEqual(tagsOf(played), ["InstallSnapshot"])
    assert.deepStrictEqual([played.state.commitIndex, termsOf(played.state)], [2, [1, 1, 2]])
    assert.isTrue(played.state.isDiverged)
  })

  it.each([[3, 3], [4, 2]])(
    "a repair at entry %i of term %i is declined, because the log lacks that entry",
    (index, term) => {
      const snapshot = snapshotOf(index, term)
      assert.isEmpty(play(node({ log: [1, 1, 2] }), Event.Diverged(), Event.RepairFetched({ snapshot })).actions)
    }
  )
})
