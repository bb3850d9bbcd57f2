/**
 * A three-node etcd cluster with default settings, which sync before responding. A Go client drives it with
 * `concurrency.Mutex`, and with the cheapest transaction that can serve as a lock.
 */
import { Effect, Schema } from "effect"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { freePorts } from "../../../test/e2e/harness/FreePorts.ts"
import { tempDir } from "../../../test/e2e/harness/TestCluster.ts"
import { until } from "../../../test/e2e/harness/Until.ts"
import { bindHost } from "../Network.ts"
import { daemon, leaderFirst, output, type Peer, type System } from "../System.ts"

const Report = Schema.fromJsonString(
  Schema.Struct({ perSecond: Schema.Number, p50Ms: Schema.Number, p99Ms: Schema.Number, p999Ms: Schema.Number })
)

/** Debian's package puts the sources here. */
const sources = "/usr/share/gocode"

/** Kept between runs, because compiling the client takes half a minute. */
const goCache = join(tmpdir(), "holdfast-bench-go-cache")

const compile = Effect.gen(function*() {
  const load = join(yield* tempDir, "load")
  const env = { GO111MODULE: "off", GOPATH: sources, GOCACHE: goCache }
  yield* output("go", ["build", "-o", load, fileURLToPath(new URL("load.go", import.meta.url))], env)
  return load
})

/** Runs the Go load generator against an existing cluster, with the flags of `load.go`. */
const loadOn = Effect.fnUntraced(function*(pids: ReadonlyArray<number>, endpoints: ReadonlyArray<string>) {
  const load = yield* compile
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

/** The position of the leader among the members with these client ports, or null during an election. */
const leaderOf = (ports: ReadonlyArray<number>) =>
  Effect.promise(async () => {
    const metricsOf = (port: number) => fetch(`http://${bindHost}:${port}/metrics`).then((response) => response.text())
    const metrics = await Promise.all(ports.map((port) => metricsOf(port).catch(() => "")))
    const leader = metrics.findIndex((text) => text.includes("\netcd_server_is_leader 1"))
    return leader < 0 ? null : leader
  })

const make: Peer["make"] = Effect.fnUntraced(function*({ expose, host }) {
  const directory = yield* tempDir
  const ports = yield* freePorts(6)
  yield* expose(ports)
  const nodes = [0, 1, 2].map((at) => ({ name: `n${at}`, client: ports[2 * at]!, peer: ports[2 * at + 1]! }))
  const pids: Array<number> = []
  for (const { client, name, peer } of nodes) {
    const settings = {
      name,
      "data-dir": join(directory, name),
      "listen-client-urls": `http://${bindHost}:${client}`,
      "advertise-client-urls": `http://${host}:${client}`,
      "listen-peer-urls": `http://${bindHost}:${peer}`,
      "initial-advertise-peer-urls": `http://${host}:${peer}`,
      "initial-cluster": nodes.map(({ name, peer }) => `${name}=http://${host}:${peer}`).join(",")
    }
    const { pid } = yield* daemon("etcd", Object.entries(settings).map(([setting, value]) => `--${setting}=${value}`))
    pids.push(pid)
  }
  const clientPorts = nodes.map(({ client }) => client)
  const leader = yield* Effect.orDie(until("etcd has a leader", leaderOf(clientPorts), 60_000))
  const system = yield* loadOn(pids, leaderFirst(clientPorts, leader).map((port) => `${host}:${port}`))
  return [system("etcd, concurrency.Mutex"), system("etcd, a transaction", ["-txn"])]
})

/** The requirements of the Go load generator. */
export const clientNeeds = ["go", `${sources}/src/go.etcd.io/etcd/clientv3`]

export const Etcd: Peer = {
  needs: ["etcd", ...clientNeeds],
  hint: "apt-get install etcd-server golang-go golang-etcd-server-dev",
  make
}
