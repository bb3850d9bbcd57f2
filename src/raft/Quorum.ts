/**
 * Counts a majority of voters (§5.2, §5.4), with one additional rule. A voter counts only if its store ID (the identity
 * of its data directory) matches the latest membership in the log.
 *
 * A voter without a recorded store ID never counts toward a majority, but is included in the total number of voters.
 * The rule applies to both votes and acknowledgments (dissertation §4.1). Any voters that can elect a leader can
 * therefore also commit that leader's entries.
 */
import type { Member, NodeId, StoreId } from "./Membership.ts"
import { type Leading, memberOf, membersOf, quorumOf, type RaftState } from "./RaftState.ts"

/** The largest value that a majority of voters has reached. */
export const majorityOf = (state: Leading, valueOf: (id: NodeId) => number): number =>
  membersOf(state)
    .map((member) => isCounted(member, storeIdOf(state, member.nodeId)) ? valueOf(member.nodeId) : 0)
    .toSorted((a, b) => b - a)[quorumOf(state) - 1] ?? 0

/** Whether the node is a voter with this recorded store ID, so that its votes and acknowledgments count. */
export const counts = (state: RaftState, voter: NodeId, storeId: StoreId | null): boolean => {
  const member = memberOf(state, voter)
  return member !== undefined && isCounted(member, storeId)
}

const isCounted = (member: Member, storeId: StoreId | null): boolean =>
  member.voter && member.storeId !== null && member.storeId === storeId

/** Returns the ID of the data directory from which the leader received this node's acknowledgments. */
export const storeIdOf = (state: Leading, id: NodeId): StoreId | null =>
  id === state.self ? state.storeId : state.role.progress.get(id)?.storeId ?? null
