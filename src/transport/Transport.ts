/**
 * The service that carries messages between nodes. It may lose messages and break links, but preserves the order of
 * messages on one link. It never forges or duplicates a message, and delivers only Schema-validated messages from
 * admitted nodes.
 */
import { Context, Data, type Effect, Schema, type Scope } from "effect"
import { withWireName } from "../data/WireName.ts"
import { LogIndex } from "../raft/Entry.ts"
import { ClusterId, NodeId, StoreId } from "../raft/Membership.ts"
import { PeerMark } from "../storage/StoreHighWaterMark.ts"
import type { PeerMessage, PeerMessageOf } from "./PeerMessage.ts"
import type { Timeouts } from "./Timeouts.ts"

/** What each side of a connection reports about itself in the handshake. The field names are part of the protocol. */
export const Hello = Schema.Struct({
  nodeId: NodeId,
  storeId: StoreId,
  /** The sender's cluster ID; null while the sender's log is empty. */
  clusterId: Schema.NullOr(ClusterId),
  /** Whether the sender's log has any entries. */
  hasEntries: Schema.Boolean,
  /** The last index of the sender's log; 0 if the log is empty. */
  lastIndex: LogIndex,
  /** How many times the sender's log store has been opened. */
  boots: Schema.Natural,
  /** Whether the sender was started on an empty data directory and asks to join the cluster. */
  joins: Schema.Boolean,
  /**
   * The sender's Raft address, `host:port`. Peers dial this address if they have no configured address for the sender.
   */
  raft: Schema.String,
  /** The sender's HTTP address, `host:port`. */
  http: Schema.String,
  rpc: Schema.String,
  /** The addresses of the Redis and etcd ports, if they are open. */
  redis: Schema.optionalKey(Schema.String),
  etcd: Schema.optionalKey(Schema.String),
  /** The sender's release, for `/cluster/members` and rolling upgrades. */
  version: Schema.String,
  /** The node IDs in the sender's `peers` setting. The wire format allows null, which no node sends. */
  listed: Schema.NullOr(Schema.Array(NodeId)),
  /** The sender's memory limit for lock state, in bytes; 0 if not reported. */
  memoryLimit: Schema.Natural.pipe(withWireName("room")),
  /** A random ID for each process start, which distinguishes cloned nodes; empty if not reported. */
  processId: Schema.String,
  /** Set if the sender rejects callers without credentials even while authentication is disabled. Since version 9. */
  rejectsGuests: Schema.optionalKey(Schema.Literal(true))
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
  /** The high-water mark that shows a data directory to be stale (`gone-back`). The rejected node verifies the mark. */
  mark: Schema.optionalKey(PeerMark),
  /** The sender's cluster (`wrong-cluster`). Since version 9. */
  cluster: Schema.optionalKey(Schema.Struct({ id: ClusterId, hasLeader: Schema.Boolean }))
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
  /** The inbound or outbound connection to the peer has ended. Occurs exactly once after each `Connected`. */
  Disconnected: { readonly peer: NodeId }
  Received: { readonly peer: NodeId; readonly messages: ReadonlyArray<PeerMessage> }
  /** A peer has rejected this node. */
  Refused: {
    readonly peer: NodeId
    readonly refusal: Refusal
    /** Set if this node dialed the peer's own address, and the peer authenticated with the cluster key. */
    readonly isAuthentic?: true
  }
}>
export const TransportEvent = Data.taggedEnum<TransportEvent>()

export interface OpenOptions {
  readonly self: NodeId
  /**
   * The initial peers to dial; `setPeers` replaces them. These addresses are used when a peer has not announced an
   * address, or is unreachable at its announced address.
   */
  readonly peers: ReadonlyMap<NodeId, Address>
  readonly timeouts: Timeouts
  /** Builds this node's hello message. Evaluated for each connection. */
  readonly hello: Effect.Effect<Hello>
  /**
   * Checks a remote node's hello message. Returns null to admit the node, or else the reason to reject it.
   *
   * An admitted node becomes a peer, and is dialed at the address in its hello. It stops being a peer when it
   * disconnects, or when `setPeers` omits it after having listed it.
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

export type ReachedAddresses = PeerMessageOf<"Addresses">["reached"]

/** An open transport. */
export interface Links {
  /** Sends messages without waiting. They are dropped if the peer is not connected or its backlog is full. */
  readonly offer: (to: NodeId, messages: ReadonlyArray<PeerMessage>) => Effect.Effect<void>
  /** Like `offer`, but waits while the connection is congested. For senders that run in their own fiber. */
  readonly send: (to: NodeId, messages: ReadonlyArray<PeerMessage>) => Effect.Effect<void>
  /**
   * Synchronously sends the same messages to several peers, encoding once per protocol version. Returns the peers that
   * were skipped because they are congested or do not support every message. Use `send` for the skipped peers.
   */
  readonly write: (to: ReadonlyArray<NodeId>, messages: ReadonlyArray<PeerMessage>) => ReadonlyArray<NodeId>
  /**
   * Replaces the list of peers without waiting. New peers are dialed. Omitted peers are disconnected, with the usual
   * `Disconnected` event. An address change alone does not close a peer's connections.
   */
  readonly setPeers: (peers: ReadonlyMap<NodeId, Address>) => Effect.Effect<void>
  /** The remote address of the outbound connection to each linked peer. */
  readonly reachedAddresses: () => ReachedAddresses
  /** Replaces the addresses that a peer has shared. They are dialed if no other address works, and add no peers. */
  readonly setSharedAddresses: (from: NodeId, reached: ReachedAddresses) => void
  /** Whether any written bytes are still buffered until the next iteration of the event loop. */
  readonly hasUnflushedWrites?: () => boolean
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
