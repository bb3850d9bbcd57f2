/**
 * The configuration of one node: its identity, its cluster and its limits. All values in a `NodeConfig` are valid and
 * consistent with each other. It contains no secrets.
 */
import { Context, Effect, identity, Layer, Result, Struct } from "effect"
import { defaultLimits, type Limits } from "../lock/Limits.ts"
import type { NodeId } from "../raft/Membership.ts"
import { type Cluster, clusterOf } from "./ClusterSettings.ts"
import type { ConfigSource } from "./ConfigSource.ts"
import { checkConstraints } from "./CrossSettingConstraints.ts"
import { identityOf, type IdentitySettings } from "./IdentitySettings.ts"
import type { Peers } from "./PeerList.ts"
import { timings, type Values } from "./Settings.ts"
import { SettingsError } from "./SettingsError.ts"
import { read } from "./SettingsReader.ts"
import { checkExposure, checkTls, type Tls, tlsOf } from "./TlsSettings.ts"
import { isLoopback, joinedLines, listenAddressOf, type Resolve, unknownNames, warningsOf } from "./Warnings.ts"

/** The values of the timing settings. */
export type Timings = { readonly [Key in keyof typeof timings]: number }

/**
 * The thresholds for taking a snapshot. A node takes one when its log has grown by `entries` entries, or by the larger
 * of `bytesMin` and the size of the latest snapshot.
 */
export interface SnapshotPolicy {
  readonly entries: number
  readonly bytesMin: number
  /** Entries kept in the log after a snapshot, so that a slow follower need not fetch the whole snapshot. */
  readonly retainedEntries: number
}

export interface Logging {
  readonly level: "trace" | "debug" | "info" | "warn" | "error" | "none"
  readonly format: "auto" | "pretty" | "json"
}

/** The part of the settings that concerns the process and not the node. */
export class ProcessConfig extends Context.Service<ProcessConfig, {
  readonly logging: Logging
  /** Warnings about settings that are valid but may be a mistake. They are logged once logging is configured. */
  readonly warnings: ReadonlyArray<string>
}>()("node/ProcessConfig") {}

/** The merged and validated settings from all sources. */
export type Loaded = ProcessConfig["Service"] & { readonly config: NodeConfig["Service"] }

interface LayerOptions {
  /** Whether the node was started with `--join`. Default: false. */
  readonly joins?: boolean
  /** Maps the `host` setting to an address that this system can listen on. Default: the setting itself. */
  readonly listenHost?: (host: string) => string
  /** Resolves the `host` setting, for the warnings. Default: no lookup. */
  readonly resolve?: Resolve
}

