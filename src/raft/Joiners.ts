/**
 * Nodes with a new disk that ask to join. An unknown node becomes a learner. A node that was a member on another disk
 * becomes a learner with the new one.
 *
 * In the second case one entry removes the old voter and adds the new server. A server is a name together with its
 * store, so the new server is not bound by the old server's votes.
 */
import * as ChangeRule from "./ChangeRule.ts"
import type { Membership, NodeId } from "./Membership.ts"
import { type Leading, type Link, memberOf, wasMember } from "./RaftState.ts"

/** The membership to append next; null if no node waits. Call it only while `ChangeRule.isOpen`. */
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
  // No store is recorded for the member, so none of its votes has counted. Record this one, as at a first start.
  if (member.storeId === null) return null
  const members = membership.members.map((other) => other === member ? learner : other)
  return ChangeRule.keepsMajority(state, members) ? { ...membership, members } : null
}
