/** Real etcd servers, which stop when their scope closes. */
import { Effect } from "effect"
import { join } from "node:path"
import { loopback, type Site } from "../Cluster.ts"
import { freePorts } from "../FreePorts.ts"
import { keepOnFailure } from "../Logs.ts"
import { type Command, start } from "../Process.ts"
import { tempDir } from "../TempDir.ts"
import { until } from "../Until.ts"

interface Options {
  /** The program, with any additional flags. */
  readonly command?: Command
  /** Makes these ports reachable at the advertised hosts. */
  readonly expose?: (ports: ReadonlyArray<number>) => Effect.Effect<void>
}

/** The position of the leader among the members with these client URLs, or null during an election. */
const leaderOf = (urls: ReadonlyArray<string>) =>
  Effect.promise(async () => {
    const metricsOf = (url: string) => fetch(`${url}/metrics`).then((response) => response.text())
    const metrics = await Promise.all(urls.map((url) => metricsOf(url).catch(() => "")))
    const leader = metrics.findIndex((text) => text.includes("\netcd_server_is_leader 1"))
    return leader < 0 ? null : leader
  })

/** Starts one member at each site, and waits for a leader. */
export const startEtcdCluster = Effect.fnUntraced(
  function*(sites: ReadonlyArray<Site>, { command = ["etcd"], expose = () => Effect.void }: Options = {}) {
    const directory = yield* tempDir
    const ports = yield* freePorts(2 * sites.length)
    yield* expose(ports)
    const members = sites.map(({ host, advertisedHost = host, within }, at) => {
      return { name: `n${at}`, host, advertisedHost, within, client: ports[2 * at]!, peer: ports[2 * at + 1]! }
    })
    const peers = members.map(({ advertisedHost, name, peer }) => `${name}=http://${advertisedHost}:${peer}`)
    const pids: Array<number> = []
    for (const { advertisedHost, client, host, name, peer, within } of members) {
      const settings = {
        name,
        "data-dir": join(directory, name),
        "listen-client-urls": `http://${host}:${client}`,
        "advertise-client-urls": `http://${advertisedHost}:${client}`,
        "listen-peer-urls": `http://${host}:${peer}`,
        "initial-advertise-peer-urls": `http://${advertisedHost}:${peer}`,
        "initial-cluster": peers.join(",")
      }
      const flags = Object.entries(settings).map(([setting, value]) => `--${setting}=${value}`)
      const { pid, stderr } = yield* start([...within, ...command, ...flags])
      yield* keepOnFailure(`etcd-${name}`, stderr)
      pids.push(pid)
    }
    const urls = members.map(({ client, host }) => `http://${host}:${client}`)
    const leader = Effect.orDie(until("etcd has a leader", leaderOf(urls), 60_000))
    yield* leader
    return { pids, leader, addresses: members.map(({ advertisedHost, client }) => `${advertisedHost}:${client}`) }
  }
)

/** Starts a single member that does not sync, and returns its client address. */
export const startEtcd = (program = "etcd") =>
  Effect.map(
    startEtcdCluster([loopback], { command: [program, "--unsafe-no-fsync"] }),
    ({ addresses }) => addresses[0]!
  )
