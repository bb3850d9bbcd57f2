/**
 * Records a data directory and a backup of each release that has none in `../releases`, with the release's own
 * responses to a few reads. One node runs the release's source, and uses each interface that the release has. Needs
 * `etcdctl` and `redis-cli`.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { optionsOf } from "../../../../scripts/CommandLine.ts"
import { earlierReleases } from "../../../../src/data/Releases.ts"
import { freePorts } from "../../../support/FreePorts.ts"
import { request } from "../../../support/Http.ts"
import { start } from "../../../support/Process.ts"
import { released, unpackSource } from "../../../support/Release.ts"
import { tempDir } from "../../../support/TempDir.ts"
import * as TestNode from "../../../support/TestNode.ts"
import { untilResult } from "../../../support/Until.ts"
import { newClusterKey, nodeId, pathsOf, readingsOf } from "../Readings.ts"

optionsOf("node test/compatibility/golden/generate/data.ts", {})

const dayMillis = 86_400_000

const output = (command: string, ...args: ReadonlyArray<string>): string =>
  execFileSync(command, args, { encoding: "utf8", timeout: 60_000 })

const awaitQueue = (node: TestNode.TestNode, lock: string, length: number) =>
  untilResult(
    node.request("GET", `/v1/locks/${lock}`),
    ({ body }) => body["queueLength"] === length && body["mode"] !== null
  )

const useHttp = Effect.fnUntraced(function*(node: TestNode.TestNode) {
  const post = (path: string, body: object) =>
    Effect.map(node.request("POST", `/v1/${path}`, body), (reply) => {
      assert(reply.status < 300, `${path}: ${JSON.stringify(reply)}`)
      return reply.body
    })
  const { session } = yield* post("sessions", { ttlMs: dayMillis, label: "wörker" })
  const acquire = (name: string, options: object = {}) => post(`locks/${name}/acquire`, { session, ...options })
  yield* acquire("plain")
  yield* acquire("semaphore", { permits: 3, owner: "thread 1", value: "10.0.0.1:80", maxHoldMs: dayMillis })
  for (const owner of ["a", "b"]) yield* acquire("shared", { mode: "shared", owner })
  // These entries also make the node take a snapshot.
  for (let round = 0; round < 6; round++) {
    const { token } = yield* acquire("past")
    yield* post("locks/past/release", { session, token })
  }
  const waiter = yield* post("sessions", { ttlMs: dayMillis, label: "waiter" })
  yield* Effect.forkScoped(Effect.ignore(acquire("plain", { session: waiter["session"], waitMs: 3_600_000 })))
  yield* awaitQueue(node, "plain", 1)
})

const useCompatPorts = Effect.fnUntraced(function*(node: TestNode.TestNode, redisPort: number, etcdPort: number) {
  output("redis-cli", "-p", `${redisPort}`, "-n", "2", "SET", "redis key", "a value", "NX", "PX", `${dayMillis}`)
  const etcdctl = ["etcdctl", `--endpoints=127.0.0.1:${etcdPort}`] as const
  for (const waiters of [0, 1]) {
    yield* start([...etcdctl, "lock", "--ttl=86400", "mutex"])
    yield* awaitQueue(node, "mutex", waiters)
  }
  const lease = output(...etcdctl, "lease", "grant", "86400").split(" ")[1]!
  const transaction = `create("etcd key") = "0"\n\nput "etcd key" value --lease=${lease}\n\n\n`
  execFileSync(etcdctl[0], [etcdctl[1], "txn"], { input: transaction })
})

const record = Effect.fnUntraced(function*(release: typeof earlierReleases[number]) {
  const [paths, temporary] = [pathsOf(release), yield* tempDir]
  const launcher = join(unpackSource(released[release.name], temporary, ["bin"]), "bin/holdfast.js")
  const [httpPort = 0, raftPort = 0, rpcPort = 0, redisPort = 0, etcdPort = 0] = yield* freePorts(5)
  const hasCompatPorts = release.httpApi >= 3
  const flags = ["--snapshot-entries=15", "--snapshot-bytes-min=1"]
  if (hasCompatPorts) flags.push(`--redis-port=${redisPort}`, `--etcd-port=${etcdPort}`)
  const [dataDir, peers] = [join(temporary, "data"), `${nodeId}@127.0.0.1:${raftPort}`]
  const node = yield* TestNode.make({ nodeId, dataDir, peers, launcher, flags, httpPort, raftPort, rpcPort })
  const [http, { clusterKeyFile, key }] = [`127.0.0.1:${httpPort}`, yield* newClusterKey]
  yield* Effect.andThen(node.start, node.ready)
  if (release.httpApi >= 2) {
    // A cluster that starts without a key keeps authentication disabled.
    yield* node.restartWith("current", [`--cluster-key-file=${clusterKeyFile}`])
    const reply = yield* request("POST", `http://${http}/access/keys`, { account: "billing", may: ["see"] }, key)
    assert(reply.status < 300, JSON.stringify(reply))
  }
  yield* useHttp(node)
  if (hasCompatPorts) yield* useCompatPorts(node, redisPort, etcdPort)
  const readings = yield* readingsOf(release, http, `127.0.0.1:${etcdPort}`, key)
  mkdirSync(paths.directory, { recursive: true })
  const env = release.httpApi >= 2 ? { HOLDFAST_CLUSTER_KEY_FILE: clusterKeyFile } : {}
  execFileSync(process.execPath, [launcher, "snapshot", "save", paths.backup, `--nodes=127.0.0.1:${rpcPort}`], { env })
  yield* node.kill("SIGTERM")
  cpSync(dataDir, paths.data, { recursive: true })
  writeFileSync(paths.readings, `${JSON.stringify(readings, null, 2)}\n`)
  console.log(`recorded ${release.name}`)
}, Effect.scoped)

const missing = earlierReleases.filter((release) => !existsSync(pathsOf(release).readings))
await Effect.runPromise(Effect.forEach(missing, record))
