/**
 * Measures the cost of watchers by interleaving runs with and without clients that watch every event on the leader.
 *
 * The watchers discard what they read, so most of their cost is on the node. On a shared machine, their reading also
 * takes CPU from the workers.
 */
import { Console, Effect } from "effect"
import * as BenchCluster from "../lib/BenchCluster.ts"
import * as Child from "../lib/Child.ts"
import { ratio } from "../lib/Measured.ts"
import { evaluate, type Verdict } from "../lib/Verdict.ts"
import * as Workload from "../workload/Workload.ts"

/** The request to the watcher process: the number of watchers to run from now on. */
export interface WatcherCount {
  readonly watchers: number
}

/** The bytes read since the previous request. */
export interface BytesRead {
  readonly bytes: number
}

export interface Options {
  readonly nodes: number
  readonly watchers: number
  readonly workers: number
  readonly seconds: number
  readonly runs: number
}

export interface Results {
  readonly alone: Array<Workload.Run>
  readonly watched: Array<Workload.Run & BytesRead>
}

export const measure = Effect.fnUntraced(function*({ nodes: count, runs, seconds, watchers, workers }: Options) {
  const nodes = yield* BenchCluster.make(Array.from({ length: count }, () => BenchCluster.loopback))
  const { leader } = yield* BenchCluster.caughtUp(nodes)
  const watcherProcess = yield* Child.make(new URL("watchers/main.ts", import.meta.url), [`${leader.httpPort}`])
  const workload = yield* Workload.make(BenchCluster.addressesOf(nodes), () => BenchCluster.pidsOf(nodes))
  const load = { kind: "closed", workers, seconds, hot: false } as const
  const watched = Effect.gen(function*() {
    yield* watcherProcess.ask<BytesRead>({ watchers })
    const run = yield* workload.run(load)
    return { ...run, ...(yield* watcherProcess.ask<BytesRead>({ watchers: 0 })) }
  })
  yield* Workload.warmUp(workload, warmUpSeconds)
  yield* watched
  const results: Results = { alone: [], watched: [] }
  for (let run = 1; run <= runs; run++) {
    const without = yield* workload.run(load)
    const withWatchers = yield* watched
    results.alone.push(without)
    results.watched.push(withWatchers)
    yield* Console.error(
      `${run}/${runs} ${without.perSecond.toFixed(0)}/s alone, ${withWatchers.perSecond.toFixed(0)}/s`
    )
  }
  return results
}, Effect.scoped)

const warmUpSeconds = 2

export const verdict = ({ alone, watched }: Results): Verdict =>
  evaluate(
    "32 workers: throughput with 100 watchers / without",
    ratio(watched.map(({ perSecond }) => perSecond), alone.map(({ perSecond }) => perSecond)),
    { atLeast: 0.9 }
  )
