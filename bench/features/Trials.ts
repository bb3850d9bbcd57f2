/**
 * Runs the cases, each a feature, an interface and an input, one at a time on one cluster of three nodes.
 */
import { Array, Console, Effect } from "effect"
import { Rng } from "../../src/sim/Rng.ts"
import * as Cluster from "../../test/support/Cluster.ts"
import { cpuMicrosOf } from "../../test/support/CpuTime.ts"
import * as KeepAlive from "../../test/support/KeepAlive.ts"
import type { Release } from "../../test/support/Release.ts"
import * as BatchClient from "../scale/BatchClient.ts"
import * as Sessions from "../scale/Sessions.ts"
import { launcherOf } from "../standing/Systems.ts"
import {
  completedKey,
  type Feature,
  type FeatureName,
  features,
  isCorrect,
  listLength,
  type Target
} from "./Features.ts"
import { type InputName, inputs, tableLocks } from "./Inputs.ts"
import { type Driver, type InterfaceName, type Leader, startDriver } from "./Interfaces.ts"

export interface Options {
  readonly features: ReadonlyArray<FeatureName>
  readonly interfaces: ReadonlyArray<InterfaceName>
  readonly inputs: ReadonlyArray<InputName>
  readonly workers: number
  readonly millis: number
  readonly seed: number
  readonly release: Release
}

/** The times are those of one operation. */
export interface Row {
  readonly feature: FeatureName
  readonly interface: InterfaceName
  readonly input: InputName
  readonly operations: number
  readonly micros: number
  readonly nodesCpuMicros: number
  readonly clientCpuMicros: number
}

const startCluster = Effect.fnUntraced(function*(release: Release) {
  const launcher = yield* launcherOf(release)
  const { etcd, redis, sites } = yield* Cluster.withCompatPorts(Array.replicate({ ...Cluster.loopback, launcher }, 3))
  const nodes = yield* Cluster.make(sites)
  const { leader: node } = yield* Cluster.caughtUp(nodes)
  const [at, { host }] = [nodes.indexOf(node), Cluster.loopback]
  const leader: Leader = {
    url: `http://${host}:${node.httpPort}`,
    rpc: `${host}:${node.rpcPort}`,
    redis: `${host}:${redis[at]!.port}`,
    etcd: `${host}:${etcd[at]!.port}`,
    launcher
  }
  const http = yield* KeepAlive.make(host, node.httpPort)
  const call = (method: string, path: string, body?: object) =>
    http.call(method, path, body).pipe(
      Effect.filterOrFail(({ status }) => status < 300, ({ body }) => new Error(`${path}: ${JSON.stringify(body)}`)),
      Effect.map(({ body }) => body),
      Effect.orDie
    )
  return { leader, pids: Cluster.pidsOf(nodes), call }
})

type TestCluster = Effect.Success<ReturnType<typeof startCluster>>

const fillTable = Effect.fnUntraced(function*({ leader }: TestCluster) {
  const [client, locksEach] = [yield* BatchClient.make(leader.rpc), 100]
  yield* Sessions.hold(client, yield* Sessions.open(client, tableLocks / locksEach, Sessions.longTtlMillis), locksEach)
}, Effect.scoped)

const concurrently = { concurrency: 32 }

/** The workers' targets. If the feature needs held locks or completed keys, they last until the scope closes. */
const prepare = Effect.fnUntraced(function*({ call }: TestCluster, feature: Feature, drawn: ReadonlyArray<Target>) {
  const { session } = yield* Effect.acquireRelease(
    call("POST", "/v1/sessions", { ttlMs: Sessions.longTtlMillis }),
    ({ session }) => call("POST", "/v1/sessions/end", { session })
  )
  const hold = Effect.fnUntraced(function*({ name, value }: Target) {
    const names = feature.operation === "list" ? Array.makeBy(listLength, (at) => `${name}/${at}`) : [name]
    const acquire = (name: string) => call("POST", "/v1/locks/acquire", { name, session, value, ...feature.heldWith })
    const [first] = yield* Effect.forEach(names, acquire, concurrently)
    return { name, value, token: Number(first!["token"]) }
  })
  const complete = Effect.fnUntraced(function*({ name, value }: Target) {
    yield* Effect.addFinalizer(() => call("POST", "/v1/locks/forget", { name }))
    const { token } = yield* call("POST", "/v1/locks/acquire", { name, session, runKey: completedKey })
    yield* call("POST", "/v1/locks/release", { name, session, token, complete: true })
    return { name, value, token: Number(token) }
  })
  if (feature.usesRunKeys) return yield* Effect.forEach(drawn, complete, concurrently)
  const distinct = feature.isContended ? drawn.slice(0, 1) : drawn
  const locks = feature.heldWith === undefined ? distinct : yield* Effect.forEach(distinct, hold, concurrently)
  return drawn.map(({ value }, worker): Target => ({ ...locks[worker % locks.length]!, value }))
})

