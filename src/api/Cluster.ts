/**
 * The cluster as one node sees it, and the changes that an operator can make.
 *
 * The node that gets a read answers it from its own state, with or without a leader. Changes are made by the leader,
 * one at a time; any node forwards them.
 */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"
import type { Fields } from "./Fields.ts"
import { NodePast, NodeView, Overview, Past, standing } from "./Overview.ts"
import {
  ChangeInProgress,
  ChangeRefused,
  InvalidRequest,
  NotFound,
  refusedBody,
  refusedChange,
  SnapshotFailed,
  unavailable
} from "./Problems.ts"

/** A member as the answering node knows it. Addresses are `host:port`; a peer reports its own when it connects. */
const Member = Schema.Struct({
  nodeId: Schema.String,
  raft: Schema.String,
  http: Schema.NullOr(Schema.String),
  rpc: Schema.NullOr(Schema.String),
  voter: Schema.Boolean,
  /** Whether this is the node that answers. */
  self: Schema.Boolean
}).annotate({ identifier: "Member" })

const Memory = Schema.Struct({ usedBytes: Schema.Natural, maxBytes: Schema.Natural }).annotate({ identifier: "Memory" })

export const Status = Schema.Struct({
  ...standing,
  members: Schema.Array(Member),
  uptimeMs: Schema.Natural,
  version: Schema.String,
  /** Absent if no node has a limit, and from nodes of earlier releases. */
  memory: Schema.optionalKey(Memory),
  /** Why there is no leader, or that the disk of this node is full; and what to do. */
  waitsFor: Schema.optionalKey(Schema.String),
  /** The cluster is made from a backup, and grants no lock until so much time has passed. */
  grantsInMs: Schema.optionalKey(Schema.Natural)
}).annotate({ identifier: "Status" })
export type Status = typeof Status.Type

/** The version that the first three releases all report. Their commits tell them apart. */
export const firstRelease = "0.1.0"

/** Earlier releases, oldest first, each with the latest lock snapshot format that it reads. */
export const earlierReleases: ReadonlyArray<{ readonly name: string; readonly format: number }> = [
  { name: `${firstRelease}+3bde2ce`, format: 2 },
  { name: `${firstRelease}+fbe002c`, format: 3 },
  { name: `${firstRelease}+5a4fc2e`, format: 4 }
]

/**
 * The oldest release that can open state of this format; null if only the current one can. A new format is written
 * only from the first use of a feature that needs it.
 */
export const oldestReleaseFor = (format: number): string | null =>
  earlierReleases.find((release) => release.format >= format)?.name ?? null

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

/** The reasons why a change of the cluster cannot be made now, or at all. */
const refusals = [ChangeInProgress, ChangeRefused] as const

export const makeClusterGroup = (fields: Fields) =>
  HttpApiGroup.make("cluster")
    .annotate(OpenApi.Description, "Nodes: their state, and the members of the cluster.")
    .add(
      HttpApiEndpoint.get("status", "/cluster/status", { success: Status, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "The cluster as this node sees it"
      ),
      HttpApiEndpoint.get("view", "/cluster/view", { success: NodeView, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "This node at a glance: its links, its state and its counts"
      ),
      HttpApiEndpoint.get("overview", "/cluster/overview", { success: Overview, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "All nodes at a glance, as this one reaches them"
      ),
      HttpApiEndpoint.get("viewPast", "/cluster/view/past", { success: NodePast, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "This node in the last 15 minutes"
      ),
      HttpApiEndpoint.get("overviewPast", "/cluster/overview/past", { success: Past, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "All nodes in the last 15 minutes, as each has recorded itself"
      ),
      HttpApiEndpoint.get("members", "/cluster/members", { success: Members, error: InvalidRequest }).annotate(
        OpenApi.Summary,
        "The members that this node knows"
      ),
      HttpApiEndpoint.post("addMember", "/cluster/members", {
        payload: makeNewMember(fields),
        success: makeNewMember(fields).pipe(HttpApiSchema.status(202)),
        error: [...refusals, ...unavailable, ...refusedBody]
      }).annotate(OpenApi.Summary, "Add a node: first as a learner, and as a voter when it has caught up"),
      HttpApiEndpoint.delete("removeMember", "/cluster/members/:id", {
        params: { id: fields.id },
        success: MemberRemoved,
        error: [NotFound, ...refusals, ...unavailable, ...refusedChange]
      }).annotate(OpenApi.Summary, "Remove a node"),
      HttpApiEndpoint.post("transferLeadership", "/cluster/leader/transfer", {
        // `curl -X POST` without data sends no body at all. That means any node.
        payload: [makeTransfer(fields), Schema.Null],
        success: Leadership,
        error: [NotFound, ...refusals, ...unavailable, ...refusedBody]
      }).annotate(OpenApi.Summary, "Transfer leadership to the named voter, or to the one with most of the log"),
      HttpApiEndpoint.post("takeSnapshot", "/cluster/snapshot", {
        success: SnapshotTaken,
        error: [SnapshotFailed, ...refusedChange]
      }).annotate(OpenApi.Summary, "Let this node take a snapshot now"),
      HttpApiEndpoint.get("downloadSnapshot", "/cluster/snapshot", {
        success: HttpApiSchema.StreamUint8Array(),
        error: [SnapshotFailed, InvalidRequest]
      }).annotate(OpenApi.Summary, "A fresh snapshot of this node, as the file that `holdfast snapshot` reads")
    )
