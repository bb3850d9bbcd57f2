/**
 * Estimates the size of the admission window from one measurement per round (ADR 21). The size is the lower of two
 * limits, and each shrinks only on evidence that a resource is saturated:
 *
 * - The *delay limit* is what the cluster has shown that it can finish within a target delay. It shrinks when a request
 *   behind many others misses that target, as with a saturated disk or link.
 * - The *CPU limit* shrinks while the event loop of this node or of the leader is saturated, and otherwise grows.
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
  /** The slots that were freed, per millisecond. */
  readonly throughput: number
  readonly isCpuSaturated: boolean
}

/**
 * The target is three times the base latency, because a request under load also waits for the sync in progress. The
 * upper bound keeps a stall from lifting the limit.
 */
export const targetMillis = { min: 400, max: 1_000 }

/** A saturated node keeps this much work in progress, so that a fast machine still has large batches. */
const saturatedWorkMillis = 30

/** The evidence of saturation is a few rounds old, so a larger step would leave the event loop idle. */
const cpuStep = 4 / 3

export class WindowEstimator {
  readonly #size: WindowSize
  #targetMillis = targetMillis.min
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
    if (round.isCpuSaturated) {
      this.#cpuLimit = Math.max(
        min,
        round.throughput * saturatedWorkMillis,
        Math.min(this.#delayLimit, this.#cpuLimit) / cpuStep
      )
    } else {
      this.#observeDelay(round)
      this.#cpuLimit = Math.min(max, this.#cpuLimit * cpuStep)
    }
  }

  #observeDelay({ latencyMillis, demand, throughput }: Round): void {
    const { initial, max } = this.#size
    // At its floor, the limit cannot shrink further to reveal a lower latency.
    const isBase = demand <= this.limit / 4 || this.#delayLimit === initial
    if (isBase) {
      // The target rises at once and falls by halves, because a single fast request says little.
      const target = Math.max(3 * latencyMillis, (3 * latencyMillis + this.#targetMillis) / 2)
      this.#targetMillis = Math.min(targetMillis.max, Math.max(targetMillis.min, target))
    }
    const finishedInTarget = throughput * this.#targetMillis
    const isSaturated = !isBase && latencyMillis > this.#targetMillis
    const limit = Math.max(finishedInTarget, isSaturated ? this.#delayLimit / 2 : this.#delayLimit)
    this.#delayLimit = Math.min(max, Math.max(initial, limit))
  }
}
