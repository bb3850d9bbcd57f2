/**
 * The recorded figures of the cost benchmark, and the comparison that detects a regression.
 */
import { Schema } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import type { Figures } from "./Measure.ts"

const Baseline = Schema.Struct({
  /** The Node version and the architecture. The counts of any other platform are not comparable. */
  platform: Schema.String,
  figures: Schema.Record(Schema.String, Schema.Number)
})
export type Baseline = typeof Baseline.Type

export const platform = `Node ${process.version} on ${process.platform} ${process.arch}`

const file = new URL("baseline.json", import.meta.url)

export const read = (): Baseline => Schema.decodeSync(Schema.fromJsonString(Baseline))(readFileSync(file, "utf8"))

export const write = (baseline: Baseline): void => writeFileSync(file, `${JSON.stringify(baseline, null, 2)}\n`)

/** Replaces the figures that were measured, and keeps the others if they are from the same platform. */
export const updated = (before: Baseline, figures: Figures): Baseline => ({
  platform,
  figures: { ...before.platform === platform ? before.figures : {}, ...figures }
})

/**
 * Runs on one machine differ by less than 1%. The rest is a margin for other CPU models, on which V8, OpenSSL and the C
 * library select different instructions.
 */
export const tolerance = 0.1

/** The names of the figures that exceed the baseline by more than the tolerance, or that the baseline lacks. */
export const regressions = (before: Baseline, figures: Figures): ReadonlyArray<string> =>
  Object.keys(figures).filter((name) => !(figures[name]! <= (before.figures[name] ?? Number.NaN) * (1 + tolerance)))
