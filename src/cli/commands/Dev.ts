/**
 * `holdfast dev`: runs a local cluster for evaluation and development. `npm start` runs this command.
 */
import { Effect, FileSystem } from "effect"
import { Command, Flag } from "effect/cli"
import * as Cluster from "../dev/DevCluster.ts"
import { plan } from "../dev/NodeArguments.ts"
import { clusterKeyFileIn } from "../dev/Secrets.ts"
import * as LogOutput from "../output/LogOutput.ts"
import * as StopSignal from "../process/StopSignal.ts"

const isPort = Flag.filter(
  (port: number) => port >= 0 && port <= 65_535,
  () => "a port up to 65535, or 0 for a free one"
)

const portFlag = (name: string, fallback: number, what: string) =>
  Flag.Int(name).pipe(
    isPort,
    Flag.withDescription(
      `${what} of the first node, followed by the others; 0 selects free ports (default ${fallback})`
    ),
    Flag.withDefault(fallback)
  )

/** Defines the flag for the Redis or etcd port, which is disabled unless the flag is given. */
const compatPortFlag = (name: string, system: string) =>
  Flag.Int(name).pipe(
    isPort,
    Flag.withDescription(
      `Serve ${system} lock clients on this port of the first node; the other nodes use the following ports`
    ),
    Flag.withDefault(null)
  )

const flags = {
  nodes: Flag.Int("nodes").pipe(
    Flag.filter(
      (count) => [1, 3, 5, 7].includes(count),
      () => "1, 3, 5 or 7; an even number adds no fault tolerance"
    ),
    Flag.withDescription("Number of nodes: 1, 3, 5 or 7 (default 3)"),
    Flag.withDefault(3)
  ),
  httpPort: portFlag("http-port", 8081, "HTTP port"),
  raftPort: portFlag("raft-port", 9081, "Raft port"),
  rpcPort: portFlag("rpc-port", 7081, "RPC port"),
  redisPort: compatPortFlag("redis-port", "Redis"),
  etcdPort: compatPortFlag("etcd-port", "etcd"),
  dataDir: Flag.String("data-dir").pipe(
    Flag.withDescription("Directory for the nodes' data and dev.json (default .holdfast)"),
    Flag.withDefault(".holdfast")
  ),
  secure: Flag.Boolean("secure").pipe(
    Flag.withDescription(
      "Require authentication; the cluster key and an admin access key are created in the data directory"
    ),
    Flag.withDefault(false)
  ),
  json: Flag.Boolean("json").pipe(
    Flag.withDescription("Print the nodes' addresses as one line of JSON, once the cluster has a leader"),
    Flag.withDefault(false)
  )
}

/** The shutdown timeout for `holdfast dev`. It is longer than the time that a node gets before it is killed. */
const stopMillisMax = 15_000

export const dev = Command.make("dev", flags, (options) =>
  Effect.gen(function*() {
    const fs = yield* FileSystem.FileSystem
    const hasKey = options.secure || (yield* fs.exists(clusterKeyFileIn(options.dataDir)))
    const nodes = yield* plan({ ...options, secure: hasKey }, process.env)
    yield* Effect.scoped(Effect.gen(function*() {
      const stopSignal = yield* StopSignal.watch(stopMillisMax)
      const { dataDir, json, secure } = options
      yield* Effect.raceFirst(Cluster.run(dataDir, nodes, { hasKey, enablesAuth: secure, json }), stopSignal)
    })).pipe(
      Effect.andThen(Effect.logInfo(`Stopped; the data remains in ${options.dataDir}`)),
      Effect.provide(LogOutput.layer(nodes[0].logging))
    )
  })).pipe(Command.withDescription("Run a local cluster"))
