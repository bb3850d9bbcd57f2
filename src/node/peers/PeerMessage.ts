/**
 * The messages between nodes: those of Raft, requests that a follower forwards to the leader with their answers, and
 * the bytes of a snapshot. The bodies of requests, answers and snapshots belong to the state machine; for the
 * transport they are just bytes.
 */
import { Schema } from "effect"
import { Term } from "../../raft/Entry.ts"
import { StoreId } from "../../raft/Membership.ts"
import { RaftMessage } from "../../raft/RaftMessage.ts"
import { Snapshot } from "../../raft/Snapshot.ts"
import { AdminAsk, AdminOutcome } from "../administration/AdminAsk.ts"
import { PeerMark } from "./PeerMark.ts"

export const PeerMessage = Schema.TaggedUnion({
  Raft: { message: RaftMessage },
  /** A command for the leader of this term, and for no later one. An older release sends no term. */
  Propose: {
    request: Schema.String,
    command: Schema.Uint8Array,
    term: Schema.optionalKey(Term),
    /** The parent of the leader's spans, if the request is traced (W3C Trace Context). */
    traceparent: Schema.optionalKey(Schema.String)
  },
  /** A linearizable read for the leader. */
  Query: { request: Schema.String, query: Schema.Uint8Array },
  /** The outcome of a `Propose` or `Query`. */
  Answer: { request: Schema.String, answer: Schema.Uint8Array },
  /** The request was not done here: this node does not lead, or has no room for it. */
  Refuse: { request: Schema.String, reason: Schema.Literals(["not-leader", "overloaded"]) },
  /** An operator's request for the leader, and its outcome. */
  Admin: { request: Schema.String, ask: AdminAsk },
  AdminAnswer: { request: Schema.String, outcome: AdminOutcome },
  /** A leader reports how far its own store and those of its followers have come. */
  Marks: { marks: Schema.Array(Schema.Struct({ ...PeerMark.fields, storeId: StoreId })) },
  /** A leader has a snapshot that replaces entries which the follower lacks (§7). `checksum` identifies its file. */
  SnapshotOffer: {
    term: Term,
    round: Schema.Natural,
    snapshot: Snapshot,
    bytes: Schema.Natural,
    checksum: Schema.String
  },
  /** The follower asks for some bytes of it, and gets one chunk. */
  SnapshotWanted: { checksum: Schema.String, offset: Schema.Natural, length: Schema.Natural },
  SnapshotChunk: { checksum: Schema.String, offset: Schema.Natural, crc: Schema.Natural, bytes: Schema.Uint8Array },
  /** One side cannot continue the transfer. */
  SnapshotEnded: { checksum: Schema.String }
})
export type PeerMessage = typeof PeerMessage.Type

export type PeerMessageOf<Tag extends PeerMessage["_tag"]> = Extract<PeerMessage, { readonly _tag: Tag }>
