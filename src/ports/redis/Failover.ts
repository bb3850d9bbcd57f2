/**
 * Decides which node a client should use, and notifies clients when that changes.
 *
 * Every node that has a quorum can serve every lock, so each presents itself as the master and its peers as replicas.
 * A node without a quorum presents a peer as the master instead. When a node loses its quorum or its connection to a
 * peer, it publishes what a sentinel publishes after a failover.
 */
import { Effect, Option, Schedule } from "effect"
import { hash } from "node:crypto"
import { parseAddress } from "../../config/PeerList.ts"
import type { LocalNode } from "../../server/LocalNode.ts"
import type { Address } from "../../transport/Transport.ts"

export interface Member extends Address {
  /** 40 hexadecimal digits, as in Redis. All nodes report the same id for a member. */
  readonly id: string
  readonly isReachable: boolean
}

/** The cluster as it is presented to one client. */
export interface Layout {
  readonly hasQuorum: boolean
  readonly self: Member
  /** Null if this node has no quorum and knows of no other Redis port. */
  readonly master: Member | null
  /** The other members that have a Redis port. */
  readonly peers: ReadonlyArray<Member>
}

export interface FailoverListener {
  /** The address at which the client reached this node. */
  readonly local: Address
  readonly publish: (channel: string, message: string) => void
  readonly onQuorumLost: () => void
}

type Node = Pick<LocalNode["Service"], "compatPorts" | "status">

/** An ordinary election is over sooner, and moving clients would only add to the disruption. */
const leaderlessMillisMax = 2_000

const checkMillis = 250

/** A node without a quorum cannot know which peers are up, so it names each of them for this long. */
const rotationMillis = 3_000

const masterNamesMax = 16
const clusterClientsMax = 10_000

export const defaultMasterName = "mymaster"

export class Failover {
  readonly #node: Node
  readonly #listeners = new Set<FailoverListener>()
  /** Subscribers ignore messages about other masters than their own, and any name is accepted. */
  readonly #masterNames = new Set<string>()
  readonly #clusterClients = new Set<string>()
  #hasQuorum = true
  #selfId = idOf("")
  #peers: ReadonlyArray<Member> = []
  #rotation = 0

  constructor(node: Node) {
    this.#node = node
  }

  readonly monitor: Effect.Effect<unknown> = Effect.repeat(
    Effect.suspend(() => Effect.map(this.#node.status, (status) => this.#update(status))),
    Schedule.spaced(checkMillis)
  )

  layout(local: Address): Layout {
    const [hasQuorum, peers] = [this.#hasQuorum, this.#peers]
    const self = { ...local, id: this.#selfId, isReachable: true }
    if (hasQuorum) return { hasQuorum, self, master: self, peers }
    // If the cluster has a quorum, it is among the peers that this node cannot reach.
    const beyond = peers.filter(({ isReachable }) => !isReachable)
    const candidates = beyond.length > 0 ? beyond : peers
    return { hasQuorum, self, master: candidates[this.#rotation % candidates.length] ?? null, peers }
  }

  /** Returns a function that removes the listener. */
  listen(listener: FailoverListener): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  noteMasterName(name: string): void {
    if (/^[!-~]{1,128}$/.test(name)) remember(this.#masterNames, name, masterNamesMax)
  }

  /** Only cluster clients understand `MOVED`. They use other connections for commands, so their host is recorded. */
  noteClusterClient(host: string): void {
    remember(this.#clusterClients, host, clusterClientsMax)
  }

  /** The node to which a client at this host should be redirected; null if it should stay. */
  redirectFor(host: string, local: Address): Address | null {
    return this.#hasQuorum || !this.#clusterClients.has(host) ? null : this.layout(local).master
  }

  #update({ ageMillis, nodeId, stalled, upMillis }: Effect.Success<Node["status"]>): void {
    const [hadQuorum, before] = [this.#hasQuorum, this.#peers]
    this.#hasQuorum = ageMillis < leaderlessMillisMax && stalled === null
    this.#rotation = Math.floor(upMillis / rotationMillis)
    this.#selfId = idOf(nodeId)
    this.#peers = this.#node.compatPorts().flatMap(({ isConnected, isSelf, nodeId, redis }) => {
      const address = isSelf || redis === undefined ? undefined : Option.getOrUndefined(parseAddress(redis))
      return address === undefined ? [] : [{ ...address, id: idOf(nodeId), isReachable: isConnected }]
    })
    const lost = before.filter(({ id, isReachable }) =>
      isReachable && !this.#peers.some((peer) => peer.id === id && peer.isReachable)
    )
    for (const listener of this.#listeners) {
      if (this.#hasQuorum) {
        for (const peer of lost) this.#announce(listener, peer)
      } else if (hadQuorum) {
        this.#announce(listener, listener.local)
        listener.onQuorumLost()
      }
    }
  }

  #announce({ local, publish }: FailoverListener, old: Address): void {
    const { master } = this.layout(local)
    if (master === null) return
    for (const name of new Set([defaultMasterName, ...this.#masterNames])) {
      publish("+sdown", `master ${name} ${old.host} ${old.port}`)
      publish("+switch-master", `${name} ${old.host} ${old.port} ${master.host} ${master.port}`)
    }
  }
}

const idOf = (nodeId: string): string => hash("sha1", nodeId, "hex")

/** Keeps the most recently added items. */
const remember = (items: Set<string>, item: string, max: number): void => {
  items.delete(item)
  items.add(item)
  if (items.size > max) items.delete(items.values().next().value!)
}
