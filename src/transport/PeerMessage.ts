/**
 * The messages between nodes: Raft messages, forwarded requests and their responses, snapshot transfers, health
 * reports and replica comparisons. The bodies of requests, responses and snapshots belong to the state machine, and are
 * opaque bytes here.
 */
import { Schema } from "effect"
import { LogIndex, Term } from "../raft/Entry.ts"
import { ClusterId, NodeId, StoreId } from "../raft/Membership.ts"
import { RaftMessage } from "../raft/RaftMessage.ts"
import { Snapshot } from "../raft/SnapshotMetadata.ts"
import { PeerVersion } from "../storage/PeerVersion.ts"
import { PeerMark } from "../storage/StoreHighWaterMark.ts"
import { AdminOutcome, AdminRequest } from "./AdminRequest.ts"
import { HealthReport, PastTransfer } from "./HealthReport.ts"

export const PeerMessage = Schema.TaggedUnion({
  Raft: { message: RaftMessage },
  /** A forwarded command, which only the leader of `term` may execute. */
  Propose: {
    request: Schema.String,
    command: Schema.Uint8Array,
    term: Schema.optionalKey(Term),
    /** The parent of the leader's spans, if the request is traced (W3C Trace Context). */
    traceparent: Schema.optionalKey(Schema.String),
    /** Marks a renewal that must not wait for the routine pace. */
    isPrompt: Schema.optionalKey(Schema.Literal(true))
  },
  /** A linearizable read for the leader. */
  Query: { request: Schema.String, query: Schema.Uint8Array },
  /** The response to a `Propose` or `Query`. */
  Answer: { request: Schema.String, answer: Schema.Uint8Array },
  /** The request was not executed, because the receiver is not the leader or is overloaded. */
  Refuse: { request: Schema.String, reason: Schema.Literals(["not-leader", "overloaded"]) },
  /** An administrative request for the leader. `AdminAnswer` carries the outcome. */
  Admin: { request: Schema.String, ask: AdminRequest },
  AdminAnswer: { request: Schema.String, outcome: AdminOutcome },
  /** The high-water marks of all members' stores, which the leader broadcasts to detect stale data directories. */
  Marks: { marks: Schema.Array(Schema.Struct({ ...PeerMark.fields, storeId: StoreId })) },
  /** The latest handshakes of other nodes that the sender knows of. */
  MemberVersions: { versions: Schema.Array(PeerVersion) },
  /** The leader offers a snapshot to a follower that needs compacted entries (§7). `checksum` identifies the file. */
  SnapshotOffer: {
    term: Term,
    round: Schema.Natural,
    snapshot: Snapshot,
    bytes: Schema.Natural,
    checksum: Schema.String
  },
  /** The follower requests a byte range of the snapshot. The response is one `SnapshotChunk`. */
  SnapshotWanted: { checksum: Schema.String, offset: Schema.Natural, length: Schema.Natural },
  SnapshotChunk: { checksum: Schema.String, offset: Schema.Natural, crc: Schema.Natural, bytes: Schema.Uint8Array },
  /** Aborts the snapshot transfer. Either side may send this message. */
  SnapshotEnded: { checksum: Schema.String },
  /** The sender's health, once per second. */
  Health: {
    report: HealthReport,
    /** The sender's monotonic clock, in milliseconds. */
    sentAt: Schema.Int,
    /** The `sentAt` of the receiver's latest message, plus the time since it arrived. Measures the round trip. */
    echo: Schema.NullOr(Schema.Int),
    /** The latest leadership transfer, if the sender started it. */
    transfer: Schema.NullOr(PastTransfer)
  },
  /** The leader asks each node to hash its state after applying the entry at `index`. */
  CompareAt: { round: Schema.String, index: LogIndex },
  /** The result, which each node sends to all its peers. */
  StateHash: { round: Schema.String, index: LogIndex, hash: Schema.String },
  /** A diverged node requests a snapshot that covers at least the entry at `index`. */
  RepairWanted: { index: LogIndex },
  /** The response, after which the snapshot is transferred as after a `SnapshotOffer`. */
  RepairOffer: { snapshot: Snapshot, bytes: Schema.Natural, checksum: Schema.String },
  /** A follower requests the commit index, at `sentAt` on its monotonic clock. */
  Probe: { sentAt: Schema.Int },
  /** The leader's response, with the `sentAt` of the probe. */
  ProbeResponse: { sentAt: Schema.Int, term: Term, commitIndex: LogIndex },
  /** A follower reports to its leader that `peer` has requested a pre-vote. */
  CampaignReport: { peer: NodeId },
  /** The `ip:port` at which the sender reaches each of its linked peers. */
  Addresses: { reached: Schema.Array(Schema.Struct({ peer: NodeId, address: Schema.String })) },
  /** The sender stops, because the restored cluster `by` has replaced its own. Since version 9. */
  Superseded: { by: ClusterId }
})
export type PeerMessage = typeof PeerMessage.Type

export type PeerMessageOf<Tag extends PeerMessage["_tag"]> = Extract<PeerMessage, { readonly _tag: Tag }>
