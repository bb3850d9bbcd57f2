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
import { clientName, count, enumerate, shortDuration } from "./Format.ts"
import { ClientNetwork, lockLink } from "./LockTable.ts"
import { usePermissions } from "./Permissions.ts"
import { usePolling } from "./Polling.ts"
import { note } from "./SharedComponents.ts"
import { Staleness } from "./Staleness.ts"
import { type Column, Table } from "./Table.ts"

const periodMs = 3_600_000
const limit = 32
const intervalMs = 5000

/** Renders nothing while no lock was lost, or if the user may not read all locks. */
export const RecentLosses = () => {
  const canRead = usePermissions().prefixes.includes("")
  const source = usePolling(canRead ? queries.losses({ periodMs: String(periodMs) }) : null, intervalMs)
  const [isOpen, setOpen] = useState(false)
  const { causes = [], ...list } = source.data ?? { losses: [], missingNodes: [] }
  if (causes.length === 0) return null
  const total = causes.reduce((sum, group) => sum + group.count, 0)
  const gaps = [
    ...list.missingNodes.map(({ nodeId, reason }) =>
      `${nodeId} ${reason === "too-old" ? "runs an older release" : "did not respond"}`
    ),
    ...list.truncated ? ["the last hour has more losses than the nodes keep"] : []
  ]
  return html`<section class=${`card losses ${causes.some(({ reported }) => reported) ? "reported" : ""}`}>
    <div class="title"><h2>Lost locks <small>${count(total)} in the last hour</small></h2>
      <button type="button" aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>Details</button></div>
    ${gaps.length > 0 && note(`The list is incomplete: ${enumerate(gaps)}.`)}
    ${
    h(
      Staleness,
      { source, isQuiet: true },
      h(Table<LossGroup>, { id: "causes", columns: causeColumns, items: causes }),
      isOpen && h(Table<Listed>, { id: "losses", columns: [lockColumn, ...lossColumns], items: latestLosses(list) })
    )
  }</section>`
}

export const LossesOfLock = ({ name }: { readonly name: string }) => {
  const list = usePolling(queries.losses({ name }), intervalMs).data ?? { losses: [], missingNodes: [] }
  const items = latestLosses(list)
  const silent = list.missingNodes.filter(({ reason }) => reason !== "too-old").map(({ nodeId }) => nodeId)
  if (items.length + silent.length === 0) return null
  return html`<section class="card"><h2>Losses</h2>
    ${items.length > 0 && h(Table<Listed>, { id: "losses", columns: lossColumns, items })}
    ${silent.length > 0 && note(`${enumerate(silent)} did not respond, so losses may be missing.`)}
  </section>`
}

type Listed = Loss & Pick<LossGroup, "reported">

const latestLosses = ({ expiries = [], losses }: Losses): ReadonlyArray<Listed> =>
  [...losses.map((loss) => ({ ...loss, reported: true })), ...expiries.map((loss) => ({ ...loss, reported: false }))]
    .toSorted((a, b) => a.agoMs - b.agoMs)
    .slice(0, limit)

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

const lockColumn: Column<Listed> = { name: "Lock", cell: ({ name }) => lockLink(name) }

const lossColumns: ReadonlyArray<Column<Listed>> = [
  { name: "Token", isNumeric: true, cell: ({ token }) => token },
  { name: "Held by", cell: (loss) => h(ClientNetwork, { ...loss, owner: "" }) },
  { name: "Cause", cell: (loss) => [causeName(loss), ": ", loss.detail] },
  { name: "Lost", isNumeric: true, cell: ago }
]
