/**
 * Builds the tables of the performance pages. Each report section ends with its command and machine.
 */
import { Array } from "effect"
import type { Figures, Results, Taken } from "../all/Figures.ts"
import * as Packages from "../gray/Packages.ts"
import * as Gray from "../gray/Targets.ts"
import { ratio, spread } from "../lib/Measured.ts"
import * as Footprint from "../peers/Footprint.ts"
import { versionsOf } from "../peers/Peers.ts"
import { clients, ratioTo } from "../peers/Ratios.ts"
import { rowsOf, startRows } from "../scale/Text.ts"
import * as Start from "../start/Targets.ts"
import { figure, number, source, table } from "./Markdown.ts"

/** The comparison on the summary page. */
export const summary = ({ peers }: Figures): string => summaryTable(peers?.results ?? [])

/** The start of a process, on the summary page. */
export const shortLived = ({ start }: Figures): string => table(Start.head, Start.cellsOf(start?.results ?? []))

const summaryTable = (rows: Results["peers"]): string => {
  const loads = [...new Set(rows.map(({ load }) => load))]
  const ratesOf = (load: string, system: string) =>
    rows.find((row) => row.load === load && row.system === system)?.runs.map(({ perSecond }) => perSecond)
  const cellOf = (load: string, system: string, peer: string): string => {
    const [ours, theirs] = [ratesOf(load, system), ratesOf(load, peer)]
    if (ours === undefined) return ""
    const rate = number(spread(ours).median, 0)
    return theirs === undefined ? rate : `${rate} (${number(ratio(ours, theirs).median, 1)}×)`
  }
  return table(
    ["client of Holdfast", "compared with", ...loads],
    clients.filter(([, name]) => rows.some(({ system }) => system === name))
      .map(([client, system, peer]) => [client, peer, ...loads.map((load) => cellOf(load, system, peer))])
  )
}

/** The report sections that have measurements, keyed by marker name. */
export const report = (figures: Figures): ReadonlyArray<readonly [name: string, section: string]> => [
  ...section("standing", figures.standing, standing),
  ...section("restarts", figures.restarts, standing),
  ...section("reconnects", figures.reconnects, standing),
  ...section("peers", figures.peers, peers),
  ...section("occasional", figures.occasional, occasional),
  // The table is on the summary page.
  ...figures.start === undefined ? [] : [["start", source(figures.start)] as const],
  ...section("footprint", figures.footprint, (rows) => table(Footprint.head, rows.map(Footprint.cellsOf))),
  ...section("failover", figures.failover, failover),
  ...section("scale", figures.scale, scale),
  ...section("gray", figures.gray, (rows) => table(Gray.head, rows.map(Gray.cellsOf).map(withoutVerdicts))),
  ...section(
    "routes",
    figures.routes,
    (rows) => `${Packages.legend}\n\n${table(Packages.head, rows.map(Packages.cellsOf).map(withoutVerdicts))}`
  )
]

/** The marks refer to the project's own targets, which the manual does not show. */
const withoutVerdicts = (cells: ReadonlyArray<string>) => cells.map((cell) => cell.replace(/ [✓✗]$/, ""))

const section = <R>(name: string, taken: Taken<R> | undefined, of: (results: R) => string) =>
  taken === undefined ? [] : [[name, `${of(taken.results)}\n\n${source(taken)}`] as const]

const standingColumns: ReadonlyArray<
  [title: string, of: (row: Results["standing"][number]) => number, digits: number]
> = [
  ["locks lost", (row) => row.establishedLost + row.lost, 0],
  ["seconds until all are served", (row) => row.servedSeconds ?? Infinity, 1],
  ["elections", (row) => row.elections + row.faultElections, 0],
  ["connections per client to start", (row) => row.connections, 1],
  ["after the fault", (row) => row.faultConnections, 1],
  ["nodes' CPU %", (row) => row.nodesCpuPercent, 0],
  ["clients' CPU %", (row) => row.clientsCpuPercent, 0],
  ["MB per node", (row) => row.nodeMegabytes, 0],
  ["KB per connection", (row) => row.connectionKilobytes, 0]
]

const standing = (rows: Results["standing"]): string =>
  table(
    ["scenario and client", ...standingColumns.map(([title]) => title)],
    Object.entries(Array.groupBy(rows, ({ client, scenario }) => `${scenario}, ${client}`)).map(([name, runs]) => [
      name,
      ...standingColumns.map(([, of, digits]) => figure(spread(runs.map(of)), digits))
    ])
  )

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

const occasional = (rows: Results["occasional"]): string =>
  `${versionsOf(rows)}\n\n` + table(
    ["load", "system", "p50 ms", "p99 ms", "nodes' CPU %"],
    rows.map(({ load, runs, system }) => [
      load,
      system,
      figure(spread(runs.map(({ p50Ms }) => p50Ms)), 1),
      figure(spread(runs.map(({ p99Ms }) => p99Ms)), 1),
      number(spread(runs.map(({ cpuMicros, perSecond }) => (cpuMicros ?? Number.NaN) * perSecond / 10_000)).median, 0)
    ])
  )

const picture = (name: string, shows: string) => `![${shows}](${name}.svg)`

const peers = (rows: Results["peers"]): string =>
  [picture("peers", "Throughput of Holdfast, etcd, ZooKeeper and Redlock"), peersTable(rows)].join("\n\n")

const peersTable = (rows: Results["peers"]): string =>
  `${versionsOf(rows)}\n\n` + table(
    ["load", "system", ...head, "relative to the alternative"],
    rows.map((row) => {
      const times = ratioTo(row, rows)
      return [row.load, row.system, ...cells(row.runs), times === null ? "" : figure(times, 1)]
    })
  )
