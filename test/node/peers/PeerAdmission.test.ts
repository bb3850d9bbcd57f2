/**
 * Tests which peers a node admits, given the peer's hello and the node's own log.
 */
import { assert, describe, it } from "@effect/vitest"
import { PeerAdmission } from "../../../src/node/peers/PeerAdmission.ts"
import { Peers } from "../../../src/node/peers/Peers.ts"
import { StaleStoreDetector } from "../../../src/node/peers/StaleStoreDetector.ts"
import { LogIndex } from "../../../src/raft/Entry.ts"
import { ClusterId, NodeId, StoreId } from "../../../src/raft/Membership.ts"
import type { RaftState } from "../../../src/raft/RaftState.ts"
import type { Hello } from "../../../src/transport/Transport.ts"
import {
  appended,
  appendEntries,
  from,
  leader,
  node,
  play,
  removeRequested,
  storeOf,
  synced
} from "../../raft/support/build.ts"
import { connect } from "../support/replica.ts"

interface HelloOverrides extends Partial<Omit<Hello, "lastIndex">> {
  readonly lastIndex?: number
}

/** Builds a peer's hello message. The default is a member with three log entries. */
const hello = (id: string, overrides: HelloOverrides = {}): Hello => ({
  nodeId: NodeId.make(id),
  storeId: storeOf(id),
  clusterId: ClusterId.make("cluster"),
  hasEntries: true,
  joins: false,
  raft: `${id}:9081`,
  http: "",
  rpc: "",
  version: "",
  boots: 1,
  listed: null,
  processId: "",
  memoryLimit: 0,
  ...overrides,
  lastIndex: LogIndex.make(overrides.lastIndex ?? 3)
})

const admissionOf = (wantsToJoin = false, peers = new Peers(() => 0)) =>
  new PeerAdmission({ peers, staleStores: new StaleStoreDetector({ boots: 1, peers: new Map() }), wantsToJoin })

const reasonOf = (state: RaftState, peer: Hello, wantsToJoin = false) =>
  admissionOf(wantsToJoin).check(state, peer)?.reason ?? "admitted"

/** A follower with three entries, two of which it knows to be committed. */
const follower = play(
  node({ log: [1, 1, 1] }),
  from("n2", appendEntries({ term: 1, prev: [3, 1], commit: 2 })),
  from("n2", appendEntries({ term: 1, prev: [2, 1], commit: 2 }))
).state

describe("A peer that is not a member", () => {
  it("a non-member is admitted while its log is ahead of this node's commit index", () => {
    assert.isAbove(4, follower.commitIndex)
    assert.strictEqual(reasonOf(follower, hello("n4", { lastIndex: follower.commitIndex + 1 })), "admitted")
  })

  it("a non-member is rejected as removed once this node's commit index reaches the end of its log", () => {
    assert.strictEqual(reasonOf(follower, hello("n4", { lastIndex: follower.commitIndex })), "removed")
  })

  it("a non-member with an empty log gets unknown-node, and one from another cluster gets wrong-cluster", () => {
    assert.strictEqual(
      reasonOf(follower, hello("n4", { hasEntries: false, clusterId: null, lastIndex: 0 })),
      "unknown-node"
    )
    const other = ClusterId.make("other")
    assert.strictEqual(reasonOf(follower, hello("n4", { clusterId: other, lastIndex: 100 })), "wrong-cluster")
  })

  it("a node with an empty log rejects a non-member as unknown-node, unless the node itself is joining", () => {
    assert.strictEqual(reasonOf(node(), hello("n4")), "unknown-node")
    assert.strictEqual(reasonOf(node(), hello("n4"), true), "admitted")
    assert.strictEqual(reasonOf(node(), hello("n4", { hasEntries: false, lastIndex: 0 }), true), "unknown-node")
  })
})

describe("A peer with a member's name and a different store", () => {
  const newer = (lastIndex: number) => hello("n2", { storeId: StoreId.make("another"), lastIndex })

  it("a member with a new store ID is admitted only while its log is ahead of this node's commit index", () => {
    assert.strictEqual(reasonOf(follower, newer(follower.commitIndex + 1)), "admitted")
    assert.strictEqual(reasonOf(follower, newer(follower.commitIndex)), "disk-replaced")
  })

  it("a joining peer is rejected as name-in-use if this node or a connected peer has its name", () => {
    const joining = hello("n2", { storeId: StoreId.make("another"), hasEntries: false, joins: true, lastIndex: 0 })
    const peers = new Peers(() => 0)
    const admission = admissionOf(false, peers)
    connect(peers, "n2", hello("n2"))
    assert.match(admission.check(follower, joining)?.message ?? "", /n2 is in use/)
    assert.strictEqual(admission.check(follower, joining)?.reason, "name-in-use")
    assert.isNull(admission.check(follower, hello("n2")), "the same process may reconnect")
    peers.disconnected(joining.nodeId)
    assert.isNull(admission.check(follower, joining))
    assert.match(admissionOf().check(follower, { ...joining, nodeId: follower.self })?.message ?? "", /n1 is in use/)
  })
})

