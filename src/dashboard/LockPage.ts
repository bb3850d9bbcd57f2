/**
 * The page of one lock: its holders, queue, losses, history and events.
 */
import { html } from "htm/preact"
import { h } from "preact"
import { useState } from "preact/hooks"
import type { Explanation, History } from "../api/ExplainAndHistorySchemas.ts"
import type { Holder } from "../api/Holder.ts"
import { queries } from "./Api.ts"
import { isDev, LockControls } from "./DevControls.ts"
import { EventFeed, useEvents } from "./EventFeed.ts"
import { pendingForceRelease, useForceRelease } from "./ForceRelease.ts"
import { clientName, count, duration, expiry, plural, shortDuration } from "./Format.ts"
import { LockHistory, useRequests } from "./LockHistory.ts"
import { ClientNetwork, lockLink, permitsTaken, waitChain } from "./LockTable.ts"
import { LossesOfLock } from "./Losses.ts"
import { usePermissions } from "./Permissions.ts"
import { usePolling } from "./Polling.ts"
import { hasRunKeys, runKeyNote, RunKeys } from "./RunKeys.ts"
import { button, note } from "./SharedComponents.ts"
import { loaded } from "./Staleness.ts"
import { type Column, Table } from "./Table.ts"
import { hasTimeout, newcomerEstimate, type Waiter, waiterEstimate } from "./WaitEstimate.ts"

interface Props {
  readonly name: string
}

export const LockPage = ({ name }: Props) =>
  usePermissions().allows("look", name)
    ? h(LockDetails, { name })
    : html`<section class="card"><h1><code>${name}</code></h1>
      <p>You cannot view this lock. That needs a <code>look</code> permission that matches its name.</p></section>`

const LockDetails = ({ name }: Props) => {
  const [requests, record] = useRequests(name)
  const feed = useEvents(name, 50, record)
  const events = feed.events.filter(({ data }) => !("name" in data) || data.name === name)
  // Each event of this lock triggers an immediate refresh.
  const source = usePolling(queries.explanation(name), 1000, events[0]?.id)
  const history = usePolling(queries.lockHistory(name), 3000, events[0]?.id)
  const canAcquire = usePermissions().allows("acquire", name)
  return html`
    <section class="card">
      <p class="back"><a href="#/locks">All locks</a></p>
      <h1><code>${name}</code></h1>
      ${loaded(source, (lock, isCurrent) => [summary(lock, isCurrent), blockers(lock), h(Holders, lock)])}
      ${isDev && canAcquire && h(LockControls, { name })}
    </section>
    ${Boolean(source.data?.queue.length) && loaded(source, (lock) => h(Queue, lock), { isQuiet: true })}
    ${hasRunKeys(history.data) && loaded(history, runKeys, { isQuiet: true })}
    ${h(LossesOfLock, { name, hasHistory: Boolean(history.data?.history.length) })}
    ${h(LockHistory, { requests, source: history, isQuiet: source.error === history.error })}
    ${h(EventFeed, { ...feed, events })}`
}

const runKeys = (history: History, isCurrent: boolean) => h(RunKeys, { history, isCurrent })

const summary = (lock: Explanation, isCurrent: boolean) => {
  const { estimate, holders: [holder, ...others], lockDelayLeftMs, mode, permits, queue: [waiter], queueLength } = lock
  const fact = (term: string, value: unknown, tone = "") =>
    html`<div key=${term}><dt>${term}</dt><dd class=${tone}>${value}</dd></div>`
  const heldBy = holder === undefined
    ? `no one (${lockDelayLeftMs > 0 ? "lock-delay" : "free"})`
    : `${clientName(holder)}${others.length === 0 ? "" : ` and ${count(others.length)} more`}`
  const typicalHold = estimate.typicalHoldMs === null
    ? "–"
    : html`${duration(estimate.typicalHoldMs)} <small>over ${plural(estimate.holdsSeen, "hold")}</small>`
  return html`<dl class="facts">
    ${fact(isCurrent ? "Held by" : "Was held by", heldBy)}
    ${mode === "shared" && fact("Mode", "shared")}
    ${permits > 1 && fact("Permits", `${permitsTaken(lock.holders)} of ${permits}`)}
    ${fact("Waiting", count(queueLength), waiter && "warn")}
    ${fact("Longest wait", waiter ? shortDuration(waiter.waitedMs) : "–", waiter && "warn")}
    ${fact("Median hold", typicalHold)}
    ${fact("Wait for a new request", isCurrent ? newcomerEstimate(lock) : "–")}
  </dl>`
}

