/**
 * The stored baseline of ratios to the floor, and the comparison that detects regressions beyond normal variation.
 */
import { Schema } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import type { Machine } from "../lib/Machine.ts"
import type { Verdict } from "../lib/Verdict.ts"

export const Baseline = Schema.Struct({
  /** The machine that measured the baseline. Informational only. */
  machine: Schema.String,
  ratios: Schema.Record(Schema.String, Schema.Number)
})
export type Baseline = typeof Baseline.Type

export const baselineOf = (machine: string, verdicts: ReadonlyArray<Verdict>): Baseline => ({
  machine,
  ratios: Object.fromEntries(verdicts.map(({ ratio, what }) => [what, Number(ratio.median.toFixed(3))]))
})

const file = new URL("baseline.json", import.meta.url)

const decode = Schema.decodeUnknownSync(Schema.fromJsonString(Baseline))

export const read = (): Baseline => decode(readFileSync(file, "utf8"))

/** The baseline should be measured on an idle machine. */
export const write = ({ cores, cpu, node }: Machine, verdicts: ReadonlyArray<Verdict>): void =>
  writeFileSync(file, `${JSON.stringify(baselineOf(`${cores} cores of ${cpu}, Node ${node}`, verdicts), null, 2)}\n`)

export interface Compared {
  readonly what: string
  readonly before: number | null
  readonly now: number
  readonly isWorse: boolean
}

/** The variation between runs on a machine with other load. */
const tolerance = 0.25

/** A ratio that the baseline lacks is never a regression. */
export const compare = (before: Baseline, verdicts: ReadonlyArray<Verdict>): ReadonlyArray<Compared> =>
  verdicts.map(({ bound, ratio: { median: now }, what }) => {
    const known = before.ratios[what]
    if (known === undefined) return { what, before: null, now, isWorse: false }
    const isWorse = bound.startsWith("at most") ? now > known * (1 + tolerance) : now < known * (1 - tolerance)
    return { what, before: known, now, isWorse }
  })
