/**
 * Decides which disk losses the simulator may inject. Neither Raft nor Holdfast guarantees anything once a majority of
 * the disks is lost, so only losses that the cluster must survive are allowed.
 */
import type { Membership, NodeId } from "../raft/Membership.ts"
import { majorityOf, type ObservedNode, type World } from "./World.ts"

/**
 * Whether the simulator may wipe this node's disk. A disk without Raft state may always be wiped. Any other disk may be
 * wiped if the remaining disks form a quorum in every membership that may be in effect. The node restarts without a
 * member list, so it cannot bootstrap a second cluster.
 */
export const mayLose = (world: World, node: ObservedNode): boolean => {
  const others = world.nodes.filter((other) => other !== node)
  const memberships = effectiveMemberships(world)
  const isSurvivable = (membership: Membership): boolean =>
    keepsMajority(membership, others) &&
    // A paused leader may promote this learner based on stale progress, before or after the other learners.
    (!includes(membership, node) ||
      [[node], world.nodes].every((promoted) => keepsMajority(withVoters(membership, promoted), others)))
  // A store counts as soon as a membership includes it, even while it is empty.
  const counts = hasRaftState(node) || memberships.some((membership) => includes(membership, node))
  return !counts || (memberships.length > 0 && memberships.every(isSurvivable))
}

export const hasRaftState = ({ disk }: ObservedNode): boolean => disk.log.lastIndex > 0 || disk.hardState.term > 0

/** Whether every member other than `but` still has its recorded disk. If so, `but` can safely be removed. */
export const hasAllStores = (world: World, but: NodeId): boolean =>
  effectiveMemberships(world).every(({ members }) =>
    members.every(({ nodeId, storeId }) =>
      storeId === null || nodeId === but ||
      world.nodes.some(({ disk, id }) => id === nodeId && disk.storeId === storeId)
    )
  )

const includes = ({ members }: Membership, { disk, id }: ObservedNode): boolean =>
  members.some(({ nodeId, storeId }) => nodeId === id && storeId === disk.storeId)

const withVoters = (membership: Membership, nodes: ReadonlyArray<ObservedNode>): Membership => ({
  ...membership,
  members: membership.members.map((member) =>
    nodes.some(({ id }) => id === member.nodeId) ? { ...member, voter: true } : member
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
  membership.members.filter(({ nodeId, storeId, voter }) =>
    voter && nodes.some(({ disk, id }) => id === nodeId && disk.storeId === storeId)
  ).length >= majorityOf(membership)
