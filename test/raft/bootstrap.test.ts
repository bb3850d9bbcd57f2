/**
 * Bootstrap, an extension to Raft (docs/internals/divergence.md): the first election needs the consent of every listed
 * node, so that neither a longer peer list nor a new disk can bootstrap a second cluster.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Founding from "../../src/raft/Bootstrap.ts"
import type { Event } from "../../src/raft/Event.ts"
import type { RaftState } from "../../src/raft/RaftState.ts"
import {
  connected,
  disconnected,
  from,
  membershipOf,
  node,
  type NodeOptions,
  play,
  requestVote,
  sent,
  snapshotOf,
  timedOut,
  vote
} from "./support/build.ts"

const all = ["n1", "n2", "n3"]

const joins = (id: string, listed: ReadonlyArray<string> = all, hasEntries = false): Event =>
  connected(id, { hasEntries, joins: `${id}:9081`, listed })

const yes = (preVote: boolean, ...voters: ReadonlyArray<string>) =>
  voters.map((voter) => from(voter, vote({ term: 1, preVote })))

/** The role of n1 after these nodes have granted both its pre-vote and its vote request. */
const roleWith = (voters: ReadonlyArray<string>, ...before: ReadonlyArray<Event>): string => {
  const state = play(node(), ...before).state
  return play(state, timedOut(state), ...yes(true, ...voters), ...yes(false, ...voters)).state.role._tag
}

describe("Bootstrap", () => {
  it("bootstrap needs the votes of all nodes that the first leader lists, not just a majority", () => {
    assert.strictEqual(roleWith(["n2", "n3"]), "Leader")
    assert.strictEqual(roleWith(["n2"]), "PreCandidate")
    assert.strictEqual(roleWith(["n2"], disconnected("n3")), "PreCandidate")
  })

  it("bootstrap does not need the vote of a connected, empty node that requests to join", () => {
    const away = disconnected("n3")
    assert.strictEqual(roleWith(["n2"], away, joins("n3")), "Leader")
    assert.strictEqual(roleWith(["n2"], away, joins("n3", all, true)), "PreCandidate")
    assert.strictEqual(roleWith(["n2"], away, connected("n3", { hasEntries: false })), "PreCandidate")
    assert.strictEqual(roleWith(["n2"], away, joins("n3"), away), "PreCandidate")
  })

  it("bootstrap waits if a joining node lists additional peers, because it might join another cluster", () => {
    assert.strictEqual(roleWith(["n2"], disconnected("n3"), joins("n3", [...all, "n9"])), "PreCandidate")
  })

  it("bootstrap never succeeds with fewer votes than a majority", () => {
    assert.strictEqual(roleWith([], disconnected("n2"), joins("n2"), disconnected("n3"), joins("n3")), "PreCandidate")
  })
})

describe("An empty node", () => {
  const answers = (listed: ReadonlyArray<string>, last: readonly [number, number] = [0, 0]) => {
    const state = play(node({ self: "n2" }), disconnected("n1"), connected("n1", { listed })).state
    return [true, false].map((preVote) =>
      sent(play(state, from("n1", requestVote({ term: 1, last, preVote }))), "n1")
        .map((message) => message._tag === "Vote" && message.granted)[0]
    )
  }

  it("an empty node votes to bootstrap only a cluster of exactly the nodes that it lists", () => {
    assert.deepStrictEqual(answers(["n3", "n1", "n2"]), [true, true])
    for (const other of [["n1", "n2"], [...all, "n4"], ["n1", "n2", "n4"]]) {
      assert.deepStrictEqual(answers(other), [false, false])
    }
  })

  it("an empty node ignores the peer lists when it votes in an existing cluster", () => {
    assert.deepStrictEqual(answers(["n1", "n2"], [1, 1]), [true, true])
  })
})

describe("A node with a restored backup", () => {
  const alone = { self: "n1", voters: 1, log: [3, 3], start: 2, snapshot: 2 } as const
  /** Returns a restored node that lists three peers but is the only member. */
  const restored = (more: NodeOptions = {}): RaftState => {
    const state = node({ ...alone, ...more })
    const { initialMembers } = node()
    const snapshot = snapshotOf(2, 3, { configIndex: state.log.lastIndex, membership: membershipOf({ voters: 1 }) })
    return { ...state, initialMembers, snapshot }
  }
  const roleOf = (state: RaftState, ...before: ReadonlyArray<Event>): string => {
    const ready = play(state, ...before).state
    return play(ready, timedOut(ready)).state.role._tag
  }

  it("a restored node starts the cluster immediately if it lists only itself", () => {
    assert.strictEqual(roleOf({ ...restored(), initialMembers: membershipOf({ voters: 1 }).members }), "Leader")
  })

  it("a restored node starts the cluster once all listed nodes are connected, empty and asking to join", () => {
    assert.notStrictEqual(roleOf(restored()), "Leader")
    assert.notStrictEqual(roleOf(restored(), joins("n2")), "Leader")
    assert.notStrictEqual(roleOf(restored(), joins("n2"), connected("n3", { hasEntries: false })), "Leader")
    assert.notStrictEqual(roleOf(restored(), joins("n2"), joins("n3", all, true)), "Leader")
    assert.strictEqual(roleOf(restored(), joins("n2"), joins("n3")), "Leader")
  })

  it("a restored node that was started with --join waits for the same nodes, and then starts the cluster", () => {
    const joining = { ...restored(), initialMembers: node().initialMembers.filter(({ nodeId }) => nodeId !== "n1") }
    assert.notStrictEqual(roleOf(joining, joins("n2")), "Leader")
    assert.notStrictEqual(roleOf(joining, joins("n2"), joins("n3", [...all, "n9"])), "Leader")
    assert.strictEqual(roleOf(joining, joins("n2"), joins("n3")), "Leader")
  })

  it("a restored node no longer waits for other nodes once it has started the cluster", () => {
    assert.strictEqual(roleOf(restored({ votedFor: "n1" })), "Leader")
    assert.strictEqual(roleOf({ ...restored(), snapshot: snapshotOf(2, 3) }), "Leader")
  })

  it("a node that became the sole member through removals does not wait like a restored node", () => {
    assert.strictEqual(roleOf(restored({ start: 1 })), "Leader")
  })

  it("a restored node reports which nodes it is waiting for", () => {
    assert.deepStrictEqual([...Founding.awaited(play(restored(), joins("n2")).state, new Map())], ["n3"])
  })
})
