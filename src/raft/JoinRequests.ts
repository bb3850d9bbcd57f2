/**
 * Admits nodes that have a new disk and ask to join. Such a node becomes a learner, whether it is new to the cluster or
 * is a member whose disk was replaced.
 *
 * For a replaced disk, a single entry removes the old voter and adds the learner. A server is identified by its node ID
 * together with its store ID. The learner is therefore a new server, and is not bound by the old server's votes.
 */
import type { Membership, NodeId } from "./Membership.ts"
import * as MembershipChangeRule from "./MembershipChangeRule.ts"
import { type Leading, type Link, memberOf, wasMember } from "./RaftState.ts"

/**
 * Returns a membership that admits the next joining node, or null if no node is waiting. Requires
 * `MembershipChangeRule.isOpen`.
 */
export const due = (state: Leading): Membership | null => {
  for (const [peer, link] of state.links) {
    // If the node was removed after it asked to join, its old request must not admit it again.
    const next = link.joins === null || wasMember(state, peer, link.storeId)
      ? null
      : admitted(state, peer, { ...link, joins: link.joins })
    if (next) return next
  }
  return null
}

const admitted = (state: Leading, nodeId: NodeId, link: Link & { readonly joins: string }): Membership | null => {
  const { membership } = state.configs.at(-1)!
  const member = memberOf(state, nodeId)
  const { joins: raft, storeId } = link
  const learner = { nodeId, raft, voter: false, storeId }
  if (!member) return { ...membership, members: [...membership.members, learner] }
  // The member has no recorded store ID, so its votes have never counted. The new ID is recorded as on a first start.
  if (member.storeId === null) return null
  const members = membership.members.map((other) => other === member ? learner : other)
  return MembershipChangeRule.keepsMajority(state, members) ? { ...membership, members } : null
}
