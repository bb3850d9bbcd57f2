/**
 * Records members' stores in the log. A store is recorded when its member first connects, and from then on no other
 * disk can act under that member's name. A joining member's address is recorded too, because an operator who added the
 * member in advance may have mistyped it.
 */
import type { Membership } from "./Membership.ts"
import type { Leading } from "./RaftState.ts"

/** The membership to append next; null if there is nothing to record. Call it only while `ChangeRule.isOpen`. */
export const due = (state: Leading): Membership | null => {
  const latest = state.configs.at(-1)!
  const members = latest.membership.members.map((member) => {
    const link = member.storeId === null ? state.links.get(member.nodeId) : undefined
    return link ? { ...member, storeId: link.storeId, raft: link.joins ?? member.raft } : member
  })
  const isNews = members.some(({ storeId }, at) => storeId !== latest.membership.members[at]!.storeId)
  return isNews ? { ...latest.membership, members } : null
}
