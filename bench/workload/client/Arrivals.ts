/**
 * Generates Poisson arrivals, whose gaps are exponentially distributed. Arrivals within each half millisecond are
 * reported together at its end, to limit the number of messages.
 */
import type { Due } from "./Pacer.ts"

export interface Options {
  readonly from: number
  readonly until: number
  readonly perSecond: number
  /** Returns a random number in [0, 1). */
  readonly random: () => number
}

export const arrivals = function*({ from, perSecond, random, until }: Options): Generator<Due> {
  const gap = () => -Math.log(1 - random()) * 1000 / perSecond
  const endOf = (at: number) => from + Math.ceil((at - from) / tickMillis) * tickMillis
  let next = from + gap()
  while (next < until) {
    const dueAt = endOf(next)
    let count = 0
    for (; next <= dueAt; next += gap()) count++
    yield { dueAt, count }
  }
}

const tickMillis = 0.5
