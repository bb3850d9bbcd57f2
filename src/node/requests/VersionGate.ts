/**
 * Keeps a command out of the log until every member can read it, because a node that cannot apply an entry must stop.
 * The same applies to new permission types: an older member would reject an account that has an unknown permission.
 */
import { accessFormatFor } from "../../access/AccessCommand.ts"
import { acquireParamsOf } from "../../lock/AcquireParams.ts"
import { formatFor } from "../../lock/LockCommand.ts"
import type { FormatVersion } from "../../lock/snapshot/Format.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { isLeading, membersOf, type RaftState } from "../../raft/RaftState.ts"
import { type Answer, type Command, isAccess, type Query, type Reply } from "../Command.ts"
import type { LockStore } from "../LockStore.ts"

interface Cluster {
  /** The protocol version of each peer's last connection. */
  readonly versions: Pick<ReadonlyMap<NodeId, number>, "get">
  readonly lockStore: LockStore["Service"]
}

/** The first peer protocol version that supports accounts, which need entry format 4 and lock snapshot format 3. */
export const accessProtocolVersionMin = 3

/** The first protocol version that supports the permission to download a backup. */
const oldestWithBackup = 4

/** For each lock snapshot format, the first protocol version that can read the format and its new log entries. */
const oldestByFormat = { 2: 0, 3: accessProtocolVersionMin, 4: 4, 5: 5, 6: 6 } as const satisfies Readonly<
  Record<FormatVersion, number>
>

/** Returns the oldest protocol version that supports the command, or 0 if every version does. */
const oldestFor = (command: Command): number => {
  if (!isAccess(command)) return oldestByFormat[formatFor(command)]
  const grantsBackup = "may" in command && command.may?.includes("backup")
  return Math.max(oldestByFormat[accessFormatFor(command)], grantsBackup ? oldestWithBackup : 0)
}

/** The minimum protocol version for each query type that was added after the first release. */
const oldestByQuery: Partial<Record<Query["_tag"], number>> = {
  Holders: 4,
  Claim: 4,
  Session: 4,
  Search: 4,
  Keys: 5,
  KeyRead: 5
}

/**
 * Answers a query locally if the leader is too old to answer it. Returns null if the leader supports the query. For a
 * leader that does not support accounts, the local answer reports 0 account changes.
 */
export const responseForOldLeader = (
  { versions }: Cluster,
  leader: NodeId,
  query: Query
): Answer | NodeTooOld | null => {
  const version = versions.get(leader) ?? 0
  if (query._tag === "AccessChanges") {
    return version < accessProtocolVersionMin
      ? { _tag: "AccessChanges", changes: 0 }
      : null
  }
  return version < (oldestByQuery[query._tag] ?? 0) ? { _tag: "NodeTooOld", node: leader } : null
}

type NodeTooOld = Extract<Reply, { readonly _tag: "NodeTooOld" }>

/**
 * Returns a node that is too old to read this command, or null if there is none.
 *
 * On the leader, all members are checked. A member that has not connected yet counts as too old, unless the log already
 * contains a command that needs the same version. On a follower, only the leader is checked, because the leader must
 * read the forwarded command.
 */
export const findTooOldNode = (
  { lockStore, versions }: Cluster,
  state: RaftState,
  command: Command,
  leader: NodeId
): NodeId | null => {
  const oldest = oldestFor(command)
  if (oldest === 0) return null
  if (!isLeading(state)) return (versions.get(leader) ?? 0) < oldest ? leader : null
  const needed = isAccess(command) ? oldestByFormat[accessFormatFor(command)] : oldest
  const isInLog = oldestByFormat[lockStore.format()] >= needed
  const unknown = isInLog ? oldest : 0
  const isOld = ({ nodeId }: { readonly nodeId: NodeId }): boolean =>
    nodeId !== state.self && (versions.get(nodeId) ?? unknown) < oldest
  return membersOf(state).find(isOld)?.nodeId ?? null
}

type Readable = { readonly command: Command } | { readonly tooOld: NodeId }

/** Returns the command in a form that all members can read or, if no such form exists, a member that is too old. */
export const readable = (
  cluster: Cluster,
  state: RaftState,
  command: Command,
  leader: NodeId
): Readable => {
  const tooOld = findTooOldNode(cluster, state, command, leader)
  if (tooOld === null) return { command }
  const simplified = withoutHint(command)
  return simplified === null || findTooOldNode(cluster, state, simplified, leader) !== null
    ? { tooOld }
    : { command: simplified }
}

/**
 * Removes the `holding` list from an acquire, or returns null if there is no such list. The client library adds the
 * list automatically, and only deadlock detection uses it. Dropping the list is better than failing the acquire because
 * a member is old or down.
 */
const withoutHint = (command: Command): Command | null =>
  command._tag === "Acquire" && command.wish.holding !== undefined
    ? { ...command, wish: acquireParamsOf({ ...command.wish, holding: undefined }) }
    : null
