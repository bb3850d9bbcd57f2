/**
 * Formats the failover trials: the setup, the distribution, the stages of the election, and whether the bound was met.
 */
import { type Distribution, distribution, formatMillis, histogram } from "../../test/support/Distribution.ts"
import type { Machine } from "../lib/Machine.ts"
import type { LeaderFault } from "./LeaderFault.ts"
import type { Trial } from "./Trial.ts"

export interface Bound {
  readonly of: "p99" | "max"
  readonly millis: number
  readonly why: string
}

export interface Result {
  readonly fault: LeaderFault["name"]
  readonly description: string
  readonly machine: Machine
  readonly load: { readonly before: number; readonly after: number }
  readonly bound: Bound
  readonly isMet: boolean
  readonly first: Distribution
  readonly every: Distribution
  readonly trials: ReadonlyArray<Trial>
}

export const summarize = (options: Omit<Result, "isMet" | "first" | "every">): Result => {
  const first = distribution(options.trials.map(({ firstMillis }) => firstMillis))
  return {
    ...options,
    isMet: first[options.bound.of] <= options.bound.millis,
    first,
    every: distribution(options.trials.map(({ everyMillis }) => everyMillis))
  }
}

export const format = (result: Result): string => {
  const { bound, first, isMet, load, machine, description, trials } = result
  return [
    `${trials.length} runs of ${description}; three nodes at default settings and their clients on one machine:`,
    `${machine.cores} cores (${machine.cpu}), ${machine.memoryGiB} GiB, Node ${machine.node}; ` +
    `load average ${load.before.toFixed(2)} before, ${load.after.toFixed(2)} after`,
    "",
    "Time from the fault until a write sent after it returns 200,",
    line("on the first surviving node", first),
    line("on every surviving node", result.every),
    "",
    ...histogram(trials.map(({ firstMillis }) => firstMillis), bounds(bound)),
    "",
    ...stageBreakdown(trials),
    ...conditions(trials),
    "",
    `${isMet ? "Met" : "MISSED"}: ${bound.of} ${
      formatMillis(first[bound.of])
    }, at most ${bound.millis} ms (${bound.why})`
  ].join("\n")
}

const line = (what: string, { max, min, p50, p90, p99 }: Distribution): string =>
  `  ${what.padEnd(36)} min ${formatMillis(min)}, p50 ${formatMillis(p50)}, p90 ${formatMillis(p90)}, ` +
  `p99 ${formatMillis(p99)}, max ${formatMillis(max)}`

const bounds = ({ millis }: Bound): ReadonlyArray<number> =>
  Array.from({ length: 12 }, (_, position) => Math.round((position + 1) * millis / 10))

/**
 * Formats the failover stages. In the first stage, the kernel frees the killed process's memory and closes its sockets.
 */
const stageBreakdown = (trials: ReadonlyArray<Trial>): ReadonlyArray<string> => {
  const rows = [
    ["connections closed by the kernel", ({ goneMillis }: Trial) => goneMillis],
    ["link to the leader lost", ({ stages }: Trial) => stages.noticed],
    ["first pre-vote", ({ stages }: Trial) => stages.asked],
    ["elected", ({ stages }: Trial) => stages.led],
    ["first write acknowledged", ({ firstMillis }: Trial) => firstMillis]
  ] as const
  return [
    "Time since the fault, from the nodes' logs (millisecond resolution):",
    ...rows.flatMap(([what, of]) => {
      const known = trials.map(of).filter((millis) => millis !== null)
      return known.length === 0 ? [] : [line(what, distribution(known))]
    })
  ]
}

const conditions = (trials: ReadonlyArray<Trial>): ReadonlyArray<string> => {
  const repeated = trials.filter(({ stages }) => stages.candidacies > 1).length
  const unknown = trials.reduce((sum, { inFlight }) => sum + inFlight.unknown, 0)
  const acknowledged = trials.reduce((sum, { inFlight }) => sum + inFlight.acknowledged, 0)
  const age = distribution(trials.map(({ youngestMillis }) => youngestMillis / 1_000))
  const writes = distribution(trials.map(({ writesPerSecond }) => writesPerSecond))
  const busy = distribution(trials.map(({ busyBefore }) => 100 * busyBefore))
  return [
    `More than one election: ${repeated} of ${trials.length}. Writes in flight at the fault: ${acknowledged} ` +
    `acknowledged after it, ${unknown} not.`,
    `Before the fault: ${writes.p50} writes/s (p50); the younger survivor was up for ${age.min.toFixed(1)} s or more ` +
    `(p50 ${age.p50.toFixed(1)} s); CPUs ${busy.p50.toFixed(0)} % busy with other work (p50; max ` +
    `${busy.max.toFixed(0)} %).`
  ]
}