const prefix = "features/"

/** Every interface gets the same names and values. */
const draw = (input: InputName, seed: number, workers: number): ReadonlyArray<Target> => {
  const rng = new Rng(seed)
  return Array.makeBy(workers, (worker) => {
    const { name, value } = inputs[input](rng)
    return { name: `${prefix}${worker}/${name}.`, value: `${worker}${value}`, token: 0 }
  })
}

type Case = readonly [driver: Driver, feature: FeatureName, input: InputName]

const overdueMillis = 60_000

/** Returns no row if the interface does not offer the feature. */
const runCase = Effect.fnUntraced(function*(cluster: TestCluster, [driver, name, input]: Case, options: Options) {
  const feature: Feature = features[name]
  const fail = (why: string) => Effect.die(new Error(`${name}, ${driver.name}, ${input}: ${why}`))
  const countGrants = Effect.map(
    cluster.call("GET", `/v1/locks?prefix=${prefix}&limit=1000`),
    ({ locks }) => (locks as ReadonlyArray<{ holders: [] }>).flatMap(({ holders }) => holders).length
  )
  const clocks = () => [performance.now() * 1_000, cpuMicrosOf(cluster.pids)!, cpuMicrosOf([driver.pid], true)!]

  const targets = yield* prepare(cluster, feature, draw(input, options.seed, driver.workers))
  const [grants, before] = [yield* countGrants, clocks()]
  const observations = yield* Effect.timeoutOrElse(driver.run(feature.operation, options.millis, targets), {
    duration: options.millis + overdueMillis,
    orElse: () => fail("an operation did not end")
  })
  if (observations === null) return []
  const operations = observations.length
  const [elapsed, nodes, client] = clocks().map((clock, at) => (clock - before[at]!) / operations)
  if (!isCorrect(feature, targets, observations)) return yield* fail(`wrong tokens: ${JSON.stringify(observations)}`)
  if ((yield* countGrants) !== grants) return yield* fail("a lock was not released")
  const times = { micros: elapsed! * driver.workers, nodesCpuMicros: nodes!, clientCpuMicros: client! }
  return [{ feature: name, interface: driver.name, input, operations, ...times } satisfies Row]
}, Effect.scoped)

const warmUpMillis = 600

export const measure = Effect.fnUntraced(function*(options: Options) {
  const cluster = yield* startCluster(options.release)
  const started = yield* Effect.forEach(options.interfaces, (via) => startDriver(via, cluster.leader, options.workers))
  const offers = Array.cartesian(started.filter((driver) => driver !== null), options.features)
  /** The inputs of a feature run in succession, so that a change in the machine's speed affects all of them. */
  const pass = Effect.fnUntraced(function*(title: string, names: ReadonlyArray<InputName>, millis = options.millis) {
    yield* Console.error(title)
    const cases = Array.cartesianWith(offers, names, (offer, input): Case => [...offer, input])
    return Array.flatten(yield* Effect.forEach(cases, (one) => runCase(cluster, one, { ...options, millis })))
  })
  yield* pass("Warming up", ["random"], warmUpMillis)
  const rows = yield* pass("Measuring", options.inputs.filter((name) => name !== "table"))
  if (!options.inputs.includes("table")) return rows
  yield* fillTable(cluster)
  return [...rows, ...yield* pass(`Measuring with ${tableLocks} other locks`, ["table"])]
}, Effect.scoped)
