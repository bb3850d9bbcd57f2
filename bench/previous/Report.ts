/**
 * The table of results, and the list of differences.
 */
import { Array } from "effect"
import { table } from "../lib/Table.ts"
import { type Difference, type Figure, figures, type Row } from "./Verdict.ts"

const legend =
  `Each cell has old clients on old nodes, new clients on old nodes, old clients on new nodes, and both new.
A hand-written client has old nodes and new nodes. delay: the mean duration of a call, in milliseconds.
The table shows the first run of each situation.`

const lineOf = (rows: Array.NonEmptyReadonlyArray<Row>): ReadonlyArray<string> => [
  `${rows[0].situation}, ${rows[0].client}`,
  `${rows[0].calls}`,
  ...figures.map((figure) => rows.map((row) => row[figure]).join("/"))
]

export const tableOf = (rows: ReadonlyArray<Row>): string => {
  const groups = Object.values(Array.groupBy(rows, ({ client, situation }) => `${situation} ${client}`))
  return `${table([["situation and client", "calls", ...figures], ...groups.map(lineOf)])}\n\n${legend}`
}

const messagesMax = 3

const valuesOf = (rows: ReadonlyArray<Row>, figure: Figure): string => rows.map((row) => row[figure]).join(", ")

export const describe = ({ baselines, figure, rows }: Difference): string => {
  const [{ client, clients, nodes, situation }] = rows
  return [
    `${situation}, ${client}, ${clients} clients on ${nodes} nodes: ` +
    `${figure} ${valuesOf(rows, figure)} instead of ${valuesOf(baselines, figure)}`,
    ...Array.dedupe(rows.flatMap(({ messages }) => messages)).slice(0, messagesMax)
  ].join("\n    ")
}

export const describeUnusable = (rows: Array.NonEmptyReadonlyArray<Row>): string =>
  `NO VERDICT: ${rows[0].situation}, ${rows[0].client}: ${valuesOf(rows, "failed")} of ${rows[0].calls} calls ` +
  "failed with both old. Is the machine busy?"
