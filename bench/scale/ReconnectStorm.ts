/**
 * Measures a reconnect storm after the leader is killed: how long it takes, whether it destabilizes the cluster, and
 * the CPU cost per connection on both sides. With a cluster key, each client needs a TLS handshake.
 */
import { Console, Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../src/net/ClusterKeyFile.ts"
import * as Cluster from "../../test/support/Cluster.ts"
import { cpuMicrosOf } from "../../test/support/CpuTime.ts"
import { runToEnd } from "../../test/support/Holdfast.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import type { TestNode } from "../../test/support/TestNode.ts"
import * as Child from "../lib/Child.ts"

export interface RunRequest {
  readonly clients: number
}

/** The milliseconds until 50%, 99% and all of the clients were connected. */
export interface ConnectTimes {
  readonly halfMillis: number
  readonly mostMillis: number
  readonly allMillis: number
  /** The CPU time of the client process. */
  readonly cpuMillis: number
  /** The number of clients that have lost their lock so far. */
  readonly lost: number
}

export interface ConnectPhase extends ConnectTimes {
  /** The CPU time of each node, busiest first. */
  readonly nodesCpuMillis: ReadonlyArray<number>
}

export interface Results {
  readonly clients: number
  readonly isEncrypted: boolean
  readonly joined: ConnectPhase
  readonly returned: ConnectPhase
  /** The number of additional elections after the dead leader was replaced. */
  readonly elections: number
}

export const measure = Effect.fnUntraced(function*(clients: number, isEncrypted: boolean) {
  const { env, flags } = isEncrypted ? yield* secured : { env: {}, flags: [] }
  const nodes = yield* Cluster.make([1, 2, 3].map(() => Cluster.loopback), flags)
  const { followers, leader } = yield* Cluster.caughtUp(nodes)
  const addresses = Cluster.addressesOf(nodes)
  const shown = isEncrypted ? { HOLDFAST_KEY: yield* makeKey(addresses, env) } : {}
  const clientProcess = yield* Child.make(new URL("clients/main.ts", import.meta.url), addresses, shown)
  const joined = yield* measurePhase(clientProcess, nodes, clients)
  yield* logPhase("connected", joined)
  yield* Effect.sleep(settlingMillis)
  const before = electionsOf(followers)
  yield* leader.kill("SIGKILL")
  const returned = yield* measurePhase(clientProcess, followers, clients)
  // An election that starts now would still be caused by the storm.
  yield* Effect.sleep(settlingMillis)
  const elections = electionsOf(followers) - before - 1
  yield* logPhase(`reconnected, ${returned.lost} locks lost, ${elections} further elections,`, returned)
  return { clients, isEncrypted, joined, returned, elections } satisfies Results as Results
}, Effect.scoped)

const settlingMillis = 3_000

const logPhase = (what: string, { allMillis, cpuMillis, nodesCpuMillis: [busiest = 0] }: ConnectPhase) => {
  const [all, own, node] = [allMillis, cpuMillis, busiest].map((millis) => (millis / 1000).toFixed(1))
  return Console.error(`all ${what} in ${all} s: ${own} s of client CPU, ${node} s of node CPU`)
}

const measurePhase = Effect.fnUntraced(
  function*(clientProcess: Child.Child, nodes: ReadonlyArray<TestNode>, clients: number) {
    const cpuOf = () => nodes.map((node) => (cpuMicrosOf([node.process().pid]) ?? Number.NaN) / 1000)
    const before = cpuOf()
    const times = yield* clientProcess.ask<ConnectTimes>({ clients } satisfies RunRequest)
    const nodesCpuMillis = cpuOf().map((millis, at) => millis - before[at]!).toSorted((a, b) => b - a)
    return { ...times, nodesCpuMillis } satisfies ConnectPhase as ConnectPhase
  }
)

const electionsOf = (nodes: ReadonlyArray<TestNode>): number =>
  nodes.reduce((sum, node) => sum + (node.said().match(/became leader of term/g)?.length ?? 0), 0)

const secured = Effect.gen(function*() {
  const keyFile = join(yield* tempDir, "cluster.pem")
  writeFileSync(keyFile, format([newKey([])]), { mode: 0o600 })
  return { flags: [`--cluster-key-file=${keyFile}`], env: { HOLDFAST_CLUSTER_KEY_FILE: keyFile } }
})

const makeKey = Effect.fnUntraced(function*(nodes: ReadonlyArray<string>, env: Readonly<Record<string, string>>) {
  const command = ["key", "new", "crowd", "--may=acquire:*"]
  const { stdout } = yield* runToEnd(command, { env: { ...env, HOLDFAST_NODES: nodes.join(",") } })
  return stdout.trim()
})
