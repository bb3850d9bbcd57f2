/**
 * Every setting of a node, in the order of the help text and `docs/settings.md`. Adding a setting here gives it a flag,
 * an environment variable, a file key, validation and a row in the documentation.
 */
import { Schema } from "effect"
import { defaultLimits as limit } from "../../lock/Limits.ts"
import { NodeId } from "../../raft/Membership.ts"
import { choice, count, list, millis, port, type Setting, text } from "./Setting.ts"

const HostName = Schema.String.check(Schema.isPattern(/^[A-Za-z0-9:._%-]+$/))

/** As browsers send it: lowercase, and without the scheme's default port. */
const Origin = Schema.String.check(
  Schema.makeFilter((text: string) => /^https?:/.test(text) && URL.canParse(text) && new URL(text).origin === text)
)

const node = {
  nodeId: text(
    "nodeId",
    NodeId,
    "1 to 64 letters, digits, dots, dashes or underscores, the first a letter or digit",
    null,
    "The name of this node, unique in its cluster"
  ),
  host: text("host", HostName, "a host name or an IP address", "127.0.0.1", "The address at which all ports listen"),
  httpPort: port("httpPort", 8081, "The port for HTTP: the API, the dashboard and metrics"),
  raftPort: port("raftPort", null, "The port for the other nodes; by default the one that peers names for this node"),
  rpcPort: port("rpcPort", 7081, "The port for the client library and the command line"),
  redisPort: port(
    "redisPort",
    null,
    "The port for programs that take their locks with a client of Redis; by default none"
  ),
  etcdPort: port(
    "etcdPort",
    null,
    "The port for programs that take their locks with a client of etcd; by default none"
  ),
  dataDir: text(
    "dataDir",
    Schema.NonEmptyString,
    "a directory",
    null,
    "The directory of the log and the snapshots; by default .holdfast/ and the node's name"
  ),
  peers: list(
    "peers",
    "node@host:port for each node, with commas between them",
    "All nodes of the cluster with their Raft addresses, this node included"
  ),
  clusterKeyFile: text(
    "clusterKeyFile",
    Schema.NonEmptyString,
    "a file that `holdfast cluster-key new` has made",
    null,
    "The key of the cluster, the same on all nodes: they speak encrypted with each other; by default none"
  )
}

const encryption = {
  tlsCertFile: text(
    "tlsCertFile",
    Schema.NonEmptyString,
    "a file with a certificate and its chain, in PEM",
    null,
    "A certificate of your own, for HTTP: browsers and other programs trust it as they do that of a web site; by " +
      "default none"
  ),
  tlsKeyFile: text(
    "tlsKeyFile",
    Schema.NonEmptyString,
    "a file with a private key, in PEM",
    null,
    "The private key of tlsCertFile; by default none"
  ),
  tlsMinVersion: choice(
    "tlsMinVersion",
    ["1.3", "1.2"],
    "1.3",
    "The oldest version of TLS for clients of HTTP to whom the node shows tlsCertFile: some load balancers and older " +
      "systems speak 1.2 only"
  ),
  tlsCaFile: text(
    "tlsCaFile",
    Schema.NonEmptyString,
    "a file with the certificates of an authority, in PEM",
    null,
    "A PKI of your own in place of the cluster key: it judges the certificates of the other nodes; by default none"
  ),
  peerNames: list(
    "peerNames",
    "DNS names and URIs with commas between them; *. at the beginning of a name stands for one label",
    "With tlsCaFile: a node needs one of these names in its certificate; by default none"
  ),
  operatorNames: list(
    "operatorNames",
    "as for peerNames",
    "With tlsCaFile: the same for operators; by default none"
  ),
  plainHttp: choice(
    "plainHttp",
    ["loopback", "proxied", "strict"],
    "loopback",
    "Who may send access keys over plain HTTP: programs on this machine (loopback); everybody, because a proxy " +
      "terminates TLS (proxied); or as loopback, but a local proxy must report that it used TLS (strict)"
  )
}

const http = {
  ownOrigins: list(
    "ownOrigins",
    "origins as browsers send them, such as https://locks.example.com",
    "Names under which people open the dashboard and change things there; addresses and localhost always may; " +
      "by default none",
    Origin
  ),
  keepAliveMillis: millis(
    "keepAliveMillis",
    620_000,
    "How long an HTTP connection may be idle; if the load balancer in front waits longer, it answers 502 at times"
  )
}

