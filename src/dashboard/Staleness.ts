/**
 * Marks data as stale and links to the dashboards of other nodes. Every node serves reads from its own state, and a
 * partitioned node does not learn that a lock has changed hands.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h } from "preact"
import { useContext } from "preact/hooks"
import { MembersContext } from "./ClusterState.ts"
import { duration, timeOfDay } from "./Format.ts"
import { fallbackNodes, type Member } from "./Health.ts"
import { type Polled, useNow } from "./Polling.ts"
import { errorAlert } from "./SharedComponents.ts"

/** Whether the page is served through a proxy. If so, the URLs of other nodes are unknown or may be unreachable. */
const isBehindProxy = location.pathname !== "/"

/** The name of a node, linked to its dashboard where possible. */
export const nodeLink = ({ http, nodeId }: Member, hash = ""): ComponentChildren =>
  http === null || isBehindProxy ? nodeId : html`<a href=${`${location.protocol}//${http}/${hash}`}>${nodeId}</a>`

/** Links to the same page on other nodes. The addresses come from the last overview that this node returned. */
export const FallbackLinks = ({ prompt }: { readonly prompt: string }) => {
  const links = fallbackNodes(useContext(MembersContext)).map((node, index) =>
    html`${index === 0 ? "" : " or "}${nodeLink(node, location.hash)}`
  )
  return links.length === 0 ? null : html`${prompt} ${links}.`
}

/** How long a node may be out of date before its data is marked stale. A normal election takes less time. */
const stateAgeMsMax = 3000

/** The age at which a response is marked stale. It allows for busy nodes and for queries that run every 10 seconds. */
const responseAgeMsMax = 20_000

const stalenessOf = ({ ageMs, data, error, isUnreachable, receivedAt }: Polled<unknown>, now: number) => {
  if (data === undefined) return undefined
  const millis = now - receivedAt
  if (ageMs > 0 && ageMs + millis > stateAgeMsMax) return { millis: ageMs + millis, cause: "has been out of date" }
  if (isUnreachable || millis > responseAgeMsMax) return { millis, cause: "has not responded" }
  return error === undefined ? undefined : { millis, cause: "has sent no data" }
}

/** Whether the data may no longer be true: the last request failed, or the response or the node's state is old. */
export const isStale = (source: Polled<unknown>, now: number): boolean => stalenessOf(source, now) !== undefined

/** Renders the error of the last request, unless the warning of `Staleness` already says the same. */
export const pollError = ({ data, error, isUnreachable }: Polled<unknown>): ComponentChildren =>
  errorAlert(isUnreachable && data !== undefined ? undefined : error)

interface Props {
  readonly source: Polled<unknown>
  /** If true, the stale-data warning is omitted because the page already shows it elsewhere. */
  readonly isQuiet?: boolean
  readonly children?: ComponentChildren
}

/** Grays out its children if their `source` is stale. */
export const Staleness = ({ children, isQuiet = false, source }: Props) => {
  const nodes = useContext(MembersContext)
  const now = useNow()
  const stale = stalenessOf(source, now)
  const self = nodes.find((node) => node.self)?.nodeId ?? "This node"
  const warning = stale && !isQuiet &&
    `${self} ${stale.cause} for ${duration(stale.millis)}. This data is from ${timeOfDay(now - stale.millis)}.`
  // The children keep their place in the tree, and so their state and the keyboard focus.
  return html`<div class=${stale && "stale"}>
    ${warning && html`<p class="bad" role="alert">${warning} ${h(FallbackLinks, { prompt: "Try" })}</p>`}
    <div class=${stale && "old"}>${children}</div></div>`
}
