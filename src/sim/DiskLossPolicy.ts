/**
 * Decides which disk losses the simulator may inject. Neither Raft nor Holdfast guarantees anything once a majority of
 * the disks is lost, so only losses that the cluster must survive are allowed.
 */
import type { Member, Membership, NodeId } from "../raft/Membership.ts"
import { majorityOf, type ObservedNode, type World } from "./World.ts"

/**
 * Whether the simulator may wipe this node's disk. A disk without Raft state may always be wiped. Any other disk may be
 * wiped if the remaining disks form a quorum in every membership that may be in effect. The node restarts without a
 * member list, so it cannot bootstrap a second cluster.
 */
export const mayLose = (world: World, node: ObservedNode): boolean => {
  const others = world.nodes.filter((other) => other !== node)
  const memberships = effectiveMemberships(world)
  // A paused leader may promote any learner based on stale progress. Those whose disks are lost are the worst case.
  const isSurvivable = (membership: Membership): boolean =>
    keepsMajority(withLostStoresVoting(membership, others), others)
  // A store counts as soon as a membership includes it, even while it is empty.
  const counts = hasRaftState(node) || memberships.some(({ members }) => members.some((one) => hasStore(one, [node])))
  return !counts || (memberships.length > 0 && memberships.every(isSurvivable))
}

export const hasRaftState = ({ disk }: ObservedNode): boolean => disk.log.lastIndex > 0 || disk.hardState.term > 0

/** Whether every member other than `but` still has its recorded disk. If so, `but` can safely be removed. */
export const hasAllStores = (world: World, but: NodeId): boolean =>
  effectiveMemberships(world).every(({ members }) =>
    members.every((member) => member.storeId === null || member.nodeId === but || hasStore(member, world.nodes))
  )

const hasStore = ({ nodeId, storeId }: Member, nodes: ReadonlyArray<ObservedNode>): boolean =>
  nodes.some(({ disk, id }) => id === nodeId && disk.storeId === storeId)

const withLostStoresVoting = (membership: Membership, nodes: ReadonlyArray<ObservedNode>): Membership => ({
  ...membership,
  members: membership.members.map((member) =>
    member.storeId === null || hasStore(member, nodes) ? member : { ...member, voter: true }
  )
})

/** The memberships that may be in effect: the latest committed one, and all later ones in any node's log. */
const effectiveMemberships = ({ configs, nodes }: World): ReadonlyArray<Membership> => {
  const latest = configs.at(-1)
  const later = nodes.flatMap(({ disk, state }) => [
    ...(state?.configs ?? []).filter(({ index }) => index > (latest?.index ?? 0)).map(({ membership }) => membership),
    ...disk.log.buffer.flatMap(({ index, payload }) =>
      index > (latest?.index ?? 0) && payload._tag === "Config" ? [payload.membership] : []
    )
  ])
  return latest ? [latest.membership, ...later] : later
}

const keepsMajority = (membership: Membership, nodes: ReadonlyArray<ObservedNode>): boolean =>
  membership.members.filter((member) => member.voter && hasStore(member, nodes)).length >= majorityOf(membership)
