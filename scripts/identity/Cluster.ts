/**
 * Three production nodes in this process. Kubernetes issues no token for less than ten minutes, so the check can move
 * the nodes' wall clock forward.
 */
import { NodeFileSystem } from "@effect/platform-node"
import { Clock, Effect, Exit, Layer, Logger, References, Scope } from "effect"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { flags } from "../../src/config/ConfigSource.ts"
import { NodeConfig } from "../../src/config/NodeConfig.ts"
import { MemoryLimit } from "../../src/node/MemoryQuota.ts"
import { ProductionNode } from "../../src/ports/ProductionNode.ts"
import { freePorts } from "../../test/support/FreePorts.ts"

export interface Cluster {
  /** The ports of each node, on 127.0.0.1. */
  readonly nodes: ReadonlyArray<
    Readonly<Record<"raftPort" | "httpPort" | "rpcPort" | "redisPort" | "etcdPort", number>>
  >
  /** The log entries of all nodes. */
  readonly log: ReadonlyArray<Readonly<Record<string, unknown>>>
  readonly advanceWallClock: (millis: number) => void
  /** Stops a node gracefully and starts it again, optionally without its saved signing keys. */
  readonly restart: (at: number, options?: { readonly losesKeys: boolean }) => Promise<void>
  readonly stop: () => Promise<void>
}

export const startCluster = async (directory: string, settings: Readonly<Record<string, string>>): Promise<Cluster> => {
  const ports = await Effect.runPromise(freePorts(15))
  const nodes = [0, 5, 10].map((first) => {
    const [raftPort = 0, httpPort = 0, rpcPort = 0, redisPort = 0, etcdPort = 0] = ports.slice(first)
    return { raftPort, httpPort, rpcPort, redisPort, etcdPort }
  })
  const peers = nodes.map(({ raftPort }, at) => `n${at}@127.0.0.1:${raftPort}`).join()
  const log: Array<Record<string, unknown>> = []
  const logger = Logger.make(({ fiber, message }) => {
    log.push({ message: String(message), ...fiber.getRef(References.CurrentLogAnnotations) })
  })
  let offsetMillis = 0
  const now = () => Date.now() + offsetMillis
  const startNode = Effect.fnUntraced(function*(own: Cluster["nodes"][number], at: number) {
    const values = {
      ...own,
      nodeId: `n${at}`,
      peers,
      dataDir: join(directory, `n${at}`),
      ...patientTimings,
      ...settings
    }
    const { config } = yield* NodeConfig.load([
      flags(Object.fromEntries(Object.entries(values).map(([name, value]) => [name, String(value)])))
    ])
    yield* Layer.build(Layer.fresh(ProductionNode.layer)).pipe(
      Effect.provideService(NodeConfig, config),
      Effect.provideService(MemoryLimit, 0)
    )
  })
  const withWallClock = Effect.updateService(
    Clock.Clock,
    (clock): Clock.Clock =>
      Object.assign(Object.create(clock), { currentTimeMillisUnsafe: now, currentTimeMillis: Effect.sync(now) })
  )
  const scopes: Array<Scope.Closeable> = []
  const start = (at: number) =>
    withWallClock(startNode(nodes[at]!, at)).pipe(
      Effect.provide([NodeFileSystem.layer, Logger.layer([logger])]),
      Scope.provide(scopes[at] = Scope.makeUnsafe()),
      Effect.runPromise
    )
  const stop = (at: number) => Effect.runPromise(Scope.close(scopes[at]!, Exit.void))
  await Promise.all(nodes.map((_, at) => start(at)))
  return {
    nodes,
    log,
    advanceWallClock: (millis) => void (offsetMillis += millis),
    restart: async (at, options) => {
      await stop(at)
      if (options?.losesKeys) rmSync(join(directory, `n${at}`, "issuer-keys.json"))
      await start(at)
    },
    stop: async () => void await Promise.all(nodes.map((_, at) => stop(at)))
  }
}

/** A busy machine must not cause elections. */
const patientTimings = { electionMillisMin: 2_000, electionMillisMax: 3_000, leaderWaitMillis: 10_000 }
