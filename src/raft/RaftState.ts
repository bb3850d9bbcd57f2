/**
 * The complete Raft state of one node, as an immutable value. Each role has only the fields that it needs: a follower
 * has no progress table and a leader has no votes, so these fields cannot become stale.
 */
import type { HardState } from "./Action.ts"
import { type Entry, type LogIndex, logIndex, type Position, Term } from "./Entry.ts"
import type { ClusterId, Member, Membership, NodeId, StoreId } from "./Membership.ts"
import type { Progress } from "./Progress.ts"
import * as RaftLog from "./RaftLog.ts"
import type { Snapshot } from "./SnapshotMetadata.ts"
import { violated } from "./StepResult.ts"

export interface Settings {
  /** The maximum size of the entries in one AppendEntries. */
  readonly entriesBytesMax: number
  /** The limits on AppendEntries in flight to one peer, by count and by bytes. */
  readonly inflightMax: number
  readonly inflightBytesMax: number
  /** The maximum size of the uncommitted entries that a leader appends in its term. */
  readonly uncommittedBytesMax: number
  /**
   * How many entries stay in the log after a snapshot covers them. The last `retainedEntries` entries are kept, plus
   * any that connected followers still need. The total size is at most `retainedBytes`.
   */
  readonly retainedEntries: number
  readonly retainedBytes: number
}

export const defaultSettings: Settings = {
  entriesBytesMax: 1024 * 1024,
  inflightMax: 256,
  inflightBytesMax: 8 * 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  retainedEntries: 10_000,
  retainedBytes: 64 * 1024 * 1024
}

export interface Follower {
  readonly _tag: "Follower"
  readonly leader: NodeId | null
  /**
   * Whether the leader has sent a message within the minimum election timeout. While true, this node grants no votes
   * (dissertation §4.2.3).
   */
  readonly isLeaderActive: boolean
  /** Whether this node has yielded to the only known candidate of this term, which is not leader yet. */
  readonly hasYielded?: boolean
}

/** The voters that have voted for this candidate, each with its store ID. */
export type Votes = ReadonlyMap<NodeId, StoreId>

export interface PreCandidate {
  readonly _tag: "PreCandidate"
  readonly votes: Votes
  /** This node's campaign in the current term, if it timed out. A voter with a slow disk may still respond to it. */
  readonly campaign?: Candidate
  /** Whether this node has yielded to a rival, in the current pre-vote or in vain in an earlier one. */
  readonly yielded?: "now" | "earlier"
}

export interface Candidate {
  readonly _tag: "Candidate"
  readonly votes: Votes
}

/** A read that waits until a quorum has acknowledged its round. */
export interface PendingRead {
  readonly read: number
  readonly index: LogIndex
  readonly round: number
}

/** A leadership transfer in progress (dissertation §3.10). */
export interface Transfer {
  readonly to: NodeId
  /** The last log index when the transfer began. */
  readonly index: LogIndex
  /** The number of quorum checks until the transfer is aborted. */
  readonly checksLeft: number
}

export interface Leader {
  readonly _tag: "Leader"
  /** The progress of every follower. */
  readonly progress: ReadonlyMap<NodeId, Progress>
  /** The index of the first entry of this term. Earlier entries are never committed by counting replicas (§5.4.2). */
  readonly opening: LogIndex
  /** The last index that is on the leader's own disk (dissertation §10.2.1). */
  readonly persisted: LogIndex
  readonly round: number
  readonly reads: ReadonlyArray<PendingRead>
  readonly transfer: Transfer | null
  /** The last log index at each recent quorum check, oldest first: see `QuorumCheck.ts`. */
  readonly checkedIndexes: ReadonlyArray<LogIndex>
  /** The number of periodic heartbeats of this term: so far, and at the last two quorum checks. */
  readonly heartbeats: number
  readonly checkedHeartbeats: ReadonlyArray<number>
  /** For how long the quorum may be silent. Infinite if it had responded at the latest check. */
  readonly silentHeartbeatsMax: number
  /** The total size of the uncommitted entries of this term. */
  readonly uncommittedBytes: number
}

