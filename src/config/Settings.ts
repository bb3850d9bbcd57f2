/**
 * Every setting of a node, in the order of the help text and `docs/reference/settings.md`. Adding a setting here gives
 * it a flag, an environment variable, a file key, validation and a row in the documentation.
 */
import { Schema } from "effect"
import { defaultLimits as limit } from "../lock/Limits.ts"
import { NodeId } from "../raft/Membership.ts"
import { asymmetricAlgorithms, isHttpsUrl, isIssuer } from "./IdentitySettings.ts"
import { choice, count, list, millis, port, type Setting, text, toggle } from "./SettingDefinition.ts"

const HostName = Schema.String.check(Schema.isPattern(/^[A-Za-z0-9:._%-]+$/))

/** An HTTP origin in the form that browsers send: lowercase, and without the scheme's default port. */
const Origin = Schema.String.check(
  Schema.makeFilter((text: string) => /^https?:/.test(text) && URL.canParse(text) && new URL(text).origin === text)
)

const node = {
  nodeId: text(
    "nodeId",
    NodeId,
    "1 to 64 letters, digits, dots, dashes or underscores, starting with a letter or digit",
    null,
    "The name of this node, unique in its cluster"
  ),
  host: text("host", HostName, "a host name or an IP address", "127.0.0.1", "The address that all ports bind to"),
  httpPort: port("httpPort", 8081, "The port for HTTP: the API, the dashboard and metrics"),
  raftPort: port("raftPort", null, "The port for peer traffic; by default this node's port in peers"),
  rpcPort: port("rpcPort", 7081, "The port for the client library and the command line"),
  redisPort: port(
    "redisPort",
    null,
    "The port for Redis lock clients; by default off"
  ),
  etcdPort: port(
    "etcdPort",
    null,
    "The port for etcd lock clients; by default off"
  ),
  dataDir: text(
    "dataDir",
    Schema.NonEmptyString,
    "a directory",
    null,
    "The directory for the log and snapshots; by default .holdfast/ followed by the node's name"
  ),
  peers: list(
    "peers",
    "a comma-separated list of node@host:port",
    "The Raft addresses of all nodes in the cluster, including this one"
  ),
  bootstrap: choice(
    "bootstrap",
    ["manual", "auto"],
    "manual",
    "Whether nodes with empty data directories wait for `holdfast init` (manual) or form a new cluster (auto); " +
      "use auto only for disposable clusters"
  ),
  clusterKeyFile: text(
    "clusterKeyFile",
    Schema.NonEmptyString,
    "a file created by `holdfast cluster-key new`",
    null,
    "The cluster key, shared by all nodes, which authenticates and encrypts peer traffic; by default none"
  ),
  insecure: toggle(
    "insecure",
    "Whether a node that listens beyond loopback serves anyone who reaches it while authentication is disabled"
  ),
  runtimeTuning: choice(
    "runtimeTuning",
    ["enabled", "disabled"],
    "enabled",
    "Whether the node changes V8's heap flags while it runs, which saves CPU time and memory, but which Node does " +
      "not officially support"
  )
}

const encryption = {
  tlsCertFile: text(
    "tlsCertFile",
    Schema.NonEmptyString,
    "a PEM file with a certificate and its chain",
    null,
    "Your own TLS certificate for HTTP, which browsers and other clients verify like a website's; by " +
      "default none"
  ),
  tlsKeyFile: text(
    "tlsKeyFile",
    Schema.NonEmptyString,
    "a PEM file with a private key",
    null,
    "The private key for tlsCertFile; by default none"
  ),
  tlsMinVersion: choice(
    "tlsMinVersion",
    ["1.3", "1.2"],
    "1.3",
    "The minimum TLS version for HTTP clients that are served tlsCertFile; some load balancers and " +
      "older systems support only 1.2"
  ),
  tlsCaFile: text(
    "tlsCaFile",
    Schema.NonEmptyString,
    "a PEM file with CA certificates",
    null,
    "Your own CA, which authenticates peers instead of a cluster key; by default none"
  ),
  peerNames: list(
    "peerNames",
    "a comma-separated list of DNS names and URIs; a leading *. matches one label",
    "With tlsCaFile, a peer's certificate must contain one of these names; by default none"
  ),
  operatorNames: list(
    "operatorNames",
    "as for peerNames",
    "With tlsCaFile, an operator's certificate must contain one of these names; by default none"
  ),
  plainHttp: choice(
    "plainHttp",
    ["loopback", "proxied", "strict"],
    "loopback",
    "Who may send access keys over plain HTTP: programs on this machine (loopback); anyone, because " +
      "a proxy terminates TLS (proxied); or as loopback, but a local proxy must report that it used " +
      "TLS (strict)"
  )
}

