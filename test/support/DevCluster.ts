/**
 * Runs `holdfast dev` for a test, with its own directory and ports.
 */
import { Effect, Schema } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "./FreePorts.ts"
import { type Holdfast, isAlive, type Options, run, untilPrints } from "./Holdfast.ts"
import { request } from "./Http.ts"
import { keepOnFailure } from "./Logs.ts"
import { tempDir } from "./TempDir.ts"
import { until } from "./Until.ts"

const Address = Schema.String.check(Schema.isPattern(/^127\.0\.0\.1:\d+$/))

/** Scripts may rely on this format. */
const DevJson = Schema.Struct({
  pid: Schema.Int,
  nodes: Schema.Array(Schema.Struct({
    nodeId: Schema.String,
    pid: Schema.NullOr(Schema.Int),
    http: Address,
    raft: Address,
    rpc: Address,
    redis: Schema.optionalKey(Address),
    etcd: Schema.optionalKey(Address),
    dataDir: Schema.String
  }))
})
export type DevJson = typeof DevJson.Type

export interface DevSetup {
  readonly dataDir: string
  readonly firstPorts: { readonly http: number; readonly raft: number; readonly rpc: number }
  readonly args: ReadonlyArray<string>
}

export const makePlace = Effect.fnUntraced(function*(nodes: number) {
  const directory = yield* tempDir
  const dataDir = join(directory, "data")
  const [http = 0] = yield* freePorts(3 * nodes)
  const firstPorts = { http, raft: http + nodes, rpc: http + 2 * nodes }
  const args = [
    "dev",
    `--nodes=${nodes}`,
    `--http-port=${firstPorts.http}`,
    `--raft-port=${firstPorts.raft}`,
    `--rpc-port=${firstPorts.rpc}`,
    `--data-dir=${dataDir}`
  ]
  return { dataDir, firstPorts, args } satisfies DevSetup
})

/** Starts the cluster and waits until all nodes are serving. */
export const startDev = Effect.fnUntraced(function*(setup: DevSetup, options?: Options) {
  const dev = yield* run(setup.args, options)
  yield* keepOnFailure("dev", () => dev.stdout() + dev.stderr())
  yield* untilPrints(dev, /HTTP/)
  const { nodes } = yield* readDevJson(setup)
  // No node is left running, even if the test fails.
  yield* Effect.addFinalizer(() => Effect.sync(() => nodes.forEach(({ pid }) => pid !== null && end(pid))))
  return dev
})

/** Starts three nodes with the Redis and etcd ports, and returns them when all are ready. */
export const startWithAllPorts = Effect.fnUntraced(function*(options?: Options) {
  const place = yield* makePlace(3)
  const [redis, , , etcd] = yield* freePorts(6)
  yield* startDev({ ...place, args: [...place.args, `--redis-port=${redis}`, `--etcd-port=${etcd}`] }, options)
  const { nodes } = yield* readDevJson(place)
  for (const { http, nodeId } of nodes) {
    const isReady = Effect.map(request("GET", `http://${http}/readyz`), ({ status }) => status === 200 || null)
    yield* until(`${nodeId} is ready`, isReady)
  }
  return nodes
})

const end = (pid: number): void => {
  if (isAlive(pid)) process.kill(pid, "SIGKILL")
}

export const readDevJson = ({ dataDir }: DevSetup): Effect.Effect<DevJson> =>
  Effect.orDie(Effect.suspend(() =>
    Schema.decodeUnknownEffect(DevJson, { onExcessProperty: "error" })(
      JSON.parse(readFileSync(join(dataDir, "dev.json"), "utf8"))
    )
  ))

/** The lines that `dev` itself logged at a level. A node's lines carry the node's name. */
const messagesOf = (dev: Holdfast, wanted: string): ReadonlyArray<string> =>
  dev.stderr().split("\n").filter((line) => line.startsWith("{")).map((line) => JSON.parse(line))
    .filter(({ annotations, level }) => level === wanted && !Object.hasOwn(Object(annotations), "node"))
    .map(({ message }) => String(message))

export const warningsOf = (dev: Holdfast): ReadonlyArray<string> => messagesOf(dev, "WARN")

export const infoMessagesOf = (dev: Holdfast): ReadonlyArray<string> => messagesOf(dev, "INFO")
