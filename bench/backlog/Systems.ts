/**
 * Three nodes of Holdfast or etcd with default settings, on one core.
 */
import { Effect, type Scope } from "effect"
import * as Cluster from "../../test/support/Cluster.ts"
import { type NoAnswer, type Reply, request } from "../../test/support/Http.ts"
import { startEtcdCluster } from "../../test/support/servers/EtcdServer.ts"
import * as SlowDisk from "../../test/support/SlowDisk.ts"
import * as Secured from "../peers/holdfast/Secured.ts"
import { nodesCore } from "../standing/Systems.ts"

export type Port = "http" | "rpc" | "redis" | "etcd"

/** `secure` uses TLS and an access key. With `slow-disk`, a scenario can delay the syncs. */
export type Setup = "default" | "secure" | "slow-disk"

export interface Member {
  readonly pid: number
  readonly term: Effect.Effect<number, NoAnswer>
  readonly liveness: Effect.Effect<Reply, NoAnswer>
}

export interface System {
  readonly members: ReadonlyArray<Member>
  /** The position of the leader. */
  readonly leader: Effect.Effect<number>
  readonly addresses: (port: Port) => ReadonlyArray<string>
  readonly key?: string | undefined
  /** The disk of all nodes, if it can be slowed down. */
  readonly disk?: SlowDisk.SlowDisk | undefined
  /** The number of a lock's holders and waiters. */
  readonly contenders: (name: string) => Effect.Effect<number, NoAnswer>
}

const site = { ...Cluster.loopback, within: nodesCore }

const addressOf = ({ host, port }: Cluster.PortAddress) => `${host}:${port}`

export const holdfast = Effect.fnUntraced(
  function*(launcher: string, setup: Setup): Effect.fn.Return<System, never, Scope.Scope> {
    const isSecure = setup === "secure"
    const disk = setup === "slow-disk" ? yield* SlowDisk.make({ syncsOnly: true }) : undefined
    const within = [...site.within, ...disk?.within ?? []]
    const ports = yield* Cluster.withCompatPorts(Array.from({ length: 3 }, () => ({ ...site, within, launcher })))
    const secured = isSecure ? yield* Secured.start(ports.sites) : null
    const nodes = secured?.nodes ?? (yield* Cluster.make(ports.sites))
    yield* Effect.forEach(nodes, ({ ready }) => ready)
    const addresses = {
      http: nodes.map(({ httpPort }) => `${isSecure ? "https" : "http"}://${site.host}:${httpPort}`),
      rpc: Cluster.addressesOf(nodes),
      redis: ports.redis.map(addressOf),
      etcd: ports.etcd.map(addressOf)
    }
    const get = (at: number, path: string) => request("GET", addresses.http[at] + path, undefined, secured?.clusterKey)
    return {
      members: nodes.map((node, at) => ({
        pid: node.process().pid,
        term: Effect.map(node.status, ({ term }) => term),
        liveness: get(at, "/healthz")
      })),
      leader: Effect.map(Cluster.settled(nodes), ({ leader }) => nodes.indexOf(leader)),
      addresses: (port) => addresses[port],
      key: secured?.key,
      disk,
      contenders: (name) =>
        Effect.map(
          get(0, `/v1/lock?name=${name}`),
          ({ body: { holders, queueLength } }) => Array.isArray(holders) ? holders.length + Number(queueLength) : 0
        )
    }
  }
)

export const etcd = Effect.map(startEtcdCluster([site, site, site]), ({ addresses, leader, members }): System => ({
  members: members.map(({ pid, term, url }) => ({ pid: pid(), term, liveness: request("GET", `${url}/version`) })),
  leader,
  addresses: () => addresses,
  contenders: (name) =>
    Effect.map(
      request("POST", `${members[0]!.url}/v3/kv/range`, { key: btoa(`${name}/`), range_end: btoa(`${name}0`) }),
      ({ body }) => Number(body["count"] ?? 0)
    )
}))
