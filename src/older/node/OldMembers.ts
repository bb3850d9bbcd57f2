/**
 * Keeps commands out of the log until every member can read them, because a node that cannot apply an entry must stop.
 * A permission that some member does not know is also kept out, since that member would reject the account.
 */
import { wishOf } from "../../lock/AcquireParams.ts"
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

/** The first protocol version whose nodes can read entries of format 4 and lock snapshots of format 3. */
export const oldestThatReads = 3

/** The first protocol version that supports the permission to download a backup. */
const oldestWithBackup = 4

/** The first protocol version that can read each lock snapshot format, and the entries introduced with it. */
const oldestByFormat = { 2: 0, 3: oldestThatReads, 4: 4, 5: 5 } as const satisfies Readonly<
  Record<FormatVersion, number>
>

/** The first protocol version that supports everything in the command, or 0 if all versions do. */
const oldestFor = (command: Command): number => {
  if (!isAccess(command)) return oldestByFormat[formatFor(command)]
  return "may" in command && command.may?.includes("backup") ? oldestWithBackup : oldestThatReads
}

/** The first protocol version that knows each query that was added after the first release. */
const oldestByQuery: Partial<Record<Query["_tag"], number>> = {
  Holders: 4,
  Claim: 4,
  Session: 4,
  Search: 4,
  Keys: 5,
  KeyRead: 5
}

/**
 * The response to a query that a remote leader does not support and would never answer, or null if it supports the
 * query. A leader that does not support accounts has made no changes to them.
 */
export const answerFor = (
  { versions }: Cluster,
  leader: NodeId,
  query: Query
): Answer | NodeTooOld | null => {
  const version = versions.get(leader) ?? 0
  if (query._tag === "AccessChanges") return version < oldestThatReads ? { _tag: "AccessChanges", changes: 0 } : null
  return version < (oldestByQuery[query._tag] ?? 0) ? { _tag: "NodeTooOld", node: leader } : null
}

type NodeTooOld = Extract<Reply, { readonly _tag: "NodeTooOld" }>

/**
 * Returns a node that could not read this command, or null. A leader checks all members. A member that has not
 * connected since the leader started may run any release, unless the log already contains such a command. A non-leader
 * checks only the leader, which would misread the command.
 */
export const unableToRead = (
  { lockStore, versions }: Cluster,
  state: RaftState,
  command: Command,
  leader: NodeId
): NodeId | null => {
  const oldest = oldestFor(command)
  if (!isLeading(state)) return (versions.get(leader) ?? 0) < oldest ? leader : null
  const isInLog = oldestByFormat[lockStore.format()] >= (isAccess(command) ? oldestThatReads : oldest)
  const unknown = isInLog ? oldest : 0
  const isOld = ({ nodeId }: { readonly nodeId: NodeId }): boolean =>
    nodeId !== state.self && (versions.get(nodeId) ?? unknown) < oldest
  return membersOf(state).find(isOld)?.nodeId ?? null
}

type Readable = { readonly command: Command } | { readonly tooOld: NodeId }

/** Returns the command in a form that all members can read, or a node that cannot read any form of it. */
export const readable = (
  cluster: Cluster,
  state: RaftState,
  command: Command,
  leader: NodeId
): Readable => {
  const tooOld = unableToRead(cluster, state, command, leader)
  if (tooOld === null) return { command }
  const less = withoutHint(command)
  return less === null || unableToRead(cluster, state, less, leader) !== null ? { tooOld } : { command: less }
}

/**
 * The client automatically adds the locks that its caller holds, for deadlock detection. Without this field an acquire
 * still waits normally, so it should not fail just because a node is old or down.
 */
const withoutHint = (command: Command): Command | null =>
  command._tag === "Acquire" && command.wish.holding !== undefined
    ? { ...command, wish: wishOf({ ...command.wish, holding: undefined }) }
    : null
