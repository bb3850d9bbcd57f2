/**
 * Tests that a node without a leader distinguishes peers that are missing from peers that reject it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as NoLeaderReason from "../../../src/node/peers/NoLeaderReason.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { node } from "../../raft/support/build.ts"
import { makeReplica } from "../support/replica.ts"

/** Returns the node's explanation for having no leader, `millis` after both peers last rejected the node. */
const reasonAfter = Effect.fnUntraced(function*(millis: number) {
  const { replica } = yield* makeReplica({ ...node({ log: [1, 1, 1] }), links: new Map() })
  for (const name of ["n3", "n2"]) replica.peers.rejectedBy(NodeId.make(name), "name-in-use")
  yield* TestClock.adjust(millis)
  return NoLeaderReason.describe(replica, replica.state) ?? ""
})

describe("A node with data and no leader", () => {
  it.effect("a leaderless node lists the peers that reject it, instead of reporting them as missing", () =>
    Effect.gen(function*() {
      const expected = "Other nodes reject this node, and its log has the details: n2 (name-in-use), n3 (name-in-use)."
      assert.strictEqual(yield* reasonAfter(4_999), expected)
    }))

  it.effect("a leaderless node reports peers as missing five seconds after their last rejection", () =>
    Effect.gen(function*() {
      assert.match(yield* reasonAfter(5_000), /^Missing: n2, n3\. .* permanently lost/)
    }))
})
