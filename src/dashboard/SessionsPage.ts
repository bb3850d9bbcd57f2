/**
 * The page that lists sessions with their leases and lock counts. Session IDs are credentials and are never shown.
 */
import { html } from "htm/preact"
import { h } from "preact"
import type { SessionPage } from "../api/SessionEndpoints.ts"
import { queries } from "./Api.ts"
import { count, duration, expiry, plural, searchable } from "./Format.ts"
import { usePolling } from "./Polling.ts"
import { replaceRoute, type Route, routeHref, useScrollRestoration } from "./Router.ts"
import { note, onValue, preventDefault, srOnly } from "./SharedComponents.ts"
import { loaded } from "./Staleness.ts"
import { colored, type Column, Table } from "./Table.ts"

type Session = SessionPage["sessions"][number]

const pageSize = 500

const columns: ReadonlyArray<Column<Session>> = [{
  name: "Label",
  sortKey: ({ label }) => label,
  cell: ({ label }) => label || colored("no label", "quiet")
}, {
  name: "TTL",
  isNumeric: true,
  sortKey: ({ ttlMs }) => ttlMs,
  cell: ({ expires, ttlMs }) => expires === "never" ? "none" : duration(ttlMs)
}, {
  name: "Expires",
  isNumeric: true,
  sortKey: ({ expiresInMs }) => expiresInMs,
  cell: expiry
}, {
  name: "Locks held",
  isNumeric: true,
  sortKey: ({ holds }) => holds,
  cell: ({ holds, label }) =>
    holds === 0 || label === ""
      ? count(holds)
      : html`<a href=${routeHref("/locks", { holder: label })}>${count(holds)}${srOnly(`held by ${label}`)}</a>`
}, {
  name: "Queued",
  isNumeric: true,
  sortKey: ({ waits }) => waits,
  cell: ({ waits }) =>
    waits === 0 ? "–" : html`<a class="warn" href="#/locks?order=waited">${plural(waits, "request")}</a>`
}]

export const SessionsPage = ({ params }: Pick<Route, "params">) => {
  const label = params.get("label") ?? ""
  const source = usePolling(queries.sessions(pageSize), 1000)
  useScrollRestoration(source.data !== undefined)
  const results = ({ cursor, sessions }: SessionPage, isCurrent: boolean) => {
    const items = sessions.filter((session) => searchable(session.label).includes(searchable(label)))
    return [
      items.length === 0
        ? note(label === "" ? `There ${isCurrent ? "are" : "were"} no sessions.` : "No matching sessions.")
        : h(Table<Session>, { id: "sessions", columns, items }),
      cursor !== null && note(`Only the oldest ${count(pageSize)} sessions were searched.`)
    ]
  }
  return html`<section class="card"><h1>Sessions</h1>
    <form role="search" onSubmit=${preventDefault}>
      <label>Label <input type="search" value=${label} autocomplete="off"
        onInput=${onValue((value) => replaceRoute("/sessions", { label: value }))} /></label>
    </form>
    ${loaded(source, results)}
  </section>`
}
