/**
 * Estimates a node's sync time, event loop lag and round trips from recent samples. Every duration is a quantile, so a
 * single pause of the process, the disk or the network changes none of them.
 */
import { Context } from "effect"
import type { HealthReport } from "../../transport/HealthReport.ts"

/** The CPU time of this process in milliseconds. An embedded node does not own its process, and reports none. */
export class CpuMillis extends Context.Service<CpuMillis, () => number>()("node/health/CpuMillis") {}

/** The total time for which the event loop has been busy. Only a node that owns its process can measure it. */
export const BusyMillis = Context.Reference<() => number>("node/health/BusyMillis", { defaultValue: () => () => 0 })

export type Vitals = Pick<HealthReport, "isBusy" | "isSaturated" | "keepsUp" | "lagMillis" | "syncMillis">

export class OwnVitals {
  readonly #lags: Array<number> = []
  readonly #syncs: Array<number> = []
  readonly #cpuShares: Array<number> = []
  readonly #utilizations = [0, 0]
  #isSaturated = false

  /** Whether the event loop has had almost no idle time in the last two samples. */
  get isSaturated(): boolean {
    return this.#isSaturated
  }

  /** Records how late a timer fired, and the log's current sync time. */
  sample(lagMillis: number, syncMillis: number): void {
    keep(this.#lags, lagMillis, 16)
    // A paused process takes no samples, so long pauses would otherwise take the longest to be noticed.
    if (lagMillis >= longPauseMillis) keep(this.#lags, lagMillis, 16)
    keep(this.#syncs, syncMillis, 8)
  }

  /** Records the busy fraction of the event loop after a `sample`. Returns whether `isSaturated` has changed. */
  sampleUtilization(utilization: number): boolean {
    keep(this.#utilizations, utilization, 2)
    const wasSaturated = this.#isSaturated
    // Without lag, an event loop that is always busy still has capacity, because its batches are small.
    this.#isSaturated = Math.min(...this.#utilizations) >= saturatedUtilization &&
      (wasSaturated || Math.max(...this.#lags.slice(-2)) >= saturatedLagMillis)
    return this.#isSaturated !== wasSaturated
  }

  /** Records the fraction of one core that the process has used since the previous call. */
  sampleCpu(share: number): void {
    keep(this.#cpuShares, share, 4)
  }

  get estimate(): Vitals {
    const lagMillis = nthLargest(this.#lags, 5) ?? 0
    const isBusy = this.#cpuShares.some((share) => share >= busyShare)
    const keepsUp = isBusy && lagMillis < saturatedLagMillis && Math.max(...this.#lags) < pauseMillis
    return {
      lagMillis: Math.round(lagMillis),
      syncMillis: withoutLag(nthLargest(this.#syncs, 4) ?? 0, lagMillis),
      isBusy,
      ...keepsUp && { keepsUp },
      ...this.#isSaturated && { isSaturated: true }
    }
  }
}

const busyShare = 0.25
const saturatedUtilization = 0.9
const saturatedLagMillis = 8
/** A timer observes only the end of a pause, so this is well below `retransmissionMillisMin`. */
const pauseMillis = 50
const longPauseMillis = 1_000

/** The round trips of one link. A lost connection counts as a slow round trip, so that a flapping link is slow. */
export class RoundTrips {
  readonly #samples: Array<{ readonly millis: number; readonly atMillis: number; readonly mayBeQueued: boolean }> = []

  add(millis: number, atMillis: number, ends: ReadonlyArray<Vitals>): void {
    keep(this.#samples, { millis, atMillis, mayBeQueued: ends.some(isQueueing) }, 8)
  }

  disconnected(atMillis: number, ends: ReadonlyArray<Vitals>): void {
    this.add(disconnectMillis, atMillis, ends)
  }

  /**
   * Returns the shortest recent round trip, which measures the distance. If several took as long as a TCP
   * retransmission, and neither end can have queued them, returns that longer time instead.
   */
  estimate(nowMillis: number, ends: ReadonlyArray<Vitals>): number | null {
    const recent = this.#samples.filter(({ atMillis }) => nowMillis - atMillis < sampleMillisMax)
    if (recent.length < samplesMin) return null
    const upper = nthLargest(recent.flatMap(({ mayBeQueued, millis }) => mayBeQueued ? [] : millis), samplesMin) ?? 0
    const lagMillis = ends.reduce((sum, end) => sum + end.lagMillis, 0)
    // The vitals show an overload only after its first slow round trips.
    const isLossy = withoutLag(upper, lagMillis) >= retransmissionMillisMin && !ends.some(isQueueing)
    return withoutLag(isLossy ? upper : Math.min(...recent.map(({ millis }) => millis)), lagMillis)
  }
}

/** Whether a process may delay its peers' messages with its own work. */
const isQueueing = ({ isBusy, isSaturated, keepsUp }: Vitals): boolean =>
  isSaturated === true || (isBusy && keepsUp !== true)

const samplesMin = 3
const sampleMillisMax = 20_000
const disconnectMillis = 1_000
/** Linux waits at least 200 ms before it retransmits. */
const retransmissionMillisMin = 150

/** A lagging event loop delays both the start and the end of whatever it measures. */
const withoutLag = (millis: number, lagMillis: number): number => Math.max(0, Math.round(millis - 2 * lagMillis))

const keep = <A>(samples: Array<A>, sample: A, lengthMax: number): void => {
  if (samples.push(sample) > lengthMax) samples.shift()
}

const nthLargest = (samples: ReadonlyArray<number>, n: number): number | undefined =>
  samples.toSorted((a, b) => b - a)[n - 1]
