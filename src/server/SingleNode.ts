/**
 * Assembles a production node: SQLite for the log, TCP between nodes, the guarded services, and the client ports. It
 * requires only a `NodeConfig`.
 */
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { Limits } from "../api/Limits.ts"
import * as Certificate from "../node/keys/Certificate.ts"
import * as ClusterKeys from "../node/keys/ClusterKeys.ts"
import { FileStates } from "../node/keys/Watched.ts"
import { LockStore } from "../node/LockStore.ts"
import * as LogStoreSqlite from "../node/logstore/LogStoreSqlite.ts"
import { NodeConfig } from "../node/NodeConfig.ts"
import { RaftNode } from "../node/RaftNode.ts"
import * as SnapshotStoreFile from "../node/snapshotstore/SnapshotStoreFile.ts"
import * as LinkCuts from "../node/transport/LinkCuts.ts"
import * as TransportTcp from "../node/transport/TransportTcp.ts"
import { AccessAdmin } from "./access/AccessAdmin.ts"
import { PlainHttp } from "./access/Caller.ts"
import { Guard } from "./access/Guard.ts"
import * as GuardedServices from "./access/Guarded.ts"
import * as NoAuthWarning from "./access/OpenPorts.ts"
import { ClusterAdmin } from "./ClusterAdmin.ts"
import { ClusterStatus } from "./ClusterStatus.ts"
import { ClusterView } from "./ClusterView.ts"
import * as EtcdPort from "./etcd/EtcdPort.ts"
import { Events } from "./Events.ts"
import * as ExpiryWarnings from "./Expiring.ts"
import * as HttpRoutes from "./http/HttpRoutes.ts"
import * as HttpServerNode from "./http/HttpServerNode.ts"
import { OwnOrigins } from "./http/Origin.ts"
import { LocalNode } from "./LocalNode.ts"
import * as ClusterLocks from "./LocksCluster.ts"
import { Metrics } from "./Metrics.ts"
import { layerTraffic } from "./metrics/Traffic.ts"
import { PeerHttp } from "./PeerHttp.ts"
import * as RedisPort from "./redis/RedisPort.ts"
import * as RestorePeriod from "./RestorePeriod.ts"
import * as RpcServerNode from "./rpc/RpcServerNode.ts"

const fromConfig = <A, E, R>(layer: (config: NodeConfig["Service"]) => Layer.Layer<A, E, R>) =>
  Layer.unwrap(Effect.map(NodeConfig, layer))

const logStore = fromConfig(({ dataDir, nodeId }) => LogStoreSqlite.layer({ dataDir, nodeId }))

const snapshotStore = fromConfig(({ dataDir }) => SnapshotStoreFile.layer({ dataDir }))

const transport = LinkCuts.layerTransport.pipe(
  Layer.provide(
    fromConfig(({ host, raftPort }) => TransportTcp.layerWithKeys({ listen: { host, port: raftPort } }))
  )
)

const http = fromConfig(({ host, httpPort, keepAliveMillis, ownOrigins }) =>
  HttpRoutes.layer.pipe(
    Layer.provide([
      HttpServerNode.layer({ host, port: httpPort, keepAliveMillis }),
      Layer.succeed(OwnOrigins, new Set(ownOrigins))
    ])
  )
)

const rpc = fromConfig(({ host, rpcPort }) => RpcServerNode.layer({ host, port: rpcPort }))

const redis = fromConfig(({ host, redisPort }) =>
  redisPort === null
    ? Layer.empty
    : RedisPort.layer({ host, port: redisPort })
)

const etcd = fromConfig(({ etcdPort, host }) =>
  etcdPort === null
    ? Layer.empty
    : EtcdPort.layer({ host, port: etcdPort })
)

const node = RaftNode.layer.pipe(
  Layer.provide([LockStore.layer, Layer.provideMerge(snapshotStore, logStore), transport])
)

/** Finalized first, so that the node still serves requests while it transfers leadership. */
const leadershipTransfer = Layer.effectDiscard(
  Effect.flatMap(RaftNode, ({ handOver }) => Effect.addFinalizer(() => handOver))
)

const services = Layer.mergeAll(
  ClusterLocks.layer,
  Events.layer,
  ClusterAdmin.layer,
  AccessAdmin.layer,
  Metrics.layer,
  Layer.provide(ClusterView.layer, PeerHttp.layer)
).pipe(Layer.provideMerge(ClusterStatus.layer))

/** The services that the ports use. */
const guarded = GuardedServices.layer.pipe(Layer.provide(services), Layer.provideMerge(Guard.layer))

const layer = leadershipTransfer.pipe(
  Layer.provideMerge(
    Layer.mergeAll(http, rpc, redis, etcd, ExpiryWarnings.layer, NoAuthWarning.layer, RestorePeriod.layer)
  ),
  Layer.provide([guarded, LocalNode.layer]),
  Layer.provideMerge(node),
  Layer.provide(layerTraffic),
  Layer.provide(
    fromConfig(({ clusterKeyFile, limits, tls: { authority, certificate, plainHttp } }) =>
      Layer.mergeAll(
        ClusterKeys.layer(clusterKeyFile, authority),
        Certificate.layer(certificate),
        Layer.succeed(Limits, limits),
        Layer.succeed(PlainHttp, plainHttp)
      )
    )
  ),
  Layer.provide(Layer.sync(FileStates, () => new Map())),
  Layer.provide(SecureRandom.layerWebCrypto)
)

export const SingleNode = { layer }
