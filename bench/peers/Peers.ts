/**
 * Runs the same loads on Holdfast and the other systems, interleaved in each round, so that changes in the machine's
 * speed affect all of them.
 */
import { Console, Effect } from "effect"
import * as BenchCluster from "../lib/BenchCluster.ts"
import { cpuMicrosOf } from "../lib/CpuTime.ts"
import { closedLoads } from "../throughput/Load.ts"
import * as Workload from "../workload/Workload.ts"
import { clientNeeds, Etcd, mutexOn } from "./etcd/Etcd.ts"
import { Redlock, redlockOn } from "./redlock/Redlock.ts"
import { type Figures, missing, type RunRequest, type System } from "./System.ts"
import { ZooKeeper } from "./zookeeper/ZooKeeper.ts"

export interface Options {
  readonly workers: ReadonlyArray<number>
  readonly seconds: number
  readonly runs: number
}

export interface Row {
  readonly load: string
  readonly system: string
  readonly runs: ReadonlyArray<Figures & { readonly cpuMicros: number | null }>
}

export const own = "Holdfast"

/** One Holdfast cluster, driven by its own client and by Redis and etcd clients. */
const ours = Effect.gen(function*() {
  const { etcd, redis, sites } = yield* BenchCluster.withCompatPorts([1, 2, 3].map(() => BenchCluster.loopback))
  const nodes = yield* BenchCluster.make(sites)
  const { leader } = yield* BenchCluster.caughtUp(nodes)
  const pids = BenchCluster.pidsOf(nodes)
  const workload = yield* Workload.make(BenchCluster.addressesOf(nodes), () => pids)
  yield* Workload.warmUp(workload, warmUpSeconds)
  const holdfast: System = {
    name: own,
    pids,
    run: ({ hot, seconds, workers }) => workload.run({ kind: "closed", workers, seconds, hot })
  }
  // Each client knows one node, which is usually not the leader. A single worker therefore uses a follower.
  const next = nodes.indexOf(leader) + 1
  const addresses = [...redis.slice(next), ...redis.slice(0, next)].map((address) => [address])
  const redlock = yield* redlockOn("Redlock on Holdfast", pids, addresses)
  return missing(clientNeeds).length > 0
    ? [holdfast, redlock]
    : [holdfast, redlock, yield* mutexOn("concurrency.Mutex on Holdfast", pids, etcd.map(formatAddress))]
})

/** Starts the installed systems, and reports the missing ones. */
const others = Effect.gen(function*() {
  const systems: Array<System> = []
  for (const { hint, make, needs } of [Etcd, ZooKeeper, Redlock]) {
    const lacks = missing(needs)
    if (lacks.length > 0) yield* Console.error(`Skipped, missing ${lacks.join(" and ")}: ${hint}`)
    else systems.push(...yield* make)
  }
  return systems
})

export const measure = Effect.fnUntraced(function*({ runs, seconds, workers: counts }: Options) {
  const systems = [...yield* ours, ...yield* others]
  for (const { run } of systems) yield* run({ workers: 32, seconds: warmUpSeconds, hot: false })
  const rows = new Map<string, Row>()
  for (let run = 1; run <= runs; run++) {
    for (const { kind, name: load, workers } of closedLoads(counts, "all")) {
      for (const system of systems) {
        const figures = yield* runOf(system, { workers, seconds, hot: kind === "hot" })
        if (figures === null) continue
        yield* Console.error(`${run}/${runs} ${load}, ${system.name}: ${figures.perSecond.toFixed(0)}/s`)
        const key = `${load} ${system.name}`
        rows.set(key, { load, system: system.name, runs: [...rows.get(key)?.runs ?? [], figures] })
      }
    }
  }
  return [...rows.values()]
}, Effect.scoped)

const formatAddress = ({ host, port }: BenchCluster.PortAddress): string => `${host}:${port}`

const warmUpSeconds = 3

/** Adds the CPU time per cycle of the system's processes. */
const runOf = Effect.fnUntraced(function*({ pids, run }: System, request: RunRequest) {
  const before = cpuMicrosOf(pids)
  const figures = yield* run(request)
  const after = cpuMicrosOf(pids)
  if (figures === null) return null
  // Includes the warm-up second, which has the same rate.
  const cycles = figures.perSecond * (request.seconds + 1)
  return { ...figures, cpuMicros: before === null || after === null ? null : (after - before) / cycles }
})
