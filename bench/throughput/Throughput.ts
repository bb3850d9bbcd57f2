/**
 * Starts a cluster, warms it up, and runs each load interleaved with the floor.
 */
import { Console, Effect } from "effect"
import * as Cluster from "../../test/support/Cluster.ts"
import * as Floor from "../floor/Floor.ts"
import * as Workload from "../workload/Workload.ts"
import type { ClosedLoad, Load, OpenLoad } from "./Load.ts"
import { fresh, type PairedRuns } from "./Targets.ts"

/** The number of floor workers to compare a load with. A hot lock serializes its operations, so it gets one worker. */
const floorWorkers = ({ kind, workers }: ClosedLoad): number => kind === "hot" ? 1 : workers

export interface Options {
  readonly nodes: number
  readonly closed: ReadonlyArray<ClosedLoad>
  readonly open: ReadonlyArray<OpenLoad>
  readonly seconds: number
  readonly runs: number
}

/** Returns the runs by load name; open loads have no floor. Reports progress on standard error. */
export const measure = Effect.fnUntraced(function*({ closed, nodes: count, open, runs, seconds }: Options) {
  const floor = yield* Floor.make
  const nodes = yield* Cluster.make(Array.from({ length: count }, () => Cluster.loopback))
  yield* Cluster.caughtUp(nodes)
  const workload = yield* Workload.make(Cluster.addressesOf(nodes), () => Cluster.pidsOf(nodes))
  const measured = new Map(
    [...closed, ...open].map(({ name }): [string, PairedRuns] => [name, { runs: [], floor: [] }])
  )
  if (measured.has("256 workers")) measured.set(fresh, { runs: [yield* afterThreeSeconds(workload)], floor: [] })
  yield* floor.run({ workers: 4, seconds: 1 })
  yield* Workload.warmUp(workload, warmUpSeconds)
  const note = ({ name }: Load, run: Workload.Run, below: PairedRuns["floor"]) => {
    const before = measured.get(name)!
    measured.set(name, { runs: [...before.runs, run], floor: [...before.floor, ...below] })
    return Console.error(
      `${before.runs.length + 1}/${runs} ${name}: ${run.perSecond.toFixed(0)}/s, p50 ${run.p50Ms} ms`
    )
  }
  for (let run = 1; run <= runs; run++) {
    let most = 0
    for (const load of closed) {
      const below = yield* floor.run({ workers: floorWorkers(load), seconds: Math.min(seconds, floorSecondsMax) })
      const { kind, workers } = load
      const above = yield* workload.run({ kind: "closed", workers, seconds, hot: kind === "hot" })
      yield* note(load, above, [below])
      most = Math.max(most, above.perSecond)
    }
    for (const load of open) {
      const perSecond = Math.max(1, Math.round(most * load.percent / 100))
      yield* note(load, yield* workload.run({ kind: "open", perSecond, seconds }), [])
    }
  }
  return measured
}, Effect.scoped)

/** Measures the fourth second under load, by making two runs that each have one second of warm-up and one measured. */
const afterThreeSeconds = Effect.fnUntraced(function*({ run }: Workload.Workload) {
  const second = { kind: "closed", workers: 256, seconds: 1, hot: false } as const
  yield* run(second)
  return yield* run(second)
})

const warmUpSeconds = 5
const floorSecondsMax = 2
