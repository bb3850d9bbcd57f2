/**
 * The recorded figures of the cost benchmark, and the comparison that detects a regression. A figure is compared with
 * its best recorded value, so that small rises add up across releases. Only a rise with a reason replaces that value.
 */
import { Record, Schema } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import type { Figures } from "./Measure.ts"
import * as PinnedNode from "./PinnedNode.ts"

const Values = Schema.Record(Schema.String, Schema.Number)

const Baseline = Schema.Struct({
  /** The Node version and the architecture. The counts of any other platform are not comparable. */
  platform: Schema.String,
  /** The best value of each figure. */
  figures: Values,
  /** The accepted rises, oldest first. */
  rises: Schema.Array(Schema.Struct({ reason: Schema.String.check(Schema.isPattern(/\S/)), figures: Values }))
})
export type Baseline = typeof Baseline.Type

export const platform = `Node v${PinnedNode.version} on ${process.platform} ${process.arch}`

const file = new URL("baseline.json", import.meta.url)

export const read = (): Baseline => Schema.decodeSync(Schema.fromJsonString(Baseline))(readFileSync(file, "utf8"))

export const write = (baseline: Baseline): void =>
  writeFileSync(file, `${JSON.stringify(Schema.encodeSync(Baseline)(baseline), null, 2)}\n`)

/**
 * Runs on one machine differ by less than 1%. The rest is a margin for other CPU models, on which V8, OpenSSL and the C
 * library select different instructions.
 */
export const tolerance = 0.1

/** The value with which each figure is compared. */
export const referencesOf = ({ figures, rises }: Baseline): Figures =>
  Object.assign({}, figures, ...rises.map((rise) => rise.figures))

const exceeding = (baseline: Baseline, measured: Figures, margin: number): Figures => {
  const references = referencesOf(baseline)
  return Record.filter(measured, (value, name) => !(value <= (references[name] ?? Number.NaN) * (1 + margin)))
}

/** The names of the figures that exceed their reference by more than the tolerance, or that the baseline lacks. */
export const regressions = (baseline: Baseline, measured: Figures): ReadonlyArray<string> =>
  Object.keys(exceeding(baseline, measured, tolerance))

const withRise = (baseline: Baseline, reason: string, figures: Figures): Baseline =>
  Record.isEmptyReadonlyRecord(figures) ? baseline : { ...baseline, rises: [...baseline.rises, { reason, figures }] }

/**
 * Records new figures and improvements, and drops what an improvement has undone of a rise. A reason also raises the
 * figures that have used half of the tolerance, because the other half must remain for other CPU models.
 */
export const updated = (before: Baseline, measured: Figures, reason?: string): Baseline => {
  const lowered = (rise: Figures) => Record.map(rise, (value, name) => Math.min(value, measured[name] ?? value))
  const figures = Record.union(before.figures, measured, (best, value) => Math.min(best, value))
  const improved = before.rises.reduce<Baseline>(
    (baseline, rise) => withRise(baseline, rise.reason, exceeding(baseline, lowered(rise.figures), 0)),
    { platform, figures, rises: [] }
  )
  return reason === undefined ? improved : withRise(improved, reason, exceeding(improved, measured, tolerance / 2))
}
