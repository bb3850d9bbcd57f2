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
import { dateTime, duration, endReason } from "./Format.ts"
import { ClientNetwork } from "./LockTable.ts"
import type { Polled } from "./Polling.ts"
import { note } from "./SharedComponents.ts"
import { pollError, Staleness } from "./Staleness.ts"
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

export const LockHistory = (
  { requests, source }: { readonly requests: Requests; readonly source: Polled<History> }
) => {
  const items = source.data?.history
  const content = items === undefined
    ? pollError(source) ?? note("Loading…")
    : items.length === 0
    ? note("No grants on record. The cluster keeps only recent grants, so older history may have been discarded.")
    : h(Table<Hold>, { id: "history", columns: columnsOf(requests), items, keyOf: ({ token }) => token })
  return html`<section class="card"><h2>History</h2>${h(Staleness, { source, isQuiet: true }, content)}</section>`
}

const timestamp = (time: string | null) => html`<span title=${time}>${dateTime(time)}</span>`

const outcomeOf = ({ ended }: Hold) =>
  ended === null
    ? "still held"
    : colored(endReason(ended), ended === "released" || ended === "session-ended" ? "quiet" : "bad")

const describeRequest = (request: Request | undefined) =>
  request &&
  html`<small>force-release requested${request.by && ` by ${request.by}`}${
    request.reason && `: ${request.reason}`
  }</small>`

const columnsOf = (requests: Requests): ReadonlyArray<Column<Hold>> => [
  { name: "Token", isNumeric: true, cell: ({ token }) => token },
  { name: "Held by", cell: (hold) => h(ClientNetwork, hold) },
  { name: "From", cell: ({ grantedAt }) => timestamp(grantedAt) },
  { name: "To", cell: ({ ended, endedAt }) => ended === null ? "–" : timestamp(endedAt) },
  { name: "Held for", isNumeric: true, cell: ({ heldMs }) => duration(heldMs) },
  { name: "Outcome", cell: (hold) => [outcomeOf(hold), describeRequest(requests.get(hold.token))] }
]