const identity = {
  oidcIssuers: list(
    "oidcIssuers",
    "a comma-separated list of kubernetes, https:// URLs and ISSUER_URL=JWKS_URL pairs",
    "The issuers whose identity tokens this node accepts, and whose keys it downloads; by default none",
    Schema.String.check(Schema.makeFilter(isIssuer))
  ),
  oidcAudiences: list(
    "oidcAudiences",
    "a comma-separated list of audiences",
    "An identity token must be issued for one of these audiences; by default holdfast"
  ),
  oidcAlgorithms: list(
    "oidcAlgorithms",
    `a comma-separated list of ${asymmetricAlgorithms.join(", ")}`,
    "The signature algorithms allowed for identity tokens; by default RS256 and ES256",
    Schema.String.check(Schema.makeFilter((name: string) => asymmetricAlgorithms.includes(name.trim())))
  ),
  oidcCaFile: text(
    "oidcCaFile",
    Schema.NonEmptyString,
    "a PEM file with CA certificates",
    null,
    "The CAs for https:// issuers, added to the default if there are several issuers; by default Node's trust store"
  ),
  oidcKeysAgeMillisMax: millis(
    "oidcKeysAgeMillisMax",
    3_600_000,
    "How long an issuer's keys stay usable after their last successful download",
    60_000
  ),
  kubernetesApiUrl: text(
    "kubernetesApiUrl",
    Schema.String.check(Schema.makeFilter(isHttpsUrl)),
    "an https:// URL",
    "https://kubernetes.default.svc",
    "The API server that provides the keys of the issuer kubernetes; unused without that issuer"
  ),
  kubernetesCredentialsDir: text(
    "kubernetesCredentialsDir",
    Schema.NonEmptyString,
    "a directory with the files token and ca.crt",
    null,
    "This node's own credentials for kubernetesApiUrl; by default the service-account directory of its pod"
  )
}

const http = {
  ownOrigins: list(
    "ownOrigins",
    "origins as browsers send them, such as https://locks.example.com",
    "Origins from which the dashboard may make changes, and whose host names may be used for reads without " +
      "authentication; IP addresses and localhost are always allowed; by default none",
    Origin
  ),
  metricsPrefixes: list(
    "metricsPrefixes",
    "a comma-separated list of lock name prefixes such as billing/, without a trailing *",
    "Prefixes by which the lock metrics are grouped; by default none",
    Schema.NonEmptyString.check(Schema.isPattern(/[^*]$/))
  ),
  streamingApi: choice(
    "streamingApi",
    ["enabled", "disabled"],
    "enabled",
    "Whether the node serves /v1/stream; without it, clients use plain HTTP, to which a gateway's rules apply"
  ),
  connectionsMax: count(
    "connectionsMax",
    1_000_000,
    "a number of connections",
    null,
    "The connection limit of each client port; by default what the memory and the limit on open files allow, and " +
      "at least 10000"
  ),
  keepAliveMillis: millis(
    "keepAliveMillis",
    620_000,
    "The idle timeout for HTTP connections; a load balancer with a longer timeout occasionally returns 502"
  ),
  shutdownDrainMillis: millis(
    "shutdownDrainMillis",
    5_000,
    "How long a stopping node with more than 200 stream and RPC connections waits for its clients to leave",
    0
  )
}

export const timings = {
  heartbeatMillis: millis("heartbeatMillis", 60, "The interval between a leader's heartbeats"),
  electionMillisMin: millis(
    "electionMillisMin",
    300,
    "The minimum election timeout: how long a follower waits for a heartbeat before it starts an election"
  ),
  electionMillisMax: millis(
    "electionMillisMax",
    600,
    "The maximum election timeout; each follower picks a random timeout in this range, " +
      "which overload extends by this value"
  ),
  lostLeaderMillisMin: millis(
    "lostLeaderMillisMin",
    5,
    "The minimum delay before an election after the connection to the leader closes",
    0
  ),
  lostLeaderMillisMax: millis(
    "lostLeaderMillisMax",
    40,
    "The maximum delay before an election after the connection to the leader closes"
  ),
  clockStepMillisMax: millis(
    "clockStepMillisMax",
    null,
    "The largest step of the cluster's clock; a longer leader pause extends leases; by default " +
      "electionMillisMin"
  ),
  clockTickMillis: millis(
    "clockTickMillis",
    250,
    "The longest interval between updates of the cluster's clock while sessions exist"
  ),
  leaderWaitMillis: millis("leaderWaitMillis", 2_000, "How long a request waits while there is no leader", 0)
}

const placement = {
  leaderPlacement: choice(
    "leaderPlacement",
    ["auto", "off"],
    "auto",
    "Whether this node, as a slow or distant leader, transfers leadership to a voter that commits faster"
  )
}

