/**
 * Records each member's store ID (the identity of its data directory) in the log when the member first connects. From
 * then on, no other data directory can act under that member's node ID.
 *
 * For a joining member, the address that it reports is recorded too. An operator may have added the member in advance
 * with a mistyped address.
 */
import type { Membership } from "./Membership.ts"
import type { Leading } from "./RaftState.ts"

/** Returns a membership with the newly seen store IDs, or null if there are none. Requires `ChangeRule.isOpen`. */
export const due = (state: Leading): Membership | null => {
  const latest = state.configs.at(-1)!
  const members = latest.membership.members.map((member) => {
    const link = member.storeId === null ? state.links.get(member.nodeId) : undefined
    return link ? { ...member, storeId: link.storeId, raft: link.joins ?? member.raft } : member
  })
  const hasChanged = members.some(({ storeId }, at) => storeId !== latest.membership.members[at]!.storeId)
  return hasChanged ? { ...latest.membership, members } : null
}
