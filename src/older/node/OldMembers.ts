/**
 * Keeps commands out of the log until every member can read them, because a node that cannot apply an entry must stop.
 * A permission that some member does not know is also kept out, since that member would reject the account.
 */
import { needsFormat5 } from "../../access/AccessCommand.ts"
import { acquireParamsOf } from "../../lock/AcquireParams.ts"
import { formatFor } from "../../lock/LockCommand.ts"
import type { FormatVersion } from "../../lock/snapshot/Format.ts"
import { type Answer, type Command, isAccess, type Query, type Reply } from "../../node/Command.ts"
import type { LockStore } from "../../node/LockStore.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { isLeading, membersOf, type RaftState } from "../../raft/RaftState.ts"

interface Cluster {
  /** The protocol version of each peer's last connection. */
  readonly versions: Pick<ReadonlyMap<NodeId, number>, "get">
  readonly lockStore: LockStore["Service"]
}

/** The first peer protocol version that supports accounts, which need entry format 4 and lock snapshot format 3. */
export const accessProtocolVersionMin = 3

/** The first protocol version that supports the permission to download a backup. */
const oldestWithBackup = 4

/** The first protocol version that can read each lock snapshot format, and the entries introduced with it. */
const oldestByFormat = { 2: 0, 3: accessProtocolVersionMin, 4: 4, 5: 5 } as const satisfies Readonly<
  Record<FormatVersion, number>
>

/** Returns the oldest protocol version that supports the command, or 0 if every version does. */
const oldestFor = (command: Command): number => {
  if (!isAccess(command)) return oldestByFormat[formatFor(command)]
  if (needsFormat5(command)) return oldestByFormat[5]
  return "may" in command && command.may?.includes("backup") ? oldestWithBackup : accessProtocolVersionMin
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
 * Returns a local response to a query that the leader is too old to answer, or null if the leader supports the query.
 * If the leader predates accounts, the number of account changes is 0.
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
 * Returns a node that is too old to read this command, or null.
 *
 * The leader checks all members. It assumes that a member that has not connected yet is too old, unless the log already
 * contains such a command. A follower checks only the leader, which would misread the forwarded command.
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
  const needed = isAccess(command) && !needsFormat5(command) ? accessProtocolVersionMin : oldest
  const isInLog = oldestByFormat[lockStore.format()] >= needed
  const unknown = isInLog ? oldest : 0
  const isOld = ({ nodeId }: { readonly nodeId: NodeId }): boolean =>
    nodeId !== state.self && (versions.get(nodeId) ?? unknown) < oldest
  return membersOf(state).find(isOld)?.nodeId ?? null
}

type Readable = { readonly command: Command } | { readonly tooOld: NodeId }

/** Returns the command in a form that all members can read. If there is none, returns a node that is too old. */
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
 * Removes `holding` from an acquire, or returns null if it is absent. The client adds this field automatically, and
 * only for deadlock detection, so the acquire should not fail just because a node is old or down.
 */
const withoutHint = (command: Command): Command | null =>
  command._tag === "Acquire" && command.wish.holding !== undefined
    ? { ...command, wish: acquireParamsOf({ ...command.wish, holding: undefined }) }
    : null
