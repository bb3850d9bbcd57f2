/**
 * A node's own view of itself and its cluster. It is cheap, because the node asks no other node.
 */
import { LogIndex, type Term } from "../raft/Entry.ts"
import type { Member, NodeId } from "../raft/Membership.ts"
import { isLeading, leaderOf, memberOf, membersOf, type RaftState } from "../raft/RaftState.ts"
import { ownAddresses, ownCompatAddresses } from "./config/OwnAddresses.ts"
import { formatAddress } from "./config/Peers.ts"
import * as Memory from "./Memory.ts"
import * as Awaited from "./peers/Awaited.ts"
import type { Replica } from "./Replica.ts"

export interface MemberStatus {
  readonly nodeId: NodeId
  /** Where this node reaches it, or has reached it last; until then the address in the log. */
  readonly raft: string
  /** Known once the member has connected. */
  readonly http: string | null
  readonly rpc: string | null
  readonly voter: boolean
}

export interface NodeStatus {
  readonly nodeId: NodeId
  readonly role: "Leader" | "Follower" | "Candidate" | "PreCandidate" | "Learner"
  readonly term: Term
  readonly leaderId: NodeId | null
  /** For how long that has been so. */
  readonly leaderMillis: number
  /** For how long this node has heard of no leader, and so of no change; 0 while it has one. */
  readonly ageMillis: number
  readonly commitIndex: LogIndex
  readonly lastApplied: LogIndex
  readonly lastLogIndex: LogIndex
  /** The last entry that its latest snapshot covers; 0 if it has none. */
  readonly snapshotIndex: LogIndex
  readonly members: ReadonlyArray<MemberStatus>
  readonly upMillis: number
  /**
   * A follower has caught up if it has applied what its leader has committed; a leader, if it has applied what it has
   * committed itself.
   */
  readonly isCaughtUp: boolean
  /** Why the node accepts no writes; null while it does. */
  readonly stalled: string | null
  /**
   * For room on the disk, or for other nodes if there is no leader. Null if there is one, and while too few nodes are
   * missing to explain it.
   */
  readonly waitsFor: string | null
  /** The oldest lock snapshot format that can hold the applied state. It decides which releases can read the data. */
  readonly stateFormat: number
  readonly memory: Memory.Use
  /** How long no lock is granted yet, as of the latest entry, because the cluster is made from a backup. */
  readonly heldBackMillis: number
}

export const statusOf = (replica: Replica): NodeStatus => {
  const { host, state } = replica
  const millisSince = (at: number) => Math.max(0, Math.floor(host.now() - at))
  return {
    nodeId: state.self,
    role: roleOf(state),
    term: state.term,
    leaderId: leaderOf(state),
    leaderMillis: millisSince(replica.leaderTurnedAt),
    ageMillis: replica.leaderlessSince === null ? 0 : millisSince(replica.leaderlessSince),
    commitIndex: state.commitIndex,
    lastApplied: replica.lastApplied,
    lastLogIndex: state.log.lastIndex,
    snapshotIndex: state.snapshot?.index ?? LogIndex.make(0),
    members: membersOf(state).map((member) => ({
      nodeId: member.nodeId,
      raft: raftOf(replica, member),
      voter: member.voter,
      ...addressesOf(replica, member.nodeId)
    })),
    upMillis: millisSince(host.startedAtMillis),
    isCaughtUp: isLeading(state)
      ? replica.lastApplied >= state.commitIndex
      : replica.caughtUp.isSo(state.term, replica.host.now()),
    stalled: host.stalled,
    waitsFor: host.stalled === null ? Awaited.inWords(host, state) : forRoom,
    stateFormat: replica.lockStore.format(),
    memory: Memory.useOf(replica),
    heldBackMillis: replica.lockStore.heldBackMillis()
  }
}

const forRoom = "The disk of this node is full, so it takes no writes. Make room there, and it goes on."

const roleOf = (state: RaftState): NodeStatus["role"] => {
  const isVoter = memberOf(state, state.self)?.voter ?? false
  return state.role._tag === "Follower" && !isVoter ? "Learner" : state.role._tag
}

const raftOf = ({ host: { addresses, config, hellos }, state }: Replica, { nodeId, raft, storeId }: Member): string => {
  const own = config.peers.get(state.self)
  if (nodeId === state.self) return own === undefined ? raft : formatAddress(own)
  return hellos.get(nodeId)?.storeId === storeId ? addresses.get(nodeId) ?? raft : raft
}

const addressesOf = ({ host: { config, hellos }, state }: Replica, id: NodeId): Pick<MemberStatus, "http" | "rpc"> =>
  id === state.self
    ? ownAddresses(config)
    : { http: hellos.get(id)?.http ?? null, rpc: hellos.get(id)?.rpc ?? null }

/** A member's compatibility ports, `host:port`. An address is absent if the port is closed or was never reported. */
export interface MemberPorts {
  readonly nodeId: NodeId
  readonly isSelf: boolean
  /** Whether this node is connected to the member now. True for the node itself. */
  readonly isConnected: boolean
  readonly redis: string | undefined
  readonly etcd: string | undefined
}

export const compatPortsOf = ({ host: { config, hellos, linked }, state }: Replica): ReadonlyArray<MemberPorts> =>
  membersOf(state).map(({ nodeId }) => {
    const isSelf = nodeId === state.self
    const ports = isSelf ? ownCompatAddresses(config) : hellos.get(nodeId)
    return { nodeId, isSelf, isConnected: isSelf || linked.has(nodeId), redis: ports?.redis, etcd: ports?.etcd }
  })
