/**
 * Three production nodes in this process. Kubernetes issues no token for less than ten minutes, so a test can move
 * the nodes' wall clock forward.
 */
import { NodeFileSystem } from "@effect/platform-node"
import { Clock, Effect, Exit, Layer, Logger, References, Scope } from "effect"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { ProductionNode } from "../../../src/assembly/ProductionNode.ts"
import { flags } from "../../../src/config/ConfigSource.ts"
import { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { MemoryLimit } from "../../../src/node/MemoryQuota.ts"
import { freePorts } from "../../support/FreePorts.ts"
import { keepOnFailure } from "../../support/Logs.ts"
import { processDefaults } from "../../support/ProcessDefaults.ts"
import { tempDir } from "../../support/TempDir.ts"

export const startCluster = Effect.fnUntraced(function*(settings: Readonly<Record<string, string>>) {
  const [directory, ports] = [yield* tempDir, yield* freePorts(15)]
  const nodes = [0, 5, 10].map((first) => {
    const [raftPort = 0, httpPort = 0, rpcPort = 0, redisPort = 0, etcdPort = 0] = ports.slice(first)
    return { raftPort, httpPort, rpcPort, redisPort, etcdPort }
  })
  const peers = nodes.map(({ raftPort }, at) => `n${at}@127.0.0.1:${raftPort}`).join()
  const log: Array<Record<string, unknown>> = []
  const logger = Logger.make(({ fiber, message }) => {
    log.push({ message: String(message), ...fiber.getRef(References.CurrentLogAnnotations) })
  })
  yield* keepOnFailure("nodes", () => log.map((entry) => JSON.stringify(entry)).join("\n"))
  let offsetMillis = 0
  const now = () => Date.now() + offsetMillis
  const startNode = Effect.fnUntraced(function*(own: typeof nodes[number], at: number) {
    const dataDir = join(directory, `n${at}`)
    const values = { ...own, nodeId: `n${at}`, peers, bootstrap: "auto", dataDir, ...patientTimings, ...settings }
    const { config } = yield* NodeConfig.load([
      flags(Object.fromEntries(Object.entries(values).map(([name, value]) => [name, String(value)])))
    ])
    yield* Layer.build(Layer.fresh(ProductionNode.layer)).pipe(
      Effect.provide(processDefaults),
      Effect.provideService(NodeConfig, config),
      Effect.provideService(MemoryLimit, 0)
    )
  })
  const withWallClock = Effect.updateService(
    Clock.Clock,
    (clock): Clock.Clock =>
      Object.assign(Object.create(clock), { currentTimeMillisUnsafe: now, currentTimeMillis: Effect.sync(now) })
  )
  const parent = yield* Scope.fork(yield* Scope.Scope, "parallel")
  const scopes: Array<Scope.Closeable> = []
  const start = (at: number) =>
    withWallClock(startNode(nodes[at]!, at)).pipe(
      Effect.provide([NodeFileSystem.layer, Logger.layer([logger])]),
      Scope.provide(scopes[at] = Scope.forkUnsafe(parent))
    )
  yield* Effect.forEach(nodes, (_, at) => start(at), { concurrency: "unbounded" })
  return {
    nodes,
    log,
    advanceWallClock: (millis: number) => void (offsetMillis += millis),
    /** Stops a node gracefully and starts it again, optionally without its saved signing keys. */
    restart: Effect.fnUntraced(function*(at: number, options?: { readonly losesKeys: boolean }) {
      yield* Scope.close(scopes[at]!, Exit.void)
      if (options?.losesKeys) rmSync(join(directory, `n${at}`, "issuer-keys.json"))
      yield* start(at)
    })
  }
})

/** A busy machine must not cause elections. */
const patientTimings = { electionMillisMin: 2_000, electionMillisMax: 3_000, leaderWaitMillis: 10_000 }
