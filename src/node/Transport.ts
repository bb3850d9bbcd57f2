/**
 * Moves messages between nodes. It may lose messages and break links. On one link it keeps their order. It never
 * forges or repeats a message, and delivers none from a node that was not admitted.
 */
import { Context, Data, type Effect, Schema, type Scope } from "effect"
import { LogIndex } from "../raft/Entry.ts"
import { ClusterId, NodeId, StoreId } from "../raft/Membership.ts"
import { PeerMark } from "./peers/PeerMark.ts"
import type { PeerMessage } from "./peers/PeerMessage.ts"

/** What each side of a connection first reports about itself. */
export const Hello = Schema.Struct({
  nodeId: NodeId,
  storeId: StoreId,
  /** Null while this node's log is empty. */
  clusterId: Schema.NullOr(ClusterId),
  /** Whether this node's log has any entry. */
  hasEntries: Schema.Boolean,
  /** The end of its log; 0 if it is empty or not reported. */
  lastIndex: LogIndex,
  /** How often this store was opened; 0 if that is not reported. */
  boots: Schema.Natural,
  /** Whether this node has an empty disk and asks to join the cluster. */
  joins: Schema.Boolean,
  /** The address at which its peers reach it, `host:port`. A node without a configured address is dialed there. */
  raft: Schema.String,
  /** The address at which this node serves HTTP, `host:port`. */
  http: Schema.String,
  rpc: Schema.String,
  /** The addresses of the Redis and etcd ports, if they are open. Older releases skip these fields. */
  redis: Schema.optionalKey(Schema.String),
  etcd: Schema.optionalKey(Schema.String),
  /** The release, for `/cluster/members` and rolling upgrades. */
  version: Schema.String,
  /** The names in this node's setting `peers`; null if they are not reported. */
  listed: Schema.NullOr(Schema.Array(NodeId)),
  /** How many bytes of locks this node has room for; 0 if that is not reported. */
  room: Schema.Natural,
  /** Drawn at each start of a node, so that copies of one store differ; empty if it is not reported. */
  processId: Schema.String
})
export type Hello = typeof Hello.Type

/** Why a node refuses another one. The other side receives and logs it. */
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
  /** The evidence for `gone-back`. The other side knows itself best, and checks whether it is true. */
  mark: Schema.optionalKey(PeerMark)
})
export type Refusal = typeof Refusal.Type

export interface Address {
  readonly host: string
  readonly port: number
}

/** What the transport reports to its node: the events of each peer in order. */
export type TransportEvent = Data.TaggedEnum<{
  /** There are connections in both directions, and both sides have admitted each other. */
  Connected: {
    readonly peer: NodeId
    /** Where this node has reached the peer, `host:port`. The peer may announce another address in its hello. */
    readonly address: string
    readonly hello: Hello
    /** The protocol version that both sides speak. */
    readonly version: number
    /** Both have proved that they have the cluster key. */
    readonly isEncrypted: boolean
  }
  /** One of the two connections has ended. Follows each `Connected` once. */
  Disconnected: { readonly peer: NodeId }
  Received: { readonly peer: NodeId; readonly messages: ReadonlyArray<PeerMessage> }
  /** A peer has refused this node. */
  Refused: { readonly peer: NodeId; readonly refusal: Refusal }
}>
export const TransportEvent = Data.taggedEnum<TransportEvent>()

export interface OpenOptions {
  readonly self: NodeId
  /**
   * The peers to dial; `setPeers` changes them. An address counts as long as the peer has announced none, or cannot be
   * reached there.
   */
  readonly peers: ReadonlyMap<NodeId, Address>
  /** Read again for each connection. */
  readonly hello: Effect.Effect<Hello>
  /**
   * Judges the other side's hello; null admits it. If an admitted node is no peer yet, it becomes one, and is dialed
   * at the address in its hello. That ends when it disconnects, or when `setPeers` has named it and then names it no
   * more.
   */
  readonly admit: (hello: Hello) => Effect.Effect<Refusal | null>
  /** Whether only peers are taken that have the cluster key. No one is asked where nobody can have one. */
  readonly needsKey: () => boolean
  /**
   * Takes events, perhaps before it returns: call it when the effect is to run. While it suspends, the connection that
   * brought the event is not read.
   */
  readonly deliver: (event: TransportEvent) => Effect.Effect<void>
}

/** An open transport. */
export interface Links {
  /** Sends messages and returns at once. They are dropped if the peer is not connected or its buffer is full. */
  readonly offer: (to: NodeId, messages: ReadonlyArray<PeerMessage>) => Effect.Effect<void>
  /** The same, but waits while the connection is congested. For senders with a fiber of their own. */
  readonly send: (to: NodeId, messages: ReadonlyArray<PeerMessage>) => Effect.Effect<void>
  /**
   * Sends the same messages to several peers before it returns, encoded once for each protocol version. Returns the
   * peers that got nothing, because their connection is congested or their version lacks one of the messages: use
   * `send` for them.
   */
  readonly write: (to: ReadonlyArray<NodeId>, messages: ReadonlyArray<PeerMessage>) => ReadonlyArray<NodeId>
  /**
   * Sets the peers from now on, and returns at once. New ones are dialed, and those that are no longer named are
   * disconnected, which is reported like any other end of a link. A link stays when only the address changes.
   */
  readonly setPeers: (peers: ReadonlyMap<NodeId, Address>) => Effect.Effect<void>
  /** Whether some bytes that were written leave only in the next turn of the event loop. */
  readonly holdsBack?: () => boolean
}

export class TransportError extends Schema.TaggedError<TransportError>()("TransportError", {
  /** Says where the node cannot listen, and why. */
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

export class Transport extends Context.Service<Transport, {
  /** Listens, and dials every peer until the scope closes. */
  readonly open: (options: OpenOptions) => Effect.Effect<Links, TransportError, Scope.Scope>
}>()("node/Transport") {}
