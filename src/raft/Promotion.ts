/**
 * A learner is promoted to voter automatically once it has caught up, so a new server never delays commits
 * (dissertation §4.2.1).
 *
 * A learner has caught up if it now has everything that the leader had at the last quorum check: then its last round
 * took less than an election timeout. It must also have the latest membership: a node that was removed and added
 * again may otherwise still believe that it is removed.
 *
 * The current voters must form a quorum without the learner. Otherwise a series of new nodes that fail right after
 * promotion could leave the healthy nodes without a quorum. A cluster with a single voter is exempt.
 */
import * as ChangeRule from "./ChangeRule.ts"
import type { LogIndex } from "./Entry.ts"
import type { Member, Membership } from "./Membership.ts"
import type { Leading } from "./RaftState.ts"

/** The membership to append next; null if no learner is ready. Call it only while `ChangeRule.isOpen`. */
export const due = (state: Leading): Membership | null => {
  const { index, membership } = state.configs.at(-1)!
  const ready = membership.members.find((member) => !member.voter && hasCaughtUp(state, member, index))
  const members = membership.members.map((member) => member === ready ? { ...member, voter: true } : member)
  const isSecond = membership.members.filter(({ voter }) => voter).length === 1
  const besides = isSecond ? undefined : ready?.nodeId
  return ready && ChangeRule.keepsMajority(state, members, besides) ? { ...membership, members } : null
}

const hasCaughtUp = ({ links, role }: Leading, { nodeId, storeId }: Member, latest: LogIndex): boolean => {
  const one = role.progress.get(nodeId)
  if (!one || storeId === null || one.storeId !== storeId || !links.has(nodeId)) return false
  return role.lastChecked !== null && one.matchIndex >= Math.max(role.lastChecked, latest)
}
