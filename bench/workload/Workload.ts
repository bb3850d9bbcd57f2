/**
 * Generates load with the client library in a separate process. The process lives for the whole benchmark, so its code
 * is compiled and its connections are open when a run starts, as in a long-running service.
 */
import { Effect } from "effect"
import { cpuMicrosOf } from "../../test/support/CpuTime.ts"
import * as Child from "../lib/Child.ts"
import type { Measured } from "../lib/Measured.ts"

/** A closed-loop load: each worker starts its next cycle when the previous cycle ends. */
export interface LoadSpec {
  readonly workers: number
  readonly seconds: number
  /** Whether all workers contend for one lock. */
  readonly hot: boolean
}

/** The results that the load generator reports. Acquire latencies are in milliseconds. */
export interface Figures {
  readonly perSecond: number
  readonly p50Ms: number
  readonly p90Ms: number
  readonly p99Ms: number
  readonly p999Ms: number
  readonly maxMs: number
  readonly errors: number
  /** The CPU time of the load generator per cycle. */
  readonly clientCpuMicros: number
}

export type Run = Figures & Measured

export interface Workload {
  readonly pid: number
  readonly run: (request: LoadSpec) => Effect.Effect<Run>
}

/** The unmeasured time at the start of each run, during which connections open and batch sizes settle. */
export const warmUpMillis = 1000

/** Starts the load generator. `nodes` are RPC addresses or URLs, and `pids` are the processes to measure. */
export const make = Effect.fnUntraced(function*(nodes: ReadonlyArray<string>, pids: () => ReadonlyArray<number>) {
  const child = yield* Child.make(new URL("client/main.ts", import.meta.url), nodes)
  const run = Effect.fnUntraced(function*(request: LoadSpec) {
    const [figures, microsPerSecond] = yield* Effect.all(
      [child.ask<Figures>(request), cpuOf(pids(), request.seconds)],
      { concurrency: 2 }
    )
    const cpuMicros = microsPerSecond === null ? null : microsPerSecond / figures.perSecond
    return { ...figures, cpuMicros } satisfies Run as Run
  })
  return { pid: child.pid, run } satisfies Workload as Workload
})

/** Samples the CPU use of these processes, in microseconds per second, in the middle of a run. */
const cpuOf = Effect.fnUntraced(function*(pids: ReadonlyArray<number>, seconds: number) {
  yield* Effect.sleep(warmUpMillis + marginMillis)
  const before = cpuMicrosOf(pids)
  const since = performance.now()
  yield* Effect.sleep(seconds * 1000 - 2 * marginMillis)
  const after = cpuMicrosOf(pids)
  const elapsedSeconds = (performance.now() - since) / 1000
  return before === null || after === null ? null : (after - before) / elapsedSeconds
})

const marginMillis = 50

/** Warms up the JIT compiler in the nodes and the client, using many workers to finish quickly. */
export const warmUp = ({ run }: Workload, seconds: number) =>
  Effect.forEach(
    [4, 256, 1],
    (workers) => run({ workers, seconds, hot: false }),
    { discard: true }
  )
