/**
 * A compact latency histogram with log-linear buckets, each spanning at most 1/64 of its lower bound. A percentile is
 * the upper bound of its bucket, so it is never too small, and at most 1.6% too large.
 */

/** Buckets per power of two. */
const steps = 64
/** Powers of two, which cover 1 µs to about 17 minutes. */
const doublings = 30

export class LatencyHistogram {
  readonly #counts = new Uint32Array(steps * doublings)
  #count = 0

  get count(): number {
    return this.#count
  }

  add(millis: number): void {
    const micros = Math.max(1, millis * 1000)
    const doubling = Math.min(doublings - 1, Math.floor(Math.log2(micros)))
    const step = Math.min(steps - 1, Math.floor((micros / 2 ** doubling - 1) * steps))
    const bucket = doubling * steps + step
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + 1
    this.#count++
  }

  /** The nearest-rank percentile in milliseconds, or 0 if the histogram is empty. */
  percentile(share: number): number {
    if (this.#count === 0) return 0
    let left = Math.max(1, Math.ceil(share * this.#count))
    for (const [bucket, count] of this.#counts.entries()) {
      left -= count
      if (left <= 0) return upperMillis(bucket)
    }
    throw new Error("broken invariant: the buckets add up to the count")
  }
}

const upperMillis = (bucket: number): number => {
  const doubling = Math.floor(bucket / steps)
  return 2 ** doubling * (1 + (bucket % steps + 1) / steps) / 1000
}