export type Role = Follower | PreCandidate | Candidate | Leader

/** A membership, with the index of its entry. */
export interface Config {
  readonly index: LogIndex
  readonly membership: Membership
}

/** What a connected peer has reported about itself. */
export interface Link {
  readonly storeId: StoreId
  readonly hasEntries: boolean
  /** The peer's Raft address if the peer has a new disk and asks to join; otherwise null. */
  readonly joins: string | null
  /** The node IDs in the peer's `peers` setting. */
  readonly listed: ReadonlyArray<NodeId>
}

export interface RaftState {
  readonly settings: Settings
  readonly self: NodeId
  readonly storeId: StoreId
  /** The cluster ID to use if this node becomes the first leader of a new cluster. */
  readonly newClusterId: ClusterId
  /** The configured members, which apply until the log contains a membership. */
  readonly initialMembers: ReadonlyArray<Member>
  /**
   * Whether this node campaigns while its log is empty: always (`auto`), because an operator's request is in progress
   * (`requested`), or not until then (`manual`).
   */
  readonly bootstrap: "auto" | "requested" | "manual"
  readonly term: Term
  readonly votedFor: NodeId | null
  readonly role: Role
  readonly log: RaftLog.RaftLog
  /** This node's newest durable snapshot. As leader, the node sends it to followers (§7). */
  readonly snapshot: Snapshot | null
  /**
   * The snapshot's membership and all later memberships in the log, oldest first. If truncation removes a membership,
   * the previous membership takes effect again (dissertation §4.1).
   */
  readonly configs: ReadonlyArray<Config>
  readonly commitIndex: LogIndex
  /** The generation number of the election timer, incremented on each restart. Older timer events are ignored. */
  readonly arming: number
  /** The connected peers. */
  readonly links: ReadonlyMap<NodeId, Link>
  /** Whether this node's state machine differs from those of the majority: see `Divergence.ts`. */
  readonly isDiverged: boolean
  readonly impairments: Impairments
}

/**
 * The voters that report a diverged state, that have a slow disk, process or network, or that no node can reach. A
 * leader avoids them as successors.
 */
export type Impairments = ReadonlyMap<NodeId, "diverged" | "sick" | "down">

/** The state of a leader. */
export type Leading = RaftState & { readonly role: Leader }

export const isLeading = (state: RaftState): state is Leading => state.role._tag === "Leader"

export interface InitialOptions {
  readonly self: NodeId
  readonly storeId: StoreId
  readonly newClusterId: ClusterId
  readonly initialMembers: ReadonlyArray<Member>
  readonly bootstrap?: RaftState["bootstrap"]
  readonly hardState: HardState
  /**
   * The position before the first entry: index 0 for an uncompacted log, and at most the snapshot's index otherwise.
   */
  readonly start?: Position
  readonly entries: ReadonlyArray<Entry>
  /** The newest durable snapshot, from which the state machine is restored. */
  readonly snapshot?: Snapshot | null
  readonly settings?: Settings
  readonly isDiverged?: boolean
}

/**
 * Returns the state of a starting node: a follower with the data from its disk. Only the entries covered by the
 * snapshot are known to be committed (§5.2, figures 2 and 13).
 */
export const initial = (options: InitialOptions): RaftState => {
  const { hardState, snapshot = null } = options
  const log = RaftLog.fromEntries(options.entries, options.start)
  if (RaftLog.termAt(log, snapshot?.index ?? RaftLog.origin.index) !== (snapshot ?? RaftLog.origin).term) {
    return violated("recovery (§7): snapshot and log on the disk do not fit together")
  }
  return {
    settings: options.settings ?? defaultSettings,
    self: options.self,
    storeId: options.storeId,
    newClusterId: options.newClusterId,
    initialMembers: options.initialMembers,
    bootstrap: options.bootstrap ?? "auto",
    term: hardState.term,
    votedFor: hardState.votedFor,
    role: followerOf(null),
    log,
    snapshot,
    configs: recoveredConfigs(options),
    commitIndex: logIndex(snapshot?.index ?? 0),
    arming: 0,
    links: new Map(),
    isDiverged: options.isDiverged ?? false,
    impairments: new Map()
  }
}

