/**
 * The machine of one complete node, which uses the production layers except for the network and the disk. The node
 * starts from its disk, stops on a crash or disk failure, and can be restarted.
 */
import { type Cause, Context, Deferred, Effect, Exit, Fiber, FiberSet, Layer, Scope } from "effect"
import { SecureRandom } from "effect/crypto"
import { existsSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { defaults, Limits } from "../../../src/api/Limits.ts"
import * as AutomaticRejoin from "../../../src/assembly/AutomaticRejoin.ts"
import { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { formatAddress } from "../../../src/config/PeerList.ts"
import { noTls } from "../../../src/config/TlsSettings.ts"
import type { ClusterKey } from "../../../src/net/ClusterKeyFile.ts"
import { defaultWindowSize, WindowSize } from "../../../src/node/admission/Window.ts"
import { CpuMillis } from "../../../src/node/health/Measurements.ts"
import { MemoryLimit } from "../../../src/node/MemoryQuota.ts"
import { isRemovalCommitted } from "../../../src/node/peers/DialedPeers.ts"
import { RaftNode, RaftSettings } from "../../../src/node/RaftNode.ts"
import * as RenewalPace from "../../../src/node/requests/RenewalPace.ts"
import { StreamingApi } from "../../../src/ports/http/streaming/StreamingApi.ts"
import { ClientStreams } from "../../../src/ports/rpc/ClientStreams.ts"
import type { Member, NodeId } from "../../../src/raft/Membership.ts"
import { memberOf, type RaftState } from "../../../src/raft/RaftState.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"
import { LocalNode } from "../../../src/server/LocalNodeState.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { layerTraffic } from "../../../src/server/metrics/TrafficCounters.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import type { ObservedNode } from "../../../src/sim/World.ts"
import * as RejoinDirectory from "../../../src/storage/log/RejoinDirectory.ts"
import { LogStoreError } from "../../../src/storage/LogStore.ts"
import type { OpenWire } from "../../../src/transport/ByteTransport.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import * as TransportMemory from "../../../src/transport/TransportMemory.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { ClientAuth, guarded, isSecure, open } from "./ClientAuth.ts"
import type { NodeDisk } from "./NodeDisk.ts"
import type { Checkers, Run } from "./NodeHarness.ts"
import type { SimClock } from "./SimClock.ts"

/** The services of a node that is up. */
export interface Running {
  readonly node: RaftNode["Service"]
  readonly locks: Locks["Service"]
  readonly clientStreams: ClientStreams["Service"]
  readonly auth: ClientAuth["Service"]
  readonly streamingApi: StreamingApi["Service"]
  readonly clusterStatus: ClusterStatus["Service"]
  /** Starts a fiber in the node's process. */
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
  readonly stopped: Effect.Effect<void>
}

export interface HostContext extends Run, Checkers {
  readonly network: MemoryNetwork["Service"]
  /** The current or last address of each node. A node reads this when it starts. */
  readonly peers: Map<NodeId, { readonly host: string; readonly port: number; readonly isInitialVoter: boolean }>
  /** Whether the cluster would survive the loss of this node's disk. */
  readonly mayLose: (host: NodeHost) => boolean
  readonly rng: Rng
}

export class NodeHost implements ObservedNode {
  readonly id: NodeId
  readonly at: number
  readonly httpPort: number
  readonly rpcPort: number
  readonly disk: NodeDisk
  readonly clock: SimClock
  running: Running | undefined
  /** The Raft state after the latest iteration of the node's main loop. */
  state: RaftState | undefined
  /** The incarnation number, which changes with each start and crash. */
  incarnation = 0
  /** The error of the latest failure. */
  lastError = ""
  /** The cluster key file on this machine, or null. A node that starts without the file does not watch for it. */
  keys: ReadonlyArray<ClusterKey> | null = null
  /** Whether the node starts with `--join`. It then never bootstraps a cluster, and rejoins if its data is corrupt. */
  joins: boolean
  /** While the node's links are slow, draws the delay of a message. */
  drawLinkDelay: (() => number) | null = null
  /** Whether a restart may change the node's address. */
  mayMove = true
  /** The node does not restart before this time. */
  stoppedUntil = 0
  cpuMillis = 0
  sentMessages = 0
  readonly #context: HostContext
  readonly #moves: Rng
  /** The real directory in which an automatic rejoin keeps its markers. The stores are in memory. */
  readonly #dataDir: string
  /** The order of the `peers` setting. By default, the nodes are listed by position. */
  peerOrder: ReadonlyArray<NodeId> = []
  /** The `peers` setting of the latest start. */
  #listed: NodeConfig["Service"]["peers"] = new Map()
  #process: Scope.Closeable | undefined
  /** Set while the node is crashing. */
  #crashing: Deferred.Deferred<void> | undefined

  constructor(place: Pick<NodeHost, "at" | "clock" | "disk" | "id" | "joins">, context: HostContext) {
    this.id = place.id
    this.at = place.at
    this.disk = place.disk
    this.clock = place.clock
    this.joins = place.joins
    this.httpPort = 8081 + place.at
    this.rpcPort = 7081 + place.at
    this.#dataDir = join(context.directory, place.id)
    this.#context = context
    this.#moves = new Rng(context.scenario.seed + place.at).fork()
  }

  get members(): ReadonlyArray<Member> {
    return this.state?.initialMembers ?? []
  }

  /** Whether the node's `peers` setting has an outdated address of this peer. */
  hasOldAddressOf({ id }: NodeHost): boolean {
    return this.#listed.has(id) && this.#listed.get(id)!.port !== this.#context.peers.get(id)!.port
  }

  /** Whether the node's own settings or log make it dial this peer at its current address. */
  dials(peer: NodeHost): boolean {
    if (this.state === undefined || isRemovalCommitted(this.state, peer.id)) return false
    if (this.#listed.has(peer.id)) return !this.hasOldAddressOf(peer)
    return memberOf(this.state, peer.id)?.raft === formatAddress(this.#context.peers.get(peer.id)!)
  }

  isLinkedTo({ id }: NodeHost): boolean {
    return this.state?.links.has(id) === true
  }

  /** Whether a readiness probe would succeed. */
  get isReady(): boolean {
    const { clock, running } = this
    return running !== undefined && !clock.isPaused && Effect.runSync(running.clusterStatus.unready) === null
  }

  /** Whether the node is fully stopped. False while it is starting or crashing. */
  get isDown(): boolean {
    return this.#process === undefined && this.#crashing === undefined
  }

  /** Runs the node, which must be down. Returns why it has failed to start or has stopped, or null after a crash. */
  readonly run: Effect.Effect<Cause.Cause<unknown> | null> = Effect.gen({ self: this }, function*() {
    this.#move()
    const scope = this.#process = Scope.makeUnsafe()
    const config = this.#config()
    this.#listed = config.peers
    const exit = yield* AutomaticRejoin.start(this.#build()).pipe(
      Effect.flatMap((node) => node.join),
      Scope.provide(Scope.forkUnsafe(scope)),
      Effect.provideService(NodeConfig, config),
      Effect.provideContext(this.clock.context),
      Effect.forkIn(scope),
      Effect.flatMap(Fiber.await)
    )
    return this.#process === scope && Exit.isFailure(exit) ? exit.cause : null
  })

  replaceDisk(): void {
    rmSync(this.#dataDir, { recursive: true, force: true })
    this.disk.wipe()
    this.joins = true
    this.lastError = ""
  }

  /** Cuts the machine's power, or kills only the process. The node may still be starting. */
  readonly crash = (how: "killed" | "power" = "power"): Effect.Effect<void> => this.#stop(how)

  /** Stops the node as SIGTERM does. Returns false if the node is not running, or crashes first. */
  readonly shutDown: Effect.Effect<boolean> = Effect.gen({ self: this }, function*() {
    const { running } = this
    if (running === undefined) return false
    yield* Fiber.await(running.fork(Effect.andThen(Effect.yieldNow, running.node.handOver)))
    // The fiber completes inside the process that is about to end.
    yield* Effect.yieldNow
    return this.running === running && (yield* Effect.as(this.#stop("graceful"), true))
  })

  /** In a graceful stop, the disk and the network keep working while the node's finalizers run. */
  readonly #stop = (how: "graceful" | "killed" | "power"): Effect.Effect<void> =>
    Effect.suspend(() => {
      const scope = this.#process
      if (!scope) return this.#crashing ? Deferred.await(this.#crashing) : Effect.void
      const crashed = this.#crashing = Deferred.makeUnsafe<void>()
      this.#process = undefined
      this.running = undefined
      if (how !== "graceful") this.disk.cutPower()
      const loses = this.#context.rng.chance(0.5) && how === "power"
      const disconnect = how === "graceful" ? Effect.void : this.#context.network.crash(this.id, { loses })
      return disconnect.pipe(
        Effect.map(() => this.clock.resume()),
        Effect.andThen(Scope.close(scope, Exit.void)),
        Effect.andThen(Effect.sync(() => {
          // Until its fibers have ended, the node may still commit entries, which the invariants must observe.
          this.#endIncarnation()
          if (this.disk.isRotten && !this.#context.mayLose(this)) this.disk.undoRot()
          if (how === "power") this.disk.crash()
          else this.disk.kill()
          this.#crashing = undefined
        })),
        Effect.andThen(Deferred.succeed(crashed, undefined)),
        Effect.asVoid
      )
    })

  /**
   * May change the node's address before a restart. In each pair of nodes, one must know the other's address, so only
   * nodes that every node lists can move.
   */
  #move(): void {
    const { peers, scenario: { moveRate = 0 } } = this.#context
    const place = peers.get(this.id)!
    const moves = this.mayMove && place.isInitialVoter && this.#moves.chance(moveRate)
    const port = place.port + 100
    // A node in a crash loop can run out of valid ports.
    if (moves && port <= 65_535) peers.set(this.id, { ...place, port })
  }

  #endIncarnation(): void {
    this.running = undefined
    this.state = undefined
    this.incarnation += 1
  }

  /** Builds the node's services. An automatic rejoin does that several times in one process. */
  #build() {
    const { violations } = this.#context
    return Effect.gen({ self: this }, function*() {
      const process = this.#process
      this.#endIncarnation()
      yield* this.#selectStore((yield* NodeConfig).dataDir)
      const services = yield* Layer.build(Layer.fresh(this.#layer()))
      if (this.disk.isCorrupt) violations.report(`${this.id} started from a corrupt disk`)
      const [fork, stopped] = [yield* FiberSet.makeRuntime(), yield* Deferred.make<void>()]
      const running: Running = {
        node: Context.get(services, RaftNode),
        locks: Context.get(services, Locks),
        clientStreams: Context.get(services, ClientStreams),
        auth: Context.get(services, ClientAuth),
        streamingApi: Context.get(services, StreamingApi),
        clusterStatus: Context.get(services, ClusterStatus),
        fork: (effect) => fork(Effect.onExit(effect, (exit) => Effect.sync(() => violations.observe(exit)))),
        stopped: Deferred.await(stopped)
      }
      if (process !== undefined && this.#process === process) this.running = running
      yield* Effect.addFinalizer(() => {
        if (this.running === running) this.running = undefined
        return Deferred.succeed(stopped, undefined)
      })
      return running.node
    })
  }

  /** During a rejoin, the disk holds the new store, and the data directory itself stays corrupt. */
  #selectStore(dataDir: string): Effect.Effect<void, LogStoreError> {
    const rejoining = RejoinDirectory.pathIn(this.#dataDir)
    if (!existsSync(rejoining)) return Effect.void
    if (dataDir !== rejoining) {
      return Effect.fail(new LogStoreError({ reason: "corrupt", message: "the log is corrupt" }))
    }
    const marker = join(rejoining, "log.simulated")
    if (!existsSync(marker)) this.disk.wipe()
    return Effect.sync(() => writeFileSync(marker, ""))
  }

  #layer() {
    const { network, oracle, peers, rng, violations, scenario, stats, turnObserver } = this.#context
    const keys = Effect.sync(() => this.keys ?? [])
    const secured = isSecure(scenario) ? { keys: this.keys === null ? Effect.succeed([]) : keys } : {}
    const transport = Layer.provide(
      TransportMemory.layer({ ...secured, listen: peers.get(this.id)! }),
      Layer.succeed(MemoryNetwork, pausable(network, this.clock))
    )
    const entry = isSecure(scenario) ? guarded({ id: this.id, oracle, violations, stats }) : open
    return Layer.merge(ClientStreams.layer, StreamingApi.layer).pipe(
      Layer.provide([LocalNode.layer, Layer.effect(Locks, Effect.map(ClientAuth, ({ locks }) => locks))]),
      Layer.provideMerge(entry),
      Layer.provideMerge([ClusterLocks.layer, ClusterStatus.layer, Guard.layer]),
      Layer.provideMerge(RaftNode.layer),
      Layer.provide([
        Layer.succeed(Limits, limits),
        layerTraffic,
        oracle.layer(this.id),
        this.disk.logLayer,
        this.disk.snapshotLayer,
        turnObserver.layer(this, transport),
        Layer.succeed(RaftSettings, scenario.settings),
        Layer.succeed(MemoryLimit, scenario.memoryBytesMax),
        Layer.succeed(WindowSize, scenario.hasTinyWindow ? { min: 2, initial: 2, max: 2 } : defaultWindowSize),
        Layer.succeed(CpuMillis, () => this.cpuMillis),
        Layer.succeed(RenewalPace.UnpacedMax, scenario.unpacedMax)
      ]),
      Layer.provide(serverDefaults),
      Layer.provide(Layer.succeed(ClusterKeys, this.keys === null ? null : keys)),
      Layer.provide(Layer.succeed(SecureRandom.SecureRandom, SecureRandom.make(bytesFrom(rng))))
    )
  }

  #config(): NodeConfig["Service"] {
    const { peers, scenario: { settings: { retainedEntries }, snapshotMillis, timings } } = this.#context
    const entries = snapshotMillis === 0 ? 100_000 : Math.ceil(snapshotMillis / 20)
    // Each comparison appends an entry, and the liveness mode needs idle clusters.
    const isQuiet = this.#context.scenario.scope === "lasting"
    return NodeConfig.of({
      nodeId: this.id,
      host: "127.0.0.1",
      httpPort: this.httpPort,
      raftPort: peers.get(this.id)!.port,
      rpcPort: this.rpcPort,
      redisPort: null,
      etcdPort: null,
      ownOrigins: [],
      metricsPrefixes: [],
      clusterKeyFile: null,
      tls: noTls,
      identity: null,
      keepAliveMillis: 1,
      shutdownDrainMillis: 0,
      dataDir: this.#dataDir,
      // A joining node lists all potential leaders. A spare that does not join lists more than the initial voters.
      peers: new Map(
        [...peers].filter(([, { isInitialVoter }]) =>
          isInitialVoter || this.joins || !peers.get(this.id)!.isInitialVoter
        ).toSorted(([a], [b]) => this.peerOrder.indexOf(a) - this.peerOrder.indexOf(b))
      ),
      joins: this.joins,
      bootstrap: "auto",
      timings: { ...timings, clockStepMillisMax: timings.electionMillisMin, leaderWaitMillis: 2000 },
      snapshots: { entries, bytesMin: 1, retainedEntries },
      compareIntervalMillis: isQuiet ? 600_000 : 100 + 200 * (this.#context.scenario.seed % 3),
      scrubIntervalMillis: isQuiet ? 600_000 : 200,
      eventsKept: 100,
      historyKept: 100,
      limits
    })
  }
}

/** A paused process reads nothing from its sockets. */
const pausable = (network: MemoryNetwork["Service"], { awake }: SimClock): MemoryNetwork["Service"] => {
  const gated = (open: OpenWire): OpenWire =>
    Effect.map(open, (wire) => ({ ...wire, pull: Effect.tap(wire.pull, awake) }))
  return {
    ...network,
    medium: (self, address) => {
      const { dial, listen } = network.medium(self, address)
      return {
        dial: (peer, at) => Effect.map(dial(peer, at), gated),
        listen: (accept) => listen((open) => accept(gated(open)))
      }
    }
  }
}

/** Lower minimums than in production, so that many leases expire in a short run. */
export const limits = { ...defaults, ttlMillisMin: 100, maxHoldMillisMin: 1 }

/** Seeded random bytes. In a simulation, IDs need only be unique, not secret. */
export const bytesFrom = (rng: Rng) => (size: number): Uint8Array =>
  Uint8Array.from({ length: size }, () => rng.between(0, 255))
