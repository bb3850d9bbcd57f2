/**
 * Formats Markdown tables and the numbers in them.
 */
import { Array } from "effect"
import type { Taken } from "../all/Figures.ts"
import type { Spread } from "../lib/Measured.ts"

export const table = (head: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>): string =>
  [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n")

/** The median, followed by the range if there were several runs. */
export const figure = ({ max, median, min }: Spread, digits: number): string =>
  number(min, digits) === number(max, digits)
    ? number(median, digits)
    : `${number(median, digits)} (${number(min, digits)} to ${number(max, digits)})`

export const number = (value: number, digits: number): string =>
  value.toLocaleString("en-US", { minimumFractionDigits: digits, maximumFractionDigits: digits })

/** The commands of these measurements, with one sentence for each commit and machine. */
export const sources = (measurements: ReadonlyArray<Taken<unknown>>): ReadonlyArray<string> =>
  Object.entries(Array.groupBy(
    measurements,
    ({ commit, machine, release }) =>
      `with ${release} (${commit}), on ${machine.cores} cores of ${machine.cpu} with Node ${machine.node}`
  )).map(([where, some]) => `Measured ${where}: ${some.map(({ command }) => `\`${command}\``).join(", ")}.`)
