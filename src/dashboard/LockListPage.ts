/**
 * The page that lists held and contended locks. Searching and sorting happen on the node, so they cover all locks.
 * Without a search, the list is grouped by name prefix.
 */
import { html } from "htm/preact"
import { h } from "preact"
import { queries, type Query } from "./Api.ts"
import { useForceRelease } from "./ForceRelease.ts"
import { count } from "./Format.ts"
import type { Polled } from "./Freshness.ts"
import { groupedLocks, type LockListing } from "./LocksByPrefix.ts"
import { type LockOrder, LockTable, parseOrder } from "./LockTable.ts"
import { usePermissions } from "./Permissions.ts"
import { useLatestResult, usePolling } from "./Polling.ts"
import { lockHref, replaceRoute, type Route, routeHref, useScrollRestoration } from "./Router.ts"
import { button, note, onValue, preventDefault } from "./SharedComponents.ts"
import { loaded } from "./Staleness.ts"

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
  const listing = useLatestResult(polled)
  useScrollRestoration(polled.data !== undefined)
  if (prefixes.length === 0) {
    return html`<section class="card"><h1>Locks</h1>
      <p>You cannot view any locks. That needs a permission such as <code>look:*</code>.</p></section>`
  }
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
    ${h(Results, { listing, filter, onMore: limit < limitMax ? showMore : null })}
  </section>`
}

const Results = (
  { filter, listing, onMore }: { filter: Filter; listing: Polled<LockListing>; onMore: (() => void) | null }
) => {
  const [forceRelease, feedback] = useForceRelease()
  const permissions = usePermissions()
  const name = filter.contains.startsWith(filter.prefix) ? filter.contains : filter.prefix + filter.contains
  const sort = { order: filter.order, onChange: (order: LockOrder) => replaceRoute("/locks", { ...filter, order }) }
  const results = ({ hasMore, rows }: LockListing, isCurrent: boolean) => {
    const isUnlisted = filter.contains !== "" && !rows.some((row) => "name" in row && row.name === name)
    const more = onMore === null
      ? note(`Showing the first ${count(rows.length)} rows. Search to find other locks.`)
      : html`<p>${button("Show more", onMore)}</p>`
    return [
      h(LockTable, { id: "locks", rows, sort, forceRelease }),
      rows.length === 0 && note(emptyMessage(filter, isCurrent)),
      hasMore && more,
      isUnlisted && permissions.allows("look", name) && historyLink(name)
    ]
  }
  return html`${feedback}${loaded(listing, results)}`
}

const historyLink = (name: string) =>
  note(html`Free locks are not listed. <a href=${lockHref(name)}>Show the history of <code>${name}</code></a>`)

const emptyMessage = ({ contains, holder, order, prefix }: Filter, isCurrent: boolean) => {
  if (contains !== "" || holder !== "" || prefix !== "") return "No matching locks."
  const what = order === "waiting" || order === "waited" ? "waited for" : "held or requested"
  return `No locks ${isCurrent ? "are" : "were"} ${what}.`
}
