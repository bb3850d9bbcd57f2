/**
 * Promotes a learner to voter automatically. Promotion waits until the learner has caught up, so that a new server
 * never delays commits (dissertation §4.2.1). There are three conditions:
 *
 * - The learner has all entries that the leader had three quorum checks ago. It then lags by no more than a healthy
 *   voter with a slow link and disk.
 * - The learner has the latest membership. Otherwise a node that was removed and added again might still consider
 *   itself removed.
 * - The current voters can form a quorum without the learner. Otherwise a series of new nodes that fail right after
 *   promotion could leave the healthy nodes without a quorum. A cluster with a single voter is exempt.
 */
import type { LogIndex } from "./Entry.ts"
import type { Member, Membership } from "./Membership.ts"
import * as MembershipChangeRule from "./MembershipChangeRule.ts"
import type { Leading } from "./RaftState.ts"

/**
 * Returns a membership that promotes a learner, or null if no learner is ready. Requires `MembershipChangeRule.isOpen`.
 */
export const due = (state: Leading): Membership | null => {
  const { index, membership } = state.configs.at(-1)!
  const ready = membership.members.find((member) => !member.voter && hasCaughtUp(state, member, index))
  const members = membership.members.map((member) => member === ready ? { ...member, voter: true } : member)
  const hasSingleVoter = membership.members.filter(({ voter }) => voter).length === 1
  const excluded = hasSingleVoter ? undefined : ready?.nodeId
  return ready && MembershipChangeRule.keepsMajority(state, members, excluded) ? { ...membership, members } : null
}

const hasCaughtUp = ({ links, role }: Leading, { nodeId, storeId }: Member, latest: LogIndex): boolean => {
  const follower = role.progress.get(nodeId)
  if (!follower || storeId === null || follower.storeId !== storeId || !links.has(nodeId)) return false
  return follower.matchIndex >= Math.max(role.checkedIndexes[0] ?? Infinity, latest)
}
