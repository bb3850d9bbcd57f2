/**
 * The response schemas for the dashboard: the state and peer connections of one node, or of all nodes.
 *
 * The data is for display only. Counters reset when a node starts, and the dashboard computes rates from them.
 */
import { Schema } from "effect"
import { openEnum } from "./OpenEnum.ts"

const NodeState = openEnum(["LEADER", "FOLLOWER", "CANDIDATE", "PRE_CANDIDATE", "LEARNER"])

/** A node's Raft state, shared by several responses. */
export const raftState = {
  nodeId: Schema.String,
  state: NodeState,
  term: Schema.Natural,
  leaderId: Schema.NullOr(Schema.String),
  commitIndex: Schema.Natural,
  lastApplied: Schema.Natural,
  lastLogIndex: Schema.Natural
}

/** A slow or overloaded node, a faulty link, an expiring certificate or corrupt data. */
export const Diagnosis = Schema.Struct({
  nodeId: Schema.String,
  cause: openEnum(["disk", "cpu", "link", "certificate", "corruption", "divergence", "overload"]),
  peer: Schema.optionalKey(Schema.String),
  message: Schema.String
}).annotate({ identifier: "Diagnosis" })
export type Diagnosis = typeof Diagnosis.Type

const PeerView = Schema.Struct({
  nodeId: Schema.String,
  linked: Schema.Boolean,
  linkMs: Schema.optionalKey(Schema.Natural),
  lagEntries: Schema.NullOr(Schema.Natural),
  cut: Schema.Boolean
}).annotate({ identifier: "PeerView" })

const Counts = Schema.Struct({
  grants: Schema.Natural,
  releases: Schema.Natural,
  expiries: Schema.Natural,
  waitSeconds: Schema.Finite,
  commits: Schema.Natural,
  commitSeconds: Schema.Finite,
  appends: Schema.Natural,
  appendSeconds: Schema.Finite
}).annotate({ identifier: "Counts" })

const stateAgeMs = Schema.optionalKey(Schema.NullOr(Schema.Natural))

export const NodeView = Schema.Struct({
  ...raftState,
  leaderMs: Schema.optionalKey(Schema.Natural),
  snapshotIndex: Schema.Natural,
  uptimeMs: Schema.Natural,
  stalled: Schema.NullOr(Schema.String),
  diagnoses: Schema.optionalKey(Schema.Array(Diagnosis)),
  dev: Schema.optionalKey(Schema.Boolean),
  peers: Schema.Array(PeerView),
  lockCount: Schema.Natural,
  heldCount: Schema.Natural,
  waitingCount: Schema.Natural,
  longestWaitMs: Schema.optionalKey(Schema.Natural),
  sessionCount: Schema.Natural,
  counts: Counts,
  stateAgeMs
}).annotate({ identifier: "NodeView" })
export type NodeView = typeof NodeView.Type

const NodeInOverview = Schema.Struct({
  nodeId: Schema.String,
  http: Schema.NullOr(Schema.String),
  voter: Schema.Boolean,
  self: Schema.Boolean,
  view: Schema.NullOr(NodeView),
  silence: Schema.NullOr(Schema.String)
}).annotate({ identifier: "NodeInOverview" })
export type NodeInOverview = typeof NodeInOverview.Type

export const Overview = Schema.Struct({ nodes: Schema.Array(NodeInOverview) }).annotate({ identifier: "Overview" })
export type Overview = typeof Overview.Type

const NodeSample = Schema.Struct({
  agoMs: Schema.Natural,
  state: NodeState,
  term: Schema.Natural,
  leaderId: Schema.NullOr(Schema.String),
  linked: Schema.Array(Schema.String).annotate({ description: "The nodes that this one was connected to." }),
  lastApplied: Schema.Natural,
  uptimeMs: Schema.Natural,
  heldCount: Schema.Natural,
  waitingCount: Schema.Natural,
  longestWaitMs: Schema.optionalKey(Schema.Natural),
  counts: Counts,
  stateAgeMs
}).annotate({ identifier: "NodeSample" })

/** The recent samples of one node's state, oldest first. */
export const NodePast = Schema.Struct({ nodeId: Schema.String, samples: Schema.Array(NodeSample) }).annotate({
  identifier: "NodePast"
})
export type NodePast = typeof NodePast.Type

export const Past = Schema.Struct({ nodes: Schema.Array(NodePast) }).annotate({ identifier: "Past" })
export type Past = typeof Past.Type
