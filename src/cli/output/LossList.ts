/**
 * Formats the recent losses for `holdfast losses`: a summary by cause, and then the latest losses by lock and client.
 */
import type { Loss, Losses, LossGroup } from "../../api/ClientEndpoints.ts"
import { duration } from "./Format.ts"
import type { Color, Style } from "./Style.ts"
import { accountColumn, type Row, table } from "./Table.ts"
import { escapeForTerminal } from "./TerminalEscape.ts"

type Listed = Loss & Pick<LossGroup, "reported">

/** Merges the reports and the unreported expiries, newest first. */
export const latestLosses = ({ expiries = [], losses = [] }: Partial<Losses>, limit: number): ReadonlyArray<Listed> =>
  [...losses.map((loss) => ({ ...loss, reported: true })), ...expiries.map((loss) => ({ ...loss, reported: false }))]
    .toSorted((a, b) => a.agoMs - b.agoMs)
    .slice(0, limit)

export const lossList = (
  list: Losses,
  { limit, periodMs, prefix }: { readonly prefix: string; readonly periodMs: number; readonly limit: number },
  style: Style
): string => {
  const { causes = [] } = list
  const total = causes.reduce((sum, { count }) => sum + count, 0)
  const found = total === 1 ? "1 lost lock" : `${total || "No"} lost locks`
  const selection = prefix === "" ? "" : ` with the prefix ${escapeForTerminal(prefix)}`
  const heading = [
    `${found}${selection} in the last ${duration(periodMs)}.`,
    ...gapsOf(list).map((gap) => style("yellow", `The list is incomplete: ${gap}.`))
  ].join("\n")
  if (total === 0) return heading
  const latest = latestLosses(list, limit)
  const text = [heading, causeTable(causes, style), lossTable(latest, style)].join("\n\n")
  const hidden = total - latest.length
  return hidden === 0 ? text : `${text}\n${style("dim", `… and ${hidden} more; raise --limit or give a prefix`)}`
}

const gapsOf = ({ missingNodes, truncated }: Losses): ReadonlyArray<string> => [
  ...missingNodes.map(({ nodeId, reason }) =>
    `${nodeId} ${reason === "too-old" ? "runs an older release" : "did not respond"}`
  ),
  ...truncated ? ["this period has more losses than the nodes keep"] : []
]

/** An expiry without a report may be intended, such as the TTL of a Redis key. */
const colorOf = (reported: boolean): Color => reported ? "red" : "cyan"

const ago = (millis: number): string => `${duration(millis)} ago`

const firstOf = ([first]: ReadonlyArray<string>, count: number): string =>
  `${first || "-"}${count > 1 ? ` and ${count - 1} more` : ""}`

const causeTable = (causes: ReadonlyArray<LossGroup>, style: Style): string =>
  table(
    ["cause", "lost", "locks", "clients"],
    causes.flatMap(({ agoMs, cause, count, detail, labelCount, labels, nameCount, names, reported }): Array<Row> => [
      {
        color: colorOf(reported),
        cells: [cause, String(count), firstOf(names, nameCount), firstOf(labels, labelCount)]
      },
      { color: "dim", cells: [`  ${ago(agoMs)}: ${detail}`] }
    ]),
    style
  )

const lossTable = (losses: ReadonlyArray<Listed>, style: Style): string => {
  const account = accountColumn(losses)
  return table(
    ["lock", "token", "client", "cause", "lost", ...account.header],
    losses.map((loss) => ({
      color: colorOf(loss.reported),
      cells: [loss.name, String(loss.token), loss.label || "-", loss.cause, ago(loss.agoMs), ...account.cell(loss)]
    })),
    style
  )
}