export class NodeConfig extends Context.Service<NodeConfig, {
  readonly nodeId: NodeId
  /** The address that all ports bind to. */
  readonly host: string
  readonly httpPort: number
  readonly raftPort: number
  readonly rpcPort: number
  /** The port for Redis clients, or null if it is disabled. */
  readonly redisPort: number | null
  /** The port for etcd clients, or null if it is disabled. */
  readonly etcdPort: number | null
  /** The origins that may send state-changing requests from a browser. */
  readonly ownOrigins: ReadonlyArray<string>
  /** The lock name prefixes that label the lock metrics. */
  readonly metricsPrefixes: ReadonlyArray<string>
  /** Whether the HTTP port serves the streaming API. Default: enabled. */
  readonly streamingApi?: "enabled" | "disabled"
  /** Whether `holdfast start` changes flags of V8. Default: enabled. */
  readonly runtimeTuning?: "enabled" | "disabled"
  /** How long an HTTP connection may be idle. */
  readonly keepAliveMillis: number
  /** How long a stopping node waits for its clients to move to other nodes. */
  readonly shutdownDrainMillis: number
  /** The connection limit of each client port, if it is configured. */
  readonly connectionsMax?: number | undefined
  readonly dataDir: string
  /** The path of the cluster key file. The key itself is not part of the configuration. */
  readonly clusterKeyFile: string | null
  /** See `rejectsGuests`. Default: false. */
  readonly insecure?: boolean
  readonly tls: Tls
  /** Null without `oidcIssuers`. The node then contacts no issuer and ignores identity tokens. */
  readonly identity: IdentitySettings | null
  /** The Raft addresses of all members, including this node. A joining node may list only some of them. */
  readonly peers: Peers
  /** Whether a node with an empty log only joins a cluster, and takes no part in a bootstrap. */
  readonly joins: boolean
  /** Whether any other node with an empty log waits for `holdfast init`, or bootstraps a cluster by itself. */
  readonly bootstrap: "manual" | "auto"
  readonly timings: Timings
  /** Whether a slow or distant leader transfers leadership by itself. Default: auto. */
  readonly leaderPlacement?: "auto" | "off"
  /** The pause between comparisons of the replicas. With 0 or no value, this node takes no part. */
  readonly compareIntervalMillis?: number
  /** The pause between scrubs of the data directory. With 0 or no value, this node does not scrub. */
  readonly scrubIntervalMillis?: number
  readonly snapshots: SnapshotPolicy
  /** How many events this node keeps for watchers that reconnect. */
  readonly eventsKept: number
  /** How many ended grants the cluster's history keeps while this node is leader. */
  readonly historyKept: number
  readonly limits: Limits
}>()("node/NodeConfig") {
  /** Reads the sources, with earlier ones taking precedence. Fails with all errors at once. */
  static readonly load: (
    sources: ReadonlyArray<ConfigSource>,
    joins?: boolean,
    resolve?: Resolve
  ) => Effect.Effect<Loaded, SettingsError> = Effect
    .fnUntraced(function*(sources, joins = false, resolve = (host) => Effect.succeed([host])) {
      const parsed = yield* read(sources)
      const cluster = clusterOf(parsed, joins)
      const derived = {
        raftPort: Result.isSuccess(cluster) ? cluster.success.self.port : null,
        clockStepMillisMax: parsed.values.electionMillisMin
      }
      const errors = [
        ...parsed.errors,
        ...Result.isFailure(cluster) ? cluster.failure : [],
        ...checkConstraints(parsed, derived),
        ...checkTls(parsed),
        ...checkExposure(parsed)
      ]
      if (Result.isFailure(cluster) || errors.length > 0) {
        // A missing setting may be present under a misspelled name.
        return yield* new SettingsError({ errors: [...joinedLines(sources), ...errors, ...unknownNames(sources)] })
      }
      // There are no errors, so every setting has a valid value.
      const values = parsed.values as Values
      return {
        config: complete(values, cluster.success),
        logging: { level: values.logLevel, format: values.logFormat },
        warnings: warningsOf(sources, parsed, cluster.success, yield* listenAddressOf(values.host, resolve))
      }
    })

  /** A layer that loads the configuration from the sources. */
  static readonly layer = (
    sources: ReadonlyArray<ConfigSource>,
    { joins = false, listenHost = identity, resolve }: LayerOptions = {}
  ): Layer.Layer<NodeConfig | ProcessConfig, SettingsError> =>
    Layer.effectContext(
      Effect.map(
        NodeConfig.load(sources, joins, resolve),
        ({ config, ...forProcess }) =>
          Context.make(NodeConfig, { ...config, host: listenHost(config.host) }).pipe(
            Context.add(ProcessConfig, forProcess)
          )
      )
    )
}

/** Whether a node with an empty or corrupt data directory asks the members of its cluster to admit it. */
export const mayJoin = ({ bootstrap, joins }: Pick<NodeConfig["Service"], "bootstrap" | "joins">): boolean =>
  joins || bootstrap === "manual"

/**
 * Whether a node rejects clients and peers without credentials even while authentication is disabled. A cluster key
 * alone does not protect a node, because that state is part of the data, which may come from a backup.
 */
export const rejectsGuests = ({ host, insecure }: Pick<NodeConfig["Service"], "host" | "insecure">): boolean =>
  !isLoopback(host) && insecure !== true

const complete = (values: Values, { joins, nodeId, peers, self }: Cluster): NodeConfig["Service"] => ({
  nodeId,
  host: values.host,
  httpPort: values.httpPort,
  raftPort: values.raftPort ?? self.port,
  rpcPort: values.rpcPort,
  redisPort: values.redisPort,
  etcdPort: values.etcdPort,
  ownOrigins: values.ownOrigins ?? [],
  metricsPrefixes: values.metricsPrefixes ?? [],
  streamingApi: values.streamingApi,
  runtimeTuning: values.runtimeTuning,
  connectionsMax: values.connectionsMax ?? undefined,
  keepAliveMillis: values.keepAliveMillis,
  shutdownDrainMillis: values.shutdownDrainMillis,
  dataDir: values.dataDir ?? `.holdfast/${nodeId}`,
  clusterKeyFile: values.clusterKeyFile,
  insecure: values.insecure,
  tls: tlsOf(values),
  identity: values.oidcIssuers === null ? null : identityOf(values.oidcIssuers, values),
  peers,
  joins,
  bootstrap: values.bootstrap,
  timings: timingsOf(values),
  leaderPlacement: values.leaderPlacement,
  compareIntervalMillis: values.compareIntervalMillis,
  scrubIntervalMillis: values.scrubIntervalMillis,
  snapshots: {
    entries: values.snapshotEntries,
    bytesMin: values.snapshotBytesMin,
    retainedEntries: values.snapshotRetainedEntries
  },
  eventsKept: values.eventsKept,
  historyKept: values.historyKept,
  limits: limitsOf(values)
})

const timingsOf = (values: Values): Timings => ({
  ...Struct.pick(values, Struct.keys(timings)),
  clockStepMillisMax: values.clockStepMillisMax ?? values.electionMillisMin
})

const limitsOf = (values: Values): Limits => Struct.pick(values, Struct.keys(defaultLimits))
