/**
 * A node's local view of itself and its cluster, computed without contacting other nodes.
 */
import { ownAddresses, ownCompatAddresses } from "../config/AdvertisedAddresses.ts"
import { formatAddress } from "../config/PeerList.ts"
import { LogIndex, type Term } from "../raft/Entry.ts"
import type { ClusterId, Member, NodeId } from "../raft/Membership.ts"
import { isLeading, leaderOf, memberOf, membersOf, type RaftState } from "../raft/RaftState.ts"
import type { Diagnosis } from "./health/Diagnosis.ts"
import type { MemoryUsage } from "./MemoryQuota.ts"
import * as NoLeaderReason from "./peers/NoLeaderReason.ts"
import { confirmedClusterId } from "./peers/PeerAdmission.ts"
import type { Replica } from "./ReplicaAssembly.ts"

export interface MemberStatus {
  readonly nodeId: NodeId
  /** The address at which this node last reached the member, or else the address recorded in the log. */
  readonly raft: string
  /** The member's client addresses; null until the member has connected. */
  readonly http: string | null
  readonly rpc: string | null
  readonly voter: boolean
}

export interface NodeStatus {
  readonly nodeId: NodeId
  /** Null until the node has bootstrapped or joined a cluster. */
  readonly clusterId: ClusterId | null
  readonly role: "Leader" | "Follower" | "Candidate" | "PreCandidate" | "Learner"
  readonly term: Term
  readonly leaderId: NodeId | null
  /** The time since the leader or the term last changed. */
  readonly leaderMillis: number
  /** How long this node has been without a leader; 0 with a leader. */
  readonly leaderlessMillis: number
  /** The age of the applied state; 0 while the state is current. */
  readonly ageMillis: number
  readonly commitIndex: LogIndex
  readonly lastApplied: LogIndex
  readonly lastLogIndex: LogIndex
  /** The index of the last entry in the latest snapshot; 0 if there is no snapshot. */
  readonly snapshotIndex: LogIndex
  readonly members: ReadonlyArray<MemberStatus>
  readonly upMillis: number
  /** Whether this node has applied everything that the leader has committed. */
  readonly isCaughtUp: boolean
  /** Why log writes are suspended; null during normal operation. */
  readonly stalled: string | null
  /**
   * Explains what the node is waiting for: disk space, a repair, committed entries, or the peers needed to elect a
   * leader. Null during normal operation, and during an ordinary election.
   */
  readonly waitsFor: string | null
  /** The slow nodes, faulty links and other problems that this node knows of. */
  readonly diagnoses: ReadonlyArray<Diagnosis>
  /** Why clients should use another node, if this node is too slow while others are not, or has diverged. */
  readonly tooSlow: string | null
  /** The oldest lock snapshot format that can represent the applied state. Determines which releases can read it. */
  readonly stateFormat: number
  readonly memory: MemoryUsage
  /** After a restore from backup, the time until locks are granted again, as of the latest entry. */
  readonly heldBackMillis: number
}

export const statusOf = (replica: Replica): NodeStatus => {
  const { applier, env, freshness, leaderTracker, logWriter, state } = replica
  const millisSince = (at: number) => Math.max(0, Math.floor(env.now() - at))
  return {
    nodeId: state.self,
    clusterId: confirmedClusterId(state),
    role: roleOf(state),
    term: state.term,
    leaderId: leaderOf(state),
    leaderMillis: millisSince(leaderTracker.changedAt),
    ageMillis: freshness.ageMillis,
    leaderlessMillis: leaderTracker.leaderlessSince === null ? 0 : millisSince(leaderTracker.leaderlessSince),
    commitIndex: state.commitIndex,
    lastApplied: applier.index,
    lastLogIndex: state.log.lastIndex,
    snapshotIndex: state.snapshot?.index ?? LogIndex.make(0),
    members: membersOf(state).map((member) => ({
      nodeId: member.nodeId,
      raft: raftOf(replica, member),
      voter: member.voter,
      ...addressesOf(replica, member.nodeId)
    })),
    upMillis: millisSince(replica.startedAtMillis),
    isCaughtUp: isLeading(state) ? applier.index >= state.commitIndex : freshness.isCaughtUp,
    stalled: logWriter.stallReason,
    waitsFor: waitsFor(replica),
    diagnoses: replica.health.diagnoses,
    tooSlow: tooSlow(replica),
    stateFormat: replica.lockStore.format(),
    memory: replica.memoryQuota.usage(state),
    heldBackMillis: replica.lockStore.table().restoreDelayMillis
  }
}

