/**
 * One chaos run. Clients contend for locks while faults are injected into the cluster. When the time is up, the faults
 * are healed, every lock is acquired once more, and the history is checked for linearizability.
 *
 * Clients use HTTP, the Redis and etcd ports, and each library on the stream and over HTTP. Some disconnect at random,
 * or stall past their lease and then continue as if it were valid. The seed determines the faults in `nemesis/`, but
 * not how the operating system schedules the processes. Network faults require root on Linux, and disk faults Linux
 * 5.19 and a C compiler; the report says if either kind was not injected.
 *
 * A run must meet these conditions, and otherwise prints where it saved the history, the findings and the logs:
 *
 * - The history of all requests is linearizable, and tokens increase.
 * - No run key is granted after its completion, or completed twice.
 * - No session expired within its TTL of its last successful renewal.
 * - Every response is one that the API description allows.
 * - No node exited by itself.
 * - Enough locks were granted to make these checks meaningful, including some to each kind of client.
 * - Each attempted operation succeeded at least once. An operation that was always rejected is retried up to ten times
 *   after the faults end.
 * - In a run of ten minutes or more, every fault and operation occurred, a sync was delayed, and a corrupt file was
 *   repaired.
 */
import { Console, Effect, Fiber, Number, Random } from "effect"
import * as Adapter from "../../support/adapters/Adapter.ts"
import * as Cluster from "../../support/Cluster.ts"
import * as KeepAlive from "../../support/KeepAlive.ts"
import * as Namespaces from "../../support/Namespaces.ts"
import { metric } from "../../support/NodeProbe.ts"
import { nowMillis } from "../../support/Now.ts"
import { canRunPart } from "../../support/Prerequisite.ts"
import type { Release } from "../../support/Release.ts"
import * as SlowDisk from "../../support/SlowDisk.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"
import { unexercised } from "./Coverage.ts"
import { type Endpoints, type ExternalClient, externalWorker } from "./ExternalWorkers.ts"
import * as Gauges from "./Gauges.ts"
import { etcdWorker } from "./load/EtcdWorkers.ts"
import type { ChaosContext } from "./load/HttpClient.ts"
import { libraryWorker } from "./load/LibraryWorkers.ts"
import { Recorder, vacuousRunFaults } from "./load/Recorder.ts"
import { redisWorker } from "./load/RedisWorkers.ts"
import { runner, Runs } from "./load/Runners.ts"
import { checkRun, keepEvidence } from "./load/Verdict.ts"
import { keeper, lastRound, reader, worker } from "./load/Workers.ts"
import { faults } from "./nemesis/Faults.ts"
import { flippedBits, repairsOf, scrubFlag } from "./nemesis/FlippedBits.ts"
import * as Nemesis from "./nemesis/Nemesis.ts"
import { operations } from "./nemesis/Operations.ts"
import { partitions } from "./nemesis/Partitions.ts"
import { delayedCalls, slowDisks } from "./nemesis/SlowDisks.ts"
import type { Chaos } from "./Report.ts"
import { rising } from "./Rising.ts"

export interface Options {
  readonly minutes: number
  readonly nodes: number
  readonly seed: string
  /** Checks memory and disk for growth. No node is killed in the last part of the run, because new processes grow. */
  readonly gauges: boolean
  /** Client libraries that run in other processes. Default: none. */
  readonly external?: ReadonlyArray<ExternalClient>
  /** The release of the nodes. Default: the current one. */
  readonly release?: Release
}

/** Longer than a node needs to detect a lost leader and forward to the next one, and shorter than a lease. */
const responseMillisMax = 2_000
const workers = 12
const keepers = 4
const readers = 2
const runners = 3
const libraryWorkers = 4
const redisWorkers = 4
const calmShare = 0.35
const etcdWorkers = 4

/** By default, a log grows for a whole run before its first compaction, which would look like a leak. */
const compactionFlag = "--snapshot-entries=5000"

const numbered = (name: string, count: number) => Array.from({ length: count }, (_, at) => `${name}${at + 1}`)

