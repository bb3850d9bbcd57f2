/**
 * Wires together the components of a node. Each component keeps its state private and receives only the dependencies
 * that it needs, never the whole `Replica`. The only mutable field is the Raft state, which only `Turn.ts` assigns.
 */
import type { RaftState } from "../raft/RaftState.ts"
import type { Snapshot } from "../raft/SnapshotMetadata.ts"
import type { LogStore } from "../storage/LogStore.ts"
import type { PeerVersionStore } from "../storage/PeerVersionStore.ts"
import type { SnapshotStore } from "../storage/SnapshotStore.ts"
import { Administration } from "./Administration.ts"
import { AdmissionControl, queueBytesFor } from "./admission/AdmissionControl.ts"
import { defaultSessionRates, type SessionRates, type SessionRejection } from "./admission/SessionRejection.ts"
import type { UnreadRequests } from "./admission/UnreadRequests.ts"
import { defaultWindowSize, type WindowSize } from "./admission/Window.ts"
import { Applier } from "./Applier.ts"
import { Comparison } from "./comparison/Comparison.ts"
import { Repair } from "./comparison/Repair.ts"
import type { Environment } from "./Environment.ts"
import { Freshness } from "./Freshness.ts"
import { ClusterHealth } from "./health/ClusterHealth.ts"
import { HealthExchange } from "./health/HealthExchange.ts"
import { Housekeeping } from "./Housekeeping.ts"
import type { Inbox } from "./Inbox.ts"
import { Corruptions, type StartupCorruption } from "./integrity/Corruptions.ts"
import { LostFiles } from "./integrity/LostFiles.ts"
import { LeaderProbes } from "./LeaderProbes.ts"
import { LeaderTracker } from "./LeaderTracker.ts"
import type { LockStore } from "./LockStore.ts"
import { LogWriter } from "./LogWriter.ts"
import { MemoryQuota } from "./MemoryQuota.ts"
import { DialedPeers } from "./peers/DialedPeers.ts"
import { MemberVersions } from "./peers/MemberVersions.ts"
import { Outbox } from "./peers/Outbox.ts"
import { PeerAdmission, wantsToJoin } from "./peers/PeerAdmission.ts"
import { Peers } from "./peers/Peers.ts"
import { StaleStoreDetector } from "./peers/StaleStoreDetector.ts"
import { Proposer } from "./Proposer.ts"
import { Requests } from "./requests/PendingRequests.ts"
import { Reads } from "./requests/Reads.ts"
import { RenewalMerger } from "./requests/RenewalMerger.ts"
import { RenewalPace } from "./requests/RenewalPace.ts"
import { Router } from "./requests/Router.ts"
import { SnapshotFetcher } from "./snapshots/SnapshotFetcher.ts"
import { SnapshotSender } from "./snapshots/SnapshotSender.ts"
import { Snapshotter } from "./snapshots/Snapshotter.ts"
import { ElectionTimer } from "./time/ElectionTimer.ts"
import { WaiterBatcher } from "./WaiterBatcher.ts"
import { WriteQueue } from "./WriteQueue.ts"

export interface ReplicaOptions {
  readonly env: Environment
  readonly inbox: Inbox
  readonly lockStore: LockStore["Service"]
  readonly logStore: LogStore["Service"]
  readonly snapshotStore: SnapshotStore["Service"]
  readonly versionStore: PeerVersionStore["Service"]
  /** The memory limit for lock state in this process, in bytes; 0 means unlimited. */
  readonly memoryLimit: number
  readonly startupCorruption?: StartupCorruption | null
  /** The number of entries with only renewals that a leader appends before it paces them. */
  readonly unpacedMax?: number
  readonly busyMillis?: () => number
  readonly sessionRates?: SessionRates
  readonly windowSize?: WindowSize
  readonly unreadRequests?: UnreadRequests | undefined
}

export interface Replica extends ReplicaOptions {
  /** The Raft state after the latest iteration of the main loop. */
  state: RaftState
  readonly startedAtMillis: number

  readonly peers: Peers
  readonly outbox: Outbox
  readonly peerAdmission: PeerAdmission
  readonly dialedPeers: DialedPeers
  readonly staleStores: StaleStoreDetector
  readonly memberVersions: MemberVersions
  readonly healthExchange: HealthExchange
  readonly health: ClusterHealth
  readonly corruptions: Corruptions
  readonly lostFiles: LostFiles

  readonly electionTimer: ElectionTimer
  readonly leaderTracker: LeaderTracker
  readonly proposer: Proposer
  readonly writes: WriteQueue
  readonly logWriter: LogWriter
  readonly applier: Applier
  readonly probes: LeaderProbes
  readonly freshness: Freshness

  readonly admissionControl: AdmissionControl
  readonly requests: Requests
  readonly router: Router
  readonly renewalMerger: RenewalMerger
  readonly waiterBatcher: WaiterBatcher
  readonly reads: Reads
  readonly memoryQuota: MemoryQuota
  readonly administration: Administration

