/**
 * The run keys of one lock: which are complete, which are running, and whose latest run ended without completing.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h } from "preact"
import { useState } from "preact/hooks"
import type { History } from "../api/ExplainAndHistorySchemas.ts"
import { clientName, count, dateTime, endReason } from "./Format.ts"
import { button } from "./SharedComponents.ts"
import { colored, type Column, Table } from "./Table.ts"

/** The latest run with a key. */
interface Run {
  readonly runKey: string
  readonly token: number
  readonly label: string
  readonly status: ComponentChildren
  readonly endedAt: string | number | null
}

/** Lists each key once, newest first. A completed key that the lock has forgotten is omitted. */
const runsOf = ({ completions = [], history }: History, isCurrent: boolean): ReadonlyArray<Run> => {
  const runs: Array<Run> = completions.map((run) => ({ ...run, status: "complete", endedAt: run.completedAtMs }))
  const seen = new Set(completions.map(({ runKey }) => runKey))
  for (const { completed, ended, runKey, ...hold } of history) {
    if (runKey === undefined || seen.has(runKey)) continue
    seen.add(runKey)
    if (completed) continue
    const status = ended === null
      ? isCurrent ? "running" : "unknown"
      : [colored("ended without completing", "warn"), html`<small>${endReason(ended)}</small>`]
    runs.push({ ...hold, runKey, status })
  }
  return runs.toSorted((a, b) => b.token - a.token)
}

const columns: ReadonlyArray<Column<Run>> = [
  { name: "Key", cell: ({ runKey }) => html`<code>${runKey}</code>` },
  { name: "Status", cell: ({ status }) => status },
  { name: "Run by", cell: ({ label }) => clientName({ label }) },
  { name: "Token", isNumeric: true, cell: ({ token }) => token },
  { name: "Ended", isNumeric: true, cell: ({ endedAt }) => endedAt === null ? "–" : dateTime(endedAt) }
]

const initialRows = 10

export const RunKeys = ({ history, isCurrent }: { readonly history: History; readonly isCurrent: boolean }) => {
  const [isExpanded, setExpanded] = useState(false)
  const runs = runsOf(history, isCurrent)
  const items = isExpanded ? runs : runs.slice(0, initialRows)
  return html`<section class="card"><h2>Run keys <small>${count(history.completions?.length ?? 0)} complete</small></h2>
    ${h(Table<Run>, { id: "run-keys", columns, items, keyOf: ({ token }) => token })}
    ${items.length < runs.length && html`<p>${button(`Show all ${count(runs.length)}`, () => setExpanded(true))}</p>`}
  </section>`
}

/** Whether the lock has, or recently had, a run with a key. */
export const hasRunKeys = (history: History | undefined): boolean =>
  history !== undefined && runsOf(history, true).length > 0

/** The line below a holder or waiter that names its key. */
export const runKeyNote = ({ runKey }: { readonly runKey?: string }): ComponentChildren =>
  runKey !== undefined && html`<small>run key <code>${runKey}</code></small>`
