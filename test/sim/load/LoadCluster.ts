/**
 * Three complete nodes, whose CPU, disks and links have a limited capacity. The scenario's bottleneck sustains
 * `capacity` requests per second, and the other resources three times as many.
 */
import { Context, Effect, Layer, Record } from "effect"
import { SecureRandom } from "effect/crypto"
import { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { defaultSessionRates, SessionRates } from "../../../src/node/admission/SessionRejection.ts"
import { defaultWindowSize, WindowSize } from "../../../src/node/admission/Window.ts"
import { BusyMillis, CpuMillis } from "../../../src/node/health/Measurements.ts"
import { LockStore } from "../../../src/node/LockStore.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { entryBytes } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import * as LogStoreMemory from "../../../src/storage/log/LogStoreMemory.ts"
import { LogStore } from "../../../src/storage/LogStore.ts"
import { PeerVersionStore } from "../../../src/storage/PeerVersionStore.ts"
import * as SnapshotStoreMemory from "../../../src/storage/snapshots/SnapshotStoreMemory.ts"
import type { OpenWire } from "../../../src/transport/ByteTransport.ts"
import { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import * as TransportMemory from "../../../src/transport/TransportMemory.ts"
import { configOf } from "../../scenarios/cluster/Cluster.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { bytesFrom } from "../nodes/NodeHost.ts"
import { SimClock } from "../nodes/SimClock.ts"
import type { VirtualTime } from "../nodes/VirtualTime.ts"
import { type Bottleneck, capacity, type LoadScenario, syncMillisAt } from "./LoadScenario.ts"
import { Machine } from "./Machine.ts"

export interface LoadNode {
  readonly node: RaftNode["Service"]
  readonly locks: Locks["Service"]
  readonly machine: Machine
  readonly readMillis: number
}

/** How a request's CPU time is divided. The node that receives it reads it, and every node applies it. */
const cpuShares = { read: 0.2, leader: 0.8, follower: 0.4 }

/** The approximate size of an acquire in the log. Other requests are smaller. */
const requestBytes = 150

/**
 * What forwarding adds: the request to the leader, and its reply. A full window moves as one batch, which crosses the
 * links one after the other, so the capacity of a link is defined by the sum of all three transfers.
 */
const forwardedBytes = 150 + 70

/**
 * At this scale, one full entry would occupy a link for longer than the election timeout. The next messages therefore
 * take over its time beyond this limit.
 */
const messageMillisMax = 150

/** A disk's throughput keeps rising with the size of its writes. Its capacity is that with writes of this duration. */
const writeMillisAtCapacity = 200

const ids = ["node1", "node2", "node3"].map((id) => NodeId.make(id))
const peers = new Map(ids.map((id, at) => [id, { host: "127.0.0.1", port: 9081 + at }]))

export class LoadCluster {
  /** The initial leader comes first. */
  nodes: ReadonlyArray<LoadNode> = []
  /** The machine of the current leader, which is the first to apply an entry of its term. */
  #leader: { readonly term: number; readonly machine?: Machine } = { term: 0 }
  readonly #scenario: LoadScenario
  readonly #time: VirtualTime
  /** When the scenario's time begins. Until then, the cluster elects a leader with fast disks. */
  #startedAt = Infinity

  constructor(scenario: LoadScenario, time: VirtualTime) {
    this.#scenario = scenario
    this.#time = time
  }

  /** The time in the scenario. */
  readonly now = (): number => this.#time.now() - this.#startedAt

  /** The CPU time that the leader has been charged and not yet spent. */
  readonly leaderBacklogMillis = (): number => this.#leader.machine!.backlogMillis

  start(size: WindowSize) {
    const sessionRates = Record.map(
      { ...defaultSessionRates },
      (rate) => rate * size.initial / defaultWindowSize.initial
    )
    const limits = Context.add(Context.make(WindowSize, size), SessionRates, sessionRates)
    return Effect.gen({ self: this }, function*() {
      const network = yield* MemoryNetwork
      const nodes = yield* Effect.forEach(
        ids,
        (id) => Effect.provide(this.#startNode(id, network), limits)
      )
      const statuses = Effect.forEach(nodes, ({ node }) => node.status)
      while ((yield* statuses).some(({ leaderId }) => leaderId === null)) yield* Effect.sleep(50)
      const leader = nodes[(yield* statuses).findIndex(({ role }) => role === "Leader")]!
      this.nodes = [leader, ...nodes.filter((node) => node !== leader)]
      for (const a of ids) for (const b of ids) yield* network.delay(a, b, this.#scenario.latency.linkMillis)
      this.#startedAt = this.#time.now()
    })
  }

  /** The time that a request takes on a resource. */
  #millisOn(resource: Bottleneck): number {
    return 1_000 / capacity / (resource === this.#scenario.bottleneck ? 1 : 3)
  }

  #startNode(id: NodeId, network: MemoryNetwork["Service"]) {
    const machine = new Machine(this.#time)
    const random = SecureRandom.make(bytesFrom(new Rng(ids.indexOf(id)).fork()))
    const layer = ClusterLocks.layer.pipe(
      Layer.provideMerge(RaftNode.layer),
      Layer.provide([
        this.#lockStore(machine),
        this.#logStore(id),
        SnapshotStoreMemory.layer(SnapshotStoreMemory.makeDisk()),
        PeerVersionStore.layerMemory({ records: [] }),
        Layer.provide(TransportMemory.layer(), Layer.succeed(MemoryNetwork, this.#throttled(network))),
        Layer.succeed(BusyMillis, () => machine.busyMillis),
        Layer.succeed(CpuMillis, () => machine.busyMillis)
      ]),
      Layer.provide([
        serverDefaults,
        Layer.succeed(NodeConfig, configOf(id, peers, { leaderPlacement: "off" })),
        Layer.succeed(SecureRandom.SecureRandom, random)
      ])
    )
    const readMillis = cpuShares.read * this.#millisOn("cpu")
    return Layer.build(Layer.fresh(layer)).pipe(
      Effect.provideContext(new SimClock(machine).context),
      Effect.map((services): LoadNode => (
        { machine, readMillis, node: Context.get(services, RaftNode), locks: Context.get(services, Locks) }
      ))
    )
  }

  #lockStore(machine: Machine) {
    const charged = Effect.map(LockStore, (store): LockStore["Service"] => ({
      ...store,
      apply: (entry) => {
        const applied = store.apply(entry)
        if (entry.term > this.#leader.term) this.#leader = { term: entry.term, machine }
        const share = machine === this.#leader.machine ? cpuShares.leader : cpuShares.follower
        machine.charge(applied.requests.length * share * this.#millisOn("cpu"))
        return applied
      }
    }))
    return Layer.provide(Layer.effect(LockStore, charged), LockStore.layer)
  }

  #logStore(nodeId: NodeId) {
    const requestMillis = this.#millisOn("disk") * (1 - this.#scenario.latency.syncMillis / writeMillisAtCapacity)
    const slow = Effect.map(LogStore, (store): LogStore["Service"] => ({
      ...store,
      write: (batch) =>
        Effect.suspend(() => {
          const bytes = batch.entries.reduce((sum, entry) => sum + entryBytes(entry), 0)
          const syncMillis = this.now() < 0 ? 1 : syncMillisAt(this.#scenario, this.now())
          return Effect.delay(store.write(batch), syncMillis + bytes / requestBytes * requestMillis)
        })
    }))
    return Layer.provide(Layer.effect(LogStore, slow), LogStoreMemory.layer({ nodeId }))
  }

  /** Limits the bandwidth of each connection. A machine reads its input only between its other tasks. */
  #throttled(network: MemoryNetwork["Service"]): MemoryNetwork["Service"] {
    const time = this.#time
    const bytesPerRequest = requestBytes + (this.#scenario.isSpread ? forwardedBytes : 0)
    const throttle = (open: OpenWire): OpenWire =>
      Effect.map(open, (wire) => {
        let [freeAt, delayed, owedMillis] = [0, 0, 0]
        const write = (bytes: Uint8Array) => {
          owedMillis += bytes.length / bytesPerRequest * this.#millisOn("link")
          const millis = Math.min(owedMillis, messageMillisMax)
          owedMillis -= millis
          freeAt = Math.max(freeAt, time.now()) + millis
          if (delayed === 0 && freeAt < time.now() + 1) return wire.write(bytes)
          delayed += 1
          time.after(freeAt - time.now(), () => {
            delayed -= 1
            wire.write(bytes)
          })
        }
        return { ...wire, write, pull: Effect.tap(wire.pull, Effect.yieldNow) }
      })
    return {
      ...network,
      medium: (self, address) => {
        const { dial, listen } = network.medium(self, address)
        return {
          dial: (peer, at) => Effect.map(dial(peer, at), throttle),
          listen: (accept) => listen((open) => accept(throttle(open)))
        }
      }
    }
  }
}
