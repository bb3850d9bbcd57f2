/**
 * Formats the results of the scale benchmark as tables.
 */
import type { Start } from "../../test/support/NodeProbe.ts"
import { type Spread, spread } from "../lib/Measured.ts"
import * as Table from "../lib/Table.ts"
import type { Summary } from "../profile/ProfileSummary.ts"
import * as Comparison from "./Comparison.ts"
import type { Results } from "./Scale.ts"
import * as Scrub from "./Scrub.ts"

type Row = readonly [what: string, figure: string]

export const textOf = (results: Results): string =>
  [rowsOf(results), startRows(results)].filter(({ length }) => length > 0).map(Table.table).join("\n\n")

/** The share of startup time by component, largest first. */
const startRows = ({ held, log }: Results): ReadonlyArray<ReadonlyArray<string>> => {
  const starts = [
    ...(held === undefined ? [] : [{ name: "from a snapshot", profile: held.restartProfile, ...held.restart }]),
    ...(log === undefined ? [] : [{ name: "from a log", profile: log.restartProfile, ...log.restart }])
  ]
  const names = new Set(starts.flatMap(({ profile }) => profile.layers.map(({ name }) => name)))
  const shareOf = (name: string, { layers }: Summary) => layers.find((layer) => layer.name === name)?.share ?? 0
  const rows = [...names].map((name) => ({ name, shares: starts.map(({ profile }) => shareOf(name, profile)) }))
    .filter(({ shares }) => shares.some((share) => share >= shareMin))
    .toSorted((a, b) => Math.max(...b.shares) - Math.max(...a.shares))
  return starts.length === 0 ? [] : [
    ["share of startup time", ...starts.map(({ name }) => name)],
    ...rows.map(({ name, shares }) => [name, ...shares.map((share) => `${(100 * share).toFixed(0)} %`)])
  ]
}

const shareMin = 0.02

/** One row per measurement. */
const rowsOf = (
  { held, log, renewals = [], waiters, comparison, scrub }: Results
): ReadonlyArray<Row> => [
  ...(held === undefined ? [] : heldRows(held)),
  ...(log === undefined ? [] : logRows(log)),
  ...renewals.flatMap(renewalRows),
  ...(waiters === undefined ? [] : waiterRows(waiters)),
  ...(comparison === undefined ? [] : Comparison.rowsOf(comparison)),
  ...(scrub === undefined ? [] : Scrub.rowsOf(scrub))
]

const heldRows = (held: NonNullable<Results["held"]>): ReadonlyArray<Row> => {
  const { acquires, emptyResidentBytes, fillSeconds, locks, p50Ratio, residentBytes, restart, snapshot } = held
  const p50 = (runs: typeof acquires.full) => figure(spread(runs.map(({ p50Ms }) => p50Ms)), 2)
  return [
    [`${count(locks)} held locks in ${count(held.sessions)} sessions: time to acquire`, `${fillSeconds.toFixed(1)} s`],
    ["  resident memory per node, leader first", `${residentBytes.map(mebibytes).join(", ")} MiB`],
    ["  V8 heap of the leader", `${mebibytes(held.heapBytes)} MiB`],
    ["  resident memory of a leader without locks", `${mebibytes(emptyResidentBytes)} MiB`],
    ["  p50 acquire latency, 1 worker", `${p50(acquires.full)} ms`],
    ["  p50 acquire latency of an empty cluster, interleaved", `${p50(acquires.empty)} ms`],
    ["  ratio of the two latencies", figure(p50Ratio, 2)],
    [`  time to write a snapshot of ${mebibytes(snapshot.bytes)} MiB`, `${snapshot.seconds.toFixed(2)} s`],
    ["  longest leader pause during the snapshot", `${snapshot.pauses.maxMs.toFixed(1)} ms`],
    ["  longest garbage collection during the snapshot", `${snapshot.pauses.collectorMaxMs.toFixed(1)} ms`],
    ["  p99 pause during the snapshot", `${snapshot.pauses.p99Ms.toFixed(1)} ms`],
    ["  longest pause in 3 s without a snapshot", `${snapshot.pausesBefore.maxMs.toFixed(1)} ms`],
    ["  restart time of a killed follower, from its snapshot", startText(restart)]
  ]
}

const logRows = (log: NonNullable<Results["log"]>): ReadonlyArray<Row> => [
  [
    `restart time with ${count(log.entries)} log entries`,
    startText(log.restart)
  ],
  ["  restart time with an empty log", startText(log.emptyRestart)]
]

const renewalRows = (of: NonNullable<Results["renewals"]>[number]): ReadonlyArray<Row> => {
  const percent = (shares: ReadonlyArray<number>) => `${figure(spread(shares.map((share) => 100 * share)), 1)} %`
  const renewals = figure(spread(of.runs.map(({ renewalsPerSecond }) => renewalsPerSecond)), 0)
  return [
    [
      `${count(of.sessions)} sessions, ${of.ttlMillis / 1000} s TTL, ${count(of.connections)} connections: renewals/s`,
      renewals
    ],
    ["  leader CPU, of one core", percent(of.runs.map(({ leaderShare }) => leaderShare))],
    ["  follower CPU, of one core", percent(of.runs.map(({ followerShare }) => followerShare))],
    ["  leader CPU without sessions", `${(100 * of.idleLeaderShare).toFixed(1)} %`]
  ]
}

const waiterRows = (waiters: NonNullable<Results["waiters"]>): ReadonlyArray<Row> => {
  const rate = (runs: typeof waiters.before) => figure(spread(runs.map(({ perSecond }) => perSecond)), 0)
  const p99 = (runs: typeof waiters.before) => figure(spread(runs.map(({ p99Ms }) => p99Ms)), 1)
  return [
    [
      `${count(waiters.waiters)} waiters on ${count(waiters.locks)} locks: time to enqueue`,
      `${waiters.queueSeconds.toFixed(1)} s`
    ],
    ["  cycles/s of 32 workers on other locks with the waiters", rate(waiters.withWaiters)],
    ["  cycles/s without the waiters", rate(waiters.before)],
    ["  p99 acquire latency with the waiters", `${p99(waiters.withWaiters)} ms`],
    ["  p99 acquire latency without the waiters", `${p99(waiters.before)} ms`],
    ["  resident memory of the leader", `${mebibytes(waiters.residentBytes)} MiB`],
    ["  handoffs/s when each waiter releases immediately", waiters.handOversPerSecond.toFixed(0)]
  ]
}

const figure = ({ max, median, min }: Spread, digits: number): string =>
  min === max ? median.toFixed(digits) : `${median.toFixed(digits)} (${min.toFixed(digits)} to ${max.toFixed(digits)})`

const startText = ({ cpuMillis, millis }: Start): string =>
  `${(millis / 1000).toFixed(2)} s (${(cpuMillis / 1000).toFixed(2)} s of CPU)`

const count = (value: number): string => value.toLocaleString("en-US")

const mebibytes = (bytes: number): string => (bytes / 2 ** 20).toFixed(0)
