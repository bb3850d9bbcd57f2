/**
 * A three-node etcd cluster with default settings, which sync before responding. A Go client drives it with
 * `concurrency.Mutex`, and with the cheapest transaction that can serve as a lock. A Python client uses its own lock.
 */
import { Effect } from "effect"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import { loopback } from "../../../test/support/Cluster.ts"
import { startEtcdCluster } from "../../../test/support/servers/EtcdServer.ts"
import { tempDir } from "../../../test/support/TempDir.ts"
import { systemsOf } from "../Package.ts"
import { Aetcd } from "../python/Python.ts"
import { decodeFigures, leaderFirst, output, type Peer, type System, versionOf } from "../System.ts"

/** Compiles a Go program with the dependencies in `bench/go.mod`. */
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
    hasOpenLoop: more.length === 0,
    run: ({ connections, hot, rate = 0, seconds, workers }) =>
      // With plain transactions, waiters would have to poll.
      hot && more.length > 0
        ? Effect.succeed(null)
        : output(load, [
          ...flags,
          ...more,
          `-workers=${workers}`,
          `-connections=${connections}`,
          `-seconds=${seconds}`,
          `-hot=${hot}`,
          `-rate=${rate}`
        ]).pipe(Effect.flatMap(decodeFigures))
  })
})

/** Runs the mutex load against any etcd-compatible cluster. */
export const mutexOn = (name: string, pids: ReadonlyArray<number>, endpoints: ReadonlyArray<string>) =>
  Effect.map(loadOn(pids, endpoints), (system) => system(name))

const make: Peer["make"] = Effect.fnUntraced(function*({ expose, host }, withPython) {
  const site = { ...loopback, advertisedHost: host }
  const { addresses, leader, pids } = yield* startEtcdCluster([site, site, site], { expose })
  const endpoints = leaderFirst(addresses, yield* leader)
  const system = yield* loadOn(pids, endpoints)
  const version = `etcd ${yield* versionOf("etcd")}`
  return [
    { ...system("etcd, concurrency.Mutex"), version },
    { ...system("etcd, a transaction", ["-txn"]), version },
    ...withPython ? yield* systemsOf(Aetcd, pids, endpoints) : []
  ]
})

/** The requirements of the Go load generator. */
export const clientNeeds = ["go"]

export const Etcd: Peer = {
  needs: ["etcd", ...clientNeeds],
  hint: "install Go, and run: go build -C test/system/etcd/server -o DIRECTORY_ON_PATH/etcd go.etcd.io/etcd/server/v3",
  make
}
