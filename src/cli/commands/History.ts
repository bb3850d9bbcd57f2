/**
 * `holdfast history`: lists a lock's current and past holders, and its completed run keys, optionally only those of a
 * given time period.
 */
import { DateTime, Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import type { Hold } from "../../api/ExplainAndHistorySchemas.ts"
import { nameArgument } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { localTimeOf, type Period, period } from "../output/LocalTime.ts"
import { show } from "../output/Print.ts"
import { completionTable, runKeyColumn } from "../output/RunKeys.ts"
import { type Color, styleFor } from "../output/Style.ts"
import { accountColumn, clientName, table } from "../output/Table.ts"
import { withAdminClient } from "../requests/AdminClientSetup.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  at: Flag.String("at").pipe(
    Flag.withDescription(
      "Show only the holders at this time: 14:03 (that minute today), 14:03:20, or 2026-01-31T14:03"
    ),
    Flag.withMetavar("time"),
    Flag.optional
  ),
  name: nameArgument
}

export const history = Command.make(
  "history",
  flags,
  ({ at, json, name, nodes }) =>
    Effect.gen(function*() {
      const now = yield* DateTime.now
      const range = yield* Option.match(at, {
        onNone: () => Effect.succeed(null),
        onSome: (text) => period(text, now)
      })
      const { completions = [], history } = yield* withAdminClient(nodes, (client) => client.lockHistory(name))
      const holds = range === null ? history : history.filter((hold) => isHeldIn(hold, range))
      const keys = completions.filter(({ completedAtMs: at }) => range === null || (range.from <= at && at <= range.to))
      const text = [
        holds.length === 0 ? emptyText(name, range) : tableOf(holds),
        completionTable(keys, styleFor(process.stdout))
      ].filter((part) => part !== "").join("\n\n")
      yield* show(json, { name, history: holds, ...(keys.length === 0 ? undefined : { completions: keys }) }, text)
    })
).pipe(Command.withDescription("Show a lock's holders and completed run keys, newest first"))

/** Whether the time during which a grant was held overlaps the period. */
const isHeldIn = ({ endedAt, grantedAt }: Hold, { from, to }: Period): boolean =>
  grantedAt !== null && Date.parse(grantedAt) <= to && (endedAt === null || from <= Date.parse(endedAt))

const emptyText = (name: string, range: Period | null): string =>
  range === null
    ? `No holder is recorded for ${name}. The cluster keeps only the most recent grants.`
    : `No holder is recorded for ${name} at ${range.text}.`

const tableOf = (holds: ReadonlyArray<Hold>): string => {
  const account = accountColumn(holds)
  const runKey = runKeyColumn(holds)
  return table(
    ["token", "holder", "mode", "granted", "ended", "held", "status", ...runKey.header, ...account.header],
    holds.map((hold) => ({
      color: colorOf(hold),
      cells: [...cellsOf(hold), ...runKey.cell(hold), ...account.cell(hold)]
    })),
    styleFor(process.stdout)
  )
}

const cellsOf = ({ completed, ended, endedAt, grantedAt, heldMs, mode, token, ...claim }: Hold) => [
  String(token),
  clientName(claim),
  mode,
  timeOf(grantedAt),
  ended === null ? "-" : timeOf(endedAt),
  duration(heldMs),
  completed === true ? "completed" : `${ended ?? "current"}${completed === false ? ", not completed" : ""}`
]

const timeOf = (iso: string | null): string => iso === null ? "unknown" : localTimeOf(iso)

const colorOf = ({ completed, ended }: Hold): Color => {
  if (ended === null) return "green"
  if (completed === false) return "red"
  return ended === "released" || ended === "session-ended" ? "cyan" : "red"
}
