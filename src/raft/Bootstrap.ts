/**
 * Cluster bootstrap. The first election needs the votes of all listed nodes, not just a majority. So no second cluster
 * can be bootstrapped while a listed node has entries, even if that node is unreachable.
 *
 * Two nodes vote for each other only if they list the same nodes. A node that asks to join never bootstraps a cluster:
 * the others do not need its vote, but must see that its disk is empty. No timeout replaces a vote.
 */
import type { NodeId } from "./Membership.ts"
import { type Link, memberOf, type RaftState, type Votes } from "./RaftState.ts"

/**
 * The listed nodes that this node still needs in order to bootstrap. A node with entries needs none, unless a backup
 * was restored to its disk.
 */
export const awaited = (state: RaftState, votes: Votes): ReadonlyArray<NodeId> => {
  const isFirst = state.log.lastIndex === 0
  if (!isFirst && !isRestored(state)) return nobody
  const listed = state.initialMembers.flatMap(({ nodeId, voter }) => voter && nodeId !== state.self ? [nodeId] : [])
  return listed.filter((id) => !(isFirst && votes.has(id)) && !isFree(state, state.links.get(id)))
}

const nobody: ReadonlyArray<NodeId> = []

/**
 * Whether the disk holds a restored backup, no entries and no vote. Any other node that is its cluster's only member
 * has voted for itself, or still has the entry that removed the others.
 */
const isRestored = ({ configs, log, snapshot, votedFor }: RaftState): boolean =>
  log.start.index === log.lastIndex && snapshot?.configIndex === log.lastIndex && votedFor === null &&
  configs.at(-1)?.membership.members.length === 1

/** Whether the peer is connected, has an empty log, and asks to join this cluster and no other. */
const isFree = (state: RaftState, link: Link | undefined): boolean =>
  link !== undefined && !link.hasEntries && link.joins !== null &&
  (link.listed ?? []).every((id) => state.initialMembers.some(({ nodeId }) => nodeId === id))

/** Whether this empty node votes for the candidate to bootstrap a cluster. Older releases report no list. */
export const mayFound = (state: RaftState, candidate: NodeId): boolean => {
  const listed = state.links.get(candidate)?.listed ?? null
  return memberOf(state, state.self)?.voter === true && (listed === null || isSameList(state, listed))
}

export const isSameList = ({ initialMembers }: RaftState, listed: ReadonlyArray<NodeId>): boolean =>
  listed.length === initialMembers.length && initialMembers.every(({ nodeId }) => listed.includes(nodeId))