  readonly snapshotter: Snapshotter
  readonly snapshotSender: SnapshotSender
  readonly snapshotFetcher: SnapshotFetcher
  readonly comparison: Comparison
  readonly repair: Repair
  readonly housekeeping: Housekeeping
}

/** Creates the node's components. `snapshot` is the snapshot from which the lock store was restored, if any. */
export const make = (options: ReplicaOptions, initial: RaftState, snapshot: Snapshot | null): Replica => {
  const { env, inbox, lockStore, logStore, memoryLimit, snapshotStore, versionStore } = options
  const state = (): RaftState => replica.state
  const sessionRejection = (): SessionRejection => replica.admissionControl.sessionRejection
  const [peers, outbox, staleStores] = [new Peers(env.now), new Outbox(), new StaleStoreDetector(logStore.recovered)]
  const memberVersions = new MemberVersions({ outbox, peers, staleStores, state, versionStore })
  const corruptions = new Corruptions(env, options.startupCorruption ?? null)
  const joining = { hasCorruptLog: corruptions.isRejoining, wantsToJoin: wantsToJoin(env.config, initial) }
  const peerAdmission = new PeerAdmission({ ...joining, peers, staleStores })
  const dialedPeers = new DialedPeers({ peerAdmission, config: env.config, outbox, peers })
  const writes = new WriteQueue(env, staleStores)
  const healthExchange = new HealthExchange({ env, outbox, peers, sessionRejection, state, writes })
  const [health, leaderTracker] = [new ClusterHealth(), new LeaderTracker(env.now)]
  const { admissionControl, renewalPace, requests } = makeRequests(options, healthExchange, leaderTracker)
  const memoryQuota = new MemoryQuota({ lockStore, memberVersions, memoryLimit })
  const proposer = new Proposer({ env, lockStore, memoryQuota, requests })
  const applier: Applier = new Applier({ env, inbox, lockStore, memoryQuota, requests }, snapshot)
  const administration = new Administration({ env, healthExchange, inbox, outbox, peers, proposer })
  const snapshotter = new Snapshotter({ applier, corruptions, env, inbox, lockStore, snapshotStore, state, writes })
  const snapshotSender = new SnapshotSender({ applier, env, inbox, outbox, snapshotStore, snapshotter, state })
  const snapshotFetcher = new SnapshotFetcher({ env, inbox, lockStore, outbox, snapshotStore })
  const probes = new LeaderProbes({ env, outbox, state })
  const freshness = new Freshness({ env, events: applier.events, health, probes, state })
  const common = { env, freshness, inbox, lockStore, outbox, peers, state }
  const repair = new Repair({ ...common, applier, snapshotFetcher, snapshotStore })
  const electionTimer = new ElectionTimer(env, initial.arming, health)
  const maintained = { administration, dialedPeers, outbox, peers, snapshotSender, snapshotter, staleStores }
  const lostFiles = new LostFiles({ corruptions, logStore, snapshotStore, snapshotter, writes })
  const forWriter = { corruptions, electionTimer, env, inbox, logStore, outbox, snapshotFetcher, staleStores }
  const replica: Replica = {
    ...options,
    ...maintained,
    ...forWriter,
    state: initial,
    startedAtMillis: env.now(),
    peerAdmission,
    memberVersions,
    healthExchange,
    health,
    lostFiles,
    leaderTracker,
    proposer,
    writes,
    logWriter: new LogWriter({ ...forWriter, lostFiles, state, writes }),
    applier,
    probes,
    freshness,
    admissionControl,
    requests,
    router: new Router({ ...common, leaderTracker, memberVersions, memoryQuota, requests }),
    renewalMerger: new RenewalMerger(requests, renewalPace),
    waiterBatcher: new WaiterBatcher({ admissionControl, env, lockStore, requests }),
    reads: new Reads({ applier, env, lockStore, requests }),
    memoryQuota,
    comparison: new Comparison({ ...common, applier, repair }),
    repair,
    housekeeping: new Housekeeping({ env, ...maintained })
  }
  return replica
}

const makeRequests = (
  options: ReplicaOptions,
  health: HealthExchange,
  leaderTracker: LeaderTracker
) => {
  const { busyMillis = () => 0, env: { config, now }, lockStore, memoryLimit, windowSize = defaultWindowSize } = options
  const admissionControl = new AdmissionControl({
    busyMillis,
    health,
    leaderTracker,
    leaderWaitMillis: config.timings.leaderWaitMillis,
    lockStore,
    now,
    queueBytesMax: queueBytesFor(memoryLimit),
    sessionRates: options.sessionRates ?? defaultSessionRates,
    size: windowSize,
    unread: options.unreadRequests ?? new Map()
  })
  const requests = new Requests({ countMax: requestsMax, bytesMax: requestBytesMax, progress: admissionControl })
  const renewalPace = new RenewalPace(now, lockStore, options.unpacedMax, admissionControl.isFull)
  return { admissionControl, renewalPace, requests }
}

/** The maximum number of pending requests, which only waiters can reach. Further requests fail with `overloaded`. */
const requestsMax = 200_000
/** The maximum total size of the lock values in pending requests. */
const requestBytesMax = 64 * 1024 * 1024
