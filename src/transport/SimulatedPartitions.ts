/**
 * Simulated network partitions, which demonstrate how the cluster reacts to failures. Only `holdfast dev` enables them;
 * on every other node, `SimulatedPartitions` does nothing.
 */
import { Context, Effect, Layer, Queue } from "effect"
import type { NodeId } from "../raft/Membership.ts"
import { type Address, type OpenOptions, Transport } from "./Transport.ts"

export interface SimulatedPartitions {
  /** The peers from which this node is currently partitioned. */
  readonly now: () => ReadonlySet<string>
  readonly set: (peer: NodeId, isCut: boolean) => void
  /** Calls the listener whenever a simulated partition starts or ends. */
  readonly onChange: (listener: () => void) => void
}

const noPeers: ReadonlySet<string> = new Set()

const disabled: SimulatedPartitions = { now: () => noPeers, set: () => {}, onChange: () => {} }

export const SimulatedPartitions = Context.Reference<SimulatedPartitions>("node/SimulatedPartitions", {
  defaultValue: () => disabled
})

export const makeLinkCuts = (): SimulatedPartitions => {
  const cuts = new Set<string>()
  const listeners: Array<() => void> = []
  return {
    now: () => cuts,
    set: (peer, isCut) => {
      if (isCut) cuts.add(peer)
      else cuts.delete(peer)
      for (const listener of listeners) listener()
    },
    onChange: (listener) => void listeners.push(listener)
  }
}

type Addresses = ReadonlyMap<NodeId, Address>

/**
 * Wraps a transport to apply the simulated partitions. A partitioned peer is not dialed and gets no response when it
 * dials, as if the network dropped every packet. Other peers are unaffected.
 */
export const layerTransport: Layer.Layer<Transport, never, Transport> = Layer.effect(
  Transport,
  Effect.gen(function*() {
    const transport = yield* Transport
    const cuts = yield* SimulatedPartitions
    const reachable = (peers: Addresses): Addresses => new Map([...peers].filter(([id]) => !cuts.now().has(id)))
    return Transport.of({
      open: Effect.fnUntraced(function*(options: OpenOptions) {
        let listed = options.peers
        const links = yield* transport.open({
          ...options,
          peers: reachable(listed),
          admit: (hello) => cuts.now().has(hello.nodeId) ? Effect.never : options.admit(hello)
        })
        const changes = yield* Queue.sliding<void>(1)
        cuts.onChange(() => Queue.offerUnsafe(changes, undefined))
        const applyChange = Effect.flatMap(Queue.take(changes), () => links.setPeers(reachable(listed)))
        yield* Effect.forkScoped(Effect.forever(applyChange))
        return {
          ...links,
          setPeers: (peers) => {
            listed = peers
            return links.setPeers(reachable(peers))
          }
        }
      })
    })
  })
)