const recoveredConfigs = ({ entries, snapshot }: InitialOptions): ReadonlyArray<Config> => {
  if (!snapshot) return configsOf(entries)
  const { configIndex, membership } = snapshot
  return [{ index: configIndex, membership }, ...configsOf(entries).filter(({ index }) => index > configIndex)]
}

/** Creates the follower role. The follower counts as in contact with a leader if `leader` is not null. */
export const followerOf = (leader: NodeId | null): Follower => ({
  _tag: "Follower",
  leader,
  isLeaderActive: leader !== null
})

export const hardStateOf = (state: RaftState): HardState => ({ term: state.term, votedFor: state.votedFor })

/** The leader, as far as this node knows. */
export const leaderOf = (state: RaftState): NodeId | null =>
  state.role._tag === "Leader" ? state.self : state.role._tag === "Follower" ? state.role.leader : null

/** Whether an entry of the current term is known to be committed. Until then, the commit index may be outdated (§8). */
export const hasCommittedInTerm = ({ commitIndex, log, term }: RaftState): boolean =>
  RaftLog.termAt(log, commitIndex) === term

/** Returns the members of the latest membership in the log, whether or not it is committed (dissertation §4.1). */
export const membersOf = (state: RaftState): ReadonlyArray<Member> =>
  state.configs.at(-1)?.membership.members ?? state.initialMembers

/**
 * Returns the membership in effect at `index`, or undefined for an index before the first entry. `index` must not
 * precede the snapshot's membership.
 */
export const configAt = (state: RaftState, index: LogIndex): Config | undefined =>
  state.configs.findLast((config) => config.index <= index)

export const clusterIdOf = (state: RaftState): ClusterId | null => state.configs.at(-1)?.membership.clusterId ?? null

export const memberOf = (state: RaftState, id: NodeId): Member | undefined =>
  membersOf(state).find((member) => member.nodeId === id)

/**
 * Whether this node has been removed: a committed membership dropped its current store ID, and no later entry has added
 * the node again.
 */
export const isRemoved = (state: RaftState): boolean => {
  const latest = state.configs.at(-1)
  const isIn = (config: Config): boolean => listsMember(config, state.self, state.storeId)
  if (!latest || isIn(latest)) return false
  const committed = state.configs.filter(({ index }) => index <= state.commitIndex)
  return committed.some(isIn) && !isIn(committed.at(-1)!)
}

/** Whether any retained membership lists the given node with the given store ID. */
export const wasMember = ({ configs }: RaftState, id: NodeId, store: StoreId): boolean =>
  configs.some((config) => listsMember(config, id, store))

const listsMember = ({ membership }: Config, id: NodeId, store: StoreId): boolean =>
  membership.members.some(({ nodeId, storeId }) => nodeId === id && storeId === store)

/** Returns the quorum size. Voters without a recorded store ID are included in the number of voters. */
export const quorumOf = (state: RaftState): number =>
  Math.floor(membersOf(state).filter((member) => member.voter).length / 2) + 1

export const appendEntries = (state: RaftState, entries: ReadonlyArray<Entry>): RaftState => {
  const configs = configsOf(entries)
  return {
    ...state,
    log: RaftLog.append(state.log, entries),
    configs: configs.length === 0 ? state.configs : [...state.configs, ...configs]
  }
}

/** Deletes the entries after `index`. Returns the same state object if there is nothing to delete. */
export const truncateAfter = (state: RaftState, index: LogIndex): RaftState =>
  index >= state.log.lastIndex ? state : {
    ...state,
    log: RaftLog.truncateAfter(state.log, index),
    configs: state.configs.filter((config) => config.index <= index)
  }

const configsOf = (entries: ReadonlyArray<Entry>): ReadonlyArray<Config> =>
  entries.flatMap(({ index, payload }) => payload._tag === "Config" ? [{ index, membership: payload.membership }] : [])
