/**
 * The performance targets. They are ratios within one run, mostly to the floor, because absolute figures depend more on
 * the machine than on the program.
 */
import { type Measured, ratio, type Spread, spread } from "../lib/Measured.ts"
import { type Bound, evaluate, type Verdict } from "../lib/Verdict.ts"
import type { Run } from "../workload/Workload.ts"

/** The runs of one load, and the paired runs of the floor benchmark, if any. */
export interface PairedRuns {
  readonly runs: ReadonlyArray<Run>
  readonly floor: ReadonlyArray<Measured>
}

interface Target {
  readonly load: string
  readonly what: string
  readonly of: (paired: PairedRuns, all: ReadonlyMap<string, PairedRuns>) => Spread
  readonly bound: Bound
}

const rates = (operations: number) => ({ floor, runs }: PairedRuns): Spread =>
  ratio(runs.map(({ perSecond }) => perSecond * operations), floor.map(({ perSecond }) => perSecond))

/** A tail latency target: the ratio of p99 to p50 within each run. */
const tailOf = (load: string): Target => ({
  load,
  what: `${load}: acquire p99 / p50`,
  of: ({ runs }) => spread(runs.map(({ p50Ms, p99Ms }) => p99Ms / p50Ms)),
  bound: { atMost: 3 }
})

/** The name of the load that measures a newly started cluster and client in their fourth second. */
export const fresh = "256 workers, cold start"

const targets: ReadonlyArray<Target> = [
  {
    load: "1 worker",
    what: "1 worker: acquire p50 / floor",
    of: ({ floor, runs }) => ratio(runs.map(({ p50Ms }) => p50Ms), floor.map(({ p50Ms }) => p50Ms)),
    bound: { atMost: 1.6 }
  },
  {
    load: "1 worker",
    what: "1 worker: acquire p99 / floor",
    of: ({ floor, runs }) => ratio(runs.map(({ p99Ms }) => p99Ms), floor.map(({ p99Ms }) => p99Ms)),
    bound: { atMost: 3 }
  },
  {
    load: "32 workers",
    what: "32 workers: operations / floor",
    of: rates(2),
    bound: { atLeast: 0.4 }
  },
  {
    // A release and the next grant are one entry.
    load: "hot, 32 workers",
    what: "hot lock: handoffs / single-worker floor",
    of: rates(1),
    bound: { atLeast: 0.5 }
  },
  ...["32 workers", "256 workers", "1024 workers", "open, 50 %"].map(tailOf),
  {
    load: "256 workers",
    what: "256 workers: CPU utilization",
    of: ({ runs }) => spread(runs.map(({ busyShare }) => busyShare)),
    bound: { atLeast: 0.9 }
  },
  {
    load: fresh,
    what: "256 workers: throughput after three seconds / warm throughput",
    of: ({ runs }, all) => {
      const warm = spread((all.get("256 workers")?.runs ?? []).map(({ perSecond }) => perSecond))
      return spread(runs.map(({ perSecond }) => perSecond / warm.median))
    },
    bound: { atLeast: 0.9 }
  }
]

/** Evaluates the targets of the loads that were run. */
export const verdicts = (
  measured: ReadonlyMap<string, PairedRuns>
): ReadonlyArray<Verdict & { readonly load: string }> =>
  targets.flatMap(({ bound, load, of, what }) => {
    const paired = measured.get(load)
    return paired === undefined ? [] : [{ ...evaluate(what, of(paired, measured), bound), load }]
  })
