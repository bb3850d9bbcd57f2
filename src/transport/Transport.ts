/**
 * The service that carries messages between nodes. It may lose messages and break links, but preserves the order of
 * messages on one link. It never forges or duplicates a message, and delivers only Schema-validated messages from
 * admitted nodes.
 */
import { Context, Data, type Effect, Schema, type Scope } from "effect"
import { LogIndex } from "../raft/Entry.ts"
import { ClusterId, NodeId, StoreId } from "../raft/Membership.ts"
import { PeerMark } from "../storage/PeerMark.ts"
import type { PeerMessage } from "./PeerMessage.ts"

/** What each side of a connection reports about itself in the handshake. The field names are part of the protocol. */
export const Hello = Schema.Struct({
  nodeId: NodeId,
  storeId: StoreId,
  /** Null while this node's log is empty. */
  clusterId: Schema.NullOr(ClusterId),
  /** Whether this node's log has any entry. */
  hasEntries: Schema.Boolean,
  /** The last index of its log; 0 if the log is empty or the index is not reported. */
  lastIndex: LogIndex,
  /** How many times this store has been opened; 0 if not reported. */
  boots: Schema.Natural,
  /** Whether this node has an empty data directory and wants to join the cluster. */
  joins: Schema.Boolean,
  /** Its Raft address, `host:port`. Peers that have no configured address for it dial this one. */
  raft: Schema.String,
  /** Its HTTP address, `host:port`. */
  http: Schema.String,
  rpc: Schema.String,
  /** The addresses of the Redis and etcd ports, if they are open. Older releases skip these fields. */
  redis: Schema.optionalKey(Schema.String),
  etcd: Schema.optionalKey(Schema.String),
  /** The release, for `/cluster/members` and rolling upgrades. */
  version: Schema.String,
  /** The node IDs in its `peers` setting; null if not reported. */
  listed: Schema.NullOr(Schema.Array(NodeId)),
  /** Its memory limit for lock state, in bytes; 0 if not reported. */
  room: Schema.Natural,
  /** Random for each start, to distinguish clones of one store; empty if not reported. */
  processId: Schema.String
})
export type Hello = typeof Hello.Type

/** Why a node rejects a handshake. The rejected node receives and logs it. */
export const Refusal = Schema.Struct({
  reason: Schema.Literals([
    "unknown-node",
    "wrong-node",
    "wrong-cluster",
    "disk-replaced",
    "gone-back",
    "version",
    "removed",
    "name-in-use",
    "cluster-key"
  ]),
  message: Schema.String,
  /** The evidence for `gone-back`. The rejected node verifies it against its own store. */
  mark: Schema.optionalKey(PeerMark)
})
export type Refusal = typeof Refusal.Type

export interface Address {
  readonly host: string
  readonly port: number
}

/** What the transport reports to its node. The events of one peer arrive in order. */
export type TransportEvent = Data.TaggedEnum<{
  /** Both directions are connected, and each side has admitted the other. */
  Connected: {
    readonly peer: NodeId
    /** The `host:port` at which this node reached the peer. The peer's hello may announce a different one. */
    readonly address: string
    readonly hello: Hello
    /** The agreed protocol version. */
    readonly version: number
    /** Whether both sides authenticated with the cluster key. */
    readonly isEncrypted: boolean
  }
  /** One of the two connections has ended. Occurs exactly once after each `Connected`. */
  Disconnected: { readonly peer: NodeId }
  Received: { readonly peer: NodeId; readonly messages: ReadonlyArray<PeerMessage> }
  /** A peer has rejected this node. */
  Refused: { readonly peer: NodeId; readonly refusal: Refusal }
}>
export const TransportEvent = Data.taggedEnum<TransportEvent>()

export interface OpenOptions {
  readonly self: NodeId
  /**
   * The initial peers to dial; `setPeers` replaces them. An address is used if the peer has announced none, or cannot
   * be reached at the one that it announced.
   */
  readonly peers: ReadonlyMap<NodeId, Address>
  /** Evaluated for each connection. */
  readonly hello: Effect.Effect<Hello>
  /**
   * Checks the remote node's hello, and returns null to admit it. An admitted node that is not yet a peer becomes one,
   * and is dialed at the address in its hello. It remains a peer until it disconnects, or until `setPeers` lists it and
   * later omits it.
   */
  readonly admit: (hello: Hello) => Effect.Effect<Refusal | null>
  /** Whether peers must have the cluster key. Ignored by a transport that was built without key support. */
  readonly needsKey: () => boolean
  /**
   * Offers an event to the node's inbox. While the effect is suspended, the connection that produced the event is not
   * read.
   */
  readonly deliver: (event: TransportEvent) => Effect.Effect<void>
}

/** An open transport. */
export interface Links {
  /** Sends messages without waiting. They are dropped if the peer is not connected or its backlog is full. */
  readonly offer: (to: NodeId, messages: ReadonlyArray<PeerMessage>) => Effect.Effect<void>
  /** Like `offer`, but waits while the connection is congested. For senders that run in their own fiber. */
  readonly send: (to: NodeId, messages: ReadonlyArray<PeerMessage>) => Effect.Effect<void>
  /**
   * Synchronously sends the same messages to several peers, encoding them once per protocol version. Returns the peers
   * that were skipped because their connection is congested or their version does not support one of the messages. Use
   * `send` for those.
   */
  readonly write: (to: ReadonlyArray<NodeId>, messages: ReadonlyArray<PeerMessage>) => ReadonlyArray<NodeId>
  /**
   * Replaces the list of peers without waiting. New peers are dialed. Omitted peers are disconnected, with the usual
   * `Disconnected` event. A link stays up if only the peer's address changes.
   */
  readonly setPeers: (peers: ReadonlyMap<NodeId, Address>) => Effect.Effect<void>
  /** Whether some written bytes reach the kernel only in the next iteration of the event loop. */
  readonly holdsBack?: () => boolean
}

export class TransportError extends Schema.TaggedError<TransportError>()("TransportError", {
  /** The address at which the node cannot listen, and the reason. */
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

export class Transport extends Context.Service<Transport, {
  /** Listens, and dials every peer until the scope closes. */
  readonly open: (options: OpenOptions) => Effect.Effect<Links, TransportError, Scope.Scope>
}>()("node/Transport") {}
