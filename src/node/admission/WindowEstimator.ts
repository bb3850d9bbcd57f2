/**
 * Estimates the size of the admission window from one measurement per round (ADR 21). The size is the lower of two
 * limits, and each shrinks only on evidence that a resource is saturated:
 *
 * - The *delay limit* is what the cluster has shown that it can finish within a target delay. It shrinks when a request
 *   behind many others misses that target, as with a saturated disk or link.
 * - The *CPU limit* shrinks while the event loop of this node or of the leader is saturated. It otherwise grows
 *   while it is in use.
 *
 * A request that is slow although few others are ahead of it shows the base latency, and raises the target.
 */

export interface WindowSize {
  /** The floor of the CPU limit. With less, a flooded node would spend its time reading requests. */
  readonly min: number
  /** The floor of the delay limit. It exceeds what the batchers hold back, including those of the leader. */
  readonly initial: number
  readonly max: number
}

export interface Round {
  /** The latency of the round's first request. */
  readonly latencyMillis: number
  /** The slots in use and the queued requests when that request started. The latter may have joined its batch. */
  readonly demand: number
  /** The same when that request finished, if that is more. During a slow commit, the demand can multiply. */
  readonly peakDemand: number
  /** The slots that were freed, per millisecond. */
  readonly throughput: number
  /** The stream and RPC connections that had a queued request at the end of the round. */
  readonly queuedClients: number
  /** The fraction of the round for which the event loop was busy. */
  readonly utilization: number
  readonly isCpuSaturated: boolean
}

/** A round lasts at least this long, and until its first request has finished. */
export const roundMillis = 100

/** The bounds of the target delay. The upper one keeps a stall from lifting the limit. */
export const targetMillis = { min: 400, max: 1_000 }

/** The target is a multiple of the base latency, because a request under load also waits for the sync in progress. */
const targetFor = (baseMillis: number): number => 3 * baseMillis

/** A saturated node keeps this much work waiting for the CPU, so that a fast machine still has large batches. */
const saturatedWorkMillis = 30

/** The evidence of saturation is a few rounds old, so a larger step would leave the event loop idle. */
const cpuStep = 4 / 3

/** A limit is in use if the demand exceeds this fraction of it. */
const usedFraction = 1 / 4

export class WindowEstimator {
  readonly #size: WindowSize
  #targetMillis = targetMillis.min
  #latencyMillisMin = Infinity
  #isFirstRound = true
  #wasLate = false
  #delayLimit: number
  #cpuLimit: number

  constructor(size: WindowSize) {
    this.#size = size
    this.#delayLimit = size.initial
    this.#cpuLimit = size.max
  }

  get limit(): number {
    return Math.ceil(Math.min(this.#delayLimit, this.#cpuLimit))
  }

  observe(round: Round): void {
    const { max, min } = this.#size
    this.#latencyMillisMin = Math.min(this.#latencyMillisMin, round.latencyMillis)
    if (round.isCpuSaturated) {
      this.#wasLate = false
      this.#cpuLimit = Math.max(
        min,
        // A client whose request is queued sends pings and retries, which cost more than the request. With a smaller
        // window, thousands of such clients would keep the node saturated, and their requests queued.
        Math.min(max, round.queuedClients),
        // Requests that are waiting for a disk or a link use no CPU.
        round.throughput * (this.#latencyMillisMin + saturatedWorkMillis),
        Math.min(this.#delayLimit, this.#cpuLimit) / cpuStep
      )
    } else {
      const window = Math.min(this.#delayLimit, this.#cpuLimit)
      this.#observeDelay(round)
      if (this.#isFirstRound) this.#scaleInitialLimit(round)
      else this.#adjustCpuLimit(round, window)
    }
    this.#isFirstRound = false
  }

  /** Commits take longer if the new leader is more distant. */
  leaderChanged(): void {
    this.#latencyMillisMin = Infinity
  }

  /**
   * Only demand raises the limit, because the next burst would otherwise bypass the queue. The window grows by one
   * step, whichever limit has determined it, or to the size that would have kept the event loop busy in this round.
   */
  #adjustCpuLimit({ peakDemand, utilization }: Round, window: number): void {
    const { initial, max } = this.#size
    const needed = Math.min(max, Math.max(initial, peakDemand / usedFraction))
    const allowed = window * Math.max(cpuStep, 1 / utilization)
    this.#cpuLimit = Math.min(allowed, Math.max(this.#cpuLimit, needed))
  }

  /** The window grows once per commit, so with slow commits, a backlog would form before it is large enough. */
  #scaleInitialLimit({ latencyMillis }: Round): void {
    const { initial, max } = this.#size
    const scaled = initial / roundMillis * Math.min(this.#targetMillis, targetFor(latencyMillis))
    this.#delayLimit = Math.min(max, Math.max(this.#delayLimit, scaled))
  }

  #observeDelay({ latencyMillis, demand, throughput }: Round): void {
    const { initial, max } = this.#size
    // At its floor, the limit cannot shrink further to reveal a lower latency.
    const isBase = demand <= this.limit * usedFraction || this.#delayLimit === initial
    if (isBase) {
      // The target rises at once and falls by halves, because a single fast request says little.
      const target = Math.max(targetFor(latencyMillis), (targetFor(latencyMillis) + this.#targetMillis) / 2)
      this.#targetMillis = Math.min(targetMillis.max, Math.max(targetMillis.min, target))
    }
    const finishedInTarget = throughput * this.#targetMillis
    // One late round may be a stall, or saturation of the CPU, whose evidence arrives a round later.
    const isLate = !isBase && latencyMillis > this.#targetMillis
    const isSaturated = isLate && this.#wasLate
    this.#wasLate = isLate
    const limit = Math.max(finishedInTarget, isSaturated ? this.#delayLimit / 2 : this.#delayLimit)
    this.#delayLimit = Math.min(max, Math.max(initial, limit))
  }
}
