/**
 * The health of the cluster as the headline of the first page, with a remedy for each fault, and as a status line on
 * other pages. Screen readers announce changes.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h } from "preact"
import { useEffect, useRef, useState } from "preact/hooks"
import { isDev, StartButton } from "./DevControls.ts"
import { shortDuration } from "./Format.ts"
import { ifCurrent, overviewFreshnessOf, type Polled } from "./Freshness.ts"
import { type Fault, type Health, healthOf, leaderOf, type Member, type Members } from "./Health.ts"
import { RemoveButton } from "./NodeList.ts"
import { useNow } from "./Polling.ts"
import { inlineCode } from "./SharedComponents.ts"
import { FallbackLinks } from "./Staleness.ts"
import { useUnreadyReason } from "./UnreadyReason.ts"

interface Props {
  readonly overview: Polled<Members>
}

/** Builds the health headline. If the data is stale, the headline states only that, and the age of the data. */
const headlineOf = (
  overview: Polled<Members>,
  now: number
): Omit<Health, "tone"> & { readonly tone: Health["tone"] | "" } => {
  const { data, error, isUnreachable } = overview
  const freshness = overviewFreshnessOf(overview, now)
  if (freshness.kind === "current") return healthOf(freshness.data)
  const age = freshness.kind === "stale" ? `The data shown is ${shortDuration(freshness.ageMs)} old.` : ""
  if (error !== undefined) {
    const self = data?.find((node) => node.self)?.nodeId
    const subject = self === undefined ? "The node that serves this page" : `${self}, which serves this page,`
    return isUnreachable
      ? { tone: "bad", title: `${subject} is not responding`, detail: age, faults: [] }
      : { tone: "bad", title: `${subject} returned an error`, detail: `${error} ${age}`, faults: [] }
  }
  if (freshness.kind === "unknown") return { tone: "", title: "Loading…", detail: "", faults: [] }
  const detail = `${age} The node has not responded since.`
  return { tone: "warn", title: "The health of the cluster is unknown", detail, faults: [] }
}

/**
 * Scrolls the page when the banner grows, so that the button that the user has just pressed stays in place. The
 * browser's own scroll anchoring does not work at the top of a page.
 */
const useScrollAnchor = () => {
  const ref = useRef<HTMLElement>(null)
  useEffect(() => {
    const banner = ref.current
    if (banner === null) return undefined
    let height = banner.offsetHeight
    const observer = new ResizeObserver(() => {
      const growth = banner.offsetHeight - height
      height = banner.offsetHeight
      const focusPosition = banner.compareDocumentPosition(document.activeElement ?? banner)
      if (growth > 0 && focusPosition === Node.DOCUMENT_POSITION_FOLLOWING && scrollY === 0) scrollBy(0, growth)
    })
    observer.observe(banner)
    return () => observer.disconnect()
  }, [])
  return ref
}

export const HealthBanner = ({ overview }: Props) => {
  const now = useNow()
  const { detail, faults, title, tone } = headlineOf(overview, now)
  const nodes = ifCurrent(overviewFreshnessOf(overview, now))
  const reason = useUnreadyReason(nodes === undefined ? overview.status === 503 : leaderOf(nodes) === undefined)
  const [isOpen, setOpen] = useState(false)
  const hasFaults = faults.length > 0
  return html`<section ref=${useScrollAnchor()} class=${`band ${tone}`} aria-label="Cluster health">
    <div role="status">
      <h1>${title}</h1>
      <p>${detail} ${overview.error !== undefined && h(FallbackLinks, { prompt: "Try" })}</p>
      ${reason && html`<p>${inlineCode(reason)}</p>`}
    </div>
    ${
      hasFaults &&
      html`<button type="button" aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>What to do</button>`
    }
    ${hasFaults && isOpen && remedyList(faults, overview.data ?? [])}
  </section>`
}

export const StatusLine = ({ overview }: Props) => {
  const { title, tone } = headlineOf(overview, useNow())
  return html`<a class="line" href="#/"><span role="status" class=${tone}>${title}</span></a>`
}

const remedyList = (faults: ReadonlyArray<Fault>, nodes: Members) => html`<ul class="help">
    ${
      faults.map(({ kind, nodeId, summary }) => {
        const node = nodes.find((member) => member.nodeId === nodeId)
        // The summary of an overload changes every second, and a new key would take the focus from its link.
        return node && html`<li key=${kind === "overload" ? nodeId : summary}>
        <p>${faults.length > 1 && html`<strong>${summary}.</strong> `}${remedies[kind]?.(node)}</p>
        ${
          kind === "down" &&
          html`<div class="row">${isDev && h(StartButton, { nodeId })}${h(RemoveButton, { node, nodes })}</div>`
        }</li>`
      })
    }</ul>`

/** A node of a later release may report a cause that has no remedy here. */
const remedies: Readonly<Record<Fault["kind"], ((node: Member) => ComponentChildren) | undefined>> = {
  down: () => [
    isDev ? "Restart the node." : html`Restart the node, for example with <code>systemctl start holdfast</code>.`,
    isDev ? "" : " If it is already running, check the network between it and this node.",
    " It catches up automatically. Remove and replace it only if its machine or disk is permanently lost."
  ],
  starting: () => "The node is connecting to its peers, which normally takes a few seconds.",
  partitioned: () =>
    "The node is running, but no peer can reach its Raft port. Check its network and firewall. " +
    "Its clients fail over to other nodes.",
  "writes-stalled": ({ view }) => `The node reports: ${view?.stalled}`,
  "wrong-leader": () => "The next election normally resolves this. If it persists, check the node's network.",
  "link-down": () => "Check the network: each node must be able to reach the other's Raft port.",
  disk: () => "Move the data directory to a local SSD, or stop other programs that write to the disk.",
  cpu: () => "Give the node a full core, and remove any CPU limit that throttles it.",
  link: () => "Check the node's network for delay and packet loss.",
  certificate: () => "Replace the certificate files. The node reloads them without a restart.",
  corruption: () => "Replace the node's disk. Do not restart the node while its repair is pending.",
  divergence: () =>
    "If a majority agrees, the node repairs itself. Check its memory, keep the file snapshots/diverged.state, and " +
    "report the bug. Without a majority, follow the runbook.",
  overload: () => [
    "Renewals and releases go first, and new acquires wait. ",
    html`<a href="#/clients">Find the clients that send the load</a>, and reduce it or give the nodes more CPU.`
  ]
}
