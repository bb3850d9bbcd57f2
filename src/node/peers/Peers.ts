/**
 * The connection state of each peer. A peer's record is kept after a disconnect, so that its addresses and protocol
 * version remain known.
 */
import type { NodeId } from "../../raft/Membership.ts"
import type { Hello, Refusal, TransportEvent } from "../../transport/Transport.ts"

export interface Peer {
  readonly isConnected: boolean
  /** The peer is connected and has authenticated with the cluster key. */
  readonly isEncrypted: boolean
  /** When the peer last connected or disconnected, on the monotonic clock. */
  readonly changedAtMillis?: number
  /** What the peer reported about itself when it last connected. */
  readonly hello?: Hello
  /** Where this node last reached the peer, as `host:port`. */
  readonly address?: string
  /** The protocol version of the last connection. */
  readonly version?: number
  /** Set while the peer rejects this node; cleared when a connection is established. */
  readonly rejection?: Rejection | undefined
}

/** An uninterrupted series of rejections for the same reason. */
interface Rejection {
  readonly reason: Refusal["reason"]
  readonly firstMillis: number
  readonly lastMillis: number
}

/** A rejection expires unless it is repeated within this time. The redial interval is several times shorter. */
export const rejectionWindowMillis = 5_000

const neverConnected: Peer = { isConnected: false, isEncrypted: false }

export class Peers {
  readonly #now: () => number
  readonly #records = new Map<NodeId, Peer>()

  constructor(now: () => number) {
    this.#now = now
  }

  get(id: NodeId): Peer {
    return this.#records.get(id) ?? neverConnected
  }

  /** All peers that have ever connected to this node or rejected it. */
  all(): Iterable<readonly [NodeId, Peer]> {
    return this.#records
  }

  /** Returns the peer's hello message, or undefined if the peer is not connected. */
  connectedHello(id: NodeId): Hello | undefined {
    const { hello, isConnected } = this.get(id)
    return isConnected ? hello : undefined
  }

  connected({ address, hello, isEncrypted, peer, version }: Extract<TransportEvent, { _tag: "Connected" }>): void {
    this.#records.set(peer, { isConnected: true, isEncrypted, changedAtMillis: this.#now(), hello, address, version })
  }

  disconnected(id: NodeId): void {
    this.#records.set(id, { ...this.get(id), isConnected: false, isEncrypted: false, changedAtMillis: this.#now() })
  }

  /** Records that the peer has rejected this node. */
  rejectedBy(id: NodeId, reason: Refusal["reason"]): void {
    const now = this.#now()
    const previous = this.activeRejection(id)
    const firstMillis = previous?.reason === reason ? previous.firstMillis : now
    this.#records.set(id, { ...this.get(id), rejection: { reason, firstMillis, lastMillis: now } })
  }

  /** Returns the peer's latest rejection of this node, unless that rejection has expired. */
  activeRejection(id: NodeId): Rejection | undefined {
    const { rejection } = this.get(id)
    return rejection && this.#now() < rejection.lastMillis + rejectionWindowMillis ? rejection : undefined
  }
}
