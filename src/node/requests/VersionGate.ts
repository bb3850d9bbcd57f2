/**
 * Keeps a command out of the log until every member can read it, because a node that cannot apply an entry must stop.
 * Formats that the oldest supported release reads are never checked, because older nodes cannot connect.
 */
import { accessFormatFor } from "../../access/AccessCommand.ts"
import { firstReleaseWith, oldestSupportedRelease, type Release } from "../../data/Releases.ts"
import { formatFor } from "../../lock/LockCommand.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { isLeading, membersOf, type RaftState } from "../../raft/RaftState.ts"
import { type Command, isAccess, type Reply } from "../Command.ts"
import type { LockStore } from "../LockStore.ts"
import type { MemberVersions } from "../peers/MemberVersions.ts"

interface Cluster {
  readonly lockStore: Pick<LockStore["Service"], "format">
  readonly memberVersions: Pick<MemberVersions, "of">
}

type NodeTooOld = Extract<Reply, { readonly _tag: "NodeTooOld" }>

/** A request is routed only to a connected leader, whose version is therefore known. */
const protocolOf = ({ memberVersions }: Cluster, leader: NodeId): number =>
  memberVersions.of({ nodeId: leader, storeId: null })!.protocol

/**
 * Returns the rejection of a command that some node may be too old to read, or null.
 *
 * A follower checks only the leader, which must read the forwarded command. The leader checks all members, and names a
 * member that is known to be old in preference to one whose version is unknown. An unknown version is accepted only if
 * the log already requires the same format.
 */
export const rejectionOf = (
  cluster: Cluster,
  state: RaftState,
  command: Command,
  leader: NodeId,
  supported: Release = oldestSupportedRelease
): NodeTooOld | null => {
  const format = isAccess(command) ? accessFormatFor(command) : formatFor(command)
  if (format <= supported.lockSnapshot) return null
  const oldest = firstReleaseWith[format].peerProtocol
  if (!isLeading(state)) return protocolOf(cluster, leader) < oldest ? { _tag: "NodeTooOld", node: leader } : null
  let unknown: NodeId | undefined
  for (const member of membersOf(state)) {
    if (member.nodeId === state.self) continue
    const protocol = cluster.memberVersions.of(member)?.protocol
    if (protocol === undefined) unknown ??= member.nodeId
    else if (protocol < oldest) return { _tag: "NodeTooOld", node: member.nodeId }
  }
  if (unknown === undefined || cluster.lockStore.format() >= format) return null
  return { _tag: "NodeTooOld", node: unknown, versionUnknown: true }
}
