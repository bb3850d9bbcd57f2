/**
 * How the Raft core reacts when a peer connects or disconnects. A leader restarts replication to a follower that
 * reconnects. A follower that loses the connection to its leader campaigns without waiting for the election timeout.
 */
import * as Leadership from "./Leadership.ts"
import * as LeadershipTransfer from "./LeadershipTransfer.ts"
import type { NodeId } from "./Membership.ts"
import * as Progress from "./Progress.ts"
import { followerOf, isLeading, leaderOf, type Link, type RaftState } from "./RaftState.ts"
import * as Replication from "./Replication.ts"
import * as ReplicationTargets from "./ReplicationTargets.ts"
import * as SnapshotTransfer from "./SnapshotTransfer.ts"
import { andThen, nothing, type Step } from "./StepResult.ts"
import { arm } from "./TermRule.ts"

export const connected = (state: RaftState, peer: NodeId, link: Link): Step => {
  const linked = { ...state, links: new Map(state.links).set(peer, link) }
  const follower = isLeading(linked) ? linked.role.progress.get(peer) : undefined
  if (!isLeading(linked)) return nothing(linked)
  if (!follower) return Leadership.changeMembers(linked)
  // If the follower has a different disk, it no longer has what the old disk acknowledged.
  const fresh = follower.storeId === link.storeId
    ? SnapshotTransfer.reconnected(linked, follower)
    : Progress.initial(linked.log.lastIndex, link.storeId)
  const leading = ReplicationTargets.withProgress(linked, peer, fresh)
  return andThen(andThen(Replication.replicateTo(leading, [peer]), Leadership.heartbeat), Leadership.changeMembers)
}

export const disconnected = (state: RaftState, peer: NodeId): Step => {
  const links = new Map(state.links)
  links.delete(peer)
  const unlinked = { ...state, links }
  if (isLeading(unlinked)) {
    const leading = ReplicationTargets.lost(unlinked, peer)
    return nothing(leading.role.transfer?.to === peer ? LeadershipTransfer.abort(leading) : leading)
  }
  // The leader may have failed, so this node campaigns soon and grants votes to others. If the leader is alive, the
  // other nodes are still in contact with it and reject the pre-vote.
  return leaderOf(unlinked) === peer
    ? arm({ ...unlinked, role: followerOf(null) }, "lost-leader")
    : nothing(unlinked)
}
