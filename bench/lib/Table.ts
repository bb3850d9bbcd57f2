/**
 * Formats results as aligned text tables, with the median, minimum and maximum of the runs.
 */
import type { Spread, Summary } from "./Measured.ts"
import type { Verdict } from "./Verdict.ts"

/** Formats a text table with columns sized to their content. Only the first column is left-aligned. */
export const table = (rows: ReadonlyArray<ReadonlyArray<string>>): string => {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => (row[column] ?? "").length)))
  const line = (row: ReadonlyArray<string>) =>
    row.map((cell, column) => column === 0 ? cell.padEnd(widths[column]!) : cell.padStart(widths[column]!)).join("  ")
  return rows.map((row) => line(row).trimEnd()).join("\n")
}

export const head = ["load", "per second", "(min to max)", "p50 ms", "p99 ms", "p99.9 ms", "CPU µs", "errors"]

/** The summary row of one load. */
export const row = (name: string, { cpuMicros, errors, p50Ms, p999Ms, p99Ms, perSecond }: Summary) => [
  name,
  figure(perSecond, 0),
  perSecond === null || perSecond.min === perSecond.max
    ? ""
    : `(${perSecond.min.toFixed(0)} to ${perSecond.max.toFixed(0)})`,
  figure(p50Ms, 2),
  figure(p99Ms, 2),
  figure(p999Ms, 2),
  figure(cpuMicros, 1),
  figure(errors, 0)
]

const figure = (spread: Spread | null, digits: number): string => spread?.median.toFixed(digits) ?? "-"

/** One line that says whether a target was met. */
export const verdict = ({ bound, isMet, ratio: { max, median, min }, what }: Verdict): string =>
  `${isMet ? "met   " : "missed"} ${what}: ${median.toFixed(2)} (${min.toFixed(2)} to ${max.toFixed(2)}), ${bound}`
