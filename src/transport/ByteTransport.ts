/**
 * The byte layer of the peer transport. A `Medium` (TCP or the in-memory network) dials and listens, and a `Wire`
 * carries the bytes of one connection. All code above this layer is independent of the medium.
 */
import { Effect, Schema, type Scope } from "effect"
import type { ClusterKey } from "../net/ClusterKeyFile.ts"
import type { BytePull } from "../net/Framing.ts"
import type { NodeId } from "../raft/Membership.ts"
import type { Address, TransportError } from "./Transport.ts"

export interface Medium {
  /**
   * Resolves the host name, with a timeout, and returns an effect that connects. That effect may wait forever, so the
   * caller must apply a connect timeout.
   */
  readonly dial: (peer: NodeId, address: Address) => Effect.Effect<OpenWire, ConnectionEnded>
  /** Listens until the scope closes. `accept` is called for each connection and must not block. */
  readonly listen: (accept: (open: OpenWire) => void) => Effect.Effect<void, TransportError, Scope.Scope>
  /** Whether any written bytes are still buffered until the next iteration of the event loop. */
  readonly hasUnflushedWrites?: () => boolean
}

/** Opens a raw connection, which is destroyed when the scope closes. */
export type OpenWire = Effect.Effect<Wire, ConnectionEnded, Scope.Scope>

/** One end of a connection. All bytes arrive in order, or the connection ends. */
export interface Wire {
  /** The remote address, as `ip:port`. An accepted in-memory connection has the node ID instead. */
  readonly remote: string
  /** Waits for bytes. Ends after the last byte if the remote side closes the connection. */
  readonly pull: BytePull<ConnectionEnded>
  /** Writes synchronously unless earlier bytes are still queued. Does nothing after the connection has ended. */
  readonly write: (bytes: Uint8Array) => void
  /** The number of bytes that are queued for writing. */
  readonly backlogBytes: () => number
  readonly isCongested: () => boolean
  /** Waits until the connection is no longer congested or has ended. */
  readonly drained: Effect.Effect<void>
  readonly destroy: () => void
  /**
   * Upgrades to mutual TLS with `key`. `received` holds the bytes of the peer's TLS handshake that were already read.
   * Null for the in-memory network, which needs no encryption.
   */
  readonly startTls:
    | ((side: Side, key: ClusterKey, received: Uint8Array) => Effect.Effect<void, ConnectionEnded>)
    | null
}

export type Side = "dialer" | "acceptor"

const violations = {
  "not-holdfast": "not the Holdfast peer protocol",
  "too-long": "frame exceeds the size limit",
  "malformed": "malformed frame",
  "unknown-kind": "unknown frame kind",
  "unexpected-frame": "unexpected frame",
  "unauthenticated": "authentication with the cluster key failed",
  "tls-failed": "the TLS handshake failed",
  "untrusted": "the certificate is not signed by a CA in `tlsCaFile`",
  "name-mismatch": "the certificate has no name from `peerNames`",
  "expired": "a certificate has expired or is not yet valid, according to this machine's clock",
  "truncated": "closed in the middle of a frame"
}

const normalReasons = {
  "closed": "closed by the remote side",
  "reset": "reset by the remote side or the network",
  "idle-timeout": "no data received within the keep-alive timeout",
  "tls-aborted": "closed during the TLS handshake; the peer's log has the reason",
  "handshake-timeout": "handshake timed out",
  "unreachable": "unreachable",
  "replaced": "replaced by a newer connection from the same node",
  "other-direction": "the connection in the other direction ended",
  "evicted": "too many connections are waiting to complete the handshake",
  "removed": "no longer a peer of this node",
  "key-required": "the cluster now requires the cluster key"
}

const descriptions = { ...violations, ...normalReasons }

export type EndReason = keyof typeof descriptions

/** Why a connection ended. The message never quotes remote input, except the names in a trusted certificate. */
export class ConnectionEnded extends Schema.TaggedError<ConnectionEnded>()("ConnectionEnded", {
  reason: Schema.Literals(Object.keys(descriptions) as ReadonlyArray<EndReason>),
  /** An error code of the operating system or of TLS, or the names in a certificate. */
  code: Schema.optional(Schema.String)
}) {
  override get message(): string {
    return this.code === undefined ? descriptions[this.reason] : `${descriptions[this.reason]} (${this.code})`
  }

  /** Whether the remote side violated the protocol. */
  get isViolation(): boolean {
    return this.reason in violations
  }
}

/** Logs the end of a connection: as a warning after a protocol violation, and otherwise at debug level. */
export const logEnded = (ended: ConnectionEnded, annotations: Readonly<Record<string, unknown>>): Effect.Effect<void> =>
  Effect.annotateLogs(
    ended.isViolation ? Effect.logWarning("Closed a connection") : Effect.logDebug("A connection ended"),
    { ...annotations, reason: ended.message }
  )
