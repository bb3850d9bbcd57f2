/**
 * Tests the leader's response to a probe. `Freshness.test.ts` covers the follower's side.
 */
import { assert, it } from "@effect/vitest"
import { LeaderProbes } from "../../src/node/LeaderProbes.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import type { RaftState } from "../../src/raft/RaftState.ts"
import type { PeerMessage } from "../../src/transport/PeerMessage.ts"
import { appended, from, leader, node, play, proposed, synced } from "../raft/support/build.ts"
import { stub } from "../support/Stub.ts"

/** The commit indexes with which a node responds to one probe. */
const responsesOf = (state: RaftState): ReadonlyArray<number> => {
  const posted: Array<PeerMessage> = []
  const outbox = { post: (_: NodeId, message: PeerMessage) => void posted.push(message) }
  new LeaderProbes(stub({ outbox, state: () => state })).receive(NodeId.make("n2"), { _tag: "Probe", sentAt: 0 })
  return posted.flatMap((message) => message._tag === "ProbeResponse" ? message.commitIndex : [])
}

const elected = leader({ log: [1, 1] })

it("A new leader responds to a probe with its first entry, which no follower can apply before it commits", () => {
  assert.strictEqual(elected.commitIndex, 0)
  assert.deepStrictEqual(responsesOf(elected), [3])
})

it("A leader that has committed in its term responds to a probe with its commit index", () => {
  const { state } = play(elected, proposed(1), proposed(2))
  assert.deepStrictEqual(responsesOf(play(state, synced(state), from("n2", appended({ term: 2, match: 4 }))).state), [
    4
  ])
})

it("A follower does not respond to a probe", () => assert.deepStrictEqual(responsesOf(node({ log: [1, 1] })), []))
