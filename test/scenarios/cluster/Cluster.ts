/**
 * An in-process cluster: complete nodes on an in-memory network, with disks that outlive them, driven only by the test
 * clock.
 */
import { it } from "@effect/vitest"
import { Cause, Clock, Context, Duration, Effect, Exit, Fiber, Layer, Random, Scope, Stream } from "effect"
import { SecureRandom } from "effect/crypto"
import { TestClock } from "effect/testing"
import { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { noTls } from "../../../src/config/TlsSettings.ts"
import { defaultLimits } from "../../../src/lock/Limits.ts"
import type { LockTable } from "../../../src/lock/LockTable.ts"
import type { ClusterKey } from "../../../src/net/ClusterKeyFile.ts"
import { LockStore } from "../../../src/node/LockStore.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { Tracing } from "../../../src/node/tracing/Tracing.ts"
import { entryBytes, LogIndex, Term } from "../../../src/raft/Entry.ts"
import { ClusterId, type Member, NodeId, StoreId } from "../../../src/raft/Membership.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import * as LogStoreMemory from "../../../src/storage/log/LogStoreMemory.ts"
import { LogStore, LogStoreError, type Recovered } from "../../../src/storage/LogStore.ts"
import type { PeerVersion } from "../../../src/storage/PeerVersion.ts"
import { PeerVersionStore } from "../../../src/storage/PeerVersionStore.ts"
import * as SnapshotStoreMemory from "../../../src/storage/snapshots/SnapshotStoreMemory.ts"
import { SnapshotStore } from "../../../src/storage/SnapshotStore.ts"
import { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import type { Versions } from "../../../src/transport/Preamble.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import * as TransportMemory from "../../../src/transport/TransportMemory.ts"
import { snapshotChunksOf } from "../../lock/support/snapshots.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"

const timings = {
  heartbeatMillis: 50,
  electionMillisMin: 300,
  electionMillisMax: 600,
  lostLeaderMillisMin: 5,
  lostLeaderMillisMax: 40,
  clockStepMillisMax: 300,
  clockTickMillis: 250,
  leaderWaitMillis: 2000
}
const ports = { httpPort: 8081, raftPort: 9081, redisPort: null, etcdPort: null }

export interface Running {
  readonly node: RaftNode["Service"]
  readonly locks: Locks["Service"]
  readonly lockStore: LockStore["Service"]
  readonly stop: Effect.Effect<void>
}

type Trouble = "full" | "io" | "hangs" | "slow" | null
const troubleOf = (nodeId: NodeId) => `the disk of ${nodeId} is in trouble`

type Disk = ReturnType<typeof makeDisk>

/** How a snapshot file is corrupted: one bit is flipped, or the file is truncated. */
export type Damage = "bit" | "end"

const damage = (file: { bytes: Uint8Array; length: number }, how: Damage): void => {
  if (how === "end") file.length -= 60
  else file.bytes[file.length - 60]! ^= 1
}

const logFaultsOf = (nodeId: NodeId, log: LogStoreMemory.MemoryDisk) => ({
  /** Sets the duration of each log sync. */
  syncTakes: (millis: number) => {
    log.sync = Effect.sleep(millis)
  },
  /** Limits the bandwidth of the log, which gives the cluster a finite capacity in virtual time. */
  writesPerMilli: (bytes: number) => {
    let written = 0
    log.kept = Effect.suspend(() => {
      const added = log.contents!.entries.filter(({ index }) => index > written)
      written = added.at(-1)?.index ?? written
      return Effect.sleep(added.reduce((sum, entry) => sum + entryBytes(entry), 0) / bytes)
    })
  },
  hangOnEntries: () => {
    log.kept = Effect.suspend(() => log.contents!.entries.length > 0 ? Effect.never : Effect.void)
  },
  damageLog: () => {
    log.isCorrupt = true
  },
  failNextWrite: (reason: LogStoreError["reason"]) => {
    log.beforeWrite = Effect.suspend(() => {
      log.beforeWrite = Effect.void
      return Effect.fail(new LogStoreError({ reason, message: troubleOf(nodeId) }))
    })
  }
})

/** A node's disk, which outlives the node and can be made to fail. */
const makeDisk = (nodeId: NodeId) => {
  const log = LogStoreMemory.makeDisk()
  const snapshots = SnapshotStoreMemory.makeDisk()
  log.contents = LogStoreMemory.emptyContents(nodeId, StoreId.make(`store-of-${nodeId}`))
  const versions: { records: ReadonlyArray<PeerVersion> } = { records: [] }
  const layer = Layer.merge(LogStoreMemory.layer({ nodeId, disk: log }), SnapshotStoreMemory.layer(snapshots))
  return {
    layer,
    versions,
    trouble: (now: Trouble) => {
      const failing = Effect.fail(
        new LogStoreError({ reason: now === "full" ? now : "io", message: troubleOf(nodeId) })
      )
      log.beforeWrite = now === "full" ? failing : Effect.void
      log.sync = { io: failing, hangs: Effect.never, slow: Effect.sleep(100), full: Effect.void }[now ?? "full"]
    },
    ...logFaultsOf(nodeId, log),
    damageSnapshot: (how: Damage) => {
      for (const [name, file] of snapshots.files) if (name.endsWith(".snapshot")) damage(file, how)
    },
    snapshotNames: () => [...snapshots.files.keys()],
    /** Sets the duration of each snapshot I/O operation. */
    slow: (millis: number) => {
      snapshots.trouble = Effect.sleep(millis)
    },
    /** Stores what `snapshot restore` creates from this state, for a cluster of only this node. */
    restored: (table: LockTable, clusterId = ClusterId.make(`restored-on-${nodeId}`)) =>
      Effect.scoped(Effect.provide(restore(nodeId, table, clusterId), Layer.fresh(layer))),
    /** Replaces the disk with an empty one. */
    wipe: () => {
      log.contents = LogStoreMemory.emptyContents(nodeId, StoreId.make(`new-store-of-${nodeId}`))
      Object.assign(snapshots, SnapshotStoreMemory.makeDisk())
      versions.records = []
    },
    /** Copies the current log. The returned function restores that copy. */
    backup: () => {
      const { contents } = log
      return () => {
        log.contents = contents
      }
    },
    /** Stores the log of a cluster of only this node. */
    bootstrapped: (cluster: string) => {
      const empty = LogStoreMemory.emptyContents(nodeId, StoreId.make(`store-of-${cluster}`))
      log.contents = withFirstEntry(empty, cluster, [{ nodeId, storeId: empty.storeId }])
    },
    /** Stores the first entry of a cluster that only a majority bootstrapped, as release 0.1.0 did. */
    bootstrappedBy: (cluster: string, voted: ReadonlyArray<NodeId>, others: ReadonlyArray<NodeId>) => {
      const recorded = voted.map((id) => ({ nodeId: id, storeId: StoreId.make(`store-of-${id}`) }))
      const unknown = others.map((id) => ({ nodeId: id, storeId: null }))
      log.contents = withFirstEntry(log.contents!, cluster, [...recorded, ...unknown])
    },
    stored: () => log.contents!
  }
}

const restore = Effect.fnUntraced(function*(nodeId: NodeId, table: LockTable, clusterId: ClusterId) {
  const store = yield* LogStore
  const members = [{ nodeId, raft: "", voter: true, storeId: store.recovered.storeId }]
  const membership = { clusterId, members }
  const place = { index: LogIndex.make(42), term: Term.make(7), time: table.time }
  const snapshot = { ...place, configIndex: place.index, membership }
  yield* (yield* SnapshotStore).write(snapshot, Stream.fromIterable(snapshotChunksOf(table.snapshot())))
  yield* store.write({ hardState: { term: place.term, votedFor: null }, reset: place, entries: [] })
})

const withFirstEntry = (
  empty: Recovered,
  cluster: string,
  stores: ReadonlyArray<Pick<Member, "nodeId" | "storeId">>
): Recovered => {
  const members = stores.map((store) => ({ ...store, raft: "", voter: true }))
  const membership = { clusterId: ClusterId.make(cluster), members }
  const [index, term] = [LogIndex.make(1), Term.make(1)]
  const entries = [{ index, term, time: 0, payload: { _tag: "Config", membership } as const }]
  return { ...empty, hardState: { term, votedFor: empty.nodeId }, entries }
}

/** All layers of one node, on the given network and disk. */
const nodeLayer = (
  id: NodeId,
  peers: NodeConfig["Service"]["peers"],
  network: MemoryNetwork["Service"],
  disk: Disk,
  versions: Versions,
  settings: Settings
) =>
  ClusterLocks.layer.pipe(
    Layer.provideMerge(RaftNode.layer),
    Layer.provideMerge(LockStore.layer),
    Layer.provide([
      serverDefaults,
      disk.layer,
      PeerVersionStore.layerMemory(disk.versions),
      TransportMemory.layer({
        versions,
        ...settings.peerKey && { keys: Effect.succeed([settings.peerKey]) },
        ...settings.hasFixedAddresses && { listen: peers.get(id)! }
      }),
      Layer.succeed(NodeConfig, configOf(id, peers, settings)),
      Layer.succeed(Tracing, settings.tracing?.(id) ?? null),
      Layer.succeed(MemoryNetwork, network)
    ]),
    Layer.provide(Layer.succeed(SecureRandom.SecureRandom, SecureRandom.make(bytesOf(id))))
  )

/** Test options. A node that `joins` knows the existing nodes and is not one of them. */
export interface Settings {
  readonly joins?: boolean
  /** Default: auto. */
  readonly bootstrap?: "auto" | "manual"
  /** Whether a node is reachable only at its own entry in `peers`, instead of at every address. */
  readonly hasFixedAddresses?: true
  /** The key with which peers authenticate. Clients need none. */
  readonly peerKey?: ClusterKey
  readonly leaderPlacement?: "auto" | "off"
  readonly compareIntervalMillis?: number
  readonly scrubIntervalMillis?: number
  /** How late each timer of a node fires, as in a process that is starved of CPU. */
  readonly lagMillis?: (id: NodeId) => number
  readonly timings?: Partial<typeof timings>
  readonly snapshots?: Partial<NodeConfig["Service"]["snapshots"]>
  /** Returns a node's tracing configuration. Tracing is off unless a test enables it. */
  readonly tracing?: (id: NodeId) => Tracing | null
}

export const configOf = (nodeId: NodeId, peers: NodeConfig["Service"]["peers"], settings: Settings) =>
  NodeConfig.of({
    nodeId,
    host: "127.0.0.1",
    ...ports,
    rpcPort: 7080 + Number(nodeId.replace(/\D/g, "")),
    ownOrigins: [],
    metricsPrefixes: [],
    clusterKeyFile: null,
    tls: noTls,
    identity: null,
    keepAliveMillis: 1,
    shutdownDrainMillis: 0,
    dataDir: "",
    peers,
    joins: settings.joins ?? false,
    bootstrap: settings.bootstrap ?? "auto",
    leaderPlacement: settings.leaderPlacement ?? "auto",
    compareIntervalMillis: settings.compareIntervalMillis ?? 0,
    timings: { ...timings, ...settings.timings },
    snapshots: { entries: 100_000, bytesMin: 64 * 1024 * 1024, retainedEntries: 10_000, ...settings.snapshots },
    scrubIntervalMillis: settings.scrubIntervalMillis ?? 0,
    eventsKept: 1000,
    historyKept: 1000,
    limits: defaultLimits
  })

const start = Effect.fnUntraced(function*(layer: ReturnType<typeof nodeLayer>, lagMillis = () => 0) {
  const scope = yield* Scope.make()
  const clock = yield* Clock.Clock
  const sleep: Clock.Clock["sleep"] = (time) => clock.sleep(Duration.sum(time, Duration.millis(lagMillis())))
  const lagging: Clock.Clock = Object.create(clock, { sleep: { value: sleep } })
  const context = yield* Layer.build(Layer.fresh(layer)).pipe(
    Scope.provide(scope),
    Effect.provideService(Clock.Clock, lagging)
  )
  return {
    node: Context.get(context, RaftNode),
    locks: Context.get(context, Locks),
    lockStore: Context.get(context, LockStore),
    stop: Scope.close(scope, Exit.void)
  } satisfies Running
})

export const makeCluster = Effect.fnUntraced(function*(
  size: number,
  versionsOf = (_at: number) => ourVersions,
  settings: Settings = {}
) {
  const ids = Array.from({ length: size }, (_, at) => NodeId.make(`node${at + 1}`))
  const network = yield* MemoryNetwork
  const peers = new Map(ids.map((id, at) => [id, { host: "127.0.0.1", port: 9081 + at }]))
  const knownOf = (listed: ReadonlyArray<NodeId>) => new Map([...peers].filter(([id]) => listed.includes(id)))
  const disks = new Map(ids.map((id) => [id, makeDisk(id)]))
  const running = new Map<NodeId, Running>()
  const cluster = {
    ids,
    network,
    at: (id: NodeId) => running.get(id)!,
    isUp: (id: NodeId) => running.has(id),
    disk: (id: NodeId) => disks.get(id)!,
    others: (id: NodeId) => ids.filter((other) => other !== id),
    /** Starts a node of the current release, or one that speaks other protocol versions. */
    start: Effect.fnUntraced(function*(id: NodeId, versions = ourVersions, listed: ReadonlyArray<NodeId> = ids) {
      const layer = nodeLayer(id, knownOf(listed), network, disks.get(id)!, versions, settings)
      running.set(id, yield* start(layer, () => settings.lagMillis?.(id) ?? 0))
    }),
    /** Starts a node at a new address, which the settings of the other nodes lack. */
    startAt: Effect.fnUntraced(function*(id: NodeId, port: number) {
      const known = knownOf(ids).set(id, { host: "127.0.0.1", port })
      running.set(id, yield* start(nodeLayer(id, known, network, disks.get(id)!, ourVersions, settings)))
    }),
    /**
     * Starts a new or wiped node on an empty disk, to join the cluster. It knows all other nodes, or only the given
     * ones.
     */
    join: Effect.fnUntraced(function*(name: string, knows: ReadonlyArray<NodeId> = ids) {
      const id = NodeId.make(name)
      if (!disks.has(id)) disks.set(id, makeDisk(id))
      const own = peers.get(id) ?? { host: "127.0.0.1", port: 9081 + disks.size }
      const [known, disk] = [knownOf(knows).set(id, own), disks.get(id)!]
      running.set(id, yield* start(nodeLayer(id, known, network, disk, ourVersions, { ...settings, joins: true })))
      return id
    }),
    crash: Effect.fnUntraced(function*(id: NodeId) {
      yield* network.crash(id)
      yield* running.get(id)!.stop
      running.delete(id)
    }),
    /** The leader of the latest term that has one. */
    leader: Effect.map(statusesOf(running), (all) => {
      const leaders = all.filter(({ role }) => role === "Leader")
      return leaders.toSorted((a, b) => b.term - a.term)[0]?.nodeId ?? null
    }),
    elect: Effect.suspend(() => elect(running, size))
  }
  for (const [at, id] of ids.entries()) yield* cluster.start(id, versionsOf(at))
  return cluster
})

const statusesOf = (running: ReadonlyMap<NodeId, Running>) =>
  Effect.suspend(() => Effect.all([...running.values()].map(({ node }) => node.status)))

/** Advances the clock in small steps until a majority follows one leader. */
const elect = Effect.fnUntraced(function*(running: ReadonlyMap<NodeId, Running>, size: number) {
  for (let step = 0; step < 500; step++) {
    const all = yield* statusesOf(running)
    const leader = all.find(({ nodeId, role, term }) =>
      role === "Leader" && all.filter((one) => one.leaderId === nodeId && one.term === term).length * 2 > size
    )
    if (leader) return leader.nodeId
    yield* TestClock.adjust(10)
  }
  return yield* Effect.die(new Error("no leader within 5 s"))
})

// Session ids need not be secret here, but they must differ between nodes.
let drawn = 0
const bytesOf = (id: string) => (size: number) => {
  drawn += 1
  return new TextEncoder().encode(`${drawn}-${id}`.padEnd(size, "-")).slice(0, size)
}

/**
 * Defines a cluster test with its own network. The title seeds all randomness, so renaming a test changes its schedule.
 * Long tests can raise the timeout.
 */
export const clusterTest = <Y extends Effect.Effect<unknown, unknown, MemoryNetwork | Scope.Scope>>(
  name: string,
  test: () => Generator<Y, void, never>,
  timeoutMillis = 120_000
) => {
  const program = Effect.gen(test) as Effect.Effect<void, Effect.Error<Y>, MemoryNetwork | Scope.Scope>
  const run = () => program.pipe(Effect.provide(MemoryNetwork.layer), Effect.scoped, Random.withSeed(name))
  it.effect(name, run, timeoutMillis)
}

/** Advances one millisecond at a time, so that the events of each step finish before the next. */
export const pass = (millis: number) => Effect.replicateEffect(TestClock.adjust(1), millis, { discard: true })

/** Runs an effect that needs the cluster, and advances the clock until it completes. */
export const during = Effect.fnUntraced(function*<A, E, R>(effect: Effect.Effect<A, E, R>, millisMax = 10_000) {
  const fiber = yield* Effect.forkChild(effect, { startImmediately: true })
  for (let millis = 0; millis < millisMax && !fiber.pollUnsafe(); millis += 5) yield* TestClock.adjust(5)
  if (!fiber.pollUnsafe()) return yield* Effect.die(new Error(`nothing happened within ${millisMax} ms`))
  return yield* Fiber.join(fiber)
})

/** The default options of an acquire. */
export const wanted = {
  ttlMs: 5000,
  label: "test",
  owner: "",
  mode: "exclusive",
  permits: 1,
  waitMs: 0,
  lockDelayMs: 0
} as const

export type Cluster = Effect.Success<ReturnType<typeof makeCluster>>

/** The error with which a node has stopped. */
export const endOf = (cluster: Cluster, id: NodeId) =>
  Effect.map(
    Effect.exit(during(cluster.at(id).node.join)),
    (exit) => Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "has not stopped"
  )

export const votersOn = (cluster: Cluster, id: NodeId) =>
  Effect.map(
    cluster.at(id).node.status,
    ({ members }) => members.filter(({ voter }) => voter).map(({ nodeId }) => String(nodeId)).toSorted()
  )
