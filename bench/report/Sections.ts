/**
 * Builds the generated sections of the performance page. Each ends with its commands, commit and machine.
 */
import { Array, Number as Num, Record } from "effect"
import { commandOf, type Figures, type Part, type Results, runsMin, type Taken } from "../all/Figures.ts"
import { scenarios } from "../backlog/Scenarios.ts"
import type { InterfaceName } from "../features/Interfaces.ts"
import { own } from "../gray/Systems.ts"
import { ratio, spread } from "../lib/Measured.ts"
import * as Ordinary from "../ordinary/Targets.ts"
import * as Footprint from "../peers/Footprint.ts"
import { versionsOf } from "../peers/Peers.ts"
import { clients, etcd } from "../peers/Ratios.ts"
import * as Scrub from "../scale/Scrub.ts"
import * as Sites from "../sites/Targets.ts"
import * as Start from "../start/Targets.ts"
import { number, sources, table } from "./Markdown.ts"

/** The sections, keyed by marker name. */
export const sectionsOf = (figures: Figures): Readonly<Record<string, string>> => {
  const section = <P extends Part>(part: P, render: (results: Results[P], taken: Taken<unknown>) => string): string => {
    const taken = figures[part] as Taken<Results[P]> | undefined
    return [...taken === undefined ? [] : [render(taken.results, taken)], origin(figures, [part])].join("\n\n")
  }
  return {
    ordinary: section("ordinary", ordinary),
    sites: section("sites", (rows) => table(Sites.head, rows.map(Sites.cellsOf))),
    start: section("start", (rows) => table(Start.head, Start.cellsOf(rows))),
    peers: section("peers", peers),
    features: section("features", features),
    standing: `${standing(figures)}\n\n${origin(figures, standingParts)}`,
    backlog: section("backlog", backlog),
    failover: section("failover", failover),
    gray: section("gray", gray),
    routes: section("routes", routes),
    footprint: section(
      "footprint",
      (rows, { seconds }) => table(Footprint.headOf(seconds!), rows.map(Footprint.cellsOf))
    ),
    scale: section("scale", scale)
  }
}

const origin = (figures: Figures, parts: ReadonlyArray<Part>): string =>
  [
    ...sources(parts.flatMap((part): ReadonlyArray<Taken<unknown>> => Array.fromNullishOr(figures[part]))),
    ...parts.filter((part) => figures[part] === undefined).map((part) => `Not measured yet: \`${commandOf(part)}\`.`)
  ].join("\n")

const median = <A>(runs: ReadonlyArray<A>, of: (run: A) => number, digits: number): string =>
  number(spread(runs.map(of)).median, digits)

const inSeconds = (millis: number): string => number(millis / 1_000, 1)

const ordinary = (results: Results["ordinary"]): string => {
  const [head = [], ...rows] = Ordinary.tableOf(results, Ordinary.loadFigures)
  return table(head, rows)
}

const peers = (rows: Results["peers"]): string => {
  const loads = [...new Set(rows.map(({ load }) => load))]
  const runsOf = (load: string, system: string) => rows.find((row) => row.load === load && row.system === system)?.runs
  const ratesOf = (load: string, system: string) => runsOf(load, system)?.map(({ perSecond }) => perSecond)
  const rateOf = (load: string, system: string, peer: string): string => {
    const [ours, theirs] = [ratesOf(load, system), ratesOf(load, peer)]
    if (ours === undefined) return ""
    const rate = number(spread(ours).median, 0)
    return theirs === undefined ? rate : `${rate} (${number(ratio(ours, theirs).median, 1)}×)`
  }
  const latenciesOf = (system: string) =>
    loads.map((load) => runsOf(load, system)).map((runs) =>
      runs === undefined ? "" : `${median(runs, ({ p50Ms }) => p50Ms, 1)} / ${median(runs, ({ p99Ms }) => p99Ms, 1)}`
    )
  const rates = clients.filter(([, name]) => rows.some(({ system }) => system === name))
    .map(([client, system, peer]) => [client, peer, ...loads.map((load) => rateOf(load, system, peer))])
  const text = table(
    ["client of Holdfast", "compared with", ...loads],
    [
      ...rates,
      ["*TypeScript: p50 / p99 ms*", "", ...latenciesOf(own)],
      ["*etcd: p50 / p99 ms*", "", ...latenciesOf(etcd)]
    ]
  )
  return `${text}\n\n${versionsOf(rows)}`
}

