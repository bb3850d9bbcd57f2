/**
 * No input at the Redis or etcd port ends a node with a small heap or stalls it. A pause is the CPU time of the
 * node's main thread between two runs of a timer, so it hardly depends on other load on the machine. `--inputs` takes a
 * regular expression, and `--pause-max` the longest allowed pause in milliseconds.
 */
import { assert, layer } from "@effect/vitest"
import { Console, Context, Effect, Layer } from "effect"
import { join } from "node:path"
import * as Cluster from "../../support/Cluster.ts"
import { cpuMicrosOf } from "../../support/CpuTime.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { tempDir } from "../../support/TempDir.ts"
import type { TestNode } from "../../support/TestNode.ts"
import * as Options from "../Options.ts"
import { authenticatedInputs, etcdInputs } from "./EtcdInputs.ts"
import { Connections, type Input, type Inputs } from "./Input.ts"
import { redisInputs } from "./RedisInputs.ts"

const pauseMillisMax = Options.integer("pause-max", 150)
const selected = new RegExp(Options.string("inputs"))
const nodeOptions = `--max-old-space-size=300 --import=${join(import.meta.dirname, "preload/main.ts")}`

const issueKey = Effect.fnUntraced(function*(node: TestNode, keyFile: string) {
  yield* Cluster.caughtUp([node])
  const env = { HOLDFAST_CLUSTER_KEY_FILE: keyFile, HOLDFAST_NODES: Cluster.addressesOf([node]).join() }
  const { stdout } = yield* runToEnd(["key", "new", "budgets", "--allow", "acquire:*", "--json"], { env })
  return String(JSON.parse(stdout).key)
})

/** A single node does the work of both the receiving node and the leader. */
const startNode = Effect.fnUntraced(function*(requiresKey: boolean) {
  const keyFile = join(yield* tempDir, "cluster.pem")
  if (requiresKey) yield* runToEnd(["cluster-key", "new", keyFile])
  const site = { ...Cluster.loopback, within: ["env", `NODE_OPTIONS=${nodeOptions}`] }
  const { etcd, redis, sites } = yield* Cluster.withCompatPorts([site])
  const [node] = yield* Cluster.make(sites, requiresKey ? [`--cluster-key-file=${keyFile}`] : [])
  const key = requiresKey ? yield* issueKey(node, keyFile) : undefined
  return { node, connections: new Connections(redis[0]!, etcd[0]!, key) }
})

class Target extends Context.Service<Target, Effect.Success<ReturnType<typeof startNode>>>()("test/budgets/Target") {}

/** Waits until the node has cleaned up after the closed connections, which counts too. */
const awaitIdle = Effect.fnUntraced(function*(node: TestNode) {
  const cpuMicros = () => cpuMicrosOf([node.process().pid]) ?? 0
  for (let before = -Infinity; cpuMicros() - before > 10_000; yield* Effect.sleep(200)) {
    before = cpuMicros()
    yield* Effect.ignore(node.request("GET", "/healthz"))
  }
  return cpuMicros()
})

const assertWithinBudget = Effect.fnUntraced(function*(name: string, input: Input) {
  const { connections, node } = yield* Target
  if (!node.isRunning()) yield* node.start
  yield* Cluster.caughtUp([node])
  const cpuBefore = yield* awaitIdle(node)
  const { stderr, stdout } = node.process()
  const [errorsBefore, outputBefore] = [stderr().length, stdout().length]
  const response = yield* Effect.promise(() => input(connections).finally(() => connections.close()))
  const cpuMillis = ((yield* awaitIdle(node)) - cpuBefore) / 1_000
  const output = stderr().slice(errorsBefore) + stdout().slice(outputBefore)
  const pauses = [...output.matchAll(/^pause (\d+) (\d+)$/gm)]
  const largest = (group: number) => pauses.reduce((max, match) => Math.max(max, Number(match[group])), 0)
  const figures = `pause ${largest(1)} ms, CPU ${cpuMillis} ms, heap ${largest(2) || "-"} MB`
  yield* Console.log(`${name}: ${figures}, response ${JSON.stringify(response.slice(0, 50))}`)
  assert.isTrue(node.isRunning(), "the node exited")
  assert.notMatch(output, /has failed|internal error/i)
  assert.isAtMost(largest(1), pauseMillisMax, "the pause is too long")
})

const suite = (title: string, groups: Readonly<Record<string, Inputs>>, requiresKey: boolean) => {
  const inputs = Object.entries(groups)
    .flatMap(([group, some]) => Object.entries(some).map(([name, input]) => [`${group}: ${name}`, input] as const))
    .filter(([name]) => selected.test(name))
  if (inputs.length === 0) return
  layer(Layer.effect(Target, startNode(requiresKey)), { excludeTestServices: true })(title, (it) => {
    for (const [name, input] of inputs) it.effect(name, () => assertWithinBudget(name, input))
  })
}

suite("A node stays within its budget", { ...redisInputs, ...etcdInputs }, false)
suite("A node that requires authentication stays within its budget", authenticatedInputs, true)