const diskFull = "This node's disk is full, so it accepts no writes. It resumes when space is freed."

const diverged =
  "This node's state has diverged; use another node. It resumes when it has loaded a snapshot of the majority."

const behind = "This node is behind its leader; use another node. It resumes when it has caught up."

const leaderless = "No leader has reached this node for several seconds; use another node."

const waitsFor = (replica: Replica): string | null => {
  if (replica.logWriter.stallReason !== null) return replica.writes.lossReason ?? diskFull
  const { staleness } = replica.freshness
  if (staleness === "diverged") return diverged
  if (staleness === "behind") return behind
  return NoLeaderReason.describe(replica, replica.state) ?? missingLink(replica) ?? (staleness && leaderless)
}

/** Explains a missing leader on a node that reaches a quorum, but not the leader. */
const missingLink = ({ health, peers, state }: Replica): string | null => {
  if (leaderOf(state) !== null) return null
  const peer = health.diagnoses.find(({ nodeId, peer }) =>
    nodeId === state.self && peer && !peers.get(peer).isConnected
  )?.peer
  return peer === undefined ? null : `This node has no link to ${peer}, and no leader. Check the network between them.`
}

const tooSlow = ({ health, repair, state }: Replica): string | null => {
  if (repair.isDiverged) return diverged
  if (!health.isTooSlow) return null
  const causes = health.diagnoses.flatMap(({ message, nodeId }) => nodeId === state.self ? `${message}.` : [])
  return ["This node cannot serve requests in time; use another node.", ...causes].join(" ")
}

const roleOf = (state: RaftState): NodeStatus["role"] => {
  const isVoter = memberOf(state, state.self)?.voter ?? false
  return state.role._tag === "Follower" && !isVoter ? "Learner" : state.role._tag
}

const raftOf = ({ env: { config }, peers, state }: Replica, { nodeId, raft, storeId }: Member): string => {
  const own = config.peers.get(state.self)
  if (nodeId === state.self) return own === undefined ? raft : formatAddress(own)
  const { address, hello } = peers.get(nodeId)
  return hello?.storeId === storeId ? address ?? raft : raft
}

const addressesOf = ({ env: { config }, peers, state }: Replica, id: NodeId): Pick<MemberStatus, "http" | "rpc"> => {
  if (id === state.self) return ownAddresses(config)
  const { hello } = peers.get(id)
  return { http: hello?.http ?? null, rpc: hello?.rpc ?? null }
}

/** A member's compatibility ports, `host:port`. An address is absent if the port is closed or was never reported. */
export interface MemberPorts {
  readonly nodeId: NodeId
  readonly isSelf: boolean
  /** Whether this node is connected to the member now. True for the node itself. */
  readonly isConnected: boolean
  readonly redis: string | undefined
  readonly etcd: string | undefined
}

export const compatPortsOf = ({ env: { config }, peers, state }: Replica): ReadonlyArray<MemberPorts> =>
  membersOf(state).map(({ nodeId }) => {
    const isSelf = nodeId === state.self
    const { hello, isConnected } = peers.get(nodeId)
    const ports = isSelf ? ownCompatAddresses(config) : hello
    return { nodeId, isSelf, isConnected: isSelf || isConnected, redis: ports?.redis, etcd: ports?.etcd }
  })
