/**
 * This node's state for one peer: the peer's addresses and connections.
 *
 * A link is a pair of connections to the same process, one in each direction. When either connection ends, the other is
 * closed too, so that no message from an old link arrives on a new link. Events are delivered to the node one at a
 * time, so `Connected` and `Disconnected` always alternate, even if the link flaps.
 */
import { Effect, Latch, Option, Semaphore } from "effect"
import { formatAddress, parseAddress } from "../config/PeerList.ts"
import type { NodeId } from "../raft/Membership.ts"
import { ConnectionEnded } from "./ByteTransport.ts"
import type { Connection, Direction } from "./Connection.ts"
import type { HandshakeRejected, HandshakeResult } from "./Handshake.ts"
import type { PeerMessage } from "./PeerMessage.ts"
import { type Address, type Hello, type OpenOptions, TransportEvent } from "./Transport.ts"
import { makeWarningDedup, type WarningDedup } from "./WarningDedup.ts"

export interface Link extends Readonly<Record<Direction, Connection>>, HandshakeResult {}

/** An established connection, and the hello of the process at its other end. */
export interface RemoteProcess {
  readonly connection: Connection
  readonly hello: Hello
}

export interface PeerOptions {
  readonly deliver: OpenOptions["deliver"]
  /**
   * Forks the fiber that reports connection changes. The fiber outlives the dialer and listener, so no event is lost.
   */
  readonly fork: (effect: Effect.Effect<void>) => void
  /** Called once the peer has been removed and the node has received its last event. */
  readonly onRemoved: () => void
}

export class Peer {
  readonly id: NodeId
  readonly addresses = new PeerAddresses()
  readonly warnings: WarningDedup = makeWarningDedup()
  /** A latch that opens when the peer connects to this node. The dialer then skips its backoff. */
  readonly hasDialedIn: Latch.Latch = Latch.makeUnsafe()
  readonly #options: PeerOptions
  readonly #connections: Record<Direction, Connection | null> = { inbound: null, outbound: null }
  /** The peer's latest hello message, from either connection. */
  #hello: Hello | null = null
  #link: Link | null = null
  /** The pair of connections last reported with `Connected`; null once `Disconnected` has been reported. */
  #reportedLink: Link | null = null
  #lastEnd: ConnectionEnded | null = null
  #isRemoved = false
  readonly #deliveryLock = Semaphore.makeUnsafe(1)
  /** The number of fibers that hold or wait for the delivery lock. */
  #pendingDeliveries = 0
  #isReportScheduled = false

  constructor(id: NodeId, options: PeerOptions) {
    this.id = id
    this.#options = options
  }

  /** The pair of connections to the peer; null unless both directions are established. */
  get link(): Link | null {
    return this.#link
  }

  /**
   * Returns the connection and the peer's hello for one direction, or null if that direction is not connected. Both
   * directions always lead to the same process.
   */
  remoteProcess(direction: Direction): RemoteProcess | null {
    const connection = this.#connections[direction]
    return connection && this.#hello && { connection, hello: this.#hello }
  }