const interfaceTitles: Readonly<Record<InterfaceName, string>> = {
  http: "Plain HTTP",
  stream: "Streaming API",
  rpc: "TypeScript over RPC",
  typescript: "TypeScript on a stream",
  go: "Go",
  python: "Python",
  java: "Java",
  redis: "Redis port",
  etcd: "etcd port",
  cli: "Command line, two workers"
}

const features = (rows: Results["features"]): string => {
  const names = Array.dedupe(rows.map(({ feature }) => feature))
  const microsOf = (via: string, name: string, input: string) =>
    rows.find((row) => row.interface === via && row.feature === name && row.input === input)?.micros
  const cellOf = (via: string, name: string): string => {
    const micros = microsOf(via, name, "small")
    return micros === undefined ? "" : number(micros / 1_000, 1)
  }
  const growthOf = (name: string): string => {
    const large = rows.filter(({ feature, input }) => feature === name && input === "large")
    return `${median(large, (row) => row.micros / microsOf(row.interface, name, "small")!, 1)}×`
  }
  return table(
    ["ms per operation", ...names.map((name) => `\`${name}\``)],
    [
      ...Object.entries(interfaceTitles).map(([via, title]) => [title, ...names.map((name) => cellOf(via, name))]),
      ["*With large inputs*", ...names.map(growthOf)]
    ]
  )
}

const standingParts = ["standing", "active", "restarts", "reconnects"] as const

const standingScenarios: Readonly<Record<string, string>> = {
  "killed-leader": "3,000 holders; the leader is killed",
  "active-killed-leader": "3,000 active holders; the leader is killed",
  "active-frozen-leader": "3,000 active holders; the leader is frozen",
  "rolling-restart": "1,000 holders and 2,000 waiters; a rolling restart",
  "balancer-restart": "1,000 holders; HAProxy is killed and restarted"
}

const systemOf = (client: string): string => client.startsWith("etcd") ? client : own

const total = <A>(runs: ReadonlyArray<A>, of: (run: A) => number): string => number(Num.sumAll(runs.map(of)), 0)

/** A table with one line for each scenario and client. It states in bold if a line has too few runs. */
const tableOfRuns = <A extends { readonly scenario: string; readonly client: string }>(
  head: ReadonlyArray<string>,
  rows: ReadonlyArray<A>,
  cellsOf: (runs: Array.NonEmptyReadonlyArray<A>) => ReadonlyArray<string>
): string => {
  const groups = Object.values(Array.groupBy(rows, ({ client, scenario }) => `${scenario} ${client}`))
  const text = table([...head, "runs"], groups.map((runs) => [...cellsOf(runs), `${runs.length}`]))
  return groups.every(({ length }) => length >= runsMin)
    ? text
    : `${text}\n\n**Rows with fewer than ${runsMin} runs are preliminary.**`
}

const standing = (figures: Figures): string =>
  tableOfRuns(
    ["fleet and fault", "system", "locks lost", "failed calls", "all served, s", "nodes' CPU %", "MB per node"],
    standingParts.flatMap((part) => figures[part]?.results ?? []),
    (runs) => [
      standingScenarios[runs[0].scenario]!,
      systemOf(runs[0].client),
      total(runs, ({ establishedLost, lost }) => establishedLost + lost),
      total(runs, ({ failed }) => failed),
      median(runs, ({ servedSeconds }) => servedSeconds ?? Infinity, 1),
      median(runs, ({ nodesCpuPercent }) => nodesCpuPercent, 0),
      median(runs, ({ nodeMegabytes }) => nodeMegabytes, 0)
    ]
  )

const backlogScenarios: Readonly<Record<string, string>> = {
  "burst": "A burst of 20,000 calls",
  "large-burst": "A burst of 200,000 calls",
  "contended": "A burst on ten locks",
  "killed-leader": "A burst with a killed leader",
  "killed-program": "A burst whose program is killed",
  "pause": "All nodes stop for 5 s at half of the capacity",
  "overload": "Up to three times the capacity for a minute, with deadlines of 5 s"
}

const recoveryLimits: Readonly<Record<string, number>> = Record.map(scenarios, ({ recoveryMs }) => recoveryMs)

/** Null is an infinite time, which JSON cannot store. */
const medianTime = (times: ReadonlyArray<number | null>, ifInfinite: string): string => {
  const middle = spread(times.map((time) => time ?? Infinity)).median
  return Number.isFinite(middle) ? number(middle, 0) : ifInfinite
}

