/**
 * Metrics of a node's process: memory, CPU and event loop lag.
 */
import { Effect, Layer, type Scope } from "effect"
import { monitorEventLoopDelay, performance } from "node:perf_hooks"
import { getHeapStatistics } from "node:v8"
import { BusyMillis, CpuMillis } from "../../node/health/Measurements.ts"
import { RuntimeProbe } from "../../server/metrics/RuntimeProbe.ts"

const makeProbe = Effect.gen(function*() {
  const readLag = yield* watchLag()
  const startedAtSeconds = Date.now() / 1000 - process.uptime()
  return () => {
    const { external, heapTotal, heapUsed, rss } = process.memoryUsage()
    return {
      startedAtSeconds,
      cpuSeconds: cpuMillis() / 1000,
      residentBytes: rss,
      heapUsedBytes: heapUsed,
      heapTotalBytes: heapTotal,
      heapLimitBytes: getHeapStatistics().heap_size_limit,
      externalBytes: external,
      lagSeconds: readLag()
    }
  }
})

const cpuMillis = (): number => {
  const { system, user } = process.cpuUsage()
  return (system + user) / 1000
}

export const layer = Layer.mergeAll(
  Layer.effect(RuntimeProbe, makeProbe),
  Layer.succeed(CpuMillis, cpuMillis),
  Layer.succeed(BusyMillis, () => performance.eventLoopUtilization().active)
)

/**
 * Event loop lag over the last one to two minutes. Reading the values does not reset them, so two Prometheus servers
 * see the same peaks, and a one-minute scrape interval misses no peak.
 */
export interface Lag {
  readonly p50: number
  readonly p99: number
  readonly max: number
}

/** A histogram of the intervals between timer ticks, in nanoseconds. */
export type Delays = Pick<ReturnType<typeof monitorEventLoopDelay>, "percentile" | "max" | "reset">

/** The sampling interval for event loop lag. A shorter one would be the main source of wakeups in an idle process. */
const resolutionMillis = 50

const monitor = (): Delays => {
  const delays = monitorEventLoopDelay({ resolution: resolutionMillis })
  delays.enable()
  return delays
}

const windowMillis = 60_000

/** Measures event loop lag in two histograms, resetting them alternately once a minute. Reads use the older one. */
export const watchLag = (start: () => Delays = monitor): Effect.Effect<() => Lag, never, Scope.Scope> =>
  Effect.gen(function*() {
    let [longer, shorter] = [start(), start()]
    const rotate = Effect.sync(() => {
      longer.reset()
      ;[longer, shorter] = [shorter, longer]
    })
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.sleep(windowMillis), rotate)))
    return () => ({
      p50: secondsOf(longer.percentile(50)),
      p99: secondsOf(longer.percentile(99)),
      max: secondsOf(longer.max)
    })
  })

/** Converts a measured timer interval to lag in seconds, by subtracting the timer's nominal interval. */
const secondsOf = (nanos: number): number => Math.max(0, nanos / 1e9 - resolutionMillis / 1000)
