/**
 * Cluster bootstrap: the first election needs the votes of all configured nodes, not just a majority. This prevents a
 * second cluster from being bootstrapped while any configured node has log entries, even if that node is unreachable.
 * No timeout lifts this requirement.
 *
 * Two nodes vote for each other only if they have the same peer list. A node that is not among its own initial members
 * only joins, and takes no part in the bootstrap.
 *
 * By default, a node with an empty log campaigns only at an operator's request, because it may have lost its disk. The
 * request is kept only in memory. The other nodes need no request to vote.
 */
import type { NodeId } from "./Membership.ts"
import { followerOf, type Link, memberOf, type RaftState, type Votes } from "./RaftState.ts"

/** Whether this node has an empty log, and may campaign and vote to bootstrap a cluster. */
export const isEligible = (state: RaftState): boolean =>
  state.log.lastIndex === 0 && memberOf(state, state.self)?.voter === true

export const awaitsRequest = (state: RaftState): boolean => state.bootstrap === "manual" && isEligible(state)

export const request = (state: RaftState): RaftState =>
  awaitsRequest(state) ? { ...state, bootstrap: "requested" } : state

/** Ends a request, and the campaign for it unless that has been won. */
export const cancel = (state: RaftState): RaftState =>
  state.bootstrap !== "requested" ? state : { ...isEligible(state) ? stopCampaign(state) : state, bootstrap: "manual" }

const stopCampaign = (state: RaftState): RaftState =>
  state.role._tag === "Follower" ? state : { ...state, role: followerOf(null) }

/**
 * Makes an empty node one that only joins, once it knows of an existing cluster. That cluster may have members that
 * the peer list lacks, so a unanimous election would not rule it out.
 */
export const withdraw = (state: RaftState): RaftState =>
  state.bootstrap === "auto" || !isEligible(state) ? state : {
    ...stopCampaign(state),
    initialMembers: state.initialMembers.filter(({ nodeId }) => nodeId !== state.self)
  }

/**
 * Returns the configured nodes that this node must still wait for before it can bootstrap the cluster. Only a node
 * with an empty log or a freshly restored backup waits; for any other node the list is empty.
 *
 * A requested bootstrap needs every vote, so that a peer that has withdrawn prevents it. Otherwise it suffices that a
 * joining peer is connected and has an empty log.
 */
export const awaited = (state: RaftState, votes: Votes): ReadonlyArray<NodeId> => {
  const isFirst = state.log.lastIndex === 0
  if (!isFirst && !isRestored(state)) return noNodes
  const listed = state.initialMembers.flatMap(({ nodeId, voter }) => voter && nodeId !== state.self ? [nodeId] : [])
  if (isFirst && state.bootstrap !== "auto") return listed.filter((id) => !votes.has(id))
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
  link.listed.every((id) => id === state.self || state.initialMembers.some(({ nodeId }) => nodeId === id))

/**
 * Whether a node with an empty log may vote for a candidate to bootstrap the cluster. Both nodes must have the same
 * peer list.
 */
export const mayBootstrapWith = (state: RaftState, candidate: NodeId): boolean => {
  const link = state.links.get(candidate)
  return isEligible(state) && link !== undefined && isSameList(state, link.listed)
}

export const isSameList = ({ initialMembers }: RaftState, listed: ReadonlyArray<NodeId>): boolean =>
  listed.length === initialMembers.length && initialMembers.every(({ nodeId }) => listed.includes(nodeId))
