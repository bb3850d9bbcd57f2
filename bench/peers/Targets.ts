/**
 * The targets for shared Redis connections, the handover of a contended lock, and the client packages.
 */
import { ratio } from "../lib/Measured.ts"
import { figure, number } from "../report/Markdown.ts"
import { loads, type Row } from "./Peers.ts"
import { acquireCount } from "./Pipeline.ts"

type RowKey = readonly [load: keyof typeof loads, system: string]

const throughputTargets: ReadonlyArray<readonly [name: string, measured: RowKey, reference: RowKey, min: number]> = [
  [
    "Redlock, 256 workers: one connection relative to 256",
    ["shared", "Redlock on Holdfast"],
    ["fleet", "Redlock on Holdfast"],
    1
  ],
  [
    "`concurrency.Mutex`, 32 clients on one lock, relative to etcd",
    ["contended", "concurrency.Mutex on Holdfast"],
    ["contended", "etcd, concurrency.Mutex"],
    0.8
  ],
  [
    "Native client, 32 clients on one lock, relative to ZooKeeper",
    ["contended", "Holdfast"],
    ["contended", "ZooKeeper, Curator's mutex"],
    1.2
  ],
  ["Go, 256 clients, relative to etcd", ["fleet", "Holdfast, Go"], ["fleet", "etcd, concurrency.Mutex"], 2],
  ["Go, 256 goroutines in one client, relative to etcd", ["shared", "Holdfast, Go"], [
    "shared",
    "etcd, concurrency.Mutex"
  ], 2.5],
  ["Go, one goroutine, relative to etcd", ["single", "Holdfast, Go"], ["single", "etcd, concurrency.Mutex"], 1],
  ["Java, 256 threads in one client, relative to Curator", ["shared", "Holdfast, Java"], [
    "shared",
    "ZooKeeper, Curator's mutex"
  ], 2]
]

const pythonCpuTargets = [["one thread", "single"], ["256 threads in one client", "shared"]] as const

const pythonCpuRatioMax = 0.5

const commitsMax = 10

export const head = ["load", "measured", "target"]

/** Omits the targets whose loads or systems were not measured. */
export const cellsOf = (rows: ReadonlyArray<Row>, commits: number | null): ReadonlyArray<ReadonlyArray<string>> => {
  const ratioOf = (quantity: "perSecond" | "clientCpuMicros", measured: RowKey, reference: RowKey) => {
    const [ours, theirs] = [measured, reference].map(([key, name]) =>
      rows.find(({ load, system }) => load === loads[key].name && system === name)?.runs
        .map((run) => run[quantity] ?? Number.NaN)
    )
    return ours === undefined || theirs === undefined ? null : ratio(ours, theirs)
  }
  return [
    ...commits === null ? [] : [[
      `Commits until a Redis extension behind ${number(acquireCount, 0)} pipelined acquires completes`,
      `${commits} ${mark(commits <= commitsMax)}`,
      `at most ${commitsMax}`
    ]],
    ...throughputTargets.flatMap(([name, measured, reference, min]) => {
      const times = ratioOf("perSecond", measured, reference)
      return times === null ? [] : [[name, `${figure(times, 2)} ${mark(times.median >= min)}`, `at least ${min}`]]
    }),
    ...pythonCpuTargets.flatMap(([name, load]) => {
      const times = ratioOf("clientCpuMicros", [load, "Holdfast, Python"], [load, "Holdfast, Python 0.3.0"])
      return times === null ? [] : [[
        `Python, ${name}: client CPU per cycle relative to 0.3.0`,
        `${figure(times, 2)} ${mark(times.median <= pythonCpuRatioMax)}`,
        `at most ${pythonCpuRatioMax}`
      ]]
    })
  ]
}

const mark = (isMet: boolean): string => isMet ? "✓" : "✗"
