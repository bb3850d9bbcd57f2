/**
 * Metrics of a node's process: memory, CPU and event loop lag.
 */
import { Effect, Layer, type Scope } from "effect"
import { monitorEventLoopDelay } from "node:perf_hooks"
import { getHeapStatistics } from "node:v8"
import { RuntimeProbe } from "../../server/metrics/RuntimeProbe.ts"

const makeProbe = Effect.gen(function*() {
  const readLag = yield* watchLag()
  const startedAtSeconds = Date.now() / 1000 - process.uptime()
  return () => {
    const { external, heapTotal, heapUsed, rss } = process.memoryUsage()
    const { system, user } = process.cpuUsage()
    return {
      startedAtSeconds,
      cpuSeconds: (system + user) / 1e6,
      residentBytes: rss,
      heapUsedBytes: heapUsed,
      heapTotalBytes: heapTotal,
      heapLimitBytes: getHeapStatistics().heap_size_limit,
      externalBytes: external,
      lagSeconds: readLag()
    }
  }
})

export const layer = Layer.effect(RuntimeProbe, makeProbe)

/**
 * Event loop lag over the last one to two minutes. Reading does not reset it, so two Prometheus servers see the same
 * peaks, and a scrape interval of one minute misses none.
 */
export interface Lag {
  readonly p50: number
  readonly p99: number
  readonly max: number
}

/** A histogram of the intervals between timer ticks, in nanoseconds. */
export type Delays = Pick<ReturnType<typeof monitorEventLoopDelay>, "percentile" | "max" | "reset">

/** A finer resolution would wake an idle process more often than all its other work does. */
const resolutionMillis = 50

const monitor = (): Delays => {
  const delays = monitorEventLoopDelay({ resolution: resolutionMillis })
  delays.enable()
  return delays
}

const windowMillis = 60_000

/** Keeps two histograms and resets them alternately, one each minute. Readers get the older one. */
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

/** Without any lag, the measured interval equals the timer's resolution. */
const secondsOf = (nanos: number): number => Math.max(0, nanos / 1e9 - resolutionMillis / 1000)