const integrity = {
  scrubIntervalMillis: millis(
    "scrubIntervalMillis",
    3_600_000,
    "The pause between verifications of the log and the snapshot on the disk; 0 turns them off",
    0
  ),
  compareIntervalMillis: millis(
    "compareIntervalMillis",
    300_000,
    "The pause between comparisons of the nodes' states; the leader's value applies, and a node with 0 takes no part",
    0
  )
}

const retention = {
  snapshotEntries: count(
    "snapshotEntries",
    1_000_000_000,
    "entries",
    100_000,
    "Take a snapshot when the log has grown by this many entries"
  ),
  snapshotBytesMin: count(
    "snapshotBytesMin",
    1_073_741_824,
    "bytes",
    67_108_864,
    "Take a snapshot when the log has grown by this many bytes, or by the size of the latest " +
      "snapshot if that is larger"
  ),
  snapshotRetainedEntries: count(
    "snapshotRetainedEntries",
    1_000_000_000,
    "entries",
    10_000,
    "Entries kept in the log after a snapshot, for lagging followers"
  ),
  eventsKept: count(
    "eventsKept",
    1_000_000,
    "events",
    10_000,
    "Events that this node retains for reconnecting watchers"
  ),
  historyKept: count(
    "historyKept",
    100_000,
    "grants",
    10_000,
    "Ended grants kept in the cluster's history; the leader's value applies"
  )
}

const limits = {
  nameBytesMax: count("nameBytesMax", 4_096, "bytes", limit.nameBytesMax, "The maximum length of a lock name"),
  labelBytesMax: count("labelBytesMax", 4_096, "bytes", limit.labelBytesMax, "The maximum length of a session label"),
  ownerBytesMax: count("ownerBytesMax", 4_096, "bytes", limit.ownerBytesMax, "The maximum length of an owner name"),
  valueBytesMax: count("valueBytesMax", 65_536, "bytes", limit.valueBytesMax, "The maximum size of a lock's value"),
  bodyBytesMax: count(
    "bodyBytesMax",
    1_048_576,
    "bytes",
    limit.bodyBytesMax,
    "The maximum size of an HTTP request body or an etcd request"
  ),
  permitsMax: count("permitsMax", 1_000_000, "permits", limit.permitsMax, "The maximum permits of a lock"),
  ttlMillisMin: millis("ttlMillisMin", limit.ttlMillisMin, "The minimum session TTL"),
  ttlMillisMax: millis("ttlMillisMax", limit.ttlMillisMax, "The maximum session TTL"),
  waitMillisMax: millis("waitMillisMax", limit.waitMillisMax, "The maximum wait time of one acquire"),
  lockDelayMillisMax: millis("lockDelayMillisMax", limit.lockDelayMillisMax, "The maximum lock-delay"),
  maxHoldMillisMin: millis("maxHoldMillisMin", limit.maxHoldMillisMin, "The minimum maxHoldMs of an acquire"),
  maxHoldMillisMax: millis("maxHoldMillisMax", limit.maxHoldMillisMax, "The maximum maxHoldMs of an acquire"),
  pageLengthDefault: count(
    "pageLengthDefault",
    10_000,
    "rows",
    limit.pageLengthDefault,
    "The default page size of a list"
  ),
  pageLengthMax: count("pageLengthMax", 10_000, "rows", limit.pageLengthMax, "The maximum page size of a list")
}

const logs = {
  logLevel: choice(
    "logLevel",
    ["trace", "debug", "info", "warn", "error", "none"],
    "info",
    "The minimum log level"
  ),
  logFormat: choice(
    "logFormat",
    ["auto", "pretty", "json"],
    "auto",
    "Human-readable (pretty) or machine-readable (json) logs; auto uses pretty on a terminal"
  )
}

export const settings = {
  ...node,
  ...encryption,
  ...identity,
  ...http,
  ...timings,
  ...placement,
  ...integrity,
  ...retention,
  ...limits,
  ...logs
} satisfies {
  readonly [Key in string]: Setting<unknown>
}

/** The sections of `docs/reference/settings.md`. */
export const sections: Readonly<Record<string, Readonly<Record<string, Setting<unknown>>>>> = {
  "The node and its cluster": node,
  "Encryption": encryption,
  "Workload identity": identity,
  "HTTP": http,
  "Timing": { ...timings, ...placement, ...integrity },
  "Retention": retention,
  "Request limits": limits,
  "Logs": logs
}

type Settings = typeof settings

/** The validated value of each setting. A value is null if the setting is unset and has no fixed default. */
export type Values = {
  readonly [Key in keyof Settings]: Settings[Key] extends Setting<infer A, infer F> ? A | Extract<F, null> : never
}

export const keys: ReadonlyArray<string> = Object.keys(settings)
