/**
 * Formats the recent losses for `holdfast losses` and `holdfast explain`, with the period that they really cover.
 */
import type { Losses, LossGroup } from "../../api/ClientEndpoints.ts"
import {
  coveredMillisOf,
  latestLosses,
  type ListedLoss,
  nodeGapsOf,
  partialSourcesOf
} from "../../dashboard/LossCoverage.ts"
import { duration } from "./Format.ts"
import { quoteIfNeeded } from "./ShellQuoting.ts"
import type { Color, Style } from "./Style.ts"
import { accountColumn, type Row, table } from "./Table.ts"
import { escapeForTerminal } from "./TerminalEscape.ts"

export const lossList = (
  list: Losses,
  { limit, periodMs, prefix }: { readonly prefix: string; readonly periodMs: number; readonly limit: number },
  style: Style
): string => {
  const { causes = [] } = list
  const total = causes.reduce((sum, { count }) => sum + count, 0)
  const counted = total === 1 ? "1 lost lock" : `${total || "No"} lost locks`
  const found = list.truncated && total > 0 ? `At least ${counted}` : counted
  const selection = prefix === "" ? "" : ` with the prefix ${escapeForTerminal(prefix)}`
  // The list includes losses from before the covered period, but their absence proves nothing.
  const period = total === 0 ? Math.min(periodMs, coveredMillisOf(list)) : periodMs
  const gaps = gapsOf(list, periodMs)
  const heading = [
    `${found}${selection} ${within(period)}.`,
    ...gaps.length === 0 ? [] : [style("yellow", ["The list may be incomplete:", ...gaps].join("\n  - "))]
  ].join("\n")
  if (total === 0) return heading
  const latest = latestLosses(list, limit)
  const text = [heading, causeTable(causes, style), lossTable(latest, style)].join("\n\n")
  const hidden = total - latest.length
  return hidden === 0 ? text : `${text}\n${style("dim", `… and ${hidden} more; raise --limit or give a prefix`)}`
}

const lossesOfLockMax = 5

export const lossesOfLock = (name: string, list: Losses, style: Style): string => {
  const lines = latestLosses(list, lossesOfLockMax).map(({ account, agoMs, cause, detail, label, token }) => {
    const client = `${label || "a client"}${account === undefined ? "" : ` (account ${account})`}`
    return escapeForTerminal(`  ${ago(agoMs)}, ${client} lost token ${token} (${cause}): ${detail}`)
  })
  const covered = coveredMillisOf(list)
  const notes = [
    lines.length === 0 && `No losses ${within(covered)}.`,
    lines.length > 0 && covered > 0 && `Losses older than ${duration(covered)} may be missing.`,
    ...nodeGapsOf(list).map((gap) => `Losses may be missing: ${gap}.`),
    list.coverage?.expiriesMs !== null &&
    escapeForTerminal(`For expiries that are not listed here, see: holdfast history ${quoteIfNeeded(name)}`)
  ].flatMap((note) => note ? [style("dim", note)] : [])
  return [...lines.length === 0 ? [] : [style("bold", "Latest losses:")], ...lines, ...notes].join("\n")
}

const within = (millis: number): string => millis === 0 ? "on record" : `in the last ${duration(millis)}`

const partialSourceNotes = {
  reports: "a node started then, or discarded older ones",
  expiries: "holdfast history NAME shows earlier ones"
}

const gapsOf = (list: Losses, periodMs: number): ReadonlyArray<string> => [
  ...nodeGapsOf(list),
  ...list.truncated ? ["this period has more losses than the nodes keep"] : [],
  ...partialSourcesOf(list, periodMs).map(({ millis, source }) =>
    `${source} are complete only for the last ${duration(millis)}; ${partialSourceNotes[source]}`
  )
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

const lossTable = (losses: ReadonlyArray<ListedLoss>, style: Style): string => {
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
