/**
 * A point-in-time sample of a node's metrics. Taking a sample has no side effects.
 */
import { Queue } from "effect"
import type { Totals } from "../../lock/LockView.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { isLeading, membersOf } from "../../raft/RaftState.ts"
import type { AdmissionReadings } from "../admission/AdmissionControl.ts"
import { inboxLengthMax } from "../Inbox.ts"
import { type NodeStatus, statusOf } from "../NodeStatus.ts"
import type { Replica } from "../ReplicaAssembly.ts"
import type { NodeMetrics } from "./NodeMetrics.ts"

export interface PeerReading {
  readonly nodeId: NodeId
  readonly isLinked: boolean
  /** The time since the peer last connected or disconnected. If neither has happened, this node's uptime. */
  readonly linkMillis: number
  /** The estimated round trip; null until it is measured. */
  readonly roundTripMillis: number | null
  /** The number of entries that the peer has not acknowledged; null unless this node is leader. */
  readonly lagEntries: number | null
}

export interface Readings {
  readonly status: NodeStatus
  readonly metrics: NodeMetrics
  readonly totals: Totals
  /** How long the oldest waiter has been waiting; 0 if there are no waiters. */
  readonly longestWaitMillis: number
  readonly peers: ReadonlyArray<PeerReading>
  readonly inboxLength: number
  readonly inboxLengthMax: number
  readonly admission: AdmissionReadings
  readonly requestsPending: number
  /** The number of commands rejected because memory was full. */
  readonly refusals: number
  readonly snapshotBytes: number
}

export const readingsOf = (replica: Replica): Readings => {
  const { applier, env: { metrics, now }, inbox, lockStore, peers, requests, snapshotStore, state } = replica
  const progress = isLeading(state) ? state.role.progress : null
  const lagOf = (id: NodeId) => {
    const matchIndex = progress?.get(id)?.matchIndex
    return matchIndex === undefined ? null : Math.max(0, state.log.lastIndex - matchIndex)
  }
  const totals = lockStore.table().totals()
  return {
    status: statusOf(replica),
    metrics,
    totals,
    longestWaitMillis: Math.max(0, applier.time - (totals.waitingSince ?? applier.time)),
    peers: membersOf(state).filter(({ nodeId }) => nodeId !== state.self).map(({ nodeId }) => ({
      nodeId,
      isLinked: peers.get(nodeId).isConnected,
      linkMillis: Math.floor(now() - (peers.get(nodeId).changedAtMillis ?? replica.startedAtMillis)),
      roundTripMillis: replica.healthExchange.roundTripMillis(nodeId),
      lagEntries: lagOf(nodeId)
    })),
    inboxLength: Queue.sizeUnsafe(inbox),
    inboxLengthMax,
    admission: replica.admissionControl.readings,
    requestsPending: requests.size,
    refusals: replica.memoryQuota.rejections,
    snapshotBytes: snapshotStore.latest()?.bytes ?? 0
  }
}