  /**
   * Adds a connection that has completed the handshake, replacing the previous connection in that direction. The
   * opposite connection is closed if it leads to a different process. `onAttached` runs before any message can be sent.
   */
  attach(direction: Direction, connection: Connection, handshake: HandshakeResult, onAttached?: () => void): void {
    if (this.#isRemoved) return connection.close("removed")
    this.#end(direction, replaced)
    if (this.#hello && !isSameProcess(this.#hello, handshake.hello)) this.#end(opposite(direction), replaced)
    this.#hello = handshake.hello
    this.#connections[direction] = connection
    const { inbound, outbound } = this.#connections
    if (inbound !== null && outbound !== null) {
      this.#link = { inbound, outbound, ...handshake }
      inbound.linkAs("inbound")
      outbound.linkAs("outbound")
      this.warnings.reset()
    }
    onAttached?.()
    if (direction === "inbound") this.hasDialedIn.openUnsafe()
    this.#scheduleReport()
  }

  detach(direction: Direction, connection: Connection, ended: ConnectionEnded): void {
    if (this.#connections[direction] === connection) this.#end(direction, ended)
    this.#scheduleReport()
  }

  /**
   * Closes both connections to the peer. If the reason is `removed`, new connections are also closed until `reinstate`
   * is called.
   */
  disconnect(reason: "removed" | "key-required"): void {
    const ended = new ConnectionEnded({ reason })
    this.#isRemoved = reason === "removed"
    this.#end("inbound", ended)
    this.#end("outbound", ended)
    this.#scheduleReport()
  }

  reinstate(): void {
    this.#isRemoved = false
  }

  /** Delivers messages to the node, unless their connection has been replaced. The effect must be run immediately. */
  receive(inbound: Connection, messages: ReadonlyArray<PeerMessage>): Effect.Effect<void> {
    const deliver = () =>
      this.#link?.inbound === inbound
        ? this.#options.deliver({ _tag: "Received", peer: this.id, messages })
        : Effect.void
    // `Connected` must precede the messages, and the fiber that reports it may not have run yet.
    return this.#pendingDeliveries === 0 && this.#reportedLink === this.#link
      ? deliver()
      : this.#inOrder(Effect.andThen(this.#reportChanges(), Effect.suspend(deliver)))
  }

  /** Logs a rejected handshake. If the peer rejected this node, the node also receives a `Refused` event. */
  reportRejection(rejected: HandshakeRejected, annotations: Annotations): Effect.Effect<void> {
    const log = logRejection(rejected, this.warnings, annotations)
    if (rejected.by === "us") return log
    const { isAuthentic, refusal } = rejected
    const event = TransportEvent.Refused({ peer: this.id, refusal, ...isAuthentic && { isAuthentic } })
    return Effect.andThen(log, this.#inOrder(this.#options.deliver(event)))
  }

  #end(direction: Direction, ended: ConnectionEnded): void {
    this.#connections[direction]?.close(ended.reason)
    this.#connections[direction] = null
    if (this.#link === null) return
    this.#link[opposite(direction)].close("other-direction")
    this.#connections[opposite(direction)] = null
    this.#link = null
    this.#lastEnd = ended
  }

  #inOrder(delivery: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.#pendingDeliveries += 1
      return Effect.ensuring(this.#deliveryLock.withPermit(delivery), Effect.sync(() => this.#pendingDeliveries -= 1))
    })
  }

  /** Schedules a report of connection changes. One scheduled report covers all changes until it runs. */
  #scheduleReport(): void {
    if (this.#isReportScheduled) return
    this.#isReportScheduled = true
    this.#options.fork(this.#inOrder(Effect.suspend(() => {
      this.#isReportScheduled = false
      return this.#reportChanges()
    })))
  }

  #reportChanges(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      while (this.#reportedLink !== this.#link) {
        const link = this.#reportedLink === null ? this.#link : null
        this.#reportedLink = link
        yield* link === null ? this.#reportDisconnected() : this.#reportConnected(link)
      }
      if (this.#isRemoved) this.#options.onRemoved()
    })
  }

  #reportConnected(link: Link): Effect.Effect<void> {
    const { hello, version } = link
    const [peer, address, isEncrypted] = [this.id, this.addresses.lastReached, isLinkEncrypted(link)]
    return Effect.logInfo("Linked to a peer").pipe(
      Effect.annotateLogs({ peer, address, version: hello.version, ...isEncrypted && { encrypted: true } }),
      Effect.andThen(() =>
        this.#options.deliver(TransportEvent.Connected({ peer, address, hello, version, isEncrypted }))
      )
    )
  }

  #reportDisconnected(): Effect.Effect<void> {
    return Effect.logInfo("Lost the link to a peer").pipe(
      Effect.annotateLogs({ peer: this.id, reason: this.#lastEnd?.message }),
      Effect.andThen(() => this.#options.deliver(TransportEvent.Disconnected({ peer: this.id })))
    )
  }
}

const replaced = new ConnectionEnded({ reason: "replaced" })

const opposite = (direction: Direction): Direction => direction === "inbound" ? "outbound" : "inbound"

export const isLinkEncrypted = ({ inbound, outbound }: Link): boolean => inbound.isEncrypted && outbound.isEncrypted

/** Whether two hello messages come from the same process. False for clones, and for a node that has restarted. */
export const isSameProcess = (a: Hello, b: Hello): boolean => processFields.every((field) => a[field] === b[field])

const processFields = ["processId", "storeId", "boots", "raft", "http", "rpc"] as const

type Annotations = Readonly<Record<string, unknown>>

/** Logs a rejected handshake once per reason. The line quotes only the remote node's ID and its stated reason. */
export const logRejection = (
  { by, peer, refusal: { message: detail, reason } }: HandshakeRejected,
  warnings: WarningDedup,
  annotations: Annotations
): Effect.Effect<void> => {
  const log = Effect.logWarning(by === "us" ? "Rejected a node" : "A peer rejected this node")
  return Effect.annotateLogs(warnings.logOnce(`${by} ${peer}`, `${reason}: ${detail}`, log), {
    ...annotations,
    peer,
    reason,
    detail
  })
}

export interface PeerAddress {
  readonly address: Address
  readonly source: StoredSource | "observed"
}

type StoredSource = "announced" | "configured"

/**
 * The two addresses of a peer: the address announced in its hello, and the address in this node's settings or log.
 * Either can be wrong: the peer may have moved, or may announce an address that works only on its own machine. The
 * dialer tries both, starting with the address that was most recently announced or reached.
 */
class PeerAddresses {
  readonly #known: Partial<Record<StoredSource, Address>> = {}
  #preferred: StoredSource = "announced"
  #lastReached: PeerAddress | null = null

  /** The addresses to dial, in order. */
  get candidates(): ReadonlyArray<PeerAddress> {
    const order = [this.#preferred, this.#preferred === "announced" ? "configured" : "announced"] as const
    const all = order.flatMap((source) => this.#known[source] ? [{ address: this.#known[source], source }] : [])
    return all.filter(({ address }, at) => at === 0 || !isSameAddress(address, all[0]!.address))
  }

  /** The `host:port` at which the peer last completed a handshake. */
  get lastReached(): string {
    if (this.#lastReached === null) return ""
    const { address, source } = this.#lastReached
    // An observed address only replaces a DNS lookup, so the peer is still listed under its announced name.
    return formatAddress(source === "observed" ? this.#known.announced ?? address : address)
  }

  configure(address: Address): void {
    this.#known.configured = address
  }

  /** Records the address in the hello of an admitted peer. */
  announce(text: string): void {
    const address = Option.getOrUndefined(parseAddress(text))
    if (address === undefined || (this.#known.announced && isSameAddress(address, this.#known.announced))) return
    this.#known.announced = address
    this.#preferred = "announced"
  }

  markReached({ address, source }: PeerAddress): void {
    this.#preferred = source === "observed" ? "announced" : source
    this.#lastReached = { address, source }
  }
}

const isSameAddress = (a: Address, b: Address): boolean => formatAddress(a) === formatAddress(b)
