/**
 * A cluster of real processes, in a temporary directory and on free ports. Its processes and files are removed when
 * the scope closes, and a failure keeps the logs of its nodes.
 */
import { Array, Effect } from "effect"
import { join } from "node:path"
import { freePorts } from "./FreePorts.ts"
import type { Release } from "./Release.ts"
import * as HAProxy from "./servers/HAProxy.ts"
import * as Nginx from "./servers/Nginx.ts"
import { tempDir } from "./TempDir.ts"
import { make as makeNode, type TestNode } from "./TestNode.ts"
import { until } from "./Until.ts"

/** Where a node runs: on the loopback interface, or in its own network namespace. */
export interface Site {
  readonly host: string
  /** The address at which peers and clients reach the node, if different from `host`. */
  readonly advertisedHost?: string
  /** The command prefix that starts a process in the node's network namespace. */
  readonly within: ReadonlyArray<string>
  /** Flags for this node only. */
  readonly flags?: ReadonlyArray<string>
  readonly release?: Release
  /** The `bin/holdfast.js` to run instead of that of the release. */
  readonly launcher?: string
}

export const loopback: Site = { host: "127.0.0.1", within: [] }

/** The address of a node's Redis or etcd compatibility port. */
export interface PortAddress {
  readonly host: string
  readonly port: number
}

/** Enables the Redis and etcd ports on these sites, and returns their addresses. */
export const withCompatPorts = Effect.fnUntraced(function*(sites: ReadonlyArray<Site>) {
  const ports = yield* freePorts(2 * sites.length)
  const addressesFrom = (first: number) =>
    sites.map(({ host }, at): PortAddress => ({ host, port: ports[first + at]! }))
  const [redis, etcd] = [addressesFrom(0), addressesFrom(sites.length)]
  const flagsAt = (at: number) => [`--redis-port=${redis[at]!.port}`, `--etcd-port=${etcd[at]!.port}`]
  return { sites: sites.map((site, at): Site => ({ ...site, flags: flagsAt(at) })), redis, etcd }
})

/** One node at each site, not started yet. `flags` are passed to every node. */
export const nodesAt = Effect.fnUntraced(function*(sites: ReadonlyArray<Site>, flags: ReadonlyArray<string> = []) {
  if (!Array.isReadonlyArrayNonEmpty(sites)) return yield* Effect.die(new Error("a cluster needs at least one node"))
  const directory = yield* tempDir
  const ports = yield* freePorts(3 * sites.length)
  const places = Array.map(sites, ({ flags: own = [], host, launcher, release = "current", within }, position) => ({
    nodeId: `node${position + 1}`,
    host,
    launcher,
    release,
    within,
    httpPort: ports[3 * position] ?? 0,
    raftPort: ports[3 * position + 1] ?? 0,
    rpcPort: ports[3 * position + 2] ?? 0,
    dataDir: join(directory, `node${position + 1}`),
    flags: [...flags, ...own]
  }))
  const peers = places
    .map(({ host, nodeId, raftPort }, at) => `${nodeId}@${sites[at]?.advertisedHost ?? host}:${raftPort}`)
    .join(",")
  return yield* Effect.forEach(places, (place) => makeNode({ ...place, peers }))
})

/** Starts one node at each site, without waiting for a leader. */
export const make = (sites: ReadonlyArray<Site>, flags?: ReadonlyArray<string>) =>
  Effect.tap(nodesAt(sites, flags), Effect.forEach(({ start }) => start, { concurrency: "unbounded" }))

const fronts = { haproxy: HAProxy.start, nginx: Nginx.start }

export interface Options {
  /** The release of each node. The default is three nodes of the current release. */
  readonly releases?: ReadonlyArray<Release>
  readonly flags?: ReadonlyArray<string>
  /** A load balancer in front of the HTTP ports. */
  readonly front?: keyof typeof fronts
}

/** Starts a cluster on loopback with the Redis and etcd ports, and waits until every node is ready. */
export const start = Effect.fnUntraced(function*(options: Options = {}) {
  const { flags, front, releases = ["current", "current", "current"] } = options
  const { etcd, redis, sites } = yield* withCompatPorts(releases.map((release) => ({ ...loopback, release })))
  const nodes = yield* make(sites, flags)
  yield* Effect.forEach(nodes, ({ ready }) => ready)
  const upstreams = nodes.map(({ httpPort }) => `${loopback.host}:${httpPort}`)
  const addresses = front === undefined ? upstreams : [yield* fronts[front]({ upstreams })]
  return {
    nodes,
    /** The URLs for HTTP clients: that of the front, or one for each node. */
    urls: addresses.map((address) => `http://${address}`),
    redisPorts: redis.map(({ port }) => port),
    etcdAddresses: etcd.map(({ host, port }) => `${host}:${port}`)
  }
})

/** The roles in a stable cluster. */
export interface Roles {
  readonly leader: TestNode
  readonly followers: ReadonlyArray<TestNode>
  readonly term: number
}

/** Waits until these nodes agree on one leader among them. */
export const settled = (nodes: ReadonlyArray<TestNode>): Effect.Effect<Roles> =>
  Effect.orDie(until("one leader, and all agree", rolesOf(nodes)))

const rolesOf = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>) {
  const seen = yield* Effect.forEach(nodes, (node) => Effect.map(node.status, (status) => ({ node, status })), {
    concurrency: "unbounded"
  })
  const leaders = seen.filter(({ status }) => status.state === "LEADER")
  const followers = seen.filter(({ status }) => status.state === "FOLLOWER")
  const [leader] = leaders
  if (leader === undefined || leaders.length > 1 || followers.length !== seen.length - 1) return null
  const { leaderId, term } = leader.status
  return seen.every(({ status }) => status.leaderId === leaderId && status.term === term)
    ? { leader: leader.node, followers: followers.map(({ node }) => node), term }
    : null
})

export const addressesOf = (nodes: ReadonlyArray<TestNode>): ReadonlyArray<string> =>
  nodes.map(({ host = "127.0.0.1", rpcPort }) => `${host}:${rpcPort}`)

export const pidsOf = (nodes: ReadonlyArray<TestNode>): ReadonlyArray<number> => nodes.map((node) => node.process().pid)

/** Waits until all nodes agree on a leader and have applied all entries that the leader had committed. */
export const caughtUp = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>) {
  const roles = yield* settled(nodes)
  const { commitIndex } = yield* roles.leader.status
  const applied = Effect.map(
    Effect.forEach(nodes, ({ status }) => status),
    (statuses) => statuses.every(({ lastApplied }) => lastApplied >= commitIndex) ? true : null
  )
  yield* Effect.orDie(until("all nodes have caught up", applied, 60_000))
  return roles
})