const blockers = ({ circle, waitingOn }: Explanation) => [
  circle &&
  html`<p class="bad" role="alert">Deadlock: ${
    circle.map(({ label, name, token }, index) =>
      html`${index > 0 && ", "}${lockLink(name)} is ${token === null ? "requested" : "held"} by ${
        clientName({ label: label ?? "another client" })
      }`
    )
  }.</p>`,
  waitingOn && html`<p class="warn chain">The holder ${waitChain(waitingOn, true)}.</p>`
]

/** Renders a lock's value. A URL becomes a link, since the value often points to the job that holds the lock. */
const lockValue = (value: string) =>
  /^https?:\/\/\S+$/.test(value)
    ? html`<br/><a href=${value} target="_blank" rel="noreferrer">${value}</a>`
    : html`<br/><code class="quiet">${value}</code>`

const Holders = (lock: Explanation) => {
  const { holders } = lock
  const [forceRelease, feedback] = useForceRelease()
  const columns: ReadonlyArray<Column<Holder>> = [
    {
      name: "Held by",
      cell: (holder) => [
        h(ClientNetwork, holder),
        holder.value && lockValue(holder.value),
        runKeyNote(holder),
        pendingForceRelease(lock, [holder])
      ]
    },
    { name: "Token", isNumeric: true, cell: ({ token }) => token },
    { name: "Held for", isNumeric: true, cell: ({ heldMs }) => duration(heldMs) },
    {
      name: "Renewed",
      isNumeric: true,
      cell: ({ renewedMs }) => renewedMs === undefined ? "–" : `${shortDuration(renewedMs)} ago`
    },
    { name: "Expires", isNumeric: true, cell: expiry },
    { name: "Action", isNumeric: true, cell: (holder) => forceRelease(lock, holder) }
  ]
  return html`${
    holders.length > 0 && h(Table<Holder>, { id: "holders", columns, items: holders, keyOf: ({ token }) => token })
  }${feedback}`
}

const initialQueueRows = 20

const Queue = (lock: Explanation) => {
  const { queue, queueLength } = lock
  const [isExpanded, setExpanded] = useState(false)
  const items = isExpanded ? queue : queue.slice(0, initialQueueRows)
  const columns: ReadonlyArray<Column<Waiter>> = [
    { name: "#", isNumeric: true, cell: ({ position }) => position },
    {
      name: "Client",
      cell: (waiter) => [h(ClientNetwork, waiter), waiter.mode === "shared" && ", shared", runKeyNote(waiter)]
    },
    { name: "Waited", isNumeric: true, cell: ({ waitedMs }) => duration(waitedMs) },
    { name: "Estimated wait", isNumeric: true, cell: (waiter) => waiterEstimate(lock, waiter) },
    {
      name: "Times out",
      isNumeric: true,
      cell: (waiter) => hasTimeout(waiter) ? `in ${duration(waiter.waitEndsInMs)}` : "–"
    }
  ]
  return html`<section class="card"><h2>Queue <small>${plural(queueLength, "client")} waiting</small></h2>
    ${h(Table<Waiter>, { id: "queue", columns, items })}
    ${
      items.length < queue.length
        ? html`<p>${button(`Show all ${count(queue.length)}`, () => setExpanded(true))}</p>`
        : queueLength > queue.length && note(`Showing the first ${count(queue.length)} of ${count(queueLength)}.`)
    }</section>`
}
