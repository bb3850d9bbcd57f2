/**
 * Formats profiles as tables of time per cycle, by component and process.
 */
import * as Table from "../lib/Table.ts"
import { processes, type Profiled } from "./Profile.ts"

const micros = (share: number, { perSecond }: Profiled): string => (share * 1e6 / perSecond).toFixed(1)

/** Formats each component's microseconds per cycle, largest first. Components below 1% of the total are omitted. */
export const layerRows = (profiled: Profiled): ReadonlyArray<ReadonlyArray<string>> => {
  const names = new Set(processes.flatMap((name) => profiled.of[name].layers.map((layer) => layer.name)))
  const rows = [...names].map((name) => {
    const shares = processes.map((process) =>
      profiled.of[process].layers.find((layer) => layer.name === name)?.share ?? 0
    )
    return { name, shares, sum: shares.reduce((sum, share) => sum + share, 0) }
  })
  const whole = rows.reduce((sum, row) => sum + row.sum, 0)
  const shown = rows.filter(({ sum }) => sum >= whole / 100).toSorted((a, b) => b.sum - a.sum)
  const busy = processes.map((process) => profiled.of[process].busy)
  return [
    ...shown.map(({ name, shares }) => [name, ...shares.map((share) => micros(share, profiled))]),
    ["total, excluding idle time", ...busy.map((share) => micros(share, profiled))],
    ["utilization of one core", ...busy.map((share) => `${(100 * share).toFixed(0)} %`)]
  ]
}

const textOfOne = (profiled: Profiled): string => {
  const functions = processes.flatMap((process) => [
    `hottest functions of the ${process}:`,
    ...profiled.of[process].functions.map(({ name, share }) => `${micros(share, profiled).padStart(8)} µs  ${name}`)
  ])
  const title = `${profiled.load}: ${profiled.perSecond.toFixed(0)} cycles/s while profiling, µs per cycle`
  return [title, Table.table([["", ...processes], ...layerRows(profiled)]), ...functions].join("\n")
}

export const textOf = (all: ReadonlyArray<Profiled>): string => all.map(textOfOne).join("\n\n")
