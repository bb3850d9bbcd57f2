/**
 * A benchmark cluster of real processes, started by the regular launcher with default settings, in a temporary
 * directory and on free ports. Its processes and files are removed when the scope closes.
 */
import { Array, Effect } from "effect"
import { join } from "node:path"
import { freePorts } from "../../test/support/FreePorts.ts"
import { settled, tempDir } from "../../test/support/TestCluster.ts"
import * as TestNode from "../../test/support/TestNode.ts"
import { until } from "../../test/support/Until.ts"

/** Where a node runs: on the loopback interface, or in its own network namespace. */
export interface Site {
  readonly host: string
  /** The address at which peers and clients reach the node, if different from `host`. */
  readonly advertisedHost?: string
  /** The command prefix that starts a process in the node's network namespace. */
  readonly within: ReadonlyArray<string>
  /** Flags for this node only. */
  readonly flags?: ReadonlyArray<string>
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

/** Starts a benchmark cluster. `flags` are passed to every node. */
export const make = Effect.fnUntraced(function*(sites: ReadonlyArray<Site>, flags: ReadonlyArray<string> = []) {
  const directory = yield* tempDir
  const ports = yield* freePorts(3 * sites.length)
  const places = Array.map(sites, ({ flags: own = [], host, within }, position) => ({
    nodeId: `node${position + 1}`,
    host,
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
  const nodes = yield* Effect.forEach(places, (place) => TestNode.make({ ...place, peers }))
  yield* Effect.forEach(nodes, ({ start }) => start, { concurrency: "unbounded", discard: true })
  return nodes
})

export const addressesOf = (nodes: ReadonlyArray<TestNode.TestNode>): ReadonlyArray<string> =>
  nodes.map(({ host = "127.0.0.1", rpcPort }) => `${host}:${rpcPort}`)

export const pidsOf = (nodes: ReadonlyArray<TestNode.TestNode>): ReadonlyArray<number> =>
  nodes.map((node) => node.process().pid)

/** Waits until all nodes agree on a leader and have applied all entries that the leader had committed. */
export const caughtUp = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode.TestNode>) {
  const roles = yield* settled(nodes)
  const { commitIndex } = yield* roles.leader.status
  const applied = Effect.map(
    Effect.forEach(nodes, ({ status }) => status),
    (statuses) => statuses.every(({ lastApplied }) => lastApplied >= commitIndex) ? true : null
  )
  yield* Effect.orDie(until("all nodes have caught up", applied, 60_000))
  return roles
})
