/**
 * Assembles a production node: the SQLite log, the TCP peer transport, the access-controlled services and the client
 * ports. The process provides `NodeConfig`, its limits, its measurements and the reload signal.
 */
import { Context, Effect, Layer } from "effect"
import { Limits } from "../api/Limits.ts"
import { NodeConfig, rejectsGuests } from "../config/NodeConfig.ts"
import { clientMemoryFor, CurrentClientMemory } from "../net/ClientMemory.ts"
import { UnreadRequests } from "../node/admission/UnreadRequests.ts"
import { LockStore } from "../node/LockStore.ts"
import { MemoryLimit } from "../node/MemoryQuota.ts"
import { RaftNode } from "../node/RaftNode.ts"
import * as RestoreConfirmation from "../node/succession/RestoreConfirmation.ts"
import * as Supersession from "../node/succession/Supersession.ts"
import * as EtcdPort from "../ports/etcd/EtcdPort.ts"
import { OwnOrigins } from "../ports/http/CrossOriginCheck.ts"
import { HostCheck } from "../ports/http/HostCheck.ts"
import * as HttpRoutes from "../ports/http/HttpRoutes.ts"
import * as HttpServerLayer from "../ports/http/HttpServerLayer.ts"
import { StreamingEnabled } from "../ports/http/streaming/WebSocketRoute.ts"
import * as RedisPort from "../ports/redis/RedisPort.ts"
import * as RpcServerLayer from "../ports/rpc/RpcServerLayer.ts"
import { AccessAdmin } from "../server/access/AccessAdmin.ts"
import { Guard, RejectsGuests } from "../server/access/AuthorizationGuard.ts"
import { PlainHttp } from "../server/access/Caller.ts"
import * as CertificateNameWarning from "../server/access/CertificateNameWarning.ts"
import * as ExpiryWarnings from "../server/access/ExpiryWarnings.ts"
import * as GuardedServices from "../server/access/GuardedServices.ts"
import * as NoAuthWarning from "../server/access/NoAuthWarning.ts"
import { layerClientRegistry } from "../server/clients/ClientRegistry.ts"
import { Clients } from "../server/clients/Clients.ts"
import { ClusterAdmin } from "../server/cluster/ClusterAdmin.ts"
import { ClusterStatus } from "../server/cluster/ClusterStatus.ts"
import { DashboardOverview } from "../server/cluster/DashboardOverview.ts"
import { PeerHttp } from "../server/cluster/PeerHttp.ts"
import * as StatusHints from "../server/cluster/StatusHints.ts"
import { Events } from "../server/events/Events.ts"
import * as IssuerReadiness from "../server/identity/IssuerReadiness.ts"
import * as JwtVerifier from "../server/identity/JwtVerifier.ts"
import { LocalNode } from "../server/LocalNodeState.ts"
import * as ClusterLocks from "../server/locks/ClusterLocks.ts"
import * as PostRestoreDelay from "../server/locks/PostRestoreDelay.ts"
import { Metrics } from "../server/metrics/Metrics.ts"
import { layerTraffic } from "../server/metrics/TrafficCounters.ts"
import * as PooledRandom from "../server/PooledRandom.ts"
import { ClientDrain, layerClientDrain } from "../server/streams/ClientDrain.ts"
import * as LogStoreSqlite from "../storage/log/LogStoreSqlite.ts"
import * as PeerVersionStoreFile from "../storage/PeerVersionStoreFile.ts"
import * as SnapshotStoreFile from "../storage/snapshots/SnapshotStoreFile.ts"
import { StoreOrigin } from "../storage/StoreOrigin.ts"
import * as ClusterKeys from "../transport/keys/ClusterKeys.ts"
import * as OperatorCertificate from "../transport/keys/OperatorCertificate.ts"
import { FileStates } from "../transport/keys/WatchedKeyFiles.ts"
import * as SimulatedPartitions from "../transport/SimulatedPartitions.ts"
import * as TransportTcp from "../transport/TransportTcp.ts"

const fromConfig = <A, E, R>(layer: (config: NodeConfig["Service"]) => Layer.Layer<A, E, R>) =>
  Layer.unwrap(Effect.map(NodeConfig, layer))

const logStore = fromConfig(({ dataDir, nodeId }) => LogStoreSqlite.layer({ dataDir, nodeId }))

const stores = fromConfig((config) => Layer.merge(SnapshotStoreFile.layer(config), PeerVersionStoreFile.layer(config)))

const transport = SimulatedPartitions.layerTransport.pipe(
  Layer.provide(
    fromConfig(({ host, raftPort }) => TransportTcp.layerWithKeys({ listen: { host, port: raftPort } }))
  )
)

/** The connections that remain for probes, metrics and operators when streams have reached `connectionsMax`. */
const reservedConnections = 256

