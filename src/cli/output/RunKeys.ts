/**
 * Formats run keys for `explain` and `history`.
 */
import type { Explanation } from "../../api/ExplainAndHistorySchemas.ts"
import { localTime } from "./LocalTime.ts"
import type { Style } from "./Style.ts"
import { accountColumn, table } from "./Table.ts"

interface Keyed {
  readonly runKey?: string
}

/** A table column that is present only if some row has a run key. */
export const runKeyColumn = (all: ReadonlyArray<Keyed>) => {
  const hasKeys = all.some(({ runKey }) => runKey !== undefined)
  return { header: hasKeys ? ["run key"] : [], cell: ({ runKey = "-" }: Keyed) => hasKeys ? [runKey] : [] }
}

/** Returns an empty string if there are no completions. */
export const completionTable = (completions: NonNullable<Explanation["completions"]>, style: Style): string => {
  if (completions.length === 0) return ""
  const account = accountColumn(completions)
  return table(
    ["completed key", "token", "holder", "completed", ...account.header],
    completions.map((each) => ({
      color: "cyan",
      cells: [each.runKey, String(each.token), each.label || "-", localTime(each.completedAtMs), ...account.cell(each)]
    })),
    style
  )
}
