/**
 * The table of results, and the list of differences.
 */
import { Array } from "effect"
import { table } from "../lib/Table.ts"
import { type Difference, figures, type Row } from "./Verdict.ts"

const legend =
  `Each cell has old clients on old nodes, new clients on old nodes, old clients on new nodes, and both new.
A hand-written client has old nodes and new nodes. delay: the mean duration of a call, in milliseconds.`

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

export const describe = ({ baseline, figure, row }: Difference): string =>
  [
    `${row.situation}, ${row.client}, ${row.clients} clients on ${row.nodes} nodes: ` +
    `${figure} ${row[figure]} instead of ${baseline[figure]}`,
    ...row.messages.slice(0, messagesMax)
  ].join("\n    ")

export const describeUnusable = ({ calls, client, failed, situation }: Row): string =>
  `NO VERDICT: ${situation}, ${client}: ${failed} of ${calls} calls failed with both old. Is the machine busy?`