const backlog = (rows: Results["backlog"]): string =>
  tableOfRuns(
    [
      "scenario",
      "system",
      "goodput",
      "failed calls",
      "locks lost",
      "normal after, s",
      "bystanders: locks lost",
      "p99 ms"
    ],
    rows,
    (runs) => {
      const [{ client, scenario, shareOfCapacity }] = runs
      const recoveryLimit = `over ${recoveryLimits[scenario]! / 1_000}`
      return [
        backlogScenarios[scenario]!,
        systemOf(client),
        shareOfCapacity === null ? "" : `${median(runs, (run) => 100 * run.shareOfCapacity!, 0)}%`,
        median(runs, ({ failed }) => failed, 0),
        total(runs, ({ lost }) => lost),
        medianTime(runs.map(({ recoverySeconds }) => recoverySeconds), recoveryLimit),
        total(runs, ({ bystandersLost }) => bystandersLost),
        medianTime(runs.map(({ bystanderP99Ms }) => bystanderP99Ms), "no grant")
      ]
    }
  )

const failover = (events: Results["failover"]): string =>
  table(
    ["event", "runs", "p50 ms", "max ms"],
    events.map(({ event, max, p50, runs }) => [event, `${runs}`, number(p50, 1), number(max, 1)])
  )

const gray = (rows: Results["gray"]): string => {
  const ofLeader = rows.filter(({ role }) => role === "leader")
  const latency = (millis: number | null) => millis === null ? "no grant" : number(millis, 1)
  return table(
    ["fault of the leader", "locks lost", "no grant, s", "p50 ms afterward", "cause named, s"],
    Object.entries(Array.groupBy(ofLeader, ({ fault }) => fault)).map(([fault, systems]) => [
      fault,
      systems.map(({ lost }) => Num.sumAll(lost)).join(" / "),
      systems.map(({ gapMillis }) => inSeconds(gapMillis)).join(" / "),
      systems.map(({ adaptedMillis }) => latency(adaptedMillis)).join(" / "),
      systems.flatMap(({ diagnosedMillis: millis }) =>
        millis === undefined ? [] : millis === null ? "never" : inSeconds(millis)
      )
        .join()
    ])
  ) + `\n\nA pair of figures shows ${Array.dedupe(ofLeader.map(({ system }) => system)).join(" / ")}.`
}

const routes = (rows: Results["routes"], { seconds }: Taken<unknown>): string => {
  const cases = rows.flatMap(({ fault, results, role }) => results.map((result) => ({ ...result, fault, role })))
  const withLoss = cases.filter(({ lost }) => lost > 0).length
  const { fault, pauseMillis, role } = cases.reduce((worst, one) => one.pauseMillis > worst.pauseMillis ? one : worst)
  return `${withLoss === 0 ? "No lock was lost in any" : `Locks were lost in ${withLoss}`} of ${cases.length} cases, ` +
    `with faults of ${seconds} s. The longest pause of a contended lock was ${
      inSeconds(pauseMillis)
    } s (${role}: ${fault}).`
}

const scale = ({ held, renewals = [], scrub }: Results["scale"]): string => {
  const mebibytes = (bytes: number) => `${number(bytes / 2 ** 20, 0)} MiB`
  const withPause = (seconds: number, millis: number) =>
    `${number(seconds, 1)} s; longest pause ${number(millis, 0)} ms`
  return table(
    ["measurement", "result"],
    [
      ...held === undefined ? [] : [
        [
          `Acquiring ${number(held.locks, 0)} locks in ${number(held.sessions, 0)} sessions`,
          `${number(held.fillSeconds, 0)} s`
        ],
        ["Resident memory of the largest node", mebibytes(Math.max(...held.residentBytes))],
        ["V8 heap of the leader", mebibytes(held.heapBytes)],
        ["Acquire latency, relative to an empty cluster", number(held.p50Ratio.median, 2)],
        [
          `A snapshot of ${mebibytes(held.snapshot.bytes)}`,
          withPause(held.snapshot.seconds, held.snapshot.pauses.maxMs)
        ],
        ["Restart of a killed follower, from its snapshot", `${inSeconds(held.restart.millis)} s`]
      ],
      ...scrub === undefined ? [] : [
        ["A scrub", withPause(scrub.seconds, scrub.pauseMillisMax)],
        ["Scrubs at the default interval", `${number(100 * Scrub.coreShare(scrub), 2)}% of a core`]
      ],
      ...renewals.map(({ connections, runs }) => [
        `${median(runs, (run) => run.renewalsPerSecond, 0)} renewals per second on ${
          number(connections, 0)
        } connections`,
        `${median(runs, (run) => 100 * run.leaderShare, 0)}% of the leader's core`
      ])
    ]
  )
}
