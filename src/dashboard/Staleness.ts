/**
 * Renders polled data according to its freshness, and links to the dashboards of other nodes. Every node serves reads
 * from its own state, and a partitioned node does not learn that a lock has changed hands.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h } from "preact"
import { useContext } from "preact/hooks"
import { MembersContext } from "./ClusterState.ts"
import { duration, timeOfDay } from "./Format.ts"
import { freshnessOf, type Polled } from "./Freshness.ts"
import { fallbackNodes, type Member } from "./Health.ts"
import { useNow } from "./Polling.ts"
import { errorAlert, note } from "./SharedComponents.ts"

/** Whether the page is served through a proxy. If so, the URLs of other nodes are unknown or may be unreachable. */
const isBehindProxy = location.pathname !== "/"

/** The name of a node, linked to its dashboard where possible. */
export const nodeLink = ({ http, nodeId }: Member, hash = ""): ComponentChildren =>
  http === null || isBehindProxy ? nodeId : html`<a href=${`${location.protocol}//${http}/${hash}`}>${nodeId}</a>`

/** Links to the same page on other nodes. The addresses come from the last overview that this node returned. */
export const FallbackLinks = ({ prompt }: { readonly prompt: string }) => {
  const links = fallbackNodes(useContext(MembersContext).nodes).map((node, index) =>
    html`${index === 0 ? "" : " or "}${nodeLink(node, location.hash)}`
  )
  return links.length === 0 ? null : html`${prompt} ${links}.`
}

const causes = { behind: "has been out of date", unresponsive: "has not responded", failed: "has sent no data" }

interface Props<A> {
  readonly source: Polled<A>
  /** If true, errors and the age of stale data are omitted, because the page shows them further up. */
  readonly isQuiet?: boolean
  readonly render: (data: A, isCurrent: boolean) => ComponentChildren
}

const Loaded = <A>({ isQuiet = false, render, source }: Props<A>) => {
  const { nodes } = useContext(MembersContext)
  const now = useNow()
  const freshness = freshnessOf(source, now)
  if (freshness.kind === "unknown") {
    if (source.error === undefined) return note("Loading…")
    return isQuiet ? note("Unknown, for the reason above.") : errorAlert(source.error)
  }
  const stale = freshness.kind === "stale" ? freshness : undefined
  const self = nodes.find((node) => node.self)?.nodeId ?? "This node"
  const warning = stale && !isQuiet && [
    stale.cause === "failed" && errorAlert(source.error),
    html`<p class="bad" role="alert">${`${self} ${causes[stale.cause]} for ${
      duration(stale.ageMs)
    }. This data is from ${timeOfDay(now - stale.ageMs)}.`} ${h(FallbackLinks, { prompt: "Try" })}</p>`
  ]
  // The content keeps its place in the tree, and so its state and the keyboard focus.
  return html`<div class=${stale && "stale"}>
    ${warning}<div class=${stale && "old"}>${render(freshness.data, stale === undefined)}</div></div>`
}

/** Renders current data as it is, and stale data in gray with its age. For unknown data, it renders the reason. */
export const loaded = <A>(
  source: Polled<A>,
  render: Props<A>["render"],
  options: Pick<Props<A>, "isQuiet"> = {}
): ComponentChildren => h(Loaded<A>, { source, render, ...options })
