/**
 * The HTTP endpoints for cluster status and administration.
 *
 * A node serves reads from its own state, with or without a leader. Changes are forwarded to the leader, which applies
 * one change at a time.
 */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"
import { oldestSupportedRelease } from "../data/Releases.ts"
import { Diagnosis, NodePast, NodeView, Overview, Past, raftState } from "./ClusterOverview.ts"
import type { Fields } from "./FieldSchemas.ts"
import {
  bodyErrors,
  ChangeInProgress,
  ChangeRefused,
  InvalidRequest,
  NotFound,
  SnapshotFailed,
  unavailable,
  writeErrors
} from "./Problems.ts"

/** A cluster member, as seen by the responding node. A peer's HTTP and RPC addresses are null until it connects. */
const Member = Schema.Struct({
  nodeId: Schema.String,
  raft: Schema.String,
  http: Schema.NullOr(Schema.String),
  rpc: Schema.NullOr(Schema.String),
  voter: Schema.Boolean,
  /** Whether this is the responding node. */
  self: Schema.Boolean
}).annotate({ identifier: "Member" })

const Memory = Schema.Struct({ usedBytes: Schema.Natural, maxBytes: Schema.Natural }).annotate({ identifier: "Memory" })

export const Status = Schema.Struct({
  ...raftState,
  members: Schema.Array(Member),
  uptimeMs: Schema.Natural,
  version: Schema.String,
  /** Absent until the node has bootstrapped or joined a cluster. */
  clusterId: Schema.optionalKey(Schema.String),
  /** Memory usage and quota. Absent if no node has a memory limit. */
  memory: Schema.optionalKey(Memory),
  /** Why the node cannot make progress (no leader, or a full disk), and what to do. */
  waitsFor: Schema.optionalKey(Schema.String),
  /** The slow nodes, faulty links and expiring certificates that the node knows of. */
  diagnoses: Schema.optionalKey(Schema.Array(Diagnosis)),
  /** The time until a cluster that was restored from a backup grants locks again. */
  grantsInMs: Schema.optionalKey(Schema.Natural)
}).annotate({ identifier: "Status" })
export type Status = typeof Status.Type

export { oldestSupportedRelease }

/** The previous release if it can read a lock snapshot format, and otherwise null. */
export const downgradeTargetFor = (format: number): string | null =>
  format <= oldestSupportedRelease.lockSnapshot ? oldestSupportedRelease.name : null

export const Members = Schema.Struct({
  leaderId: Schema.NullOr(Schema.String),
  members: Schema.Array(Member)
}).annotate({ identifier: "Members" })
export type Members = typeof Members.Type

const makeNewMember = (fields: Fields) =>
  Schema.Struct({ nodeId: fields.nodeId, raft: fields.raft }).annotate({ identifier: "NewMember" })
export type NewMember = ReturnType<typeof makeNewMember>["Type"]

const MemberRemoved = Schema.Struct({ removed: Schema.Literal(true) }).annotate({ identifier: "MemberRemoved" })

const makeTransfer = (fields: Fields) =>
  Schema.Struct({ to: Schema.optionalKey(fields.to) }).annotate({ identifier: "Transfer" })
export type Transfer = ReturnType<typeof makeTransfer>["Type"]

export const Leadership = Schema.Struct({ leaderId: Schema.String, term: Schema.Natural }).annotate({
  identifier: "Leadership"
})
export type Leadership = typeof Leadership.Type

export const SnapshotTaken = Schema.Struct({ index: Schema.Natural, bytes: Schema.Natural }).annotate({
  identifier: "SnapshotTaken"
})
export type SnapshotTaken = typeof SnapshotTaken.Type

/** The errors for a membership or leadership change that conflicts with another change or is not allowed. */
const changeErrors = [ChangeInProgress, ChangeRefused] as const

export const makeClusterGroup = (fields: Fields) =>
  HttpApiGroup.make("cluster")
    .annotate(OpenApi.Description, "Node status and cluster membership.")
    .add(
      HttpApiEndpoint.get("status", "/cluster/status", { success: Status, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "Show the cluster status according to this node"
      ),
      HttpApiEndpoint.get("view", "/cluster/view", { success: NodeView, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "Show this node's state, links and counters"
      ),
      HttpApiEndpoint.get("overview", "/cluster/overview", { success: Overview, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "Show the state of all nodes that this node can reach"
      ),
      HttpApiEndpoint.get("viewPast", "/cluster/view/past", { success: NodePast, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "Show this node's samples of the last 15 minutes"
      ),
      HttpApiEndpoint.get("overviewPast", "/cluster/overview/past", { success: Past, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "Show all nodes' samples of the last 15 minutes"
      ),
      HttpApiEndpoint.get("members", "/cluster/members", { success: Members, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "List the members according to this node"
      ),
      HttpApiEndpoint.post("addMember", "/cluster/members", {
        payload: makeNewMember(fields),
        success: makeNewMember(fields).pipe(HttpApiSchema.status(202)),
        error: [...changeErrors, ...unavailable, ...bodyErrors]
      }).annotate(OpenApi.Summary, "Add a node as a learner, which becomes a voter once it has caught up"),
      HttpApiEndpoint.delete("removeMember", "/cluster/members/:id", {
        params: { id: fields.id },
        success: MemberRemoved,
        error: [NotFound, ...changeErrors, ...unavailable, ...writeErrors]
      }).annotate(OpenApi.Summary, "Remove a node"),
      HttpApiEndpoint.post("transferLeadership", "/cluster/leader/transfer", {
        // `curl -X POST` without data sends no body, in which case the leader chooses its successor.
        payload: [makeTransfer(fields), Schema.Null],
        success: Leadership,
        error: [NotFound, ...changeErrors, ...unavailable, ...bodyErrors]
      }).annotate(OpenApi.Summary, "Transfer leadership to the named voter, or to the most up-to-date one"),
      HttpApiEndpoint.post("takeSnapshot", "/cluster/snapshot", {
        success: SnapshotTaken,
        error: [SnapshotFailed, ...writeErrors]
      }).annotate(OpenApi.Summary, "Take a snapshot on this node"),
      HttpApiEndpoint.get("downloadSnapshot", "/cluster/snapshot", {
        success: HttpApiSchema.StreamUint8Array(),
        error: [SnapshotFailed, InvalidRequest]
      }).annotate(OpenApi.Summary, "Download a new snapshot of this node, in the format of `holdfast snapshot`")
    )
