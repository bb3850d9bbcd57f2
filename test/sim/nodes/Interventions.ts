/**
 * What `docs/operate/membership.md` requires of an operator for nodes that cannot recover by themselves. An
 * intervention could hide a bug, so each has a narrow condition and is counted.
 */
import { Effect } from "effect"
import { leaderOf, memberOf, quorumOf, type RaftState } from "../../../src/raft/RaftState.ts"
import type { FaultContext } from "./NodeHarness.ts"
import type { NodeHost } from "./NodeHost.ts"

export const intervene = Effect.fnUntraced(function*(context: FaultContext) {
  const { cluster, recorder, stats } = context
  for (const host of cluster.hosts) host.mayMove = false
  for (const host of cluster.hosts) {
    if (host.running === undefined || host.state === undefined || leaderOf(host.state) !== null) continue
    const [obstacle, outdated] = [obstacleToRemoval(context, host, host.state), needsNewPeers(context, host)]
    if (obstacle !== null) {
      stats[`intervention: removed node with ${obstacle}`] += 1
      recorder.note("wipe", `${host.id} was removed but is running, so its disk is replaced`, host.at)
      yield* host.crash()
      host.replaceDisk()
      yield* cluster.start(host)
    } else if (outdated !== undefined) {
      stats["intervention: outdated peers"] += 1
      yield* cluster.crash(outdated)
    }
  }
})

/**
 * Returns the node to restart with current addresses, if neither `host` nor the leader can know where the other is.
 * Without a leader, any peer may be needed for the election.
 */
const needsNewPeers = (context: FaultContext, host: NodeHost): NodeHost | undefined => {
  const { cluster } = context
  return (cluster.leader === undefined ? cluster.peersOf(host) : [cluster.leader])
    .filter((peer) => peer.state !== undefined && !canLink(context, host, peer))
    .flatMap((peer) => host.hasOldAddressOf(peer) ? [host] : peer.hasOldAddressOf(host) ? [peer] : [])
    .at(0)
}

const canLink = ({ cluster }: FaultContext, a: NodeHost, b: NodeHost): boolean =>
  a.isLinkedTo(b) || a.dials(b) || b.dials(a) ||
  cluster.hosts.some((third) => third.isLinkedTo(a) && third.isLinkedTo(b))

type Obstacle = "a longer log" | "too few known voters"

/**
 * A removed node stops when most voters in its log reject it. But those voters may have moved or been removed, and they
 * admit it as long as its log extends beyond their commit index, which does not advance in an idle cluster.
 */
const obstacleToRemoval = ({ cluster, world }: FaultContext, host: NodeHost, state: RaftState): Obstacle | null => {
  const memberships = world.configs.map(({ membership }) => membership.members)
  const current = memberships.at(-1) ?? []
  const hasStore = (members: typeof current) => members.some(({ storeId }) => storeId === state.storeId)
  if (hasStore(current) || !memberships.some(hasStore)) return null
  if (state.log.lastIndex > (cluster.leader?.state?.commitIndex ?? Infinity)) return "a longer log"
  const canReject = (peer: NodeHost) =>
    memberOf(state, peer.id)?.voter && current.some(({ nodeId }) => nodeId === peer.id) && host.dials(peer)
  return cluster.peersOf(host).filter(canReject).length < quorumOf(state) ? "too few known voters" : null
}
