/**
 * A real single-node cluster in this process, on free ports and with a temporary data directory.
 */
import { NodeFileSystem } from "@effect/platform-node"
import { Context, Effect, Layer, Logger } from "effect"
import { ProductionNode } from "../../../src/assembly/ProductionNode.ts"
import { flags } from "../../../src/config/ConfigSource.ts"
import { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { MemoryLimit } from "../../../src/node/MemoryQuota.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { freePorts } from "../../support/FreePorts.ts"
import { processDefaults } from "../../support/ProcessDefaults.ts"
import { tempDir } from "../../support/TempDir.ts"
import { untilResult } from "../../support/Until.ts"

export class RealNode extends Context.Service<RealNode, {
  /** Addresses, as `host:port`. */
  readonly http: string
  readonly raft: string
  readonly rpc: string
  readonly redis: string
  readonly etcd: string
}>()("test/cli/RealNode") {}

/** Runs a node on `dataDir` until the scope closes, and waits until it is the leader. */
export const start = Effect.fnUntraced(
  function*(dataDir: string, more: Readonly<Record<string, string>> = {}, memoryLimit = 0) {
    const [http = 0, raft = 0, rpc = 0, redis = 0, etcd = 0] = yield* freePorts(5)
    const peers = `solo@127.0.0.1:${raft}`
    const compatPorts = { redisPort: `${redis}`, etcdPort: `${etcd}` }
    const ports = { httpPort: `${http}`, raftPort: `${raft}`, rpcPort: `${rpc}`, ...compatPorts }
    const settings = { nodeId: "solo", bootstrap: "auto", dataDir, peers, ...ports, ...more }
    const { config } = yield* NodeConfig.load([flags(settings)])
    const node = yield* Layer.build(ProductionNode.layer).pipe(
      Effect.provide(processDefaults),
      Effect.provideService(NodeConfig, config),
      Effect.provideService(MemoryLimit, memoryLimit)
    )
    const { status } = Context.get(node, RaftNode)
    // A watch that started before the first entry was applied would also receive the election.
    yield* untilResult(
      status,
      ({ lastApplied, lastLogIndex, role }) => role === "Leader" && lastApplied === lastLogIndex
    )
    const at = (port: number) => `127.0.0.1:${port}`
    return RealNode.of({ http: at(http), raft: at(raft), rpc: at(rpc), redis: at(redis), etcd: at(etcd) })
  },
  Effect.provide([NodeFileSystem.layer, Logger.layer([])])
)

/** Starts a stopped node again, at its RPC address. */
export const restart = (dataDir: string, { raft, rpc }: RealNode["Service"]) =>
  start(dataDir, { peers: `solo@${raft}`, raftPort: raft.split(":")[1]!, rpcPort: rpc.split(":")[1]! })

export const layer = Layer.effect(RealNode, Effect.flatMap(tempDir, start))
