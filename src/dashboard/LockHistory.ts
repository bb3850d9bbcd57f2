/**
 * The grants of one lock, and how each ended.
 *
 * The replicated history has no record of a force-release with which the holder complied. Such requests come from the
 * events that the serving node retains.
 */
import { html } from "htm/preact"
import { h } from "preact"
import { useState } from "preact/hooks"
import type { WatchEvent } from "../api/Events.ts"
import type { History, Hold } from "../api/ExplainAndHistorySchemas.ts"
import { parseJson } from "./Api.ts"
import type { RawEvent } from "./EventThrottle.ts"
import { dateTime, describeCompletion, duration, endReason } from "./Format.ts"
import type { Polled } from "./Freshness.ts"
import { ClientNetwork } from "./LockTable.ts"
import { runKeyNote } from "./RunKeys.ts"
import { note } from "./SharedComponents.ts"
import { loaded } from "./Staleness.ts"
import { colored, type Column, Table } from "./Table.ts"

type Request = Extract<WatchEvent, { event: "notice" }>["data"]

/** The latest force-release request for each token. */
type Requests = ReadonlyMap<number, Request>

/** Collects the force-release requests for a lock from the events that are passed to `record`. */
export const useRequests = (name: string): readonly [requests: Requests, record: (event: RawEvent) => void] => {
  const [requests, setRequests] = useState<Requests>(new Map())
  return [requests, ({ data, kind }) => {
    const request = kind === "notice" ? parseJson<Request>(data) : null
    if (request?.name === name) setRequests((known) => new Map(known).set(request.token, request))
  }]
}

interface Props {
  readonly requests: Requests
  readonly source: Polled<History>
  readonly isQuiet: boolean
}

export const LockHistory = ({ isQuiet, requests, source }: Props) => {
  const table = ({ history: items }: History, isCurrent: boolean) =>
    items.length === 0
      ? note("No grants on record. The cluster keeps only recent grants, so older history may have been discarded.")
      : h(Table<Hold>, { id: "history", columns: columnsOf(requests, isCurrent), items, keyOf: ({ token }) => token })
  return html`<section class="card"><h2>History</h2>${loaded(source, table, { isQuiet })}</section>`
}

const timestamp = (time: string | null) => html`<span title=${time}>${dateTime(time)}</span>`

/** Timestamps come from different leaders' clocks, so a small difference from `heldMs` means nothing. */
const clockSkewMsMax = 2000

/** `heldMs` is measured on the cluster's clock, which stops without a leader. The timestamps include that time. */
const heldFor = ({ endedAt, grantedAt, heldMs }: Hold) => {
  const elapsedMs = endedAt === null || grantedAt === null ? 0 : Date.parse(endedAt) - Date.parse(grantedAt)
  return elapsedMs > heldMs + clockSkewMsMax
    ? [duration(elapsedMs), html`<small>${duration(heldMs)} with a leader</small>`]
    : duration(heldMs)
}

const outcomeOf = ({ ended }: Hold, isCurrent: boolean) =>
  ended === null
    ? isCurrent ? "still held" : "unknown"
    : colored(endReason(ended), ended === "released" || ended === "session-ended" ? "quiet" : "bad")

const completionOf = ({ completed }: Hold) =>
  completed !== undefined && html`<small class=${completed ? "" : "warn"}>${describeCompletion(completed)}</small>`

const describeRequest = (request: Request | undefined) =>
  request &&
  html`<small>force-release requested${request.by && ` by ${request.by}`}${
    request.reason && `: ${request.reason}`
  }</small>`

const columnsOf = (requests: Requests, isCurrent: boolean): ReadonlyArray<Column<Hold>> => [
  { name: "Token", isNumeric: true, cell: ({ token }) => token },
  { name: "Held by", cell: (hold) => [h(ClientNetwork, hold), runKeyNote(hold)] },
  { name: "From", cell: ({ grantedAt }) => timestamp(grantedAt) },
  { name: "To", cell: ({ ended, endedAt }) => ended === null ? "–" : timestamp(endedAt) },
  { name: "Held for", isNumeric: true, cell: (hold) => hold.ended === null && !isCurrent ? "–" : heldFor(hold) },
  {
    name: "Outcome",
    cell: (hold) => [outcomeOf(hold, isCurrent), completionOf(hold), describeRequest(requests.get(hold.token))]
  }
]
