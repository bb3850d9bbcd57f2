/**
 * The targets for shared Redis connections and for the handover of a contended lock.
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
  ]
]

const commitsMax = 10

export const head = ["load", "measured", "target"]

/** Omits the targets whose loads or systems were not measured. */
export const cellsOf = (rows: ReadonlyArray<Row>, commits: number): ReadonlyArray<ReadonlyArray<string>> => {
  const ratesOf = ([key, name]: RowKey) =>
    rows.find(({ load, system }) => load === loads[key].name && system === name)?.runs.map((run) => run.perSecond)
  return [
    [
      `Commits until a Redis extension behind ${number(acquireCount, 0)} pipelined acquires completes`,
      `${commits} ${mark(commits <= commitsMax)}`,
      `at most ${commitsMax}`
    ],
    ...throughputTargets.flatMap(([name, measured, reference, min]) => {
      const [ours, theirs] = [ratesOf(measured), ratesOf(reference)]
      if (ours === undefined || theirs === undefined) return []
      const times = ratio(ours, theirs)
      return [[name, `${figure(times, 2)} ${mark(times.median >= min)}`, `at least ${min}`]]
    })
  ]
}

const mark = (isMet: boolean): string => isMet ? "✓" : "✗"
