/**
 * Decides which node a client should use, and notifies clients when that changes.
 *
 * Every node that has a quorum can serve every lock, so each presents itself as the master and its peers as replicas.
 * A node without a quorum presents a peer as the master instead, and so does a node that is too slow. When a node loses
 * its quorum or its connection to a peer, it publishes the same messages as Redis Sentinel after a failover.
 */
import { Effect, Option, Schedule, type Scope } from "effect"
import { hash } from "node:crypto"
import { parseAddress } from "../../config/PeerList.ts"
import type { LocalNode } from "../../server/LocalNodeState.ts"
import type { Address } from "../../transport/Transport.ts"

export interface Member extends Address {
  /** The member's Redis node ID: 40 hexadecimal digits. All nodes report the same ID for a given member. */
  readonly id: string
  readonly isReachable: boolean
}

/** The cluster topology as presented to one Redis client. */
export interface Layout {
  readonly hasQuorum: boolean
  readonly self: Member
  /** The member presented as the master. Null if this node has no quorum and knows of no peer with a Redis port. */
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

/** How long a node can be leaderless before it redirects clients. A typical election ends sooner and needs no move. */
const leaderlessMillisMax = 2_000

const checkMillis = 250

/** How often a node without a quorum advertises a different peer as the master. It cannot tell which peers are up. */
const rotationMillis = 3_000

const masterNamesMax = 16
const clusterClientsMax = 10_000

export const defaultMasterName = "mymaster"

export class Failover {
  readonly #node: Node
  readonly #listeners = new Set<FailoverListener>()
  /** The master names that clients have used. Any name is accepted, and a subscriber only acts on its own name. */
  readonly #masterNames = new Set<string>()
  readonly #clusterClients = new Set<string>()
  #hasQuorum = true
  /** Whether this node is too slow or has a full disk. */
  #isImpaired = false
  #selfId = idOf("")
  #peers: ReadonlyArray<Member> = []
  #rotation = 0

  constructor(node: Node) {
    this.#node = node
  }

  readonly #refresh = Effect.suspend(() => Effect.map(this.#node.status, (status) => this.#update(status)))

  readonly monitor: Effect.Effect<unknown> = Effect.repeat(this.#refresh, Schedule.spaced(checkMillis))

  layout(local: Address): Layout {
    const [hasQuorum, peers] = [this.#hasQuorum, this.#peers]
    const self = { ...local, id: this.#selfId, isReachable: true }
    if (hasQuorum) return { hasQuorum, self, master: self, peers }
    // An impaired node reaches the healthy peers. Otherwise, any quorum is among the peers that this node cannot reach.
    const likely = peers.filter(({ isReachable }) => isReachable === this.#isImpaired)
    const candidates = likely.length > 0 ? likely : peers
    return { hasQuorum, self, master: candidates[this.#rotation % candidates.length] ?? null, peers }
  }

  /**
   * Registers a new connection's listener until the scope closes. Refreshes the layout first, because a client may
   * discover the other nodes only once, as go-redis does.
   */
  listen(listener: FailoverListener): Effect.Effect<void, never, Scope.Scope> {
    return Effect.acquireRelease(
      Effect.map(this.#refresh, () => void this.#listeners.add(listener)),
      () => Effect.sync(() => this.#listeners.delete(listener))
    )
  }

  noteMasterName(name: string): void {
    if (/^[!-~]{1,128}$/.test(name)) remember(this.#masterNames, name, masterNamesMax)
  }

  /** Records the host of a Redis Cluster client, which understands `MOVED`. Its commands use other connections. */
  noteClusterClient(host: string): void {
    remember(this.#clusterClients, host, clusterClientsMax)
  }

  /** Returns the node to which clients on this host should be redirected, or null if no redirect is needed. */
  redirectFor(host: string, local: Address): Address | null {
    return this.#hasQuorum || !this.#clusterClients.has(host) ? null : this.layout(local).master
  }

  #update({ leaderlessMillis, nodeId, stalled, tooSlow, upMillis }: Effect.Success<Node["status"]>): void {
    const [hadQuorum, before] = [this.#hasQuorum, this.#peers]
    this.#isImpaired = tooSlow !== null || stalled !== null
    this.#hasQuorum = leaderlessMillis < leaderlessMillisMax && !this.#isImpaired
    this.#rotation = Math.floor(upMillis / rotationMillis)
    this.#selfId = idOf(nodeId)
    this.#peers = this.#node.compatPorts().flatMap(({ isConnected, isSelf, nodeId, redis }) => {
      const address = isSelf || redis === undefined ? undefined : Option.getOrUndefined(parseAddress(redis))
      return address === undefined ? [] : [{ ...address, id: idOf(nodeId), isReachable: isConnected }]
    })
    // Without a quorum, this node may have sent clients to a peer that is down, so it announces every such peer again.
    const lost = (hadQuorum ? before.filter(({ isReachable }) => isReachable) : this.#peers)
      .filter(({ id }) => !this.#peers.some((peer) => peer.id === id && peer.isReachable))
    if (this.#hasQuorum) {
      for (const peer of lost) {
        for (const listener of this.#listeners) this.#announce(listener, peer)
      }
    } else if (hadQuorum) {
      for (const listener of this.#listeners) {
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

/** Adds an item to a bounded set, evicting the least recently added item if the set is full. */
const remember = (items: Set<string>, item: string, max: number): void => {
  items.delete(item)
  items.add(item)
  if (items.size > max) items.delete(items.values().next().value!)
}
