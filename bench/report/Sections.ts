/**
 * Builds the tables of the performance pages. Each report section ends with its command and machine.
 */
import type { Figures, Results, Taken } from "../all/Figures.ts"
import * as Packages from "../gray/Packages.ts"
import * as Stability from "../gray/Stability.ts"
import * as Gray from "../gray/Targets.ts"
import { loads as httpLoads } from "../http/Http.ts"
import { spread } from "../lib/Measured.ts"
import { own } from "../peers/holdfast/Holdfast.ts"
import { versionsOf } from "../peers/Peers.ts"
import { ratioTo } from "../peers/Ratios.ts"
import * as PeerTargets from "../peers/Targets.ts"
import { rowsOf, startRows } from "../scale/Text.ts"
import { figure, number, source, table } from "./Markdown.ts"

/** The comparison on the summary page. */
export const summary = ({ peers }: Figures): string => summaryTable(peers?.results ?? [])

const summaryTable = (rows: Results["peers"]): string =>
  table(
    ["load", "cycles/s", "p50 ms", "p99 ms", ...others.map(([name]) => name)],
    rows.filter(({ system }) => system === own).map(({ load, runs }) => [
      load,
      number(spread(runs.map(({ perSecond }) => perSecond)).median, 0),
      number(spread(runs.map(({ p50Ms }) => p50Ms)).median, 1),
      number(spread(runs.map(({ p99Ms }) => p99Ms)).median, 1),
      ...others.map(([, system]) => relativeThroughput(rows, load, system))
    ])
  )

/** The standard lock of each system's client. */
const others = [
  ["etcd", "etcd, concurrency.Mutex"],
  ["ZooKeeper", "ZooKeeper, Curator's mutex"],
  ["Redlock", "Redlock over 3 Redis"]
] as const

const relativeThroughput = (rows: Results["peers"], load: string, system: string): string => {
  const row = rows.find((one) => one.load === load && one.system === system)
  const times = row === undefined ? null : ratioTo(row, rows)
  return times === null ? "" : `${number(times.median, 1)}×`
}

/** The report sections that have measurements, keyed by marker name. */
export const report = (figures: Figures): ReadonlyArray<readonly [name: string, section: string]> => [
  ...section("throughput", figures.throughput, throughput),
  ...section("http", figures.http, http),
  ...section("peers", figures.peers, peers),
  ...section(
    "targets",
    figures.pipeline,
    ({ commits }) => table(PeerTargets.head, PeerTargets.cellsOf(figures.peers?.results ?? [], commits))
  ),
  ...section("zones", figures.zones, peersTable),
  ...section("failover", figures.failover, failover),
  ...section("scale", figures.scale, scale),
  ...section("sweep", figures.sweep, sweep),
  ...section("gray", figures.gray, (rows) => table(Gray.head, rows.map(Gray.cellsOf))),
  ...section(
    "routes",
    figures.routes,
    (rows) => `${Packages.legend}\n\n${table(Packages.head, rows.map(Packages.cellsOf))}`
  ),
  ...section("stability", figures.stability, (rows) => table(Stability.head, rows.map(Stability.cellsOf)))
]

const section = <R>(name: string, taken: Taken<R> | undefined, of: (results: R) => string) =>
  taken === undefined ? [] : [[name, `${of(taken.results)}\n\n${source(taken)}`] as const]

const failover = (events: Results["failover"]): string =>
  table(
    ["event", "runs", "p50 ms", "max ms"],
    events.map(({ event, max, p50, runs }) => [event, `${runs}`, number(p50, 1), number(max, 1)])
  )

const scale = (results: Results["scale"]): string => {
  const [head = [], ...starts] = startRows(results)
  const tables = [
    table(["measurement", "result"], rowsOf(results).map(plain)),
    ...(head.length > 0 ? [table(head, starts)] : [])
  ]
  return tables.join("\n\n")
}

const plain = (cells: readonly [string, string]) => cells.map((cell) => cell.trim().replaceAll("  ", " "))

interface Run {
  readonly perSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly p999Ms: number
  readonly cpuMicros: number | null
}

const head = ["per second", "p50 ms", "p99 ms", "p99.9 ms", "CPU µs"]

const cells = (runs: ReadonlyArray<Run>): ReadonlyArray<string> => {
  const micros = runs.map(({ cpuMicros }) => cpuMicros).filter((each) => each !== null)
  return [
    figure(spread(runs.map(({ perSecond }) => perSecond)), 0),
    figure(spread(runs.map(({ p50Ms }) => p50Ms)), 2),
    figure(spread(runs.map(({ p99Ms }) => p99Ms)), 2),
    number(spread(runs.map(({ p999Ms }) => p999Ms)).median, 2),
    micros.length === 0 ? "" : number(spread(micros).median, 1)
  ]
}

const picture = (name: string, shows: string) => `![${shows}](${name}.svg)`

// The throughput, HTTP and sweep sections include their headings, so the report can omit them while unmeasured.
const throughput = (loads: Results["throughput"]): string =>
  [
    "## Throughput and latency",
    "All workers share one client. The *floor* is raw TCP and `fdatasync` between three processes, per operation.",
    "An *open* load starts cycles on a random schedule, at a percentage of the highest closed-loop throughput.\n" +
    "Latency is measured from the scheduled start, which avoids coordinated omission.",
    throughputTable(loads),
    picture("open", "Acquire latency percentiles under open-loop load")
  ].join("\n\n")

const throughputTable = (loads: Results["throughput"]): string =>
  table(
    ["load", ...head],
    loads.flatMap(({ floor, load, runs }) => [
      [load, ...cells(runs)],
      ...(floor.length === 0 ? [] : [["floor for that load", ...cells(floor)]])
    ])
  )

const http = (results: Results["http"]): string =>
  [
    "## HTTP",
    "The load is 32 keep-alive connections. The reference is a single-process echo server on the same HTTP library.",
    table(["requests to", ...head], httpLoads.map((name) => [name, ...cells(results[name])]))
  ].join("\n\n")

const peers = (rows: Results["peers"]): string =>
  [picture("peers", "Throughput of Holdfast, etcd, ZooKeeper and Redlock"), peersTable(rows)].join("\n\n")

const peersTable = (rows: Results["peers"]): string =>
  `${versionsOf(rows)}\n\n` + table(
    ["load", "system", ...head, "Holdfast's relative throughput"],
    rows.map((row) => {
      const times = ratioTo(row, rows)
      return [row.load, row.system, ...cells(row.runs), times === null ? "" : figure(times, 1)]
    })
  )

const sweep = (points: Results["sweep"]): string =>
  [
    "## Cluster size and concurrency",
    picture("cycles", "Throughput by number of workers, for 3, 5 and 7 nodes"),
    picture("latency", "Median acquire latency by number of workers, for 3, 5 and 7 nodes and the floor"),
    picture("cpu", "CPU time per cycle by number of workers, for 3, 5 and 7 nodes"),
    sweepTable(points)
  ].join("\n\n")

const sweepTable = (points: Results["sweep"]): string =>
  table(
    ["nodes", "workers", ...head, "CPU µs per node"],
    points.map(({ nodes, runs, workers }) => {
      const micros = runs.map(({ cpuMicros }) => (cpuMicros ?? Number.NaN) / nodes)
      return [`${nodes}`, number(workers, 0), ...cells(runs), number(spread(micros).median, 1)]
    })
  )
