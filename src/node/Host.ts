/**
 * What a process has once: its settings, clock, disk and links, and what it knows about its peers. It belongs to no
 * Raft group.
 */
import { Effect, FiberMap } from "effect"
import type { NodeId } from "../raft/Membership.ts"
import { memberOf, type RaftState, wasMember } from "../raft/RaftState.ts"
import type { LogStore } from "./LogStore.ts"
import { NodeMetrics } from "./metrics/NodeMetrics.ts"
import type { NodeConfig } from "./NodeConfig.ts"
import * as PeerMarks from "./peers/PeerMarks.ts"
import type { PeerMessage } from "./peers/PeerMessage.ts"
import type { Address, Hello, Links, Refusal } from "./Transport.ts"
import type { Task } from "./Turn.ts"

/** A peer refuses this node for this reason: since when, and when it did so last. */
export interface Refused {
  readonly reason: Refusal["reason"]
  readonly sinceMillis: number
  readonly lastMillis: number
}

/** What a host is made from. */
export interface Ground {
  readonly config: NodeConfig["Service"]
  /** How many bytes the state of the locks may take here; 0 if it has no limit. */
  readonly room: number
  /** Monotonic time in milliseconds. */
  readonly now: () => number
  /** The time of day, only for people. Nothing depends on it. */
  readonly wallNow: () => number
  /** A random number from 0 on and below 1. */
  readonly random: () => number
  readonly logStore: LogStore["Service"]
  /** Fibers that run beside the turns, by name. They live as long as the node. */
  readonly beside: FiberMap.FiberMap<string>
  /** Sees each task before it is done. */
  readonly watch: (before: RaftState, task: Task) => void
  /** If the effect dies, the node dies with it, because otherwise a missing part would go unnoticed. */
  readonly guard: <A>(effect: Effect.Effect<A>) => Effect.Effect<A>
}

export interface Host extends Ground {
  readonly startedAtMillis: number
  readonly metrics: NodeMetrics
  /** Why the node accepts no writes; null while it does. */
  stalled: string | null
  /** How many writes to the log have begun and may not be on the disk yet. */
  unsynced: number
  links: Links
  /** All messages except AppendEntries. They are collected during a turn and sent together at its end. */
  readonly outgoing: Map<NodeId, Array<PeerMessage>>
  /** What connected peers have reported about themselves. Kept after they disconnect, for their addresses. */
  readonly hellos: Map<NodeId, Hello>
  /** Where each peer was reached last, `host:port`. Kept after it disconnects. */
  readonly addresses: Map<NodeId, string>
  /** The protocol version in which each peer last spoke with this node. Kept after it disconnects. */
  readonly versions: Map<NodeId, number>
  readonly linked: Set<NodeId>
  /** When the link to each peer began or ended last. Peers that were never linked are missing. */
  readonly linkTurnedAt: Map<NodeId, number>
  /** Those of them that have proved that they have the cluster key. */
  readonly encrypted: Set<NodeId>
  /** How far each known store has come, including this node's own. */
  readonly marks: PeerMarks.PeerMarks
  /** The peers that the transport dials, and their addresses. */
  peers: ReadonlyMap<NodeId, Address>
  /** The node was started to join a cluster, and its log does not say that it was removed from it. */
  readonly asksToJoin: boolean
  /** The peers that refuse this node. A peer that admits it is removed. */
  readonly refusedBy: Map<NodeId, Refused>
}

const notOpen: Links = {
  offer: () => Effect.void,
  send: () => Effect.void,
  write: () => [],
  setPeers: () => Effect.void
}

export const make = (ground: Ground, state: RaftState): Host => {
  const { config, logStore, now } = ground
  return {
    ...ground,
    startedAtMillis: now(),
    metrics: new NodeMetrics(state.log.lastIndex),
    stalled: null,
    unsynced: 0,
    links: notOpen,
    outgoing: new Map(),
    hellos: new Map(),
    addresses: new Map(),
    versions: new Map(),
    linked: new Set(),
    linkTurnedAt: new Map(),
    encrypted: new Set(),
    marks: PeerMarks.make(logStore.recovered),
    peers: new Map([...config.peers].filter(([id]) => id !== config.nodeId)),
    asksToJoin: config.joins && !hasLeft(state),
    refusedBy: new Map()
  }
}

/**
 * A removed node does not ask to come back by itself. One that the log still names asks again: the entry that has
 * admitted it may not be committed, and the next leader may not have it.
 */
const hasLeft = (state: RaftState): boolean =>
  wasMember(state, state.self, state.storeId) && memberOf(state, state.self)?.storeId !== state.storeId

/** Runs a fiber beside the turns, until the scope closes. */
export const forkBeside = ({ guard }: Host, effect: Effect.Effect<unknown>) =>
  Effect.forkScoped(guard(effect), { startImmediately: true })

/** Runs a fiber beside the turns, for as long as the node lives. An earlier fiber of the same name is interrupted. */
export const runBeside = ({ beside, guard }: Host, name: string, effect: Effect.Effect<unknown>): Effect.Effect<void> =>
  Effect.asVoid(FiberMap.run(beside, name, guard(effect)))

export const stopBeside = ({ beside }: Host, name: string): Effect.Effect<void> => FiberMap.remove(beside, name)

/** Adds a message for a peer. `flush` sends all of them at the end of the turn. */
export const post = ({ outgoing }: Host, to: NodeId, message: PeerMessage): void => {
  const messages = outgoing.get(to)
  if (messages) messages.push(message)
  else outgoing.set(to, [message])
}

/** Writes once for each peer and turn. */
export const flush = (host: Host): Effect.Effect<void> => host.outgoing.size === 0 ? Effect.void : handOver(host)

const handOver = ({ links, outgoing }: Host): Effect.Effect<void> => {
  const all = [...outgoing]
  outgoing.clear()
  const left = all.filter(([to, messages]) => links.write([to], messages).length > 0)
  return left.length === 0
    ? Effect.void
    : Effect.forEach(left, ([to, messages]) => links.offer(to, messages), { discard: true })
}
