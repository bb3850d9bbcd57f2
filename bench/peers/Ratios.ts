/**
 * Computes Holdfast's throughput relative to another system, round by round.
 */
import { ratio, type Spread, spread } from "../lib/Measured.ts"
import * as Markdown from "../report/Markdown.ts"
import { own } from "./holdfast/Holdfast.ts"
import { loads, type Row } from "./Peers.ts"

export const etcd = "etcd, concurrency.Mutex"

/** Each client of Holdfast, with the system that its users would otherwise choose. */
export const clients = [
  ["TypeScript", own, etcd],
  ["TypeScript with TLS and an access key", "Holdfast, TLS and access key", etcd],
  ["Go", "Holdfast, Go", etcd],
  ["Java", "Holdfast, Java", "ZooKeeper, Curator's mutex"],
  ["Python with asyncio", "Holdfast, Python with asyncio", "etcd, aetcd's lock"],
  ["Python with threads", "Holdfast, Python", "One Redis, redis-py's lock"],
  ["Go over plain HTTP", "Holdfast, Go over plain HTTP", etcd],
  ["etcd's Go client", "concurrency.Mutex on Holdfast", etcd],
  ["Redlock", "Redlock on Holdfast", "Redlock over 3 Redis"]
] as const

interface Rates extends Pick<Row, "load" | "system"> {
  readonly runs: ReadonlyArray<{ readonly perSecond: number }>
}

/** Null unless the row is one of `clients`, and its alternative was measured. */
export const ratioTo = (row: Rates, rows: ReadonlyArray<Rates>): Spread | null => {
  const [, , alternative] = clients.find(([, system]) => system === row.system) ?? []
  const theirs = rows.find(({ load, system }) => load === row.load && system === alternative)
  return theirs === undefined ? null : ratio(rates(row), rates(theirs))
}

/** One worker in Go or TypeScript must reach etcd's throughput. */
export const misses = (rows: ReadonlyArray<Rates>): ReadonlyArray<string> =>
  rows.filter(({ load, system }) => load === loads.single.name && [own, "Holdfast, Go"].includes(system))
    .flatMap((row) => {
      const times = ratioTo(row, rows)?.median ?? 1
      return times >= 1 ? [] : [`${row.load}, ${row.system}: ${times.toFixed(2)} times etcd's throughput, target 1`]
    })

const rates = ({ runs }: Rates) => runs.map(({ perSecond }) => perSecond)

export const head = [
  "load",
  "cycles/s",
  "(min to max)",
  "p50 ms",
  "p99 ms",
  "CPU µs",
  "relative to the alternative"
]

export const cellsOf = (row: Row, rows: ReadonlyArray<Row>): ReadonlyArray<string> => {
  const { max, median, min } = spread(rates(row))
  const medianOf = (figure: "p50Ms" | "p99Ms") => spread(row.runs.map((run) => run[figure])).median.toFixed(2)
  const cpu = row.runs.map(({ cpuMicros }) => cpuMicros).filter((micros) => micros !== null)
  const times = ratioTo(row, rows)
  return [
    `${row.load}: ${row.system}`,
    median.toFixed(0),
    min === max ? "" : `(${min.toFixed(0)} to ${max.toFixed(0)})`,
    medianOf("p50Ms"),
    medianOf("p99Ms"),
    cpu.length === 0 ? "-" : spread(cpu).median.toFixed(0),
    times === null ? "" : Markdown.figure(times, 1)
  ]
}
