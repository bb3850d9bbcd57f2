/**
 * Cluster bootstrap: the first election needs the votes of all configured nodes, not just a majority. This prevents a
 * second cluster from being bootstrapped while any configured node has log entries, even if that node is unreachable.
 * No timeout lifts this requirement.
 *
 * Two nodes vote for each other only if they have the same peer list. A node that asks to join takes no part in the
 * bootstrap. The other nodes do not need its vote, but they must confirm that its log is empty.
 */
import type { NodeId } from "./Membership.ts"
import { type Link, memberOf, type RaftState, type Votes } from "./RaftState.ts"

/**
 * Returns the configured nodes that this node must still wait for before it can bootstrap the cluster. Only a node
 * with an empty log or a freshly restored backup waits; for any other node the list is empty.
 */
export const awaited = (state: RaftState, votes: Votes): ReadonlyArray<NodeId> => {
  const isFirst = state.log.lastIndex === 0
  if (!isFirst && !isRestored(state)) return noNodes
  const listed = state.initialMembers.flatMap(({ nodeId, voter }) => voter && nodeId !== state.self ? [nodeId] : [])
  return listed.filter((id) => !(isFirst && votes.has(id)) && !isEmptyJoiner(state, state.links.get(id)))
}

const noNodes: ReadonlyArray<NodeId> = []

/**
 * Whether this node was just restored from a backup: it is the only member, and has no log entries and no vote. No
 * other single-member cluster looks like this. Its node would have voted for itself, or would still have the entry that
 * removed the other members.
 */
const isRestored = ({ configs, log, snapshot, votedFor }: RaftState): boolean =>
  log.start.index === log.lastIndex && snapshot?.configIndex === log.lastIndex && votedFor === null &&
  configs.at(-1)?.membership.members.length === 1

/**
 * Whether the peer is connected, has an empty log, and asks to join this cluster and no other. A restored node that was
 * started with `--join` is not among its own initial members.
 */
const isEmptyJoiner = (state: RaftState, link: Link | undefined): boolean =>
  link !== undefined && !link.hasEntries && link.joins !== null &&
  (link.listed ?? []).every((id) => id === state.self || state.initialMembers.some(({ nodeId }) => nodeId === id))

/**
 * Whether a node with an empty log may vote for a candidate to bootstrap the cluster. Both nodes must have the same
 * peer list. The check is skipped for a candidate of an older release, which does not report its list.
 */
export const mayBootstrapWith = (state: RaftState, candidate: NodeId): boolean => {
  const listed = state.links.get(candidate)?.listed ?? null
  return memberOf(state, state.self)?.voter === true && (listed === null || isSameList(state, listed))
}

export const isSameList = ({ initialMembers }: RaftState, listed: ReadonlyArray<NodeId>): boolean =>
  listed.length === initialMembers.length && initialMembers.every(({ nodeId }) => listed.includes(nodeId))
