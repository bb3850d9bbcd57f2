/**
 * This node's part in one Raft group: the core's state, the state machine, and the requests that wait for either.
 * Only turns change it; all other code only reads.
 */
import type { Queue } from "effect"
import type { SessionHash } from "../lock/Identifiers.ts"
import { LogIndex, Term } from "../raft/Entry.ts"
import type { NodeId } from "../raft/Membership.ts"
import type { RaftState } from "../raft/RaftState.ts"
import type { Snapshot } from "../raft/Snapshot.ts"
import type { Administered } from "./administration/Administration.ts"
import { CaughtUp } from "./CaughtUp.ts"
import { EventLog } from "./EventLog.ts"
import type { Host } from "./Host.ts"
import type { Kept } from "./Housekeeping.ts"
import type { LockStore } from "./LockStore.ts"
import type { LogStoreError } from "./LogStore.ts"
import { Underway } from "./Memory.ts"
import type { NodeEvent } from "./NodeEvent.ts"
import { Copies } from "./requests/Copies.ts"
import { Requests } from "./requests/Requests.ts"
import * as SnapshotWork from "./snapshots/SnapshotWork.ts"
import type { SnapshotStore } from "./SnapshotStore.ts"
import * as LeaderClock from "./time/LeaderClock.ts"
import type { RequestTraces } from "./tracing/RequestTraces.ts"

/** Reads that wait until the state machine has reached an index. Some of them have to wait for a tick first. */
export interface WaitingRead {
  readonly index: LogIndex
  readonly requests: ReadonlyArray<string>
  /** The entry at the index ends everything that was due when the read was asked for. */
  readonly isDecided: boolean
}

export interface ElectionDeadlines {
  readonly arming: number
  readonly silentAtMillis: number
  readonly timeoutAtMillis: number
}

/** What a replica is made from. */
export interface Parts {
  /** Fails if the log cannot be written any more. */
  readonly inbox: Queue.Queue<NodeEvent, LogStoreError>
  readonly lockStore: LockStore["Service"]
  readonly snapshotStore: SnapshotStore["Service"]
  /** Null if this node does not trace. */
  readonly traces: RequestTraces | null
}

export interface Replica extends Parts {
  readonly host: Host
  readonly requests: Requests
  /** The requests of other nodes that this leader has put into its log. */
  readonly copies: Copies
  readonly underway: Underway
  /** The events of locks, for watchers. */
  readonly events: EventLog
  /** Called for sessions that should renew at once. */
  readonly noticeListeners: Set<(session: SessionHash) => void>
  readonly caughtUp: CaughtUp
  /** The latest state, for readers outside the turns. */
  state: RaftState
  lastApplied: LogIndex
  lastAppliedTerm: Term
  /** The stamp of the last applied entry. Stale reads use it as the time. */
  lastAppliedTime: number
  clock: LeaderClock.LeaderClock
  /** When an entry last moved the replicated clock, on the monotonic clock. */
  movedAtMillis: number
  /** Since when no leader is known; null while one is. */
  leaderlessSince: number | null
  /** Since when the leader is the present one, or there is none. Only for people. */
  leaderTurnedAt: number
  /** Operators' requests without an outcome so far. */
  readonly administered: Map<string, Administered>
  /** When this node last asked the leader to admit a new node. */
  readonly introduced: Map<NodeId, number>
  /** The reads that the core has not confirmed yet, by their number. */
  readonly unconfirmed: Map<number, ReadonlyArray<string>>
  confirmed: Array<WaitingRead>
  readCount: number
  readonly snapshots: SnapshotWork.SnapshotWork
  /** Null before the first housekeeping. */
  kept: Kept | null
  /** When the election timer fires. It is kept when the role changes; the role's fiber watches it. */
  election: ElectionDeadlines
}

/** `snapshot` is the one with which the state machine starts. */
export const make = (host: Host, parts: Parts, state: RaftState, snapshot: Snapshot | null): Replica => {
  const now = host.now()
  return {
    ...parts,
    host,
    requests: new Requests({ countMax: requestsMax, bytesMax: requestBytesMax }),
    copies: new Copies(),
    underway: new Underway(),
    events: new EventLog(host.config.eventsKept, snapshot?.index ?? 0),
    noticeListeners: new Set(),
    caughtUp: new CaughtUp(),
    state,
    lastApplied: snapshot?.index ?? LogIndex.make(0),
    lastAppliedTerm: snapshot?.term ?? Term.make(0),
    lastAppliedTime: snapshot?.time ?? 0,
    clock: LeaderClock.start(0, now),
    movedAtMillis: now,
    leaderlessSince: now,
    leaderTurnedAt: now,
    administered: new Map(),
    introduced: new Map(),
    unconfirmed: new Map(),
    confirmed: [],
    readCount: 0,
    snapshots: SnapshotWork.idle(),
    kept: null,
    election: { arming: state.arming, silentAtMillis: Infinity, timeoutAtMillis: Infinity }
  }
}

/** Above these limits callers get `overloaded` at once, and the connections of peers are not read. */
export const inboxLengthMax = 16_384
const requestsMax = 200_000
/** The bytes of all values that requests bring for their locks. */
const requestBytesMax = 64 * 1024 * 1024
