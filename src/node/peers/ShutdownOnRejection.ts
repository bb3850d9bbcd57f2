/**
 * Stops this node when enough peers reject it (see `PeerAdmissionRules.ts`), or when its data directory turns out to be
 * an outdated copy.
 */
import { Effect } from "effect"
import type { NodeId } from "../../raft/Membership.ts"
import { clusterIdOf, memberOf, membersOf, quorumOf, type RaftState } from "../../raft/RaftState.ts"
import type { Refusal } from "../../transport/Transport.ts"
import type { Environment } from "../Environment.ts"
import { NodeRefused } from "../NodeErrors.ts"
import { supersedes } from "../succession/SuccessorId.ts"
import { type OwnFacts, peersToStop } from "./PeerAdmissionRules.ts"
import { type Peers, rejectionWindowMillis } from "./Peers.ts"
import type { StaleStoreDetector } from "./StaleStoreDetector.ts"

export interface ReceivedRejection {
  readonly peer: NodeId
  readonly refusal: Refusal
  readonly isAuthentic?: true
}

interface Dependencies {
  readonly env: Pick<Environment, "config" | "now">
  readonly peers: Peers
  readonly staleStores: Pick<StaleStoreDetector, "checkSelf" | "checkSelfAgainst">
}

/** Records the rejections, and fails if this node must stop. */
export const check = (
  deps: Dependencies,
  state: RaftState,
  received: ReadonlyArray<ReceivedRejection>
): Effect.Effect<void, NodeRefused> => {
  const { peers, staleStores } = deps
  const stale = staleStores.checkSelf(state)
  if (stale) return Effect.fail(stale)
  const own = clusterIdOf(state)
  for (const { isAuthentic, peer, refusal: { cluster, mark, message, reason } } of received) {
    // That peer stops as soon as it dials this node.
    if (isAuthentic && cluster && own !== null && supersedes(own, cluster.id)) continue
    const confirmedStale = staleStores.checkSelfAgainst(state, mark)
    if (confirmedStale) return Effect.fail(confirmedStale)
    peers.rejectedBy(peer, reason)
    const agreeing = [...peers.all()].flatMap(([id, { rejection }]) =>
      rejection?.reason === reason ? [{ id, firstMillis: rejection.firstMillis }] : []
    )
    const sinceMillis = Math.max(...agreeing.map(({ firstMillis }) => firstMillis))
    if (agreeing.length >= peersToStop[reason](ownFacts(deps, state, sinceMillis))) {
      return Effect.fail(new NodeRefused({ by: agreeing.map(({ id }) => id), message }))
    }
  }
  return Effect.void
}

/**
 * Collects the facts that decide whether this node stops. `sinceMillis` is the time at which the most recent of the
 * rejecting peers began rejecting this node.
 */
const ownFacts = ({ env, peers }: Dependencies, state: RaftState, sinceMillis: number): OwnFacts => ({
  isEmpty: state.log.lastIndex === 0,
  isMember: memberOf(state, state.self) !== undefined,
  isRecent: env.now() < sinceMillis + rejectionWindowMillis,
  majority: quorumOf(state),
  majorityConfigured: Math.floor(env.config.peers.size / 2) + 1,
  informed:
    membersOf(state).filter(({ nodeId, voter }) =>
      voter && nodeId !== state.self && peers.get(nodeId).hello?.hasEntries !== false
    ).length
})
