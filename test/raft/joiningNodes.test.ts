/**
 * Nodes with an empty disk that request to join. The leader adds them automatically. If a member returns with another
 * disk, the leader removes the old voter and adds the new server.
 */
import { assert, describe, it } from "@effect/vitest"
import type { Event } from "../../src/raft/Event.ts"
import type { RaftState } from "../../src/raft/RaftState.ts"
import {
  addRequested,
  appended,
  connected,
  disconnected,
  from,
  leader,
  type NodeOptions,
  only,
  play,
  removeRequested,
  synced
} from "./support/build.ts"

const acks = (match: number, ...ids: ReadonlyArray<string>) => ids.map((id) => from(id, appended({ term: 2, match })))

/** Returns a leader of term 2 whose opening entry, at index 2, is committed. */
const leading = (options: NodeOptions = {}) => {
  const state = leader({ log: [1], ...options })
  return play(state, synced(state), ...acks(2, "n2")).state
}

const joins = (id: string, store = `store-${id}`): Event =>
  connected(id, { store, hasEntries: false, joins: `${id}:9081` })

/** The appended memberships. Each member is written as `name=store`, and learners have a leading plus. */
const appendedBy = (state: RaftState, ...events: ReadonlyArray<Event>): ReadonlyArray<string> =>
  only(play(state, ...events), "PersistEntries").flatMap(({ entries }) => entries).flatMap(({ payload }) =>
    payload._tag === "Config"
      ? [
        payload.membership.members.map(({ nodeId, storeId, voter }) => `${voter ? "" : "+"}${nodeId}=${storeId}`).join(
          " "
        )
      ]
      : []
  )

const members = "n1=store-n1 n2=store-n2 n3=store-n3"

describe("An unknown node that joins", () => {
  it("a joining node becomes a learner with its current store ID", () => {
    assert.deepStrictEqual(appendedBy(leading(), joins("n4")), [`${members} +n4=store-n4`])
  })

  it("an unknown node is not added unless it asks to join", () => {
    assert.deepStrictEqual(appendedBy(leading(), connected("n4")), [])
  })

  it("a joining node is admitted after the previous membership change commits", () => {
    const state = play(leading(), joins("n4")).state
    assert.deepStrictEqual(appendedBy(state, joins("n5")), [])
    assert.deepStrictEqual(appendedBy(state, joins("n5"), synced(state), ...acks(3, "n2")), [
      `${members} +n4=store-n4 +n5=store-n5`
    ])
  })

  it("a joining node is admitted only after an entry of the leader's term commits", () => {
    const state = leader({ log: [1] })
    assert.deepStrictEqual(appendedBy(state, joins("n4")), [])
    assert.deepStrictEqual(appendedBy(state, joins("n4"), synced(state), ...acks(2, "n2")), [
      `${members} +n4=store-n4`
    ])
  })

  it("a joining node is not readmitted over the same connection after it has been removed", () => {
    const state = play(leading(), joins("n4")).state
    const inside = play(state, synced(state), ...acks(3, "n2")).state
    const removed = play(inside, removeRequested("n4")).state
    assert.deepStrictEqual(appendedBy(removed, synced(removed), ...acks(4, "n2")), [])
    assert.deepStrictEqual(
      appendedBy(play(removed, synced(removed), ...acks(4, "n2")).state, joins("n4", "store-2")),
      [
        `${members} +n4=store-2`
      ]
    )
  })
})

describe("A member that joins on another disk", () => {
  const back = [disconnected("n3"), joins("n3", "store-new")]

  it("a member with a new disk becomes a learner in the same entry that removes its old voter", () => {
    assert.deepStrictEqual(appendedBy(leading(), ...back), ["n1=store-n1 n2=store-n2 +n3=store-new"])
  })

  it("a member with a new disk does not count toward a quorum until it is a voter again", () => {
    const state = play(leading(), ...back).state
    assert.deepStrictEqual(only(play(state, synced(state), ...acks(3, "n3")), "Commit"), [])
    assert.lengthOf(only(play(state, synced(state), ...acks(3, "n2")), "Commit"), 1)
  })

  it("a member with a new disk does not rejoin if the remaining voters could not commit without the old voter", () => {
    assert.deepStrictEqual(appendedBy(leading(), disconnected("n2"), ...back), [])
  })

  it("a joining member stays a voter if no store ID was recorded for its name", () => {
    const state = leading({ recorded: ["n1", "n2"], linked: ["n2"] })
    assert.deepStrictEqual(appendedBy(state, joins("n3", "store-new")), ["n1=store-n1 n2=store-n2 n3=store-new"])
  })
})

describe("A member that an operator added with a mistyped address", () => {
  it("a mistyped member address is corrected when that member connects", () => {
    const state = play(leading(), addRequested("n4")).state
    const committed = play(state, synced(state), ...acks(3, "n2")).state
    const comes = connected("n4", { hasEntries: false, joins: "right:9081" })
    const [entry] = only(play(committed, comes), "PersistEntries").flatMap(({ entries }) => entries)
    const members = entry?.payload._tag === "Config" ? entry.payload.membership.members : []
    assert.deepStrictEqual(members.map(({ raft }) => raft).at(-1), "right:9081")
  })
})
