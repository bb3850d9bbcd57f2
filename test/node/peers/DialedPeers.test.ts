/**
 * Tests which peers a node disconnects: those whose removal is committed, and none whose removal could be undone.
 */
import { assert, describe, it } from "@effect/vitest"
import { isRemovalCommitted } from "../../../src/node/peers/DialedPeers.ts"
import { LogIndex } from "../../../src/raft/Entry.ts"
import { ClusterId, NodeId } from "../../../src/raft/Membership.ts"
import type { Config } from "../../../src/raft/RaftState.ts"

const config = (index: number, ...names: ReadonlyArray<string>): Config => ({
  index: LogIndex.make(index),
  membership: {
    clusterId: ClusterId.make("c"),
    members: names.map((name) => ({ nodeId: NodeId.make(name), raft: "", voter: true, storeId: null }))
  }
})

const isRemoved = (commitIndex: number, configs: ReadonlyArray<Config>) =>
  isRemovalCommitted({ commitIndex: LogIndex.make(commitIndex), configs }, NodeId.make("b"))

describe("isRemovalCommitted", () => {
  const configs = [config(1, "a", "b", "c"), config(5, "a", "c")]

  it("isRemovalCommitted is true once the entry that removes the peer is committed, and not before", () => {
    assert.isTrue(isRemoved(5, configs))
    assert.isFalse(isRemoved(4, configs))
  })

  it("isRemovalCommitted is false while nothing is known to be committed, as at startup", () => {
    assert.isFalse(isRemoved(0, configs))
  })

  it("isRemovalCommitted is false for a peer that was added again, or was never a member", () => {
    assert.isFalse(isRemoved(9, [...configs, config(8, "a", "b", "c")]))
    assert.isFalse(isRemoved(9, [config(1, "a", "c"), config(5, "a", "c", "d")]))
  })
})
