/**
 * A stub for the node above a transport. It supplies a hello, admits or rejects peers, and queues the events that it
 * receives.
 */
import { Effect, Queue, type Scope } from "effect"
import { formatAddress } from "../../src/config/PeerList.ts"
import { LogIndex } from "../../src/raft/Entry.ts"
import { type NodeId, StoreId } from "../../src/raft/Membership.ts"
import type { PeerMessage } from "../../src/transport/PeerMessage.ts"
import { timeoutsFor } from "../../src/transport/Timeouts.ts"
import {
  type Address,
  type Hello,
  type Links,
  type Refusal,
  Transport,
  type TransportError,
  type TransportEvent
} from "../../src/transport/Transport.ts"

export interface TestNode extends Links {
  readonly id: NodeId
  readonly events: Queue.Dequeue<TransportEvent>
  /** The admission check. Null admits the peer. */
  admit: (hello: Hello) => Refusal | null
  /** Runs before each event is queued, so that a test can simulate a full inbox. */
  gate: Effect.Effect<void>
}

/** The shortest timeouts: one second for a dial and for an idle connection, and five seconds for a handshake. */
export const timeouts = timeoutsFor(500)

const nothing = Effect.void

/** Without an address, the node can be dialed only by peers that list it. */
export const helloOf = (nodeId: NodeId, storeId: string, raft = ""): Hello => ({
  nodeId,
  storeId: StoreId.make(storeId),
  clusterId: null,
  hasEntries: false,
  lastIndex: LogIndex.make(0),
  boots: 1,
  joins: false,
  raft,
  http: "127.0.0.1:8081",
  rpc: "127.0.0.1:7081",
  version: "0.1.0",
  listed: [nodeId],
  memoryLimit: 1_000_000,
  processId: ""
})

export const openNode = Effect.fnUntraced(function*(
  id: NodeId,
  peers: ReadonlyMap<NodeId, Address>,
  storeId: string,
  address?: Address
): Effect.fn.Return<TestNode, TransportError, Scope.Scope | Transport> {
  const transport = yield* Transport
  const events = yield* Queue.unbounded<TransportEvent>()
  const hooks: Pick<TestNode, "admit" | "gate"> = { admit: () => null, gate: nothing }
  const links = yield* transport.open({
    self: id,
    peers,
    timeouts,
    hello: Effect.sync(() => helloOf(id, storeId, address && formatAddress(address))),
    needsKey: () => false,
    admit: (hello) => Effect.sync(() => hooks.admit(hello)),
    deliver: (event) => Effect.andThen(Effect.suspend(() => hooks.gate), Queue.offer(events, event))
  })
  return Object.assign(hooks, { ...links, id, events })
})

/** A message with a sequence number and a payload of the given size. */
export const numbered = (n: number, bytes = 0): PeerMessage => ({
  _tag: "Propose",
  request: String(n),
  command: new Uint8Array(bytes)
})