describe("A bootstrap entry from the first release, which needed only a majority", () => {
  const other = ClusterId.make("other")
  const firstLeader = node({ log: [1] })

  it("a lone, uncommitted bootstrap entry does not determine the cluster ID", () => {
    assert.isNull(admissionOf().describeSelf(firstLeader).clusterId)
    assert.strictEqual(reasonOf(firstLeader, hello("n2", { clusterId: other })), "admitted")
    assert.strictEqual(reasonOf(follower, hello("n2", { clusterId: null, lastIndex: 1 })), "admitted")
  })

  it("a bootstrap entry determines the cluster ID once it is committed, has a successor or lists one voter", () => {
    for (const state of [node({ log: [1, 1] }), node({ log: [1], voters: 1 }), node({ log: [1], snapshot: 1 })]) {
      assert.strictEqual(admissionOf().describeSelf(state).clusterId, "cluster")
      assert.strictEqual(reasonOf(state, hello("n2", { clusterId: other })), "wrong-cluster")
    }
  })
})

describe("A member that returns with a new store", () => {
  const storeId = StoreId.make("another")

  it("a rejoining node keeps asking to join until its log lists its new store ID", () => {
    const voter = node({ log: [1, 1] })
    assert.isFalse(admissionOf(true).describeSelf(voter).joins)
    assert.isTrue(admissionOf(true).describeSelf({ ...voter, storeId }).joins)
  })

  it("a removed member is rejected as removed even if it never learned that it had been added", () => {
    const leading = leader({ log: [1, 1] })
    const { state } = play(leading, synced(leading), from("n2", appended({ term: leading.term, match: 3 })))
    const removing = play(state, removeRequested("n3")).state
    const gone = play(removing, synced(removing), from("n2", appended({ term: leading.term, match: 4 }))).state
    const joinRequest = { joins: true, hasEntries: false, clusterId: null, lastIndex: 0 }
    assert.strictEqual(reasonOf(gone, hello("n3", joinRequest)), "removed")
    assert.strictEqual(reasonOf(gone, hello("n3", { ...joinRequest, storeId })), "admitted")
  })
})

describe("A member whose removal is not committed", () => {
  it("a member is still admitted until its removal is committed", () => {
    const leading = leader({ log: [1, 1] })
    const { state } = play(leading, synced(leading), from("n2", appended({ term: leading.term, match: 3 })))
    const removing = play(state, removeRequested("n3")).state
    assert.strictEqual(removing.configs.at(-1)?.membership.members.length, 2)
    assert.strictEqual(reasonOf(removing, hello("n3", { lastIndex: 3 })), "admitted")
    const gone = play(removing, synced(removing), from("n2", appended({ term: leading.term, match: 4 }))).state
    assert.strictEqual(gone.commitIndex, 4)
    assert.strictEqual(reasonOf(gone, hello("n3", { lastIndex: 3 })), "removed")
  })
})

describe("A peer whose store was replaced by an older copy", () => {
  const leading = leader({ log: [1, 1] })
  const acknowledged = play(leading, synced(leading), from("n2", appended({ term: leading.term, match: 3 }))).state

  it("the leader rejects a peer that lost acknowledged entries, and recommends --rejoin", () => {
    const refusal = admissionOf().check(acknowledged, hello("n2", { lastIndex: 2 }))
    assert.strictEqual(refusal?.reason, "gone-back")
    assert.match(
      refusal?.message ?? "",
      /^n2 has a stale data directory: its log ends with entry 2, but it has .* entry 3\. .*--rejoin/
    )
    assert.strictEqual(reasonOf(acknowledged, hello("n2", { lastIndex: 3 })), "admitted")
  })

  it("a peer with a stale data directory is rejected even if it asks to join", () => {
    assert.strictEqual(
      reasonOf(acknowledged, hello("n2", { lastIndex: 0, joins: true, hasEntries: false })),
      "gone-back"
    )
  })

  it("a peer is not considered stale if it lacks only uncommitted or unacknowledged entries", () => {
    const uncommitted = play(leading, from("n2", appended({ term: leading.term, match: 3 }))).state
    assert.isBelow(uncommitted.commitIndex, 3)
    assert.strictEqual(reasonOf(uncommitted, hello("n2", { lastIndex: 2 })), "admitted")
    assert.strictEqual(reasonOf(acknowledged, hello("n3", { lastIndex: 0 })), "admitted")
  })
})
