/**
 * The page that lists the clients of all nodes. The serving node filters, counts and pages them.
 */
import { html } from "htm/preact"
import { h } from "preact"
import type { Client, ClientGroup, ClientPage } from "../api/ClientEndpoints.ts"
import { queries } from "./Api.ts"
import { count, enumerate, shortDuration } from "./Format.ts"
import { useLatestResult, usePolling } from "./Polling.ts"
import { replaceRoute, type Route, routeHref, useScrollRestoration } from "./Router.ts"
import { note, onValue, preventDefault } from "./SharedComponents.ts"
import { loaded } from "./Staleness.ts"
import { colored, type Column, Table } from "./Table.ts"

type Query = Readonly<Record<"search" | "transport" | "nodeId" | "cursor", string>>

const transportNames = new Map([["http", "plain HTTP"], ["rpc", "RPC"], ["redis", "Redis"]])
const transportName = (transport: string) => transportNames.get(transport) ?? transport

const libraryOf = ({ library, version }: Client | ClientGroup) => `${library} ${version}`.trim()

/** Renders a link that changes the filter, and returns to the first page unless it sets the cursor. */
const link = (query: Query, change: Partial<Query>, text: string) =>
  html`<a href=${routeHref("/clients", { ...query, cursor: "", ...change })}>${text}</a>`

export const ClientsPage = ({ params }: Pick<Route, "params">) => {
  const query: Query = {
    search: params.get("search") ?? "",
    transport: params.get("transport") ?? "",
    nodeId: params.get("nodeId") ?? "",
    cursor: params.get("cursor") ?? ""
  }
  const { nodeId, search, transport } = query
  const polled = usePolling(queries.clients(query), 3000)
  const source = useLatestResult(polled)
  useScrollRestoration(polled.data !== undefined)
  const page = source.data
  return html`<section class="card">
    ${(search || transport || nodeId) && html`<p class="back"><a href="#/clients">All clients</a></p>`}
    <h1>Clients${nodeId && ` of ${nodeId}`}${transport && ` over ${transportName(transport)}`}</h1>
    <form role="search" onSubmit=${preventDefault}>
      <label>Search <input type="search" value=${search} autocomplete="off" placeholder="label, library or address"
        onInput=${onValue((value) => replaceRoute("/clients", { ...query, cursor: "", search: value }))} /></label>
    </form>
    ${loaded(source, (page) => summary(page, query))}
  </section>
  ${page?.backlog && loaded(source, (page) => backlog(page.backlog ?? [], query), { isQuiet: true })}
  ${page && page.total > 0 && loaded(source, (page) => list(page, query), { isQuiet: true })}`
}

const summary = ({ missingNodes, summary: items }: ClientPage, query: Query) => {
  const columns: ReadonlyArray<Column<ClientGroup>> = [
    {
      name: "Library",
      cell: (group) =>
        group.library === "" ? colored("unknown", "quiet") : link(query, { search: libraryOf(group) }, libraryOf(group))
    },
    { name: "Transport", cell: ({ transport }) => link(query, { transport }, transportName(transport)) },
    { name: "Clients", isNumeric: true, cell: (group) => count(group.count) }
  ]
  return [
    missingNodes.map(({ nodeId }) =>
      html`<p class="warn" role="status">${nodeId} did not respond, so its clients are missing.</p>`
    ),
    items.length === 0 ? note("No clients found.") : h(Table<ClientGroup>, { id: "client-summary", columns, items })
  ]
}

const identityColumns = (items: ReadonlyArray<Client>, query: Query): ReadonlyArray<Column<Client>> => {
  const accountColumn: Column<Client> = { name: "Account", cell: ({ account }) => account ?? "–" }
  return [
    { name: "Label", cell: ({ label }) => label || colored("no label", "quiet") },
    ...items.some(({ account }) => account !== undefined) ? [accountColumn] : [],
    { name: "Library", cell: (client) => libraryOf(client) || colored("unknown", "quiet") },
    { name: "Address", cell: ({ address }) => address },
    { name: "Node", cell: ({ nodeId }) => link(query, { nodeId }, nodeId) }
  ]
}

/** Each column is shown only if a client has its count. */
const optionalColumns = [
  ["heldBackAcquires", "Held back"],
  ["failedAcquires", "Failed"],
  ["requestsPerSecond", "Requests/s"]
] as const

const backlog = (items: ReadonlyArray<Client>, query: Query) => {
  const columns: ReadonlyArray<Column<Client>> = [
    ...identityColumns(items, query),
    { name: "Queued", isNumeric: true, cell: ({ queuedRequests = 0 }) => count(queuedRequests) },
    { name: "Rejected", isNumeric: true, cell: ({ rejectedRequests = 0 }) => count(rejectedRequests) },
    ...optionalColumns
      .filter(([field]) => items.some((client) => client[field] !== undefined))
      .map(([field, name]) => ({ name, isNumeric: true, cell: (client: Client) => count(client[field] ?? 0) }))
  ]
  return html`<section class="card"><h2>Largest backlogs</h2>
    ${h(Table<Client>, { id: "client-backlog", columns, items })}
  </section>`
}

const list = ({ clients: items, cursor, total }: ClientPage, query: Query) => {
  const columns: ReadonlyArray<Column<Client>> = [
    ...identityColumns(items, query),
    { name: "Spare", cell: ({ spareNodeIds }) => enumerate(spareNodeIds) || "–" },
    {
      name: "Transport",
      cell: ({ transport }) => colored(transportName(transport), transport === "http" ? "warn" : "")
    },
    { name: "Age", isNumeric: true, cell: ({ ageMs }) => shortDuration(ageMs) }
  ]
  return html`<section class="card"><h2>By label <small>${count(items.length)} of ${count(total)}</small></h2>
    ${
      (query.cursor || cursor) &&
      html`<p>${query.cursor && link(query, {}, "First page")}${query.cursor && cursor && " · "}${
        cursor && link(query, { cursor }, "Next page")
      }</p>`
    }
    ${h(Table<Client>, { id: "clients", columns, items })}
  </section>`
}
