/**
 * Compares a measured ratio with its target. The median decides; the minimum and maximum are reported.
 */
import type { Spread } from "./Measured.ts"

export interface Verdict {
  readonly what: string
  readonly ratio: Spread
  readonly bound: string
  readonly isMet: boolean
}

export type Bound = { readonly atMost: number } | { readonly atLeast: number }

export const evaluate = (what: string, ratio: Spread, bound: Bound): Verdict =>
  "atMost" in bound
    ? { what, ratio, bound: `at most ${bound.atMost}`, isMet: ratio.median <= bound.atMost }
    : { what, ratio, bound: `at least ${bound.atLeast}`, isMet: ratio.median >= bound.atLeast }
