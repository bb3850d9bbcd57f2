/**
 * The set of peers, with one dialer fiber for each. It contains the peers that the node has listed, and a few unlisted
 * nodes that were admitted because they want to join.
 *
 * A removed peer is kept until the node has received its last event. If it is added again before that, it is the same
 * object, so its events stay in order.
 */
import { Effect, type Fiber, FiberSet, Option, type Scope } from "effect"
import { parseAddress } from "../config/PeerList.ts"
import type { NodeId } from "../raft/Membership.ts"
import { keepDialing } from "./Dialer.ts"
import type { LinkOptions } from "./Handshake.ts"
import type { Medium } from "./Medium.ts"
import { isLinkEncrypted, Peer } from "./Peer.ts"
import type { Address, Hello, Refusal } from "./Transport.ts"

/** How many unlisted nodes may be connected at once. They join one at a time, and each costs a dialer fiber. */
const unlistedMax = 16

interface Entry {
  readonly peer: Peer
  isListed: boolean
  /** Null once the peer is removed. */
  dialer: Fiber.Fiber<unknown> | null
}

type Fork = (effect: Effect.Effect<void>) => Fiber.Fiber<unknown>

export class Peers {
  readonly #entries = new Map<NodeId, Entry>()
  readonly #medium: Medium
  readonly #options: LinkOptions
  readonly #fork: Fork

  /** The dialers run until the scope closes. */
  static make(medium: Medium, options: LinkOptions): Effect.Effect<Peers, never, Scope.Scope> {
    return Effect.map(FiberSet.makeRuntime<never>(), (fork) => new Peers(medium, options, fork))
  }

  private constructor(medium: Medium, options: LinkOptions, fork: Fork) {
    this.#medium = medium
    this.#options = options
    this.#fork = fork
  }

  /** Undefined if the node is unknown or was removed. */
  get(id: NodeId): Peer | undefined {
    const entry = this.#entries.get(id)
    return entry?.dialer ? entry.peer : undefined
  }

  /** Replaces the listed peers. */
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

  /** Why the sender of this hello cannot become a peer. Null if it can, or already is one. */
  refusalFor({ nodeId, raft }: Hello): Refusal | null {
    if (this.get(nodeId) !== undefined) return null
    // Usually this node has dialed itself, at an address such as 127.0.0.1.
    if (nodeId === this.#options.self) {
      return { reason: "wrong-node", message: `${nodeId} dialed a node with the same name` }
    }
    if (Option.isNone(parseAddress(raft))) return unknown(`${nodeId} is not a peer of this node and sent no address`)
    const unlisted = [...this.#entries.values()].filter(({ isListed }) => !isListed)
    return unlisted.length < unlistedMax
      ? null
      : unknown(`${nodeId} is not a peer of this node, and too many nodes are waiting to join`)
  }

  /** Returns the peer that sent this hello, adding it if necessary. Check `refusalFor` first. */
  register(hello: Hello): Peer {
    const entry = this.#entryOf(hello.nodeId)
    entry.peer.addresses.announce(hello.raft)
    this.#startDialer(entry)
    return entry.peer
  }

  /** Called when an inbound connection ends. Removes an unlisted peer unless it has a newer connection. */
  release(peer: Peer): void {
    const entry = this.#entries.get(peer.id)
    if (entry?.peer === peer && !entry.isListed && peer.remoteProcess("inbound") === null) remove(entry)
  }

  /** Closes every unencrypted link. The dialers then reconnect. */
  disconnectUnencrypted(): void {
    for (const { peer } of this.#entries.values()) {
      if (peer.link !== null && !isLinkEncrypted(peer.link)) peer.disconnect("key-required")
    }
  }

  #entryOf(id: NodeId): Entry {
    const known = this.#entries.get(id)
    if (known !== undefined) return known
    const onRemoved = () => {
      if (this.#entries.get(id) === entry) this.#entries.delete(id)
    }
    const peer = new Peer(id, { deliver: this.#options.deliver, fork: this.#fork, onRemoved })
    const entry: Entry = { peer, isListed: false, dialer: null }
    this.#entries.set(id, entry)
    return entry
  }

  #startDialer(entry: Entry): void {
    if (entry.dialer !== null) return
    entry.peer.reinstate()
    entry.dialer = this.#fork(keepDialing(this.#medium, entry.peer, this.#options))
  }
}

const remove = (entry: Entry): void => {
  entry.isListed = false
  entry.dialer?.interruptUnsafe()
  entry.dialer = null
  entry.peer.disconnect("removed")
}

const unknown = (message: string): Refusal => ({ reason: "unknown-node", message })
