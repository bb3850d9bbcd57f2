/**
 * The page that lists held and contended locks. Searching and sorting happen on the node, so they cover all locks.
 * Without a search, the list is grouped by name prefix.
 */
import { html } from "htm/preact"
import { h } from "preact"
import { useRef } from "preact/hooks"
import { queries, type Query } from "./Api.ts"
import { useForceRelease } from "./ForceRelease.ts"
import { count } from "./Format.ts"
import { groupedLocks, type LockListing } from "./LocksByPrefix.ts"
import { type LockOrder, LockTable, parseOrder } from "./LockTable.ts"
import { usePermissions } from "./Permissions.ts"
import { type Polled, usePolling } from "./Polling.ts"
import { lockHref, replaceRoute, type Route, routeHref, useScrollRestoration } from "./Router.ts"
import { button, note, onValue, preventDefault } from "./SharedComponents.ts"
import { pollError, Staleness } from "./Staleness.ts"

const initialLimit = 100

/** The maximum number of rows to show. Users must search to find further locks. */
const limitMax = 1000

interface Filter {
  readonly prefix: string
  readonly contains: string
  readonly holder: string
  readonly order: LockOrder
}

const listingOf = ({ prefix, ...search }: Filter, limit: number): Query<LockListing> => {
  const isBrowsing = search.contains === "" && search.holder === "" && search.order === "name"
  if (isBrowsing) return groupedLocks(queries.locks, prefix, limit)
  const { key, load } = queries.locks({ ...search, ...(prefix === "" ? {} : { prefix }), limit })
  return {
    key,
    load: () =>
      load().then(({ ageMs, data: { locks } }) => ({ ageMs, data: { rows: locks, hasMore: locks.length >= limit } }))
  }
}

export const LockListPage = ({ params }: Pick<Route, "params">) => {
  const filter: Filter = {
    prefix: params.get("prefix") ?? "",
    contains: params.get("contains") ?? "",
    holder: params.get("holder") ?? "",
    order: parseOrder(params.get("order"))
  }
  const { prefixes } = usePermissions()
  const limit = params.has("more") ? limitMax : initialLimit
  const showMore = () => replaceRoute("/locks", { ...filter, more: "1" })
  const polled = usePolling(prefixes.length > 0 ? listingOf(filter, limit) : null, 1000)
  // While the user types, the previous result stays until the next one arrives.
  const shown = useRef(polled)
  if (polled.data !== undefined || polled.error !== undefined) shown.current = polled
  useScrollRestoration(polled.data !== undefined)
  const searchField = (
    label: string,
    field: "contains" | "holder",
    placeholder: string
  ) => html`<label>${label} <input type="search" value=${filter[field]} autocomplete="off" placeholder=${placeholder}
      onInput=${onValue((value) => replaceRoute("/locks", { ...filter, [field]: value }))} /></label>`
  return html`<section class="card">
    ${
      filter.prefix && html`<p class="back"><a href=${routeHref("/locks", { ...filter, prefix: "" })}>All locks</a></p>`
    }
    <h1>Locks${filter.prefix && html` in <code>${filter.prefix}*</code>`}</h1>
    <form role="search" onSubmit=${preventDefault}>
      ${searchField("Name", "contains", "any part of the name")}
      ${searchField("Held by", "holder", "any part of the label")}
    </form>
    ${
      !prefixes.includes("") &&
      html`<p class="quiet">You can view locks whose names start with ${
        prefixes.map((prefix, index) => html`${index > 0 && " or "}<code>${prefix}</code>`)
      }.</p>`
    }
    ${h(Results, { listing: shown.current, filter, onMore: limit < limitMax ? showMore : null })}
  </section>`
}

const Results = (
  { filter, listing, onMore }: { filter: Filter; listing: Polled<LockListing>; onMore: (() => void) | null }
) => {
  const [forceRelease, feedback] = useForceRelease()
  const permissions = usePermissions()
  if (listing.data === undefined) return html`${pollError(listing) ?? note("Loading…")}`
  const { hasMore, rows } = listing.data
  const name = filter.contains.startsWith(filter.prefix) ? filter.contains : filter.prefix + filter.contains
  const isUnlisted = filter.contains !== "" && !rows.some((row) => "name" in row && row.name === name)
  const sort = { order: filter.order, onChange: (order: LockOrder) => replaceRoute("/locks", { ...filter, order }) }
  const more = onMore === null
    ? note(`Showing the first ${count(rows.length)} rows. Search to find other locks.`)
    : html`<p>${button("Show more", onMore)}</p>`
  return html`${feedback}${pollError(listing)}${
    h(
      Staleness,
      { source: listing },
      h(LockTable, { id: "locks", rows, sort, forceRelease }),
      rows.length === 0 && note(emptyMessage(filter)),
      hasMore && more,
      isUnlisted && permissions.allows("look", name) && historyLink(name)
    )
  }`
}

const historyLink = (name: string) =>
  note(html`Free locks are not listed. <a href=${lockHref(name)}>Show the history of <code>${name}</code></a>`)

const emptyMessage = ({ contains, holder, order, prefix }: Filter) => {
  if (contains !== "" || holder !== "" || prefix !== "") return "No matching locks."
  return order === "waiting" || order === "waited" ? "No client is waiting." : "No locks are held or requested."
}