export const timings = {
  heartbeatMillis: millis("heartbeatMillis", 60, "The time between two heartbeats of a leader"),
  electionMillisMin: millis(
    "electionMillisMin",
    300,
    "The shortest time without a heartbeat after which a follower starts an election"
  ),
  electionMillisMax: millis(
    "electionMillisMax",
    600,
    "The longest such time; each follower draws its own between the two"
  ),
  lostLeaderMillisMin: millis(
    "lostLeaderMillisMin",
    5,
    "The shortest time until an election when the connection to the leader has closed",
    0
  ),
  lostLeaderMillisMax: millis("lostLeaderMillisMax", 40, "The longest such time"),
  clockStepMillisMax: millis(
    "clockStepMillisMax",
    null,
    "The most that the cluster's clock moves at once; a longer pause of the leader lengthens leases; " +
      "by default electionMillisMin"
  ),
  clockTickMillis: millis(
    "clockTickMillis",
    250,
    "The longest time that the cluster's clock stands still while there are sessions"
  ),
  leaderWaitMillis: millis("leaderWaitMillis", 2_000, "How long a request waits while there is no leader", 0)
}

const retention = {
  snapshotEntries: count(
    "snapshotEntries",
    1_000_000_000,
    "entries",
    100_000,
    "A snapshot is taken when the log has grown by so many entries"
  ),
  snapshotBytesMin: count(
    "snapshotBytesMin",
    1_073_741_824,
    "bytes",
    67_108_864,
    "A snapshot is taken when the log has grown by so many bytes, or by the size of the latest snapshot if that is more"
  ),
  snapshotRetainedEntries: count(
    "snapshotRetainedEntries",
    1_000_000_000,
    "entries",
    10_000,
    "Entries that stay in the log after a snapshot, for followers that are behind"
  ),
  eventsKept: count(
    "eventsKept",
    1_000_000,
    "events",
    10_000,
    "Events that this node keeps for watchers that connect again"
  ),
  historyKept: count(
    "historyKept",
    100_000,
    "grants",
    10_000,
    "Ended grants that the cluster remembers; the leader's setting counts"
  )
}

const limits = {
  nameBytesMax: count("nameBytesMax", 4_096, "bytes", limit.nameBytesMax, "The longest name of a lock"),
  labelBytesMax: count("labelBytesMax", 4_096, "bytes", limit.labelBytesMax, "The longest label of a session"),
  ownerBytesMax: count("ownerBytesMax", 4_096, "bytes", limit.ownerBytesMax, "The longest name of an owner"),
  valueBytesMax: count("valueBytesMax", 65_536, "bytes", limit.valueBytesMax, "The longest value on a lock"),
  bodyBytesMax: count("bodyBytesMax", 1_048_576, "bytes", limit.bodyBytesMax, "The longest body of an HTTP request"),
  permitsMax: count("permitsMax", 1_000_000, "permits", limit.permitsMax, "The most permits of a lock"),
  ttlMillisMin: millis("ttlMillisMin", limit.ttlMillisMin, "The shortest TTL of a session"),
  ttlMillisMax: millis("ttlMillisMax", limit.ttlMillisMax, "The longest TTL of a session"),
  waitMillisMax: millis("waitMillisMax", limit.waitMillisMax, "The longest time that one acquire waits"),
  lockDelayMillisMax: millis("lockDelayMillisMax", limit.lockDelayMillisMax, "The longest lock-delay"),
  maxHoldMillisMin: millis("maxHoldMillisMin", limit.maxHoldMillisMin, "The shortest maxHoldMs of an acquire"),
  maxHoldMillisMax: millis("maxHoldMillisMax", limit.maxHoldMillisMax, "The longest maxHoldMs of an acquire"),
  pageLengthDefault: count(
    "pageLengthDefault",
    10_000,
    "rows",
    limit.pageLengthDefault,
    "Rows of a list on one page, if the request does not say how many"
  ),
  pageLengthMax: count("pageLengthMax", 10_000, "rows", limit.pageLengthMax, "The most rows that a request can ask for")
}

const logs = {
  logLevel: choice(
    "logLevel",
    ["trace", "debug", "info", "warn", "error", "none"],
    "info",
    "The least severe level that is logged"
  ),
  logFormat: choice(
    "logFormat",
    ["auto", "pretty", "json"],
    "auto",
    "Lines for people (pretty) or for programs (json); auto is pretty on a terminal"
  )
}

export const settings = { ...node, ...encryption, ...http, ...timings, ...retention, ...limits, ...logs } satisfies {
  readonly [Key in string]: Setting<unknown>
}

/** The sections of `docs/settings.md`. */
export const sections: Readonly<Record<string, Readonly<Record<string, Setting<unknown>>>>> = {
  "The node and its cluster": node,
  "Encryption": encryption,
  "HTTP": http,
  "Times": timings,
  "What is kept": retention,
  "Limits of requests": limits,
  "Logs": logs
}

type Settings = typeof settings

/** A valid value for each setting; null if it is unset and has no fixed default. */
export type Values = {
  readonly [Key in keyof Settings]: Settings[Key] extends Setting<infer A, infer F> ? A | Extract<F, null> : never
}

export const keys: ReadonlyArray<string> = Object.keys(settings)