interface CompatPorts {
  readonly redis: ReadonlyArray<Cluster.PortAddress>
  readonly etcd: ReadonlyArray<Cluster.PortAddress>
}

const builtInWorkers = (
  context: ChaosContext,
  nodes: ReadonlyArray<TestNode>,
  { etcd, redis }: CompatPorts,
  runs: Runs | null
) => [
  ...runs === null ? [] : numbered("runner", runners).map((name) => runner(context, name, runs)),
  ...numbered("worker", workers).map((name) => worker(context, name)),
  ...numbered("keeper", keepers).map((name) => keeper(context, name)),
  ...numbered("reader", readers).map((name) => reader(context, name)),
  ...numbered("library", libraryWorkers).map((name) => libraryWorker(context, name, nodes)),
  ...numbered("redis", redisWorkers).map((name) => redisWorker(context, name, redis)),
  ...numbered("etcd", etcdWorkers).map((name) => etcdWorker(context, name, etcd))
]

/** Each library has two workers. Holdfast's own libraries have one for each transport. */
const variantsOf = ({ kind, protocol }: ExternalClient) =>
  protocol === "etcd"
    ? numbered(kind, 2).map((name) => ({ name, env: {} }))
    : (["stream", "http"] as const).map((transport) => ({
      name: `${kind}-${transport}1`,
      env: Adapter.variablesOf(transport)
    }))

/** Fails if the faults have left the libraries on HTTP. */
const untilStreaming = (nodes: ReadonlyArray<TestNode>, { external = [] }: Options) => {
  const expected = external.filter(({ protocol }) => protocol === "http").length
  const counts = Effect.forEach(nodes, (node) => metric(node, "stream_connections"))
  const areOpen = Effect.map(counts, (each) => Number.sumAll(each) >= expected || null)
  return until(`${expected} streams are open`, areOpen, 90_000)
}

/** Starts one adapter per worker, and returns the work of all workers. */
const externalWorkers = Effect.fnUntraced(function*(
  context: ChaosContext,
  external: ReadonlyArray<ExternalClient>,
  nodes: ReadonlyArray<TestNode>,
  { etcd }: CompatPorts
) {
  const endpoints: Endpoints = {
    http: nodes.map(({ host = "127.0.0.1", httpPort }) => `http://${host}:${httpPort}`),
    etcd: etcd.map(({ host, port }) => `${host}:${port}`)
  }
  const work: Array<Effect.Effect<void>> = []
  for (const library of external) {
    const program = yield* library.program
    for (const { env, name } of variantsOf(library)) {
      const adapter = yield* Adapter.start({ ...program, env })
      const client = yield* adapter.open(yield* Random.shuffle(endpoints[library.protocol]))
      work.push(externalWorker(context, name, client, library))
    }
  }
  return work
})

/** Starts the nodes, each in its own network namespace and on its own faulty disk if the machine allows it. */
const cluster = Effect.fnUntraced(function*(count: number, release: Release, flags: ReadonlyArray<string>) {
  const obstacle = Namespaces.obstacle()
  const cables = canRunPart("network faults", () => obstacle) ? yield* Namespaces.make(count) : []
  const { etcd, redis, sites } = yield* Cluster.withCompatPorts(
    obstacle === null ? cables.map(({ site }) => site) : Array.from({ length: count }, () => Cluster.loopback)
  )
  const diskObstacle = SlowDisk.obstacle()
  const disks = canRunPart("disk faults", () => diskObstacle)
    ? yield* Effect.replicateEffect(SlowDisk.make(), count)
    : []
  const nodes = yield* Cluster.make(
    sites.map((site, at) => ({ ...site, release, within: [...site.within, ...disks[at]?.within ?? []] })),
    flags
  )
  const hardwareFaults = [
    ...obstacle === null ? partitions(cables) : [],
    ...diskObstacle === null ? slowDisks(disks) : []
  ]
  yield* Cluster.caughtUp(nodes)
  return { addresses: { etcd, redis }, disks, hardwareFaults, nodes, obstacles: { obstacle, diskObstacle } }
})

