/**
 * What a node says of itself to clients that ask for a server, a sentinel or a cluster: it is the master of all keys.
 * So is every node. A client that knows several of them goes on with another one when its own has gone.
 */
import { hash } from "node:crypto"
import { version } from "../../node/Version.ts"
import type { Client } from "./Client.ts"
import { NotOffered, wrongArity } from "./Errors.ts"
import { Messages, ok, Pairs, type Reply } from "./Reply.ts"

/** The release of Redis that has all commands of this port. */
const redisVersion = "7.2.0"

export const hello = ({ id, protocol }: Client): Reply =>
  new Pairs([
    ["server", "redis"],
    ["version", redisVersion],
    ["proto", protocol],
    ["id", id],
    ["mode", "standalone"],
    ["role", "master"],
    ["modules", []]
  ])

export const info = [
  "# Server",
  `redis_version:${redisVersion}`,
  "redis_mode:standalone",
  `holdfast_version:${version}`,
  "# Persistence",
  "loading:0",
  "# Replication",
  "role:master",
  "connected_slaves:0",
  "# Cluster",
  "cluster_enabled:1",
  ""
].join("\r\n")

const slotMax = 16_383

type Place = Pick<Client, "host" | "port">

const idOf = ({ host, port }: Place): string => hash("sha1", `${host}:${port}`, "hex")

export const cluster = (here: Place, part: string): Reply => {
  const { host, port } = here
  switch (part) {
    case "SLOTS":
      return [[0, slotMax, [host, port, idOf(here)]]]
    case "SHARDS":
      return [new Pairs([["slots", [0, slotMax]], ["nodes", [shardNode(here)]]])]
    case "NODES":
      return `${idOf(here)} ${host}:${port}@${port} myself,master - 0 0 1 connected 0-${slotMax}\n`
    case "INFO":
      return [
        "cluster_state:ok",
        `cluster_slots_assigned:${slotMax + 1}`,
        "cluster_known_nodes:1",
        "cluster_size:1",
        ""
      ]
        .join("\r\n")
    case "MYID":
      return idOf(here)
    default:
      throw new NotOffered(`CLUSTER ${part}`)
  }
}

const shardNode = (here: Place): Reply =>
  new Pairs([
    ["id", idOf(here)],
    ["port", here.port],
    ["ip", here.host],
    ["endpoint", here.host],
    ["role", "master"],
    ["replication-offset", 0],
    ["health", "online"]
  ])

/** Most clients name the master that they look for. The others are told this name, which is the usual one. */
const masterName = "mymaster"

export const sentinel = (here: Place, part: string, name = masterName): Reply => {
  switch (part) {
    case "GET-MASTER-ADDR-BY-NAME":
      return [here.host, String(here.port)]
    case "MASTER":
      return masterState(here, name)
    case "MASTERS":
      return [masterState(here, name)]
    case "SENTINELS":
    case "SLAVES":
    case "REPLICAS":
      return []
    case "MYID":
      return idOf(here)
    case "CKQUORUM":
      return ok
    default:
      throw new NotOffered(`SENTINEL ${part}`)
  }
}

const masterState = (here: Place, name: string): Reply =>
  new Pairs([
    ["name", name],
    ["ip", here.host],
    ["port", String(here.port)],
    ["runid", idOf(here)],
    ["flags", "master"],
    ["num-slaves", "0"],
    ["num-other-sentinels", "0"],
    ["quorum", "1"]
  ])

/** As sentinels call what they tell: `+switch-master`, or a pattern such as `[-+]sdown`. */
const isNewsOfSentinel = (channel: string): boolean => /^\[?[-+]|^switch-master$/.test(channel)

/** Each node stays the master, so who listens for another one hears nothing. There are no other news. */
export const subscribe = (command: string, channels: ReadonlyArray<string>): Messages => {
  if (channels.length === 0) throw wrongArity(command)
  if (!channels.every(isNewsOfSentinel)) throw new NotOffered(command)
  return new Messages(channels.map((channel, at) => [command.toLowerCase(), channel, at + 1]))
}
