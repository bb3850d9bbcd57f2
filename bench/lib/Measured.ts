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

export type Summary = { readonly [Figure in keyof Measured]: Spread | null }

const figures = ["perSecond", "p50Ms", "p99Ms", "p999Ms", "cpuMicros", "errors"] as const

export const summarize = (runs: ReadonlyArray<Measured>): Summary => {
  const entries = figures.map((figure) => {
    const values = runs.map((run) => run[figure]).filter((value) => value !== null)
    return [figure, values.length === 0 ? null : spread(values)]
  })
  return Object.fromEntries(entries)
}

export const spread = (values: ReadonlyArray<number>): Spread => {
  const { max, min, p50 } = distribution(values)
  return { median: p50, min, max }
}

/** Summarizes the ratios between paired runs of two loads. Pairing cancels out most of the machine's load variation. */
export const ratio = (of: ReadonlyArray<number>, to: ReadonlyArray<number>): Spread =>
  spread(of.map((value, run) => value / (to[run] ?? Number.NaN)))
