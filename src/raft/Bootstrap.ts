/**
 * Cluster bootstrap. The first election needs the votes of all configured nodes, not just a majority. A second cluster
 * therefore cannot be bootstrapped while any configured node has entries, even if that node is unreachable.
 *
 * Two nodes vote for each other only if they have the same peer list. A node that asks to join never bootstraps a
 * cluster: the other nodes do not need its vote, but must see that its log is empty. No timeout replaces a vote.
 */
import type { NodeId } from "./Membership.ts"
import { type Link, memberOf, type RaftState, type Votes } from "./RaftState.ts"

/**
 * Returns the configured nodes that this node is still waiting for before it can bootstrap the cluster. The list is
 * empty if this node has entries, unless the node was restored from a backup.
 */
export const awaited = (state: RaftState, votes: Votes): ReadonlyArray<NodeId> => {
  const isFirst = state.log.lastIndex === 0
  if (!isFirst && !isRestored(state)) return noNodes
  const listed = state.initialMembers.flatMap(({ nodeId, voter }) => voter && nodeId !== state.self ? [nodeId] : [])
  return listed.filter((id) => !(isFirst && votes.has(id)) && !isEmptyJoiner(state, state.links.get(id)))
}

const noNodes: ReadonlyArray<NodeId> = []

/**
 * Whether this node holds a freshly restored backup, with no entries and no vote. In any other single-member cluster,
 * the node has voted for itself or still has the entry that removed the other members.
 */
const isRestored = ({ configs, log, snapshot, votedFor }: RaftState): boolean =>
  log.start.index === log.lastIndex && snapshot?.configIndex === log.lastIndex && votedFor === null &&
  configs.at(-1)?.membership.members.length === 1

/** Whether the peer is connected, has an empty log, and asks to join this cluster and no other. */
const isEmptyJoiner = (state: RaftState, link: Link | undefined): boolean =>
  link !== undefined && !link.hasEntries && link.joins !== null &&
  (link.listed ?? []).every((id) => state.initialMembers.some(({ nodeId }) => nodeId === id))

/**
 * Whether a node with an empty log may vote for a candidate to bootstrap the cluster. Both must have the same peer
 * list; older releases do not report their list and are not checked.
 */
export const mayBootstrapWith = (state: RaftState, candidate: NodeId): boolean => {
  const listed = state.links.get(candidate)?.listed ?? null
  return memberOf(state, state.self)?.voter === true && (listed === null || isSameList(state, listed))
}

export const isSameList = ({ initialMembers }: RaftState, listed: ReadonlyArray<NodeId>): boolean =>
  listed.length === initialMembers.length && initialMembers.every(({ nodeId }) => listed.includes(nodeId))
