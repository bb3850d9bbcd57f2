/**
 * The result of one run, and the summary of several runs: the median, minimum and maximum of each figure.
 */
import { distribution } from "../../test/support/Distribution.ts"

export interface Measured {
  readonly perSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly p999Ms: number
  /** CPU time of all processes of the system under test, per unit of work. Null if unknown. */
  readonly cpuMicros: number | null
  readonly errors: number
}

export interface Spread {
  readonly median: number
  readonly min: number
  readonly max: number
}

export const spread = (values: ReadonlyArray<number>): Spread => {
  const { max, min, p50 } = distribution(values)
  return { median: p50, min, max }
}

/** Summarizes the ratios between paired runs of two loads. Pairing cancels out most of the machine's load variation. */
export const ratio = (of: ReadonlyArray<number>, to: ReadonlyArray<number>): Spread =>
  spread(of.map((value, run) => value / (to[run] ?? Number.NaN)))