const http = fromConfig(({ connectionsMax, host, httpPort, keepAliveMillis, ownOrigins, streamingApi }) =>
  HttpRoutes.layer.pipe(
    Layer.provide([
      HttpServerLayer.layer({ host, port: httpPort, keepAliveMillis, connectionsMax, reservedConnections }),
      HostCheck.layer,
      Layer.succeed(OwnOrigins, new Set(ownOrigins)),
      Layer.succeed(StreamingEnabled, streamingApi !== "disabled")
    ])
  )
)

const rpc = fromConfig(({ connectionsMax, host, rpcPort }) =>
  RpcServerLayer.layer({ host, port: rpcPort, connectionsMax, reservedConnections })
).pipe(
  Layer.provide(StatusHints.layer)
)

const redis = fromConfig(({ connectionsMax, host, redisPort }) =>
  redisPort === null
    ? Layer.empty
    : RedisPort.layer({ host, port: redisPort, connectionsMax })
)

const etcd = fromConfig(({ connectionsMax, etcdPort, host }) =>
  etcdPort === null
    ? Layer.empty
    : EtcdPort.layer({ host, port: etcdPort, connectionsMax })
)

/** Keeps a restored cluster and the cluster that it replaces from both serving. Built before the node. */
const succession = fromConfig(({ dataDir, host, raftPort }) =>
  Layer.effect(
    Supersession.RecordSupersession,
    Supersession.checkStored(dataDir).pipe(
      Effect.andThen(RestoreConfirmation.confirm(TransportTcp.tcpMedium({ host, port: raftPort }))),
      Effect.as(Supersession.recordIn(dataDir))
    )
  )
)

const node = RaftNode.layer.pipe(
  Layer.provide(succession),
  Layer.provideMerge(fromConfig(StoreOrigin.layer)),
  Layer.provide([LockStore.layer, Layer.provideMerge(stores, logStore), transport])
)

/** Transfers leadership at shutdown. This layer is finalized first, so the node keeps serving requests meanwhile. */
const leadershipTransfer = Layer.effectDiscard(
  Effect.flatMap(RaftNode, ({ handOver }) => Effect.addFinalizer(() => handOver))
)

const status = Layer.provide(IssuerReadiness.layer, [ClusterStatus.layer, PeerHttp.layer])

/** Built after the node, which creates and locks the data directory. */
const verifier = fromConfig(({ dataDir, identity }) => JwtVerifier.layer(identity, dataDir))

const services = Layer.mergeAll(
  ClusterLocks.layer,
  Events.layer,
  ClusterAdmin.layer,
  AccessAdmin.layer,
  Metrics.layer,
  Layer.provide(Layer.merge(DashboardOverview.layer, Clients.layer), PeerHttp.layer)
).pipe(Layer.provideMerge(status))

const guard = Layer.provide(Guard.layer, Layer.effect(RejectsGuests, Effect.map(NodeConfig, rejectsGuests)))

/** The services that the client ports use, wrapped in permission checks. */
const guarded = GuardedServices.layer.pipe(
  Layer.provide(services),
  Layer.provideMerge(layerClientRegistry),
  Layer.provideMerge(guard)
)

const warnings = Layer.mergeAll(CertificateNameWarning.layer, ExpiryWarnings.layer, NoAuthWarning.layer)

const layer = leadershipTransfer.pipe(
  Layer.provideMerge(Layer.mergeAll(http, rpc, redis, etcd, warnings, PostRestoreDelay.layer)),
  Layer.provide([guarded, LocalNode.layer]),
  Layer.provide(verifier),
  Layer.provideMerge(fromConfig(({ shutdownDrainMillis }) => layerClientDrain(shutdownDrainMillis))),
  Layer.provideMerge(node),
  Layer.provide([layerTraffic, Layer.effect(CurrentClientMemory, Effect.map(MemoryLimit, clientMemoryFor))]),
  Layer.provide(
    fromConfig(({ clusterKeyFile, limits, tls: { authority, certificate, plainHttp } }) =>
      Layer.mergeAll(
        ClusterKeys.layer(clusterKeyFile, authority),
        OperatorCertificate.layer(certificate),
        Layer.succeed(Limits, limits),
        Layer.succeed(PlainHttp, plainHttp)
      )
    )
  ),
  Layer.provide([Layer.sync(FileStates, () => new Map()), Layer.sync(UnreadRequests, () => new Map())]),
  Layer.provide(PooledRandom.layer)
)

/** Moves the clients of a built node to other nodes. Run it before closing the node's scope. */
const drainOf = (built: Context.Context<ClientDrain>): Effect.Effect<void> => Context.get(built, ClientDrain).run

export const ProductionNode = { layer, drainOf }
