/**
 * The table of results, and the samples of errors.
 */
import { Array } from "effect"
import { table } from "../lib/Table.ts"
import type { Figures } from "./Verdict.ts"

export interface Row extends Figures {
  readonly scenario: string
  readonly client: string
  readonly missed: ReadonlyArray<string>
}

const columns: Readonly<Record<string, (row: Row) => string>> = {
  "scenario": ({ scenario }) => scenario,
  "client": ({ client }) => client,
  "capacity/s": ({ capacity }) => capacity.toFixed(0),
  "goodput": ({ shareOfCapacity }) => shareOfCapacity === null ? "-" : `${Math.floor(100 * shareOfCapacity)}%`,
  "recovery s": ({ recoverySeconds }) => recoverySeconds?.toFixed(0) ?? "none",
  "failed": ({ bystandersFailed, failed }) => `${bystandersFailed} + ${failed}`,
  "lost": ({ bystandersLost, lost }) => `${bystandersLost} + ${lost}`,
  "places": ({ placesLost }) => `${placesLost}`,
  "p99 ms": ({ bystanderP99Ms }) => Number.isFinite(bystanderP99Ms) ? bystanderP99Ms.toFixed(0) : "never",
  "probes": ({ livenessFailures }) => `${livenessFailures}`,
  "elections": ({ elections }) => `${elections}`
}

const legend = `goodput: successful calls during the backlog, as a share of the capacity.
failed calls and lost locks: of the bystanders + of the clients under load. places: lost by waiting bystanders.
Outside a fault: p99 of a bystander's acquire, failed liveness probes, and elections.`

export const lineOf = (row: Row): string =>
  Object.entries(columns).slice(2).map(([name, cell]) => `${name} ${cell(row)}`).join(", ")

export const misses = (rows: ReadonlyArray<Row>): ReadonlyArray<string> =>
  rows.flatMap(({ client, missed, scenario }) => missed.map((name) => `${scenario}, ${client}: ${name}`))

export const textOf = (rows: ReadonlyArray<Row>): string =>
  [
    table([Object.keys(columns), ...rows.map((row) => Object.values(columns).map((cell) => cell(row)))]),
    "",
    legend,
    ...misses(rows).map((miss) => `Missed in ${miss}`)
  ].join("\n")

/** An example of each of the five most frequent errors. Words with digits, such as IDs, do not distinguish errors. */
export const samplesOf = (errors: ReadonlyArray<string>): ReadonlyArray<string> =>
  Object.values(Array.groupBy(errors, (error) => error.replaceAll(/\w*\d\w*/g, "#")))
    .toSorted((a, b) => b.length - a.length)
    .slice(0, 5)
    .map((similar) => `${similar.length} × ${similar[0]}`)
