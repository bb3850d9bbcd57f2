/**
 * The set of peers, with one dialer fiber for each. The set contains the peers passed to `setPeers` ("listed"), and a
 * few unlisted nodes that were admitted because they asked to join.
 *
 * A removed peer is kept until its last event has been delivered. If the peer is added again before then, the same
 * object is reused, so that its events stay in order.
 */
import { Effect, type Fiber, FiberSet, Option, type Scope } from "effect"
import { parseAddress } from "../config/PeerList.ts"
import type { NodeId } from "../raft/Membership.ts"
import type { Medium } from "./ByteTransport.ts"
import { keepDialing } from "./Dialer.ts"
import type { LinkOptions } from "./Handshake.ts"
import { isLinkEncrypted, Peer } from "./Peer.ts"
import type { Address, Hello, ReachedAddresses, Refusal } from "./Transport.ts"

/** The maximum number of connected nodes waiting to join. Nodes join one at a time, and each costs a dialer fiber. */
const unlistedMax = 16

interface Entry {
  readonly peer: Peer
  isListed: boolean
  /** Where this peer last reached the others. Outlives the link, because the peer may be the next to restart. */
  shared: ReachedAddresses
  /** The fiber that dials the peer; null once the peer is removed. */
  dialer: Fiber.Fiber<unknown> | null
}

type Fork = (effect: Effect.Effect<void>) => Fiber.Fiber<unknown>

export class Peers {
  readonly #entries = new Map<NodeId, Entry>()
  readonly #medium: Medium
  readonly #options: LinkOptions
  readonly #fork: Fork

  /** Creates an empty peer set. Its dialer fibers run until the scope closes. */
  static make(medium: Medium, options: LinkOptions): Effect.Effect<Peers, never, Scope.Scope> {
    return Effect.map(FiberSet.makeRuntime<never>(), (fork) => new Peers(medium, options, fork))
  }

  private constructor(medium: Medium, options: LinkOptions, fork: Fork) {
    this.#medium = medium
    this.#options = options
    this.#fork = fork
  }

  /** Returns the peer with this ID, or undefined if the peer is unknown or was removed. */
  get(id: NodeId): Peer | undefined {
    const entry = this.#entries.get(id)
    return entry?.dialer ? entry.peer : undefined
  }

  /** Replaces the list of peers to dial. */
  setListed(listed: ReadonlyMap<NodeId, Address>): void {
    for (const [id, entry] of this.#entries) if (entry.isListed && !listed.has(id)) remove(entry)
    for (const [id, address] of listed) {
      if (id === this.#options.self) continue
      const entry = this.#entryOf(id)
      entry.isListed = true
      entry.peer.addresses.configure(address)
      this.#startDialer(entry)
    }
  }

  /** Returns why the sender of a hello cannot become a peer, or null if the sender is or can become a peer. */
  refusalFor({ nodeId, raft }: Hello): Refusal | null {
    if (this.get(nodeId) !== undefined) return null
    // Usually this node has dialed itself, at an address such as 127.0.0.1.
    if (nodeId === this.#options.self) {
      return { reason: "wrong-node", message: `${nodeId} dialed a node with the same name` }
    }
    if (Option.isNone(parseAddress(raft))) {
      return unknownNode(`${nodeId} is not a peer of this node and sent no address`)
    }
    const unlisted = [...this.#entries.values()].filter(({ isListed }) => !isListed)
    return unlisted.length < unlistedMax
      ? null
      : unknownNode(`${nodeId} is not a peer of this node, and too many nodes are waiting to join`)
  }

  /** Returns the peer that sent this hello, adding it if necessary. Check `refusalFor` first. */
  register(hello: Hello): Peer {
    const entry = this.#entryOf(hello.nodeId)
    entry.peer.addresses.announce(hello.raft)
    this.#startDialer(entry)
    return entry.peer
  }

  /** Called when an inbound connection ends. Removes a joining node from the set unless it has reconnected. */
  release(peer: Peer): void {
    const entry = this.#entries.get(peer.id)
    if (entry?.peer === peer && !entry.isListed && peer.remoteProcess("inbound") === null) remove(entry)
  }

  /** Closes all unencrypted peer connections. The dialers then reconnect. */
  disconnectUnencrypted(): void {
    for (const { peer } of this.#entries.values()) {
      if (peer.link !== null && !isLinkEncrypted(peer.link)) peer.disconnect("key-required")
    }
  }

  reachedAddresses(): ReachedAddresses {
    return [...this.#entries.values()].flatMap(({ peer: { id, link } }) =>
      link === null ? [] : { peer: id, address: link.outbound.remote }
    )
  }

  setSharedAddresses(from: NodeId, reached: ReachedAddresses): void {
    const entry = this.#entries.get(from)
    if (entry !== undefined) entry.shared = reached
  }

  /** At most one address from each other peer. */
  #sharedAddressesOf(id: NodeId): ReadonlyArray<Address> {
    return [...this.#entries.values()]
      .flatMap(({ shared }) => shared.find(({ peer }) => peer === id) ?? [])
      .flatMap(({ address }) => Option.toArray(parseAddress(address)))
  }

  #entryOf(id: NodeId): Entry {
    const known = this.#entries.get(id)
    if (known !== undefined) return known
    const onRemoved = () => {
      if (this.#entries.get(id) === entry) this.#entries.delete(id)
    }
    const peer = new Peer(id, { deliver: this.#options.deliver, fork: this.#fork, onRemoved })
    const entry: Entry = { peer, isListed: false, shared: [], dialer: null }
    this.#entries.set(id, entry)
    return entry
  }

  #startDialer(entry: Entry): void {
    if (entry.dialer !== null) return
    entry.peer.reinstate()
    const shared = () => this.#sharedAddressesOf(entry.peer.id)
    entry.dialer = this.#fork(keepDialing(this.#medium, entry.peer, shared, this.#options))
  }
}

const remove = (entry: Entry): void => {
  entry.isListed = false
  entry.dialer?.interruptUnsafe()
  entry.dialer = null
  entry.peer.disconnect("removed")
}

const unknownNode = (message: string): Refusal => ({ reason: "unknown-node", message })
