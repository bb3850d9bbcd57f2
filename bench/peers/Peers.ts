/**
 * Runs the same loads on Holdfast and the other systems, interleaved in each round, so that changes in the machine's
 * speed affect all of them.
 */
import { Console, Effect } from "effect"
import { cpuMicrosOf } from "../../test/support/CpuTime.ts"
import type { Release } from "../../test/support/Release.ts"
import { Etcd } from "./etcd/Etcd.ts"
import * as Holdfast from "./holdfast/Holdfast.ts"
import { Secured } from "./holdfast/Secured.ts"
import * as Network from "./Network.ts"
import { Redlock } from "./redlock/Redlock.ts"
import { type Figures, isInstalled, type RunRequest, type System, warmUpMillis } from "./System.ts"
import { ZooKeeper } from "./zookeeper/ZooKeeper.ts"

const openLoop = (rate: number) => ({ name: `${rate} locks per second`, workers: 0, connections: 50, hot: false, rate })

/** The fleet is the primary load. Every system uses the same number of clients. */
export const loads = {
  "fleet": { name: "256 clients", workers: 256, connections: 256, hot: false },
  "small-fleet": { name: "32 clients", workers: 32, connections: 32, hot: false },
  "contended": { name: "32 clients, one lock", workers: 32, connections: 32, hot: true },
  "single": { name: "1 client", workers: 1, connections: 1, hot: false },
  "shared": { name: "256 workers, one connection", workers: 256, connections: 1, hot: false },
  "rate-20": openLoop(20),
  "rate-200": openLoop(200),
  "rate-1000": openLoop(1_000)
}

export type LoadKey = keyof typeof loads

export const loadKeys = Object.keys(loads) as Array<LoadKey>

const peers = { tls: Secured, etcd: Etcd, zookeeper: ZooKeeper, redlock: Redlock }

export const systemKeys = [...Holdfast.clientKeys, ...Object.keys(peers)]

const variants = new Set(["etcd, a transaction", "ZooKeeper, create and delete", "Redlock on one Redis"])

export interface Options {
  /** Default: all of `systemKeys`. */
  readonly systems?: ReadonlyArray<string>
  /** Omits the variants that offer less than the standard lock of their system. */
  readonly standard?: boolean
  /** The release of the nodes without TLS. Default: the current one. */
  readonly release?: Release
  readonly loads: ReadonlyArray<LoadKey>
  /** The delay added to every round trip, between servers and from clients. */
  readonly roundTripMillis: number
  readonly seconds: number
  readonly runs: number
}

export interface Row {
  readonly load: string
  readonly system: string
  readonly version?: string | undefined
  readonly runs: ReadonlyArray<Figures & { readonly cpuMicros: number | null }>
}

/** Starts the selected systems that are installed, and reports the missing ones. */
const startSystems = Effect.fnUntraced(
  function*(network: Network.Network, { release, systems: selected = systemKeys }: Options) {
    const usesHoldfast = Holdfast.clientKeys.some((key) => selected.includes(key))
    const systems: Array<System> = usesHoldfast ? yield* Holdfast.start(network, selected, release) : []
    const withPython = systems.some(({ name }) => name.startsWith("Holdfast, Python"))
    for (const [key, peer] of Object.entries(peers)) {
      if (selected.includes(key) && (yield* isInstalled(peer))) systems.push(...yield* peer.make(network, withPython))
    }
    return systems
  }
)

export const measure = Effect.fnUntraced(function*(options: Options) {
  const { loads: keys, roundTripMillis, runs, seconds } = options
  const started = yield* startSystems(yield* Network.make(roundTripMillis), options)
  const systems = started.filter(({ name }) => options.standard !== true || !variants.has(name))
  for (const system of systems) yield* runOf(system, { ...loads["small-fleet"], seconds: jitWarmUpSeconds })
  const rows = new Map<string, Row>()
  for (let run = 1; run <= runs; run++) {
    for (const { name: load, ...request } of keys.map((key) => loads[key])) {
      for (const system of systems) {
        const figures = yield* runOf(system, { ...request, seconds })
        if (figures === null) continue
        yield* Console.error(`${run}/${runs} ${load}, ${system.name}: ${figures.perSecond.toFixed(0)}/s`)
        const key = `${load} ${system.name}`
        rows.set(key, {
          load,
          system: system.name,
          version: system.version,
          runs: [...rows.get(key)?.runs ?? [], figures]
        })
      }
    }
  }
  return [...rows.values()]
}, Effect.scoped)

/** A sentence that names the measured versions. */
export const versionsOf = (rows: ReadonlyArray<Row>): string => {
  const versions = new Set(rows.flatMap(({ version }) => version ?? []))
  return versions.size === 0 ? "No other system was measured." : `Compared with ${[...versions].join(", ")}.`
}

const jitWarmUpSeconds = 4

/** The time that a run may take to open and close its connections. */
const connectSecondsMax = 120

/** Adds the CPU time per cycle of the system's processes, including the cost of opening and closing connections. */
const runOf = Effect.fnUntraced(function*({ hasOpenLoop, name, pids, run }: System, request: RunRequest) {
  if (request.rate !== undefined && hasOpenLoop !== true) return null
  const before = cpuMicrosOf(pids)
  const figures = yield* Effect.timeoutOrElse(run(request), {
    duration: (request.seconds + connectSecondsMax) * 1_000,
    orElse: () => Effect.die(new Error(`${name}: the run did not end`))
  })
  const after = cpuMicrosOf(pids)
  if (figures === null) return null
  // Assumes that the warm-up had the same rate.
  const cycles = figures.perSecond * (request.seconds + warmUpMillis(request.connections) / 1000)
  return { ...figures, cpuMicros: before === null || after === null ? null : (after - before) / cycles }
})
