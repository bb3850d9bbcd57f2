/**
 * Lost locks: the card of the first page, which summarizes the last hour by cause, and the card of a lock's page.
 *
 * Only a client's report is highlighted. An expiry without a report may be intended, such as the TTL of a Redis key.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h } from "preact"
import { useState } from "preact/hooks"
import type { Loss, Losses, LossGroup } from "../api/ClientEndpoints.ts"
import { queries } from "./Api.ts"
import { clientName, count, shortDuration } from "./Format.ts"
import type { Polled } from "./Freshness.ts"
import { ClientNetwork, lockLink } from "./LockTable.ts"
import { coveredMillisOf, latestLosses, type ListedLoss, nodeGapsOf, partialSourcesOf } from "./LossCoverage.ts"
import { usePermissions } from "./Permissions.ts"
import { usePolling } from "./Polling.ts"
import { note } from "./SharedComponents.ts"
import { loaded } from "./Staleness.ts"
import { type Column, Table } from "./Table.ts"

const periodMs = 3_600_000
const limit = 32
const intervalMs = 5000

/** Has no data if the user may not read all locks. */
export const useRecentLosses = (): Polled<Losses> => {
  const canRead = usePermissions().prefixes.includes("")
  return usePolling(canRead ? queries.losses({ periodMs: String(periodMs) }) : null, intervalMs)
}

/** Keeps the absence of the card from implying that the whole hour had no loss. */
export const noLossesNote = (list: Losses | undefined): ComponentChildren => {
  if (list === undefined || list.causes?.length) return null
  const covered = list.missingNodes.length > 0 ? 0 : coveredMillisOf(list)
  return covered < periodMs && note(`No lost locks ${within(covered)}. The records do not cover the whole last hour.`)
}

/** Renders nothing while no loss is known. */
export const RecentLosses = ({ source }: { readonly source: Polled<Losses> }) => {
  const [isOpen, setOpen] = useState(false)
  const { causes = [], ...list } = source.data ?? { losses: [], missingNodes: [] }
  if (causes.length === 0) return null
  const total = causes.reduce((sum, group) => sum + group.count, 0)
  const headline = list.truncated ? `at least ${count(total)}` : count(total)
  const gaps = [
    ...nodeGapsOf(list),
    ...list.truncated ? ["the last hour has more losses than the nodes keep"] : [],
    ...partialSourcesOf(list, periodMs).map(({ millis, source }) =>
      `${source} are complete only for the last ${shortDuration(millis)}`
    )
  ]
  return html`<section class=${`card losses ${causes.some(({ reported }) => reported) ? "reported" : ""}`}>
    <div class="title"><h2>Lost locks <small>${headline} in the last hour</small></h2>
      <button type="button" aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>Details</button></div>
    ${gaps.length > 0 && note(`The list may be incomplete: ${gaps.join("; ")}.`)}
    ${
      loaded(source, () => [
        h(Table<LossGroup>, { id: "causes", columns: causeColumns, items: causes }),
        isOpen &&
        h(Table<ListedLoss>, {
          id: "losses",
          columns: [lockColumn, ...lossColumns],
          items: latestLosses(list, limit)
        })
      ], { isQuiet: true })
    }</section>`
}

export const LossesOfLock = ({ hasHistory, name }: { readonly hasHistory: boolean; readonly name: string }) => {
  const source = usePolling(queries.losses({ name }), intervalMs)
  if (source.data === undefined) return null
  const content = loaded(source, (list) => lossesOfLock(list, hasHistory), { isQuiet: true })
  return html`<section class="card"><h2>Losses</h2>${content}</section>`
}

const lossesOfLock = (list: Losses, hasHistory: boolean) => {
  const [items, covered, gaps] = [latestLosses(list, limit), coveredMillisOf(list), nodeGapsOf(list)]
  const notes = [
    items.length === 0 && `No losses ${within(covered)}.`,
    items.length > 0 && covered > 0 && `Losses older than ${shortDuration(covered)} may be missing.`,
    gaps.length > 0 && `The list may be incomplete: ${gaps.join("; ")}.`,
    hasHistory && list.coverage?.expiriesMs !== null && "For expiries that are not listed here, see the history below."
  ]
  return [
    items.length > 0 && h(Table<ListedLoss>, { id: "losses", columns: lossColumns, items }),
    note(notes.filter(Boolean).join(" "))
  ]
}

const within = (millis: number): string => millis === 0 ? "on record" : `in the last ${shortDuration(millis)}`

const causeName = ({ cause, reported }: Pick<LossGroup, "cause" | "reported">) =>
  html`<span class=${reported ? "cause bad" : "cause"}>${cause}</span>`

const ago = ({ agoMs }: Pick<Loss, "agoMs">) => `${shortDuration(agoMs)} ago`

const examples = (shown: ReadonlyArray<ComponentChildren>, total: number) => [
  shown.map((example, index) => [index > 0 && ", ", example]),
  total > shown.length && html` <span class="quiet">and ${count(total - shown.length)} more</span>`
]

const causeColumns: ReadonlyArray<Column<LossGroup>> = [
  { name: "Cause", cell: (group) => [causeName(group), html`<small>${group.detail}</small>`] },
  { name: "Lost", isNumeric: true, cell: (group) => count(group.count) },
  { name: "Locks", cell: ({ nameCount, names }) => examples(names.map(lockLink), nameCount) },
  {
    name: "Clients",
    cell: ({ labelCount, labels }) => examples(labels.map((label) => clientName({ label })), labelCount)
  },
  { name: "Latest", isNumeric: true, cell: ago }
]

const lockColumn: Column<ListedLoss> = { name: "Lock", cell: ({ name }) => lockLink(name) }

const lossColumns: ReadonlyArray<Column<ListedLoss>> = [
  { name: "Token", isNumeric: true, cell: ({ token }) => token },
  { name: "Held by", cell: (loss) => h(ClientNetwork, { ...loss, owner: "" }) },
  { name: "Cause", cell: (loss) => [causeName(loss), ": ", loss.detail] },
  { name: "Lost", isNumeric: true, cell: ago }
]
