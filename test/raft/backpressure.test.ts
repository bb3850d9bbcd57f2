/**
 * Backpressure: a leader's uncommitted data is bounded. Above the limit it accepts no proposals, and it resumes as soon
 * as some entries commit.
 */
import { assert, describe, it } from "@effect/vitest"
import { entryBytes } from "../../src/raft/Entry.ts"
import { hasCapacity } from "../../src/raft/Leadership.ts"
import * as RaftLog from "../../src/raft/RaftLog.ts"
import { defaultSettings } from "../../src/raft/RaftState.ts"
import { appended, from, leader, node, play, proposed, synced } from "./support/build.ts"

const bytes = entryBytes(
  RaftLog.entryAt(play(leader({ log: [1] }), proposed(1)).state.log, node({ log: [1, 1, 1] }).log.lastIndex)!
)
const settings = { ...defaultSettings, uncommittedBytesMax: 4 * bytes }

describe("Capacity for proposals", () => {
  /**
   * Returns a leader of term 2 that is over its limit of uncommitted data. Entries 1 to 3 are of term 1, and entry 4
   * opens the term.
   */
  const full = () => play(leader({ log: [1, 1, 1], settings }), ...[1, 2, 3, 4].map(proposed)).state

  it("a leader accepts no proposals while its uncommitted data exceeds the limit", () => {
    assert.isTrue(hasCapacity(leader({ log: [1, 1, 1], settings })))
    assert.isTrue(hasCapacity(play(leader({ log: [1, 1, 1], settings }), ...[1, 2, 3].map(proposed)).state))
    assert.isFalse(hasCapacity(full()))
  })

  it("a leader accepts proposals again once some entries of its own term commit", () => {
    const state = full()
    const afterMessage = (match: number) => play(state, synced(state), from("n2", appended({ term: 2, match }))).state
    assert.isFalse(hasCapacity(afterMessage(3)))
    assert.isTrue(hasCapacity(afterMessage(5)))
    const all = afterMessage(8)
    assert.strictEqual(all.role._tag === "Leader" && all.role.uncommittedBytes, 0)
  })

  it("the limit on uncommitted data does not apply to a non-leader", () => {
    assert.isTrue(hasCapacity(node({ log: [1], settings: { ...settings, uncommittedBytesMax: 0 } })))
  })
})
