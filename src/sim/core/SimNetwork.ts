/**
 * The simulated network between nodes, with message loss, duplication, delay and reordering, and with one-way or
 * two-way partitions that close the connection or leave it half-open.
 *
 * The network is weaker than TCP: it reorders and duplicates messages within a connection, and delivers messages from
 * earlier connections. It keeps one guarantee of the real transport: once a node has connected with a new disk,
 * messages that it sent with its old disk are dropped.
 */
import { isVoter } from "../../node/peers/PeerAdmission.ts"
import { Event } from "../../raft/Event.ts"
import type { Membership, NodeId, StoreId } from "../../raft/Membership.ts"
import type { RaftMessage } from "../../raft/RaftMessage.ts"
import { configAt, memberOf, membersOf, type RaftState } from "../../raft/RaftState.ts"
import type { Rng } from "../Rng.ts"
import type { Scenario } from "../Scenario.ts"
import type { Scheduler } from "../VirtualTimeScheduler.ts"
import type { SimNode } from "./SimNode.ts"

type InstallSnapshot = Extract<RaftMessage, { _tag: "InstallSnapshot" }>

/** Two nodes and the connection between them, if any. */
interface Pair {
  readonly a: SimNode
  readonly b: SimNode
  link: Link | undefined
}

interface Link {
  /** The nodes of this connection that requested to join the cluster. */
  readonly joining: ReadonlySet<SimNode>
  /**
   * Each node's membership list at the time when both nodes were last confirmed as members. Peer admission is checked
   * again only when either list changes.
   */
  settled: readonly [RaftState["configs"], RaftState["configs"]] | undefined
}

/** A constant delay for each direction. It replaces the random delays, so messages arrive in order. */
type Latency = (from: SimNode, to: SimNode) => number

export class SimNetwork {
  sent = 0
  lost = 0
  repeated = 0
  transfersLost = 0
  isPerfect = false
  readonly #nodes: ReadonlyArray<SimNode>
  readonly #byId: ReadonlyMap<NodeId, SimNode>
  /** All pairs of nodes, in the order in which they connect. */
  readonly #pairs: ReadonlyArray<Pair>
  readonly #scenario: Scenario
  readonly #scheduler: Scheduler
  readonly #rng: Rng
  readonly #latency: Latency | undefined
  /** Called when a node learns from a peer that it was removed. */
  readonly #onRemoved: (node: SimNode) => void
  /** The connection that each node believes it has to each peer. `#stores` has the last store ID that the peer sent. */
  readonly #seen = new Map<number, Link>()
  readonly #stores = new Map<number, StoreId>()
  readonly #cuts = new Set<number>()

  constructor(
    context: {
      readonly nodes: ReadonlyArray<SimNode>
      readonly scenario: Scenario
      readonly scheduler: Scheduler
      readonly rng: Rng
      readonly latency?: Latency
      readonly onRemoved: (node: SimNode) => void
    }
  ) {
    this.#nodes = context.nodes
    this.#byId = new Map(context.nodes.map((node) => [node.id, node]))
    this.#pairs = context.nodes.flatMap((a, at) => context.nodes.slice(at + 1).map((b) => ({ a, b, link: undefined })))
    this.#scenario = context.scenario
    this.#scheduler = context.scheduler
    this.#rng = context.rng
    this.#latency = context.latency
    this.#onRemoved = context.onRemoved
  }

