/**
 * Keeps a command out of the log until every member can read it, because a node that cannot apply an entry must stop.
 * The same applies to new permission types: an older member would reject an account that has an unknown permission.
 */
import { accessFormatFor } from "../../access/AccessCommand.ts"
import { firstReleaseWith } from "../../data/Releases.ts"
import { acquireParamsOf } from "../../lock/AcquireParams.ts"
import { formatFor } from "../../lock/LockCommand.ts"
import type { FormatVersion } from "../../lock/snapshot/Format.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { isLeading, membersOf, type RaftState } from "../../raft/RaftState.ts"
import { type Answer, type Command, isAccess, type Query, type Reply } from "../Command.ts"
import type { LockStore } from "../LockStore.ts"
import type { MemberVersions } from "../peers/MemberVersions.ts"

interface Cluster {
  readonly lockStore: Pick<LockStore["Service"], "format">
  readonly memberVersions: Pick<MemberVersions, "of">
}

type NodeTooOld = Extract<Reply, { readonly _tag: "NodeTooOld" }>

/** The first peer protocol version that supports accounts, which need entry format 4 and lock snapshot format 3. */
export const accessProtocolVersionMin = 3

/** The first protocol version that supports the permission to download a backup. */
const oldestWithBackup = 4

/** Returns the first protocol version that can read a lock snapshot format and its log entries, or 0 if all can. */
const oldestReading = (format: FormatVersion): number => format === 2 ? 0 : firstReleaseWith[format].peerProtocol

/** Returns the oldest protocol version that supports the command, or 0 if every version does. */
const oldestFor = (command: Command): number => {
  if (!isAccess(command)) return oldestReading(formatFor(command))
  const grantsBackup = "may" in command && command.may?.includes("backup")
  return Math.max(oldestReading(accessFormatFor(command)), grantsBackup ? oldestWithBackup : 0)
}

/** The first protocol version that supports each query. */
const oldestByQuery = {
  Lock: 0,
  Locks: 0,
  Sessions: 0,
  Check: 0,
  Explain: 0,
  History: 0,
  AccessChanges: accessProtocolVersionMin,
  Holders: 4,
  Claim: 4,
  Session: 4,
  Search: 4,
  Keys: 5,
  KeyRead: 5,
  KeyEvents: 5,
  TouchedKeys: 5
} as const satisfies Record<Query["_tag"], number>

/** A request is routed only to a connected leader, whose version is therefore known. */
const protocolOf = ({ memberVersions }: Cluster, leader: NodeId): number =>
  memberVersions.of({ nodeId: leader, storeId: null })!.protocol

/**
 * Answers a query locally if the leader is too old to answer it. Returns null if the leader supports the query. For a
 * leader that does not support accounts, the local answer reports 0 account changes.
 */
export const responseForOldLeader = (cluster: Cluster, leader: NodeId, query: Query): Answer | NodeTooOld | null => {
  const oldest = oldestByQuery[query._tag]
  if (oldest === 0 || protocolOf(cluster, leader) >= oldest) return null
  return query._tag === "AccessChanges" ? { _tag: "AccessChanges", changes: 0 } : { _tag: "NodeTooOld", node: leader }
}

/**
 * Returns the rejection of a command that some node may be too old to read, or null.
 *
 * A follower checks only the leader, which must read the forwarded command. The leader checks all members, and names a
 * member that is known to be old in preference to one whose version is unknown. An unknown version is accepted only if
 * the log already requires the same version.
 */
export const rejectionOf = (
  cluster: Cluster,
  state: RaftState,
  command: Command,
  leader: NodeId
): NodeTooOld | null => {
  const oldest = oldestFor(command)
  if (oldest === 0) return null
  if (!isLeading(state)) return protocolOf(cluster, leader) < oldest ? { _tag: "NodeTooOld", node: leader } : null
  let unknown: NodeId | undefined
  for (const member of membersOf(state)) {
    if (member.nodeId === state.self) continue
    const protocol = cluster.memberVersions.of(member)?.protocol
    if (protocol === undefined) unknown ??= member.nodeId
    else if (protocol < oldest) return { _tag: "NodeTooOld", node: member.nodeId }
  }
  if (unknown === undefined || oldestReading(cluster.lockStore.format()) >= oldest) return null
  return { _tag: "NodeTooOld", node: unknown, versionUnknown: true }
}

/** Returns the command in a form that all members can read or, if no such form exists, its rejection. */
export const readable = (
  cluster: Cluster,
  state: RaftState,
  command: Command,
  leader: NodeId
): Command | NodeTooOld => {
  const rejection = rejectionOf(cluster, state, command, leader)
  if (rejection === null) return command
  const simplified = withoutHint(command)
  return simplified === null || rejectionOf(cluster, state, simplified, leader) !== null ? rejection : simplified
}

/**
 * Removes the `holding` list from an acquire, or returns null if there is no such list. The client library adds the
 * list automatically, and only deadlock detection uses it. Dropping the list is better than failing an acquire that
 * uses no new option, even if the member's version is merely unknown: the list never affects who holds a lock.
 */
const withoutHint = (command: Command): Command | null =>
  command._tag === "Acquire" && command.params.holding !== undefined
    ? { ...command, params: acquireParamsOf({ ...command.params, holding: undefined }) }
    : null
