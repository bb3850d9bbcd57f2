/**
 * The table of results, and the targets that apply to Holdfast.
 */
import { table } from "../lib/Table.ts"
import type { SystemName } from "./Systems.ts"
import type { Figures } from "./Trial.ts"

export interface Row extends Figures {
  readonly scenario: string
  readonly client: string
  readonly system: SystemName
}

const targets: Readonly<Record<string, (figures: Figures) => boolean>> = {
  "no election without a fault": ({ elections }) => elections === 0,
  "no established holder loses its lock": ({ establishedLost }) => establishedLost === 0,
  "no other holder loses its lock": ({ lost }) => lost === 0,
  "every client is served": ({ servedSeconds }) => servedSeconds !== null,
  "no call fails": ({ failed }) => failed === 0,
  // The observation after a fault lasts two and a half intervals.
  "periodic calls continue after the fault": ({ faultCalls }) => faultCalls === null || faultCalls >= 2,
  "80% of the best rate under overload": ({ shareOfBestRate }) => shareOfBestRate === null || shareOfBestRate >= 0.8
}

export const missedTargets = (row: Row): ReadonlyArray<string> =>
  row.system === "holdfast" ? Object.keys(targets).filter((name) => !targets[name]!(row)) : []

const columns: Readonly<Record<string, (row: Row) => string>> = {
  "scenario": ({ scenario }) => scenario,
  "client": ({ client }) => client,
  "served s": ({ servedSeconds }) => servedSeconds?.toFixed(1) ?? "never",
  "of best": ({ shareOfBestRate }) => shareOfBestRate === null ? "-" : `${(100 * shareOfBestRate).toFixed(0)}%`,
  "calls": ({ faultCalls }) => faultCalls?.toFixed(1) ?? "-",
  "failed": ({ failed }) => `${failed}`,
  "lost": ({ establishedLost, lost }) => `${establishedLost} + ${lost}`,
  "elections": ({ elections, faultElections }) => `${elections} + ${faultElections}`,
  "opened": ({ connections, faultConnections }) => `${connections.toFixed(1)} + ${faultConnections.toFixed(1)}`,
  "CPU %": ({ clientsCpuPercent, nodesCpuPercent }) =>
    `${nodesCpuPercent.toFixed(0)} + ${clientsCpuPercent.toFixed(0)}`,
  "MB/node": ({ nodeMegabytes }) => nodeMegabytes.toFixed(0),
  "KB/conn": ({ connectionKilobytes }) => connectionKilobytes.toFixed(0)
}

const legend = `calls: periodic calls per client after the fault. lost: locks of established holders + of the fleet.
elections, and connections opened per client: before + after the fault.
CPU: all nodes + all clients, in the steady state. KB/conn: the nodes' added memory per added connection.`

export const misses = (rows: ReadonlyArray<Row>): ReadonlyArray<string> =>
  rows.flatMap((row) => missedTargets(row).map((target) => `${row.scenario}, ${row.client}: ${target}`))

export const textOf = (rows: ReadonlyArray<Row>): string =>
  [
    table([Object.keys(columns), ...rows.map((row) => Object.values(columns).map((cell) => cell(row)))]),
    "",
    legend,
    ...misses(rows).map((miss) => `Missed in ${miss}`)
  ].join("\n")