const timesOf = (minutes: number, gauges: boolean) => {
  const overAt = nowMillis() + minutes * 60_000
  return { calmAt: gauges ? overAt - calmShare * minutes * 60_000 : overAt, overAt }
}

/** In a short run on a busy machine, some clients have had no grant yet. If they get none now, that is a finding. */
const untilAllWereGranted = ({ operations: history }: Recorder, runs: Runs | null, minutes: number) => {
  const allWereGranted = Effect.sync(() =>
    (vacuousRunFaults(history, minutes).length === 0 && runs?.next !== 0) || null
  )
  return Effect.ignore(until("every kind of client was granted a lock", allWereGranted))
}

const startAll = (workers: ReadonlyArray<Effect.Effect<unknown>>) =>
  Effect.forkScoped(Effect.all(workers, { concurrency: "unbounded", discard: true }))

export const cause = Effect.fnUntraced(function*(options: Options) {
  const { external = [], gauges, minutes, nodes: count, release = "current", seed } = options
  const flags = gauges ? [scrubFlag, compactionFlag] : [scrubFlag]
  const { addresses, disks, hardwareFaults, nodes, obstacles } = yield* cluster(count, release, flags)
  const calls = yield* Effect.forEach(
    nodes,
    ({ host = "127.0.0.1", httpPort }) => KeepAlive.make(host, httpPort, responseMillisMax)
  )
  const context: ChaosContext = { nodes: calls, recorder: new Recorder(), isOver: false }
  const externalContext: ChaosContext = { ...context }
  const externalWork = yield* externalWorkers(externalContext, external, nodes, addresses)
  const processes = Nemesis.make([...faults, flippedBits], operations)
  const hardware = Nemesis.make(hardwareFaults, [])
  const times = timesOf(minutes, gauges)
  const samples: Array<Gauges.Sample> = []
  if (gauges) yield* Effect.forkScoped(Gauges.watch(nodes, samples))
  // Earlier releases have no run keys.
  const runs = release === "current" ? new Runs() : null
  const ownWork = builtInWorkers(context, nodes, addresses, runs)
  const working = [yield* startAll(ownWork), yield* startAll(externalWork)] as const
  // Process faults and hardware faults each depend only on the seed, not on the clients.
  const trouble = Effect.all([
    Random.withSeed(Nemesis.cause(processes, nodes, times), `${seed} processes`),
    hardwareFaults.length === 0
      ? Effect.void
      : Random.withSeed(Nemesis.cause(hardware, nodes, times), `${seed} hardware`)
  ], { concurrency: "unbounded", discard: true })
  const work = Effect.gen(function*() {
    yield* Effect.raceFirst(trouble, Effect.andThen(Fiber.joinAll(working), Effect.never))
    yield* Console.error("All faults are healed")
    yield* Cluster.caughtUp(nodes)
    yield* Nemesis.retryRejected(processes, nodes)
    yield* untilAllWereGranted(context.recorder, runs, minutes)
    yield* untilStreaming(nodes, options)
    // External workers are slow to take and pass on a grant. On a busy machine they could starve the last round.
    externalContext.isOver = true
    yield* Fiber.join(working[1])
    const millis = yield* lastRound(context)
    context.isOver = true
    yield* Fiber.join(working[0])
    return millis
  })
  // If the run aborts, for example because a node does not restart, keep the history so far.
  const lastRoundMillis = yield* Effect.onError(work, () => keepEvidence("chaos", context.recorder, [], nodes))
  const watched = { ...times, samples }
  const coverage = {
    minutes,
    ...obstacles,
    delayedCalls: yield* delayedCalls(disks),
    repairs: repairsOf(nodes),
    actions: new Map([...processes.actions, ...hardware.actions])
  }
  const { recorder } = context
  const others = [...processes.deaths, ...rising(watched), ...unexercised(coverage), ...runs?.findings() ?? []]
  const { findings, verdict } = checkRun(recorder, others, minutes)
  if (findings.length > 0) yield* keepEvidence("chaos", recorder, findings, nodes)
  return { ...coverage, seed, nodes: count, recorder, lastRoundMillis, verdict, watched, findings } satisfies Chaos
}, Effect.scoped)
