/**
 * The machine of one complete node, which uses the production layers except for the network and the disk. The node
 * starts from its disk, stops on a crash or disk failure, and can be restarted.
 */
import { Cause, Clock, Context, Deferred, Effect, Exit, Fiber, Layer, Scope } from "effect"
import { SecureRandom } from "effect/crypto"
import { defaults, Limits } from "../../../src/api/Limits.ts"
import { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { noTls } from "../../../src/config/TlsSettings.ts"
import type { ClusterKey } from "../../../src/net/ClusterKeyFile.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import * as RenewalBatcher from "../../../src/node/requests/RenewalBatcher.ts"
import { ClientStreams } from "../../../src/ports/rpc/ClientStreams.ts"
import type { Member, NodeId } from "../../../src/raft/Membership.ts"
import type { RaftState } from "../../../src/raft/RaftState.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { layerTraffic } from "../../../src/server/metrics/TrafficCounters.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import type { Scenario } from "../../../src/sim/Scenario.ts"
import type { ObservedNode } from "../../../src/sim/World.ts"
import type { OpenWire } from "../../../src/transport/ByteTransport.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import * as TransportMemory from "../../../src/transport/TransportMemory.ts"
import { ClientAuth, guarded, isSecure, open } from "./ClientAuth.ts"
import type { NodeDisk } from "./NodeDisk.ts"
import type { NodeStats } from "./NodeStats.ts"
import type { Oracle } from "./Oracle.ts"
import type { SimClock } from "./SimClock.ts"
import type { TurnObserver } from "./TurnObserver.ts"
import type { ViolationLog } from "./ViolationLog.ts"

/** The services of a node that is up. */
export interface Running {
  readonly node: RaftNode["Service"]
  readonly locks: Locks["Service"]
  readonly clientStreams: ClientStreams["Service"]
  readonly auth: ClientAuth["Service"]
  readonly scope: Scope.Closeable
}

export interface HostContext {
  readonly network: MemoryNetwork["Service"]
  /** The current or last address of each node. A node reads this when it starts. */
  readonly peers: Map<NodeId, { readonly host: string; readonly port: number; readonly isInitialVoter: boolean }>
  readonly oracle: Oracle
  readonly turnObserver: TurnObserver
  readonly violations: ViolationLog
  readonly stats: NodeStats
  readonly scenario: Scenario
  readonly rng: Rng
}

export class NodeHost implements ObservedNode {
  readonly id: NodeId
  readonly at: number
  readonly disk: NodeDisk
  readonly clock: SimClock
  running: Running | undefined
  /** The Raft state after the latest iteration of the node's main loop. */
  state: RaftState | undefined
  /** The incarnation number, which increases with each crash. */
  incarnation = 0
  /** The error of the latest failure. */
  lastError = ""
  /** The cluster key file on this machine, or null. A node that starts without the file does not watch for it. */
  keys: ReadonlyArray<ClusterKey> | null = null
  /** The node starts on an empty disk to join an existing cluster, and never bootstraps one. */
  joins: boolean
  readonly #context: HostContext
  readonly #moves: Rng
  /** The scope of a start in progress. */
  #starting: Scope.Closeable | undefined
  /** Set while the node is crashing. */
  #crashing: Deferred.Deferred<void> | undefined

  constructor(place: Pick<NodeHost, "at" | "clock" | "disk" | "id" | "joins">, context: HostContext) {
    this.id = place.id
    this.at = place.at
    this.disk = place.disk
    this.clock = place.clock
    this.joins = place.joins
    this.#context = context
    this.#moves = new Rng(context.scenario.seed + place.at).fork()
  }

  get members(): ReadonlyArray<Member> {
    return this.state?.initialMembers ?? []
  }

  /** Whether the node is fully stopped. False while it is starting or crashing. */
  get isDown(): boolean {
    return this.running === undefined && this.#starting === undefined && this.#crashing === undefined
  }

  /** Starts the node if it is down. On a faulty disk the start may fail, and is retried later. */
  readonly start: Effect.Effect<void> = Effect.suspend(() => this.isDown ? this.#start() : Effect.void)

  /** Cuts the machine's power, or kills only the process. The node may still be starting. */
  readonly crash = (how: "killed" | "power" = "power"): Effect.Effect<void> =>
    Effect.suspend(() => {
      const scope = this.running?.scope ?? this.#starting
      if (!scope) return this.#crashing ? Deferred.await(this.#crashing) : Effect.void
      const crashed = this.#crashing = Deferred.makeUnsafe<void>()
      this.running = undefined
      this.state = undefined
      this.#starting = undefined
      this.incarnation += 1
      this.disk.cutPower()
      const loses = this.#context.rng.chance(0.5) && how === "power"
      return this.#context.network.crash(this.id, { loses }).pipe(
        Effect.andThen(Scope.close(scope, Exit.void)),
        Effect.andThen(Effect.sync(() => {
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
    if (place.isInitialVoter && this.#moves.chance(moveRate)) peers.set(this.id, { ...place, port: place.port + 100 })
  }

  #start(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      this.#move()
      const scope = yield* Scope.make()
      this.#starting = scope
      const build = Scope.provide(Layer.build(Layer.fresh(this.#layer())), scope)
      const built = yield* Effect.flatMap(Effect.forkIn(build, scope), Fiber.await)
      if (this.#starting !== scope) return undefined
      this.#starting = undefined
      if (Exit.isSuccess(built) && this.disk.isCorrupt) {
        this.#context.violations.report(`${this.id} started from a corrupt disk`)
      }
      if (Exit.isFailure(built)) {
        this.lastError = Cause.pretty(built.cause).split("\n")[0] ?? ""
        return yield* Scope.close(scope, Exit.void)
      }
      const of = <I, S>(service: Context.Service<I, S>) => Context.get(built.value as Context.Context<I>, service)
      this.running = {
        node: of(RaftNode),
        locks: of(Locks),
        clientStreams: of(ClientStreams),
        auth: of(ClientAuth),
        scope
      }
      return undefined
    })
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
    return ClientStreams.layer.pipe(
      Layer.provide([
        ClusterStatus.layer,
        Layer.effect(Locks, Effect.map(ClientAuth, ({ locks }) => locks))
      ]),
      Layer.provideMerge(entry),
      Layer.provideMerge(ClusterLocks.layer),
      Layer.provideMerge(RaftNode.layer),
      Layer.provide([
        Layer.succeed(Limits, limits),
        layerTraffic,
        oracle.layer(this.id),
        this.disk.logLayer,
        this.disk.snapshotLayer,
        turnObserver.layer(this, transport),
        Layer.succeed(NodeConfig, this.#config()),
        Layer.succeed(RenewalBatcher.UnpacedMax, scenario.unpacedMax)
      ]),
      Layer.provide(Layer.succeed(ClusterKeys, this.keys === null ? null : keys)),
      Layer.provide(Layer.succeed(SecureRandom.SecureRandom, SecureRandom.make(bytesFrom(rng)))),
      Layer.provide(Layer.succeed(Clock.Clock, this.clock.clock))
    )
  }

  #config(): NodeConfig["Service"] {
    const { peers, scenario: { settings: { retainedEntries }, snapshotMillis, timings } } = this.#context
    const entries = snapshotMillis === 0 ? 100_000 : Math.ceil(snapshotMillis / 20)
    return NodeConfig.of({
      nodeId: this.id,
      host: "127.0.0.1",
      httpPort: 8081 + this.at,
      raftPort: peers.get(this.id)!.port,
      rpcPort: 7081 + this.at,
      redisPort: null,
      etcdPort: null,
      ownOrigins: [],
      metricsPrefixes: [],
      clusterKeyFile: null,
      tls: noTls,
      identity: null,
      keepAliveMillis: 1,
      dataDir: "",
      // A joining node lists all potential leaders. A spare that does not join lists more than the initial voters.
      peers: new Map(
        [...peers].filter(([, { isInitialVoter }]) =>
          isInitialVoter || this.joins || !peers.get(this.id)!.isInitialVoter
        )
      ),
      joins: this.joins,
      timings: { ...timings, clockStepMillisMax: timings.electionMillisMin, leaderWaitMillis: 2000 },
      snapshots: { entries, bytesMin: 1, retainedEntries },
      compareIntervalMillis: 100 + 200 * (this.#context.scenario.seed % 3),
      scrubIntervalMillis: this.#context.scenario.scrubIntervalMillis ?? 0,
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