  /** Periodically connects disconnected pairs, and closes links to peers that are no longer admitted. */
  dial(): void {
    for (const pair of this.#pairs) if (!isSettled(pair)) this.#reconcile(pair)
    this.#scheduler.after(25, () => this.dial())
  }

  #reconcile(pair: Pair): void {
    const { a, b, link } = pair
    if (!a.state || !b.state || this.#isCut(a, b) || this.#isCut(b, a)) return
    const requestsJoin = (node: SimNode): boolean => link ? link.joining.has(node) : joins(node)
    const decisions = [admissionOf(a.state, b, requestsJoin(b)), admissionOf(b.state, a, requestsJoin(a))]
    if (decisions.some((decision) => decision !== "admitted")) {
      this.#break(pair, a)
      // Each node learns whether the other admits it.
      if (decisions[0] === "removed") this.#onRemoved(b)
      if (decisions[1] === "removed") this.#onRemoved(a)
    } else if (!link) {
      this.#connect(pair)
    } else if (memberOf(a.state, b.id) && memberOf(b.state, a.id)) {
      link.settled = [a.state.configs, b.state.configs]
    }
  }

  send(from: SimNode, to: NodeId, message: RaftMessage): void {
    this.sent += 1
    const peer = this.#byId.get(to)!
    if (!this.#seen.has(directionKey(from, peer)) || this.#isCut(from, peer)) {
      this.lost += 1
      return
    }
    const storeId = from.disk.storeId
    this.#deliver(from, storeId, peer, message)
    if (this.isPerfect || !this.#rng.chance(this.#scenario.duplicateRate)) return
    this.repeated += 1
    this.#deliver(from, storeId, peer, message)
  }

  /** Transfers a snapshot, which takes longer than a message. The sender is notified if the transfer fails. */
  sendSnapshot(from: SimNode, to: NodeId, message: InstallSnapshot): void {
    const peer = this.#byId.get(to)!
    const { incarnation } = from
    const { storeId, stored } = from.disk
    const isLost = stored?.snapshot.index !== message.snapshot.index || !this.#seen.has(directionKey(from, peer)) ||
      this.#isCut(from, peer) || (!this.isPerfect && this.#rng.chance(this.#scenario.transferLossRate))
    const copies = !isLost && !this.isPerfect && this.#rng.chance(this.#scenario.duplicateRate) ? 2 : 1
    for (let copy = 0; copy < copies; copy++) {
      this.#scheduler.after(this.#delay(from, peer) + this.#transferMillis(), () => {
        // The snapshot arrives only if the receiver knows of the link.
        const arrives = !isLost && this.#seen.has(directionKey(peer, from)) && this.#acceptsStore(peer, from, storeId)
        if (arrives) peer.receive(from.id, message, stored.image)
        else if (from.incarnation === incarnation) {
          from.offer(Event.SnapshotFailed({ peer: to, index: message.snapshot.index }))
        }
      })
    }
    if (isLost) this.transfersLost += 1
  }

  cut(from: SimNode, to: SimNode, isHalfOpen = this.#rng.chance(this.#scenario.halfOpenRate)): void {
    this.#cuts.add(directionKey(from, to))
    if (!isHalfOpen) this.#break(this.#pairOf(from, to), from)
  }

  restore(a: SimNode, b: SimNode): void {
    this.#cuts.delete(directionKey(a, b))
    this.#cuts.delete(directionKey(b, a))
  }

  heal(): void {
    this.#cuts.clear()
  }

