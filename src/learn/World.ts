/**
 * The entire simulated cluster as one value: nodes, in-flight messages, clients and the protected storage. It is
 * immutable, so the page can keep earlier states.
 *
 * Times are simulated milliseconds. Random numbers are determined by the seed and the number of earlier draws.
 */
import type { LeaderClock } from "../node/time/LeaderClock.ts"
import type { Event } from "../raft/Event.ts"
import type { NodeId } from "../raft/Membership.ts"
import type { RaftMessage } from "../raft/RaftMessage.ts"
import type { RaftState } from "../raft/RaftState.ts"
import type { Snapshot } from "../raft/SnapshotMetadata.ts"
import type { StateMachine } from "./StateMachine.ts"

export interface Timer {
  readonly from: number
  readonly to: number
}

export interface Node {
  readonly id: NodeId
  readonly isUp: boolean
  readonly isFrozen: boolean
  /** The node's Raft state. While the node is down, this field represents the state on its disk. */
  readonly state: RaftState
  readonly machine: StateMachine
  /** The latest snapshot on disk, with its contents. */
  readonly stored: Stored | null
  readonly clock: LeaderClock
  readonly electionTimer: Timer
  /** Tasks that became due while the node was frozen. It runs them in order after it resumes. */
  readonly backlog: ReadonlyArray<Task>
  /** The clients that await a response from this node, by request ID. */
  readonly pendingRequests: ReadonlyMap<string, string>
}

export interface Stored {
  readonly snapshot: Snapshot
  readonly machine: StateMachine
}

/** Messages between clients and nodes. */
export type ClientMessage =
  | {
    readonly _tag: "Request"
    readonly op: "acquire" | "renew" | "release"
    readonly session: string
    readonly token: number
  }
  | { readonly _tag: "Redirect"; readonly to: string | null }
  /** A new leader announces itself to the clients. */
  | { readonly _tag: "NewLeader"; readonly term: number }
  | { readonly _tag: "Granted" | "Write" | "Written" | "Rejected"; readonly token: number }
  | { readonly _tag: "Queued" | "Renewed" | "Released" | "Expired" }

export type Task =
  | {
    readonly _tag: "Arrival"
    readonly from: string
    readonly to: string
    readonly message: RaftMessage | ClientMessage
    readonly sentAt: number
    /** The contents of a snapshot that accompanies the message. */
    readonly machine: StateMachine | null
    readonly isLost: boolean
  }
  /** A timer event for the node's Raft core. */
  | { readonly _tag: "Timer"; readonly to: string; readonly event: Event }
  /** The leader checks whether a session or a wait has expired. */
  | { readonly _tag: "Deadline"; readonly to: string }
  /** A timer at which the client retries or renews, unless it has sent another request in the meantime. */
  | { readonly _tag: "RequestCheck"; readonly to: string; readonly requestedAt: number }
  /** A resumed node runs the next task in its backlog. */
  | { readonly _tag: "CatchUp"; readonly to: string }
  /** An unresponsive connection times out. */
  | { readonly _tag: "Unlink"; readonly to: string; readonly peer: NodeId }

export type Arrival = Extract<Task, { _tag: "Arrival" }>

export interface ScheduledTask {
  readonly at: number
  /** Breaks ties between tasks that are due at the same time. */
  readonly order: number
  readonly task: Task
}

export interface Client {
  readonly name: string
  readonly wantsLock: boolean
  /** The token of the grant that the client believes it holds, or 0. */
  readonly token: number
  /** The number of sessions that the client has opened. Each acquire opens a new session. */
  readonly sessions: number
  readonly isFrozen: boolean
  /** The leader to which the client sends its requests, or null if the client knows of no current leader. */
  readonly contact: string | null
  readonly contactTerm: number
  /** The time at which the client first requested the lock. */
  readonly waitingSince: number
  /** The time at which the client sent its last request. `hasResponse` is set once the response has arrived. */
  readonly requestedAt: number
  readonly hasResponse: boolean
  /** The time at which the client sent its oldest unanswered request. */
  readonly unansweredSince: number
  readonly backlog: ReadonlyArray<Task>
}

/** The protected resource. It stores the highest token that it has seen. */
export interface Storage {
  readonly highest: number
  readonly writes: ReadonlyArray<Write>
}

export interface Write {
  readonly at: number
  readonly by: string
  readonly token: number
  readonly isRejected: boolean
}

/** A line in the page's event log. */
export interface LogLine {
  readonly at: number
  readonly kind: "election" | "leader" | "lock" | "fault" | "log"
  readonly text: string
}

export interface World {
  readonly seed: number
  readonly now: number
  /** The number of random numbers drawn so far. `sequence` counts the assigned task and request numbers. */
  readonly randomCount: number
  readonly sequence: number
  /** A counter of state changes. The page skips rendering while it stays the same. */
  readonly changes: number
  readonly nodes: ReadonlyArray<Node>
  readonly scheduled: ReadonlyArray<ScheduledTask>
  /** The links that are cut, each as `node1 node2`. */
  readonly cuts: ReadonlyArray<string>
  /** Links on which every message takes longer. */
  readonly slow: ReadonlyArray<string>
  /** The percentage of messages between nodes that are dropped. */
  readonly lossPercent: number
  readonly clients: ReadonlyArray<Client>
  readonly storage: Storage
  readonly events: ReadonlyArray<LogLine>
}

/** A mutable shallow copy of `World`. Its fields are replaced, never mutated, so earlier states stay intact. */
export type Draft = { -readonly [Key in keyof World]: World[Key] }

export const timings = {
  /** The latency of a message. */
  delay: 14,
  /** The spacing of messages that are sent over one link at the same time. */
  gap: 2,
  /** The latency factor of a slow link. */
  slowness: 5,
  heartbeat: 70,
  electionMin: 150,
  electionMax: 300,
  /** The election delay after the connection to the leader is lost. */
  lostLeaderMin: 20,
  lostLeaderMax: 120,
  /**
   * The interval of the leader's quorum check. It exceeds the longest election timeout and the votes that follow, so
   * that a partitioned leader has not stepped down yet when its successor is elected.
   */
  quorumCheck: 450,
  /** How long after a node dies its peers drop the connection. */
  unlink: 200,
  sessionTtl: 450,
  renewal: 150,
  /** How long a client waits for a response before it retries. */
  requestTimeout: 110
} as const

export const lockName = "report"

export const nodeOf = (world: World, id: string): Node | undefined => world.nodes.find((node) => node.id === id)

export const clientOf = (world: World, name: string): Client | undefined =>
  world.clients.find((client) => client.name === name)

export const changeNode = (draft: Draft, id: string, change: Partial<Node>): void => {
  draft.nodes = draft.nodes.map((node) => node.id === id ? { ...node, ...change } : node)
}

export const changeClient = (draft: Draft, name: string, change: Partial<Client>): void => {
  draft.clients = draft.clients.map((client) => client.name === name ? { ...client, ...change } : client)
}

const hundredths = (time: number): number => Math.round(time * 100) / 100

export const schedule = (draft: Draft, at: number, task: Task): void => {
  draft.sequence += 1
  draft.scheduled = [...draft.scheduled, { at: hundredths(at), order: draft.sequence, task }]
}

const eventsMax = 60

export const logEvent = (draft: Draft, kind: LogLine["kind"], text: string): void => {
  draft.events = [...draft.events, { at: draft.now, kind, text }].slice(-eventsMax)
}
