/**
 * The logs as a table with one row per node and one column per index, showing which entries each node has and which
 * are committed.
 */
import { html } from "htm/preact"
import { logIndex } from "../../raft/Entry.ts"
import * as RaftLog from "../../raft/RaftLog.ts"
import type { Node, World } from "../World.ts"
import { entryLabel, roleOf, termClass } from "./Labels.ts"

interface Props {
  readonly world: World
  readonly columns: number
}

export const Logs = ({ columns, world: { nodes } }: Props) => {
  const last = Math.max(columns, ...nodes.map(({ state }) => state.log.lastIndex))
  const indexes = Array.from({ length: columns }, (_, at) => last - columns + 1 + at)
  return html`<table class="logs">
    <caption class="sr">The log of each node</caption>
    <thead><tr><th scope="col">Log</th>${
      indexes.map((index) => html`<th scope="col" key=${index}>${index}</th>`)
    }</tr></thead>
    <tbody>${
      nodes.map((node) => html`<tr key=${node.id} class=${node.isUp ? "" : "down"}>
        <th scope="row">${node.id}<span class="sr">, ${roleOf(node)}</span></th>
        ${indexes.map((index) => html`<${Cell} key=${index} node=${node} index=${index} />`)}
      </tr>`)
    }</tbody>
  </table>`
}

const Cell = ({ index, node: { state } }: { readonly index: number; readonly node: Node }) => {
  const { commitIndex, log, snapshot } = state
  const entry = RaftLog.entryAt(log, logIndex(index))
  if (index <= log.start.index) {
    const text = `entry ${index} is in the snapshot up to ${snapshot?.index}`
    return html`<td><span class="cell compacted" title=${text}><span class="sr">${text}</span></span></td>`
  }
  if (entry === undefined) return html`<td></td>`
  const [subject, verb, description] = entryLabel(entry, state)
  const isCommitted = index <= commitIndex
  const text = `entry ${index}, term ${entry.term}: ${description}${
    isCommitted ? "" : "; not known to be committed here"
  }`
  return html`<td class=${index === commitIndex ? "line" : ""}><span class=${`cell ${termClass(entry.term)} ${
    isCommitted ? "" : "open"
  }`} title=${text}>${subject}<br />${verb}</span></td>`
}
