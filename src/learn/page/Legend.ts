/** The legend of the diagram, and the event log. */
import { html } from "htm/preact"
import type { World } from "../World.ts"

const mark = (variant: string, sign = "") =>
  html`<svg viewBox="-12 -12 24 24" aria-hidden="true"><g class=${`message t1 ${variant}`}>${
    variant === "entry"
      ? html`<rect class="mark" x="-10" y="-8" width="20" height="16" rx="4" />`
      : html`<circle class="mark" r=${sign === "" ? 6 : 11} />`
  }<text y="5">${sign}</text></g></svg>`

const cell = (variant: string) => html`<span class=${`cell t1 ${variant}`} aria-hidden="true"></span>`

const ring = html`<svg viewBox="-12 -12 24 24" aria-hidden="true"><g class="node"><circle class="track" r="9" />
  <circle class="timer" r="9" transform="rotate(-90)" stroke-dasharray="36 99" /></g></svg>`

const votes = html`<svg viewBox="-12 -12 24 24" aria-hidden="true"><circle class="vote given" cx="-6" r="4" />
  <circle class="vote" cx="6" r="4" /></svg>`

const legendItems = [
  [ring, "time until the election timeout"],
  [votes, "votes that a candidate has received, and still lacks"],
  [mark("beat"), "heartbeat"],
  [mark("entry"), "new entry, colored by term"],
  [mark("yes"), "acknowledgment"],
  [mark("ask", "?"), "vote request"],
  [mark("yes", "✓"), "vote granted"],
  [mark("no", "×"), "rejection"],
  [mark("client"), "client request or response"],
  [mark("snapshot", "S"), "snapshot"],
  [cell(""), "committed; the thick line marks the node’s commit index"],
  [cell("open"), "not known to be committed"],
  [cell("compacted"), "compacted into a snapshot"]
] as const

export const Legend =
  () => html`<section class="legend"><h2>Legend</h2><ul>${
    legendItems.map(([sign, text]) => html`<li>${sign}<span>${text}</span></li>`)
  }</ul>
    <p>Click a message to drop it. A <b>clock tick</b> entry lets sessions expire while there are no requests.</p>
  </section>`

export const EventLog = ({ world }: { readonly world: World }) =>
  html`<section class="events"><h2>Events</h2><ol>${
    world.events.slice(-10).toReversed().map(({ at, kind, text }) =>
      html`<li class=${kind} key=${`${at}${text}`}><span>${Math.round(at)}</span> ${text}</li>`
    )
  }</ol></section>`
