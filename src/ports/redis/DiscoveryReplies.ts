/**
 * Formats the node discovery replies for standalone, Sentinel and Cluster clients. `Failover.ts` supplies the topology.
 */
import { version } from "../../config/ReleaseVersion.ts"
import type { Address } from "../../transport/Transport.ts"
import type { Client } from "./ClientState.ts"
import { Redirect } from "./Errors.ts"
import type { Layout, Member } from "./Failover.ts"
import { MapReply, nullArray, RedisError, type Reply, Status } from "./Reply.ts"

/** The Redis version that Holdfast reports. Clients use the version to decide which commands to send. */
const redisVersion = "7.2.0"

const slotCount = 16_384

const lines = (...parts: ReadonlyArray<string>): string => `${parts.join("\r\n")}\r\n`

const fields = (record: Readonly<Record<string, Reply>>): Reply => new MapReply(Object.entries(record))

export const hello = ({ id, protocol }: Client, { hasQuorum }: Layout): Reply =>
  fields({
    server: "redis",
    version: redisVersion,
    proto: protocol,
    id,
    mode: "standalone",
    role: hasQuorum ? "master" : "replica",
    modules: []
  })

/**
 * In cluster mode, redis-py before 5.1 connects only if `INFO` has `cluster_enabled:1`. A program can replace or omit
 * the library's name and version, so a client gets that flag unless one of the two rules out such a redis-py.
 */
const mayRequireClusterFlag = (client: Client): boolean => {
  const [major = 0, minor = 0] = client.version.split(".").map(Number)
  return !(major > 5 || (major === 5 && minor >= 1) || otherLibraries.test(client.library))
}

const otherLibraries = /^(go-redis|ioredis|jedis|lettuce|node-redis|p(hp)?redis|redis-r[bs]|rueidis|SE\.Redis)/i

export const info = (client: Client, { hasQuorum, master, self }: Layout): Reply => {
  const { host, port } = master ?? self
  const replica = ["role:slave", `master_host:${host}`, `master_port:${port}`, "master_link_status:down"]
  return lines(
    "# Server",
    `redis_version:${redisVersion}`,
    // With `redis_mode:cluster`, StackExchange.Redis would allow only database 0.
    "redis_mode:standalone",
    "arch_bits:64",
    `holdfast_version:${version}`,
    "# Persistence",
    "loading:0",
    "# Replication",
    ...hasQuorum ? ["role:master"] : replica,
    "connected_slaves:0",
    "# Cluster",
    `cluster_enabled:${Number(mayRequireClusterFlag(client))}`
  )
}

export const role = ({ hasQuorum, master, self }: Layout): Reply =>
  hasQuorum ? ["master", 0, []] : ["slave", (master ?? self).host, (master ?? self).port, "connect", -1]

/** Returns the members to list as replicas. A node without a quorum cannot tell which peers are down, so lists all. */
const replicasOf = ({ hasQuorum, master, peers, self }: Layout): ReadonlyArray<Member> =>
  hasQuorum ? peers.filter(({ isReachable }) => isReachable) : [...peers.filter((peer) => peer !== master), self]

export const clusterSlots = (layout: Layout): Reply =>
  layout.master === null
    ? []
    : [[0, slotCount - 1, ...[layout.master, ...replicasOf(layout)].map(({ host, id, port }) => [host, port, id])]]

export const clusterShards = (layout: Layout): Reply => {
  if (layout.master === null) return []
  const nodes = [layout.master, ...replicasOf(layout)].map(({ host, id, port }, at) =>
    fields({
      id,
      port,
      ip: host,
      endpoint: host,
      role: at === 0 ? "master" : "replica",
      "replication-offset": 0,
      health: "online"
    })
  )
  return [fields({ slots: [0, slotCount - 1], nodes })]
}

export const clusterNodes = (layout: Layout): Reply => {
  const { master, self } = layout
  return [...master === null ? [] : [master], ...replicasOf(layout)].map((member) => {
    const address = `${member.id} ${member.host}:${member.port}@${member.port} ${member === self ? "myself," : ""}`
    return member === master
      ? `${address}master - 0 0 1 connected 0-${slotCount - 1}\n`
      : `${address}slave ${master?.id ?? "-"} 0 0 1 connected\n`
  }).join("")
}

export const clusterInfo = ({ hasQuorum, peers }: Layout): Reply =>
  lines(
    `cluster_state:${hasQuorum ? "ok" : "fail"}`,
    `cluster_slots_assigned:${slotCount}`,
    `cluster_known_nodes:${peers.length + 1}`,
    "cluster_size:1"
  )

export const moved = (key: string, { host, port }: Address): RedisError =>
  new Redirect(`MOVED ${slotOf(key)} ${host}:${port}`)

/** Computes a key's hash slot from the CRC-16 of the key or its hash tag, per the Redis Cluster specification. */
export const slotOf = (key: string): number => {
  let crc = 0
  for (const byte of /^[^{]*\{([^}]+)\}/.exec(key)?.[1] ?? key) {
    crc ^= byte.charCodeAt(0) << 8
    for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff
  }
  return crc % slotCount
}

const instance = ({ host, id, port }: Member, name: string, flags: string) => ({
  name,
  ip: host,
  port: String(port),
  runid: id,
  flags
})

export const sentinelMasterAddress = ({ master }: Layout): Reply =>
  master === null ? nullArray : [master.host, String(master.port)]

export const sentinelMaster = ({ master, peers, self }: Layout, name: string): Reply =>
  fields({
    ...instance(master ?? self, name, master === null ? "s_down,o_down,master" : "master"),
    "config-epoch": "1",
    "num-slaves": String(peers.length),
    "num-other-sentinels": String(peers.length),
    quorum: "1"
  })

export const sentinelReplicas = (layout: Layout): Reply =>
  replicasOf(layout).map((member) =>
    fields({
      ...instance(member, `${member.host}:${member.port}`, member === layout.self ? "s_down,slave" : "slave"),
      "master-link-status": member === layout.self ? "err" : "ok"
    })
  )

/** The reply to `SENTINEL SENTINELS`. It includes unreachable peers, because clients replace their own list with it. */
export const sentinelSentinels = ({ peers }: Layout): Reply =>
  peers.map((peer) => fields(instance(peer, peer.id, "sentinel")))

export const sentinelCheckQuorum = ({ hasQuorum }: Layout): Reply =>
  hasQuorum ? new Status("OK") : new RedisError("NOQUORUM This node cannot reach a quorum of its cluster.")
