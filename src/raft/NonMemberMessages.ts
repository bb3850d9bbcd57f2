/**
 * Decides which messages from non-members are processed. This node's membership may be outdated, so the node follows a
 * leader, and votes for a candidate, that its membership does not list (dissertation §4.1).
 *
 * The sender must be connected, which means that the transport has verified its cluster ID. A non-member never counts
 * toward a quorum. A candidate whose log is not newer than this node's cannot belong to a newer membership, so its
 * request is ignored and does not raise the term.
 */
import type { NodeId } from "./Membership.ts"
import * as RaftLog from "./RaftLog.ts"
import type { RaftMessage } from "./RaftMessage.ts"
import { isLeading, leaderOf, type RaftState } from "./RaftState.ts"

export const isAccepted = (state: RaftState, from: NodeId, message: RaftMessage): boolean => {
  if (!state.links.has(from)) return false
  switch (message._tag) {
    case "AppendEntries":
    case "InstallSnapshot":
      return true
    case "RequestVote":
      return RaftLog.isNewer(state.log, message.lastLogTerm, message.lastLogIndex)
    case "TimeoutNow":
      return leaderOf(state) === from
    case "Appended":
    case "AppendRejected":
      // The sender is a follower that was removed and does not know it yet.
      return isLeading(state) && state.role.progress.has(from) && message.term <= state.term
    case "Vote":
      return false
  }
}
