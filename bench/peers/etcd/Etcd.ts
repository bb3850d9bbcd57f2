/**
 * A three-node etcd cluster with default settings, which sync before responding. A Go client drives it with
 * `concurrency.Mutex`, and with the cheapest transaction that can serve as a lock.
 */
import { Effect, Schema } from "effect"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import { freePorts } from "../../../test/support/FreePorts.ts"
import { tempDir } from "../../../test/support/TestCluster.ts"
import { until } from "../../../test/support/Until.ts"
import { loopback, type Site } from "../../lib/BenchCluster.ts"
import type { Network } from "../Network.ts"
import { daemon, leaderFirst, output, type Peer, type System, versionOf } from "../System.ts"

const Report = Schema.fromJsonString(
  Schema.Struct({ perSecond: Schema.Number, p50Ms: Schema.Number, p99Ms: Schema.Number, p999Ms: Schema.Number })
)

/** Compiles a Go program that uses etcd's client, at the version in `bench/go.mod`. */
export const compile = Effect.fnUntraced(function*(source: URL) {
  const load = join(yield* tempDir, "load")
  const file = fileURLToPath(source)
  yield* output("go", ["build", "-C", dirname(file), "-o", load, file])
  return load
})

/** Runs the Go load generator against an existing cluster, with the flags of `load.go`. */
const loadOn = Effect.fnUntraced(function*(pids: ReadonlyArray<number>, endpoints: ReadonlyArray<string>) {
  const load = yield* compile(new URL("load.go", import.meta.url))
  const flags = [`-endpoints=${endpoints.join(",")}`]
  return (name: string, more: ReadonlyArray<string> = []): System => ({
    name,
    pids,
    run: ({ connections, hot, seconds, workers }) =>
      // With plain transactions, waiters would have to poll.
      hot && more.length > 0
        ? Effect.succeed(null)
        : output(load, [
          ...flags,
          ...more,
          `-workers=${workers}`,
          `-connections=${connections}`,
          `-seconds=${seconds}`,
          `-hot=${hot}`
        ]).pipe(
          Effect.flatMap(Schema.decodeEffect(Report)),
          Effect.orDie
        )
  })
})

/** Runs the mutex load against any etcd-compatible cluster. */
export const mutexOn = (name: string, pids: ReadonlyArray<number>, endpoints: ReadonlyArray<string>) =>
  Effect.map(loadOn(pids, endpoints), (system) => system(name))

/** The position of the leader among the members with these client URLs, or null during an election. */
const leaderOf = (urls: ReadonlyArray<string>) =>
  Effect.promise(async () => {
    const metricsOf = (url: string) => fetch(`${url}/metrics`).then((response) => response.text())
    const metrics = await Promise.all(urls.map((url) => metricsOf(url).catch(() => "")))
    const leader = metrics.findIndex((text) => text.includes("\netcd_server_is_leader 1"))
    return leader < 0 ? null : leader
  })

/** Starts one member at each site, and waits for a leader. */
export const start = Effect.fnUntraced(
  function*(sites: ReadonlyArray<Site>, expose: Network["expose"] = () => Effect.void) {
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
      const [command = "", ...args] = [...within, "etcd", ...flags]
      pids.push((yield* daemon(command, args)).pid)
    }
    const urls = members.map(({ client, host }) => `http://${host}:${client}`)
    const leader = Effect.orDie(until("etcd has a leader", leaderOf(urls), 60_000))
    yield* leader
    return { pids, leader, addresses: members.map(({ advertisedHost, client }) => `${advertisedHost}:${client}`) }
  }
)

const make: Peer["make"] = Effect.fnUntraced(function*({ expose, host }) {
  const site = { ...loopback, advertisedHost: host }
  const { addresses, leader, pids } = yield* start([site, site, site], expose)
  const system = yield* loadOn(pids, leaderFirst(addresses, yield* leader))
  const version = `etcd ${yield* versionOf("etcd")}`
  return [{ ...system("etcd, concurrency.Mutex"), version }, { ...system("etcd, a transaction", ["-txn"]), version }]
})

/** The requirements of the Go load generator. */
export const clientNeeds = ["go"]

export const Etcd: Peer = {
  needs: ["etcd", ...clientNeeds],
  hint: "install Go, and run: go build -C scripts/etcd/server -o DIRECTORY_ON_PATH/etcd go.etcd.io/etcd/server/v3",
  make
}
