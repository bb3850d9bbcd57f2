/**
 * Measures 20 locks per second from 50 Go clients, on new nodes and again when V8 has optimized their code. Only one
 * system has a load at a time. etcd is compiled ahead of time, so it needs no warm-up.
 *
 * The generator prints one line when its clients have connected. It responds to each input line, `arrivals SECONDS`,
 * `warm-up CYCLES` or `close 0`, with the latencies of the measured acquires as a JSON array of milliseconds.
 */
import { Console, Effect, Number as Num, Schema } from "effect"
import * as Cluster from "../../test/support/Cluster.ts"
import { cpuMicrosOf } from "../../test/support/CpuTime.ts"
import { distribution } from "../../test/support/Distribution.ts"
import type { Command } from "../../test/support/Process.ts"
import { released } from "../../test/support/Release.ts"
import { startEtcdCluster } from "../../test/support/servers/EtcdServer.ts"
import { times } from "../lib/Flags.ts"
import { go } from "../lib/Programs.ts"
import { Etcd } from "../peers/etcd/Etcd.ts"
import { lineServer, missing, versionOf } from "../peers/System.ts"
import { launcherOf } from "../standing/Systems.ts"
import { cpuPercent } from "../standing/Usage.ts"
import { type Figures, idleBaseline, type Results, type Run } from "./Targets.ts"

export interface Options {
  readonly runs: number
  /** Scales every duration and the warm-up. */
  readonly percent: number
}

interface Setup {
  readonly generator: Command
  readonly launcher: string
  readonly baselineLauncher: string
  readonly scale: number
}

interface Nodes {
  readonly pids: ReadonlyArray<number>
  readonly addresses: ReadonlyArray<string>
}

/** One uninterrupted period of the load. */
interface Slice {
  readonly latencies: ReadonlyArray<number>
  readonly cpuMicros: number
  readonly millis: number
}

/** Ten minutes of the measured load. */
const warmUpCycles = 12_000
const warmSlices = 4

const seconds = {
  /** The work that follows a node's start is not idle work. */
  startup: 6,
  idle: 8,
  /** Lets most clients acquire a second lock, and so move to the leader. */
  leadIn: 6,
  firstMinute: 45,
  /** Before and again after Holdfast's first minute. */
  reference: 8,
  warmSlice: 5
}

const decodeLatencies = Schema.decodeSync(Schema.fromJsonString(Schema.Array(Schema.Number)))

const startHoldfast = Effect.fnUntraced(function*(launcher: string) {
  const nodes = yield* Cluster.make(Array.from({ length: 3 }, () => ({ ...Cluster.loopback, launcher })))
  yield* Cluster.caughtUp(nodes)
  return { pids: Cluster.pidsOf(nodes), addresses: nodes.map(({ host, httpPort }) => `http://${host}:${httpPort}`) }
})

const connect = Effect.fnUntraced(function*({ generator, scale }: Setup, library: string, { addresses, pids }: Nodes) {
  const ask = yield* lineServer(generator[0]!, [library, addresses.join()])
  const slice = Effect.fnUntraced(function*(duration: number): Effect.fn.Return<Slice> {
    const [before, startedAt] = [cpuMicrosOf(pids), performance.now()]
    const latencies = decodeLatencies(yield* ask(`arrivals ${duration * scale}`))
    const after = cpuMicrosOf(pids)
    if (before === null || after === null) return yield* Effect.die(new Error(`a node of ${library} has exited`))
    return { latencies, cpuMicros: after - before, millis: performance.now() - startedAt }
  })
  return { slice, warmUp: ask(`warm-up ${warmUpCycles * scale}`), close: ask("close 0") }
})

const figuresOf = (slices: ReadonlyArray<Slice>, idleCpuPercent: number): Figures => {
  const { p50, p90, p99 } = distribution(slices.flatMap(({ latencies }) => latencies))
  const total = (field: "cpuMicros" | "millis") => Num.sumAll(slices.map((slice) => slice[field]))
  return { p50Ms: p50, p90Ms: p90, p99Ms: p99, cpuPercent: total("cpuMicros") / total("millis") / 10, idleCpuPercent }
}

const idleCpuOf = ({ scale }: Setup, clusters: ReadonlyArray<Nodes>) =>
  Effect.forEach(clusters, ({ pids }) => cpuPercent(pids, seconds.idle * scale), { concurrency: "unbounded" })

/** Uses separate clusters of Holdfast, because the load needs the whole first minute of its nodes. */
const idleCpuOfNewNodes = Effect.fnUntraced(function*(setup: Setup, etcd: Nodes) {
  const clusters = yield* Effect.forEach([setup.launcher, setup.baselineLauncher], startHoldfast, { concurrency: 2 })
  yield* Effect.sleep(1_000 * seconds.startup * setup.scale)
  const [holdfast, baseline, ofEtcd] = yield* idleCpuOf(setup, [...clusters, etcd])
  return { holdfast: holdfast!, baseline: baseline!, etcd: ofEtcd! }
}, Effect.scoped)

const runOnce = Effect.fnUntraced(function*(setup: Setup) {
  const etcdNodes = yield* startEtcdCluster([Cluster.loopback, Cluster.loopback, Cluster.loopback])
  const idle = yield* idleCpuOfNewNodes(setup, etcdNodes)

  const etcd = yield* connect(setup, "etcd", etcdNodes)
  const before = yield* etcd.slice(seconds.reference)
  const nodes = yield* startHoldfast(setup.launcher)
  const holdfast = yield* connect(setup, "holdfast", nodes)
  const first = yield* Effect.andThen(holdfast.slice(seconds.leadIn), holdfast.slice(seconds.firstMinute))
  const after = yield* etcd.slice(seconds.reference)

  yield* holdfast.warmUp
  // etcd has the first turn, so that Holdfast's nodes can finish the background work of the warm-up.
  const turns = Effect.all({ theirs: etcd.slice(seconds.warmSlice), ours: holdfast.slice(seconds.warmSlice) })
  const warm = yield* Effect.replicateEffect(turns, warmSlices)
  yield* Effect.andThen(holdfast.close, etcd.close)
  const [ourIdle, theirIdle] = yield* idleCpuOf(setup, [nodes, etcdNodes])
  const run: Run = {
    "first minute": { holdfast: figuresOf([first], idle.holdfast), etcd: figuresOf([before, after], idle.etcd) },
    warm: {
      holdfast: figuresOf(warm.map(({ ours }) => ours), ourIdle!),
      etcd: figuresOf(warm.map(({ theirs }) => theirs), theirIdle!)
    },
    baselineIdleCpuPercent: idle.baseline
  }
  return run
}, Effect.scoped)

export const measure = Effect.fnUntraced(function*({ percent, runs }: Options) {
  if (missing(Etcd.needs).length > 0) return yield* Effect.die(new Error(Etcd.hint))
  const setup: Setup = {
    generator: yield* go("ordinary/go").build("current"),
    launcher: yield* launcherOf("current"),
    baselineLauncher: yield* launcherOf(released[idleBaseline]),
    scale: percent / 100
  }
  const report = (number: number) => (run: Run) => Console.error(`${number}/${runs} ${JSON.stringify(run, rounded)}`)
  const results: Results = {
    etcd: `etcd ${yield* versionOf("etcd")}`,
    runs: yield* times(runs, (number) => Effect.tap(runOnce(setup), report(number)))
  }
  return results
}, Effect.scoped)

const rounded = (_: string, value: unknown) => typeof value === "number" ? Number(value.toFixed(2)) : value
