/**
 * The table of locks with their holders and queues, used wherever several locks are listed.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h } from "preact"
import type { Holder } from "../api/Holder.ts"
import type { LockView } from "../api/LockEndpoints.ts"
import type { LockSearch } from "./Api.ts"
import { type ForceReleaseButton, pendingForceRelease } from "./ForceRelease.ts"
import { clientName, count, shortDuration, visibleOwner } from "./Format.ts"
import { groupCountMax, type LockGroup, type LockListing } from "./LocksByPrefix.ts"
import { usePermissions } from "./Permissions.ts"
import { lockHref, routeHref } from "./Router.ts"
import { runKeyNote } from "./RunKeys.ts"

export type LockOrder = NonNullable<LockSearch["order"]>

const columns: ReadonlyArray<{ readonly name: string; readonly order: LockOrder; readonly isNumeric?: true }> = [
  { name: "Lock", order: "name" },
  { name: "Held by", order: "holder" },
  { name: "Held for", order: "held", isNumeric: true },
  { name: "Waiting", order: "waiting", isNumeric: true },
  { name: "Max wait", order: "waited", isNumeric: true }
]

export const parseOrder = (text: string | null): LockOrder =>
  columns.find(({ order }) => order === text)?.order ?? "name"

interface Props {
  readonly id: string
  readonly rows: LockListing["rows"]
  readonly forceRelease: ForceReleaseButton
  /** The current sort order and its change handler. If set, the column headers become sort buttons. */
  readonly sort?: { readonly order: LockOrder; readonly onChange: (order: LockOrder) => void }
}

export const LockTable = (
  { forceRelease, id, rows, sort }: Props
) => html`<div class="scroll"><table id=${id} class="locks" role="table">
    <thead role="rowgroup"><tr role="row">${
      columns.map(({ isNumeric, name, order }) =>
        html`<th key=${name} role="columnheader" class=${isNumeric ? "right" : ""} aria-sort=${
          order === sort?.order ? (isNumeric ? "descending" : "ascending") : undefined
        }>${sort ? html`<button type="button" onClick=${() => sort.onChange(order)}>${name}</button>` : name}</th>`
      )
    }<th role="columnheader"><span class="sr">Action</span></th></tr></thead>
    <tbody role="rowgroup">${rows.map((row) => "prefix" in row ? groupRow(row) : lockRow(row, forceRelease))}</tbody>
  </table></div>`

const queueCells = (locks: ReadonlyArray<LockView>) => {
  const waiting = locks.reduce((sum, { queueLength }) => sum + queueLength, 0)
  const waits = locks.flatMap(({ longestWaitMs }) => longestWaitMs ?? [])
  const tone = waiting > 0 ? "warn" : "quiet"
  return html`<td role="cell" class=${`right waiting ${tone}`} data-count=${waiting}>${
    locks.length === 0 ? "–" : count(waiting)
  }<span class="unit"> waiting</span></td>
    <td role="cell" class=${`right longest ${tone}`}>${
      waits.length === 0 ? "–" : shortDuration(Math.max(...waits))
    }</td>`
}

const lockRow = (lock: LockView, forceRelease: ForceReleaseButton) => {
  const { holders: [holder], name } = lock
  return html`<tr role="row" key=${name}>
    <td role="cell" class="name">${lockLink(name)}</td>
    <td role="cell" class="holder">${holderCell(lock)}${holder && runKeyNote(holder)}${
      pendingForceRelease(lock, lock.holders)
    }</td>
    <td role="cell" class="right held">${holder === undefined ? "–" : shortDuration(holder.heldMs)}</td>
    ${queueCells([lock])}
    <td role="cell" class="right action">${holder && forceRelease(lock, holder)}</td>
  </tr>`
}

/** Renders the row of a lock group. Totals are shown only if all locks in the group were loaded. */
const groupRow = (
  { isComplete, locks, prefix }: LockGroup
) => html`<tr role="row" class="group" key=${`group ${prefix}`}>
    <td role="cell" class="name"><a href=${routeHref("/locks", { prefix })}><code>${prefix}*</code></a></td>
    <td role="cell" class="holder quiet">${
      isComplete ? count(locks.length) : `${count(Math.min(locks.length, groupCountMax))} or more`
    } locks</td>
    <td role="cell" class="right held"></td>
    ${queueCells(isComplete ? locks : [])}
    <td role="cell" class="right action"></td>
  </tr>`

/** Renders a link to a lock's page. `name` is null if the user lacks permission to read the lock. */
export const lockLink = (name: string | null): ComponentChildren =>
  name === null ? "a lock that you cannot view" : html`<a href=${lockHref(name)}><code>${name}</code></a>`

export const permitsTaken = (holders: ReadonlyArray<Holder>): number =>
  holders.reduce((sum, { take = 1 }) => sum + take, 0)

/** Describes whether a holder is alive: when it last renewed, or that its client has left and the lock will expire. */
const liveness = ({ expiresInMs, kept, renewedMs }: Holder) => {
  if (kept) return `client has left, expires in ${shortDuration(expiresInMs)}`
  return renewedMs === undefined ? "" : `renewed ${shortDuration(renewedMs)} ago`
}

const holderCell = ({ holders, lockDelayLeftMs, mode, permits, waitingOn }: LockView) => {
  const [first] = holders
  if (first === undefined) {
    return html`<span class="quiet">no holder${
      lockDelayLeftMs > 0 && `, free in ${shortDuration(lockDelayLeftMs)}`
    }</span>`
  }
  const details = [
    mode === "shared" ? "shared" : "",
    permits > 1 ? `${count(permitsTaken(holders))} of ${count(permits)} permits` : "",
    liveness(first)
  ].filter(Boolean).join(", ")
  return html`${h(ClientNetwork, first)}${holders.length > 1 && ` and ${count(holders.length - 1)} more`}
    <small class=${waitingOn === undefined ? "usual" : ""}>${
      // With a single step, the blocker is usually visible in the next row.
      waitingOn === undefined ? details : waitChain(waitingOn, waitingOn.length > 1)
    }</small>`
}

/** Renders the name of a holder or waiter. The link finds its sessions by label, because session IDs are secret. */
export const ClientNetwork = ({ label, owner }: Pick<Holder, "label" | "owner">) => {
  const canSeeSessions = usePermissions().has("see")
  if (label === "") return html`${clientName({ label, owner })}`
  const suffix = visibleOwner(owner) && html` <span class="quiet">/ ${owner}</span>`
  const title = `${label} / ${owner}`
  return canSeeSessions
    ? html`<a href=${routeHref("/sessions", { label })} title=${title}>${label}</a>${suffix}`
    : html`<span title=${title}>${label}</span>${suffix}`
}

/** The chain of locks that a holder is itself waiting for, optionally with the client at its end. */
export const waitChain = (steps: NonNullable<LockView["waitingOn"]>, namesBlocker: boolean): ComponentChildren => {
  const label = steps.at(-1)?.label
  return html`is waiting for ${
    steps.map(({ name, position }, index) =>
      html`${index > 0 && ", whose holder is waiting for "}${lockLink(name)}${
        position !== undefined && ` (position ${count(position)})`
      }`
    )
  }${namesBlocker && label !== undefined && html`, held by <strong>${clientName({ label })}</strong>`}`
}
