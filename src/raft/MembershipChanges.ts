/**
 * The membership changes that an operator can request: add a node as a learner, which `Promotion` later makes a voter,
 * or remove a node, including the leader.
 */
import { Schema } from "effect"
import { type Membership, NodeId } from "./Membership.ts"
import * as MembershipChangeRule from "./MembershipChangeRule.ts"
import { isLeading, type Leading, memberOf, type RaftState } from "./RaftState.ts"

export const Change = Schema.TaggedUnion({
  /** Adds a learner. `raft` is the learner's Raft address, `host:port`. */
  AddLearner: { nodeId: NodeId, raft: Schema.String },
  Remove: { nodeId: NodeId }
})
export type Change = typeof Change.Type

export type Refusal = "not-leader" | "in-progress" | "no-such-member" | "already-member" | "last-voter"

/**
 * Returns the reason to reject a membership change, or null if the change is allowed. `in-progress` is temporary.
 * `last-voter` means that too few voters would remain for a quorum; only reachable voters with a recorded store ID
 * count.
 */
export const refusal = (state: RaftState, change: Change): Refusal | null => {
  if (!isLeading(state)) return "not-leader"
  if (!MembershipChangeRule.isOpen(state)) return "in-progress"
  const isMember = memberOf(state, change.nodeId) !== undefined
  if (change._tag === "AddLearner") return isMember ? "already-member" : null
  if (!isMember) return "no-such-member"
  return MembershipChangeRule.keepsMajority(state, changed(state, change).members) ? null : "last-voter"
}

/** The membership after the change. */
export const changed = (state: Leading, change: Change): Membership => {
  const { membership } = state.configs.at(-1)!
  const others = membership.members.filter(({ nodeId }) => nodeId !== change.nodeId)
  if (change._tag === "Remove") return { ...membership, members: others }
  const { nodeId, raft } = change
  const storeId = state.links.get(nodeId)?.storeId ?? null
  return { ...membership, members: [...others, { nodeId, raft, voter: false, storeId }] }
}
