/**
 * Formats the recent losses for `holdfast losses` and `holdfast explain`, with the period that they really cover.
 */
import type { Loss, Losses, LossGroup } from "../../api/ClientEndpoints.ts"
import { duration } from "./Format.ts"
import { quoteIfNeeded } from "./ShellQuoting.ts"
import type { Color, Style } from "./Style.ts"
import { accountColumn, type Row, table } from "./Table.ts"
import { escapeForTerminal } from "./TerminalEscape.ts"

type Listed = Loss & Pick<LossGroup, "reported">

/** Merges the reports and the unreported expiries, newest first. */
const latestLosses = ({ expiries = [], losses }: Losses, limit: number): ReadonlyArray<Listed> =>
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

/** How far back both reports and expiries are known to be complete. */
const coveredMillisOf = ({ coverage }: Losses): number =>
  Math.min(coverage?.reportsMs ?? 0, coverage?.expiriesMs ?? Infinity)

const within = (millis: number): string => millis === 0 ? "on record" : `in the last ${duration(millis)}`

/** Why even the latest losses may be missing. */
const nodeGapsOf = ({ coverage, missingNodes }: Losses): ReadonlyArray<string> => [
  ...missingNodes.map(({ nodeId, reason }) =>
    `${nodeId} ${reason === "too-old" ? "runs an older release" : "did not respond"}`
  ),
  ...coverage?.reportsMs === undefined ? ["a node of an older release does not state which period it covers"] : [],
  ...coverage?.expiriesMs === 0 ? ["no node is known to have the latest expiries"] : []
]

const gapsOf = (list: Losses, periodMs: number): ReadonlyArray<string> => {
  const ifShort = (source: string, millis: number | null | undefined, note: string) =>
    millis && millis < periodMs ? [`${source} are complete only for the last ${duration(millis)}; ${note}`] : []
  return [
    ...nodeGapsOf(list),
    ...list.truncated ? ["this period has more losses than the nodes keep"] : [],
    ...ifShort("reports", list.coverage?.reportsMs, "a node started then, or discarded older ones"),
    ...ifShort("expiries", list.coverage?.expiriesMs, "holdfast history NAME shows earlier ones")
  ]
}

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
