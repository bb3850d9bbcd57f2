/**
 * Sends each input to a node with a small heap, and measures the longest time for which the node's main thread computed
 * without running its timers. CPU time hardly depends on other load on the machine.
 */
import { Console, Effect } from "effect"
import { join } from "node:path"
import * as Cluster from "../../test/support/Cluster.ts"
import { runToEnd } from "../../test/support/Holdfast.ts"
import { tempDir } from "../../test/support/TestCluster.ts"
import type { TestNode } from "../../test/support/TestNode.ts"
import { cpuMicrosOf } from "../lib/CpuTime.ts"
import { authenticatedInputs, etcdInputs } from "./EtcdInputs.ts"
import { Connections, type Input, type Inputs } from "./Input.ts"
import { redisInputs } from "./RedisInputs.ts"

export const heapMegabytes = 300

export interface Measurement {
  readonly input: string
  readonly pauseMillis: number
  readonly cpuMillis: number
  /** The largest heap at the end of a pause, including garbage. */
  readonly heapMegabytes: number
  readonly response: string
  /** Null if the node kept running without an internal error. */
  readonly violation: string | null
}

const select = (groups: Readonly<Record<string, Inputs>>, only: RegExp): ReadonlyArray<readonly [string, Input]> =>
  Object.entries(groups)
    .flatMap(([group, some]) => Object.entries(some).map(([name, input]) => [`${group}: ${name}`, input] as const))
    .filter(([name]) => only.test(name))

const nodeOptions = `--max-old-space-size=${heapMegabytes} --import=${new URL("preload/main.ts", import.meta.url).href}`

/** Waits until the node has cleaned up after the closed connections, which counts too. */
const awaitIdle = Effect.fnUntraced(function*(node: TestNode) {
  const cpuMicros = () => cpuMicrosOf([node.process().pid]) ?? 0
  for (let before = -Infinity; cpuMicros() - before > 10_000; yield* Effect.sleep(200)) {
    before = cpuMicros()
    yield* Effect.ignore(node.request("GET", "/healthz"))
  }
  return cpuMicros()
})

const measureOne = Effect.fnUntraced(function*(node: TestNode, connections: Connections, name: string, input: Input) {
  if (!node.isRunning()) yield* node.start
  yield* Cluster.caughtUp([node])
  const cpuBefore = yield* awaitIdle(node)
  const { stderr, stdout } = node.process()
  const [errorsBefore, outputBefore] = [stderr().length, stdout().length]
  const response = yield* Effect.promise(() => input(connections).catch(String))
  connections.close()
  const cpuMillis = Math.max(0, (yield* awaitIdle(node)) - cpuBefore) / 1_000
  const output = stderr().slice(errorsBefore) + stdout().slice(outputBefore)
  const pauses = [...output.matchAll(/^pause (\d+) (\d+)$/gm)]
  const largest = (group: number) => pauses.reduce((max, match) => Math.max(max, Number(match[group])), 0)
  const violations = {
    "the node exited": !node.isRunning(),
    "the node logged an internal error": /has failed|internal error/i.test(output)
  }
  const [violation = null] = Object.entries(violations).flatMap(([text, isSo]) => isSo ? [text] : [])
  const measurement = { input: name, pauseMillis: largest(1), cpuMillis, heapMegabytes: largest(2), response }
  yield* Console.error(`${name}: ${measurement.pauseMillis} ms${violation === null ? "" : `, ${violation}`}`)
  return { ...measurement, violation } satisfies Measurement
})

const issueKey = Effect.fnUntraced(function*(node: TestNode, keyFile: string) {
  yield* Cluster.caughtUp([node])
  const env = { HOLDFAST_CLUSTER_KEY_FILE: keyFile, HOLDFAST_NODES: Cluster.addressesOf([node]).join() }
  const { stdout } = yield* runToEnd(["key", "new", "budgets", "--allow", "acquire:*", "--json"], { env })
  return (JSON.parse(stdout) as { readonly key: string }).key
})

/** A single node does the work of both the receiving node and the leader. */
const measureAll = Effect.fnUntraced(function*(inputs: ReturnType<typeof select>, requiresKey: boolean) {
  if (inputs.length === 0) return []
  const keyFile = join(yield* tempDir, "cluster.pem")
  if (requiresKey) yield* runToEnd(["cluster-key", "new", keyFile])
  const site = { ...Cluster.loopback, within: ["env", `NODE_OPTIONS=${nodeOptions}`] }
  const { etcd, redis, sites } = yield* Cluster.withCompatPorts([site])
  const [node] = yield* Cluster.make(sites, requiresKey ? [`--cluster-key-file=${keyFile}`] : [])
  const connections = new Connections(redis[0]!, etcd[0]!, requiresKey ? yield* issueKey(node!, keyFile) : undefined)
  return yield* Effect.forEach(inputs, ([name, input]) => measureOne(node!, connections, name, input))
}, Effect.scoped)

/** Measures the inputs whose name matches. */
export const measure = Effect.fnUntraced(function*(only: RegExp) {
  return [
    ...yield* measureAll(select({ ...redisInputs, ...etcdInputs }, only), false),
    ...yield* measureAll(select(authenticatedInputs, only), true)
  ]
})
