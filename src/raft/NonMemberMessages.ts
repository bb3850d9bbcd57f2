/**
 * Decides which messages from non-members are processed.
 *
 * This node's membership may be outdated. The node therefore accepts a leader or candidate even if the membership does
 * not list it (dissertation §4.1). The sender must be connected, which means that the transport has verified its
 * cluster ID. A non-member never counts toward a quorum.
 *
 * An unlisted candidate must also have a newer log than this node, since otherwise it cannot know a newer membership.
 * Vote requests from other unlisted candidates are ignored, and do not raise the term.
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