  /** Drops the connections of a node that has crashed. */
  crashed(node: SimNode): void {
    for (const peer of this.#nodes) {
      if (peer === node) continue
      this.#seen.delete(directionKey(node, peer))
      this.#stores.delete(directionKey(node, peer))
      const pair = this.#pairOf(node, peer)
      if (this.#rng.chance(this.#scenario.halfOpenRate)) pair.link = undefined
      else this.#break(pair, node)
    }
  }

  #deliver(from: SimNode, storeId: StoreId, to: SimNode, message: RaftMessage): void {
    if (!this.isPerfect && this.#rng.chance(this.#scenario.lossRate)) {
      this.lost += 1
      return
    }
    this.#scheduler.after(this.#delay(from, to), () => {
      // A plain object literal, because this runs for every delivered message.
      if (this.#acceptsStore(to, from, storeId)) to.offer({ _tag: "Received", from: from.id, message })
    })
  }

  /** Whether to deliver a message. It is dropped if the sender has since reconnected with a different disk. */
  #acceptsStore(self: SimNode, peer: SimNode, storeId: StoreId): boolean {
    return (this.#stores.get(directionKey(self, peer)) ?? storeId) === storeId
  }

  #transferMillis(): number {
    return this.#rng.next() * (this.isPerfect ? 5 : this.#scenario.transferMillisMax)
  }

  #delay(from: SimNode, to: SimNode): number {
    if (this.#latency) return this.#latency(from, to)
    const max = this.isPerfect ? 2 : this.#scenario.delayMillisMax
    return this.#rng.next() * (!this.isPerfect && this.#rng.chance(this.#scenario.lateRate) ? lateMillisMax : max)
  }

  #isCut(from: SimNode, to: SimNode): boolean {
    return this.#cuts.has(directionKey(from, to))
  }

  #pairOf(one: SimNode, other: SimNode): Pair {
    return this.#pairs.find(({ a, b }) => (a === one && b === other) || (a === other && b === one))!
  }

  #connect(pair: Pair): void {
    const { a, b } = pair
    const link: Link = { joining: new Set([a, b].filter(joins)), settled: undefined }
    pair.link = link
    for (const [self, peer] of [[a, b], [b, a]] as const) {
      const hello = {
        storeId: peer.disk.storeId,
        hasEntries: (peer.state?.log.lastIndex ?? 0) > 0,
        joins: link.joining.has(peer) ? `${peer.id}:9081` : null,
        listed: this.#listOf(peer)
      }
      this.#scheduler.after(this.#delay(peer, self), () => {
        if (pair.link !== link || !self.isUp) return
        this.#forget(self, peer)
        this.#seen.set(directionKey(self, peer), link)
        this.#stores.set(directionKey(self, peer), hello.storeId)
        self.offer(Event.PeerConnected({ peer: peer.id, ...hello }))
      })
    }
  }

  /** The peers that a node advertises. A joining node must list some of the cluster's nodes in order to find them. */
  #listOf({ members }: SimNode): ReadonlyArray<NodeId> {
    const { learners, voters } = this.#scenario
    const cluster = this.#nodes.slice(0, voters + learners).map(({ id }) => id)
    return members.length === 0 ? cluster : members.map(({ nodeId }) => nodeId)
  }

  /** Closes a connection. The two nodes detect the disconnection at different times. */
  #break(pair: Pair, first: SimNode): void {
    const { link } = pair
    pair.link = undefined
    const second = pair.a === first ? pair.b : pair.a
    for (const [self, peer] of [[first, second], [second, first]] as const) {
      this.#scheduler.after(this.#delay(peer, self), () => {
        if (link && this.#seen.get(directionKey(self, peer)) === link) this.#forget(self, peer)
      })
    }
  }

  #forget(self: SimNode, peer: SimNode): void {
    if (this.#seen.delete(directionKey(self, peer))) self.offer(Event.PeerDisconnected({ peer: peer.id }))
  }
}

/** The maximum delay of a late message, long enough for it to arrive several terms later. */
const lateMillisMax = 1000

/** The multiplier that combines two node indexes into one map key. It must exceed the number of nodes. */
const stride = 64
const isSettled = ({ a, b, link }: Pair): boolean =>
  link?.settled !== undefined && link.settled[0] === a.state?.configs && link.settled[1] === b.state?.configs

const directionKey = (from: SimNode, to: SimNode): number => from.at * stride + to.at

/**
 * Decides whether a node accepts a peer connection. Like a real node, it admits members, joining nodes, and nodes that
 * a later membership may include. Unlike a real node, it does not check a member's store ID.
 */
const admissionOf = (self: RaftState, peer: SimNode, isJoining: boolean): "admitted" | "unknown" | "removed" => {
  const { disk: { storeId }, id, state } = peer
  if (memberOf(self, id) || membersOf(self).length === 0) return "admitted"
  // Until the removal is committed, the cluster may need the removed node, and the node has to learn of it.
  if (isLeading(self, id) || includesNode(configAt(self, self.commitIndex)?.membership, id)) return "admitted"
  if (isJoining) {
    return self.configs.some(({ membership }) => includesNode(membership, id, storeId))
      ? "removed"
      : "admitted"
  }
  // The peer has entries that are not known to be committed here, and one of them may add it.
  const lastIndex = state?.log.lastIndex ?? 0
  if (lastIndex > self.commitIndex) return "admitted"
  return lastIndex === 0 ? "unknown" : "removed"
}

/** Whether a node is requesting to join. It keeps doing so until its log lists it as a voter with its current disk. */
const joins = ({ requestsJoin, members, state }: SimNode): boolean =>
  requestsJoin && members.length === 0 && !(state && isVoter(state))

const isLeading = ({ role }: RaftState, id: NodeId): boolean => role._tag === "Leader" && role.progress.has(id)

const includesNode = (membership: Membership | undefined, id: NodeId, store?: StoreId): boolean =>
  membership?.members.some(({ nodeId, storeId }) => nodeId === id && (store ?? storeId) === storeId) === true
