/**
 * The diagram: nodes with their timers and votes, links, clients, the storage, and in-flight messages.
 */
import { html } from "htm/preact"
import { useMemo } from "preact/hooks"
import { membersOf, quorumOf } from "../../raft/RaftState.ts"
import { storageName } from "../Clients.ts"
import { linkOf, lossPoint } from "../Network.ts"
import type { UserAction } from "../UserActions.ts"
import type { Arrival, Client, Node, ScheduledTask, World } from "../World.ts"
import { between, type Layout, type Point } from "./DiagramLayout.ts"
import { clientStatus, roleOf, styleOf, termClass } from "./Labels.ts"

interface Props {
  readonly world: World
  readonly layout: Layout
  readonly act: (...actions: ReadonlyArray<UserAction>) => void
}

export const Diagram = ({ act, layout, world }: Props) => {
  const { height, nodeRadius, positions, width } = layout
  const network = useMemo(() => links(world, layout), [world.cuts, world.slow, layout])
  const clients = useMemo(() => [contacts(world, layout), clientBoxes(world, layout)], [world.clients, layout])
  // dprint-ignore
  return html`<svg class="stage" viewBox=${`0 0 ${width} ${height}`} role="img" aria-label=${textAlternative(world)}>
    ${network}
    ${clients}
    ${positions.has(storageName) ? html`<${StorageBox} world=${world} position=${positions.get(storageName)} />` : null}
    ${world.nodes.map((node) =>
      html`<${NodeMark} key=${node.id} node=${node} now=${world.now} position=${positions.get(node.id)}
        radius=${nodeRadius} />`)}
    ${world.scheduled.filter(({ task }) => task._tag === "Arrival").map((scheduled) =>
      html`<${Message} key=${scheduled.order} scheduled=${scheduled} world=${world} layout=${layout} act=${act} />`)}
  </svg>`
}

/** The text alternative of the diagram. */
const textAlternative = ({ nodes }: World): string =>
  `${nodes.map((node) => `${node.id}: ${roleOf(node)}, term ${node.state.term}`).join("; ")}.`

const links = ({ cuts, nodes, slow }: World, { positions }: Layout) =>
  nodes.flatMap(({ id: a }, at) =>
    nodes.slice(at + 1).map(({ id: b }) => {
      const link = linkOf(a, b)
      const [from, to] = [positions.get(a)!, positions.get(b)!]
      const variant = cuts.includes(link) ? "cut" : slow.includes(link) ? "slow" : ""
      return html`<line key=${link} class=${`link ${variant}`} x1=${from.x} y1=${from.y} x2=${to.x} y2=${to.y} />`
    })
  )

/** Draws a line from each client that holds or awaits the lock to the node that receives its requests. */
const contacts = ({ clients }: World, { positions }: Layout) =>
  clients.map(({ contact, name, wantsLock }) => {
    const [from, to] = [positions.get(name), positions.get(contact ?? "")]
    return wantsLock && from !== undefined && to !== undefined
      ? html`<line key=${name} class="contact" x1=${from.x} y1=${from.y} x2=${to.x} y2=${to.y} />`
      : null
  })

// dprint-ignore
const clientBoxes = ({ clients }: World, { positions }: Layout) =>
  clients.filter(({ name }) => positions.has(name)).map((client) =>
    html`<${ClientBox} key=${client.name} client=${client} position=${positions.get(client.name)}
      hasToken=${positions.has(storageName)} />`)

interface NodeProps {
  readonly node: Node
  readonly now: number
  readonly position: Point
  readonly radius: number
}

const NodeMark = ({ node, now, position: { x, y }, radius }: NodeProps) => {
  const isWaiting = node.isUp && !node.isFrozen && node.state.role._tag !== "Leader"
  const { from, to } = node.electionTimer
  const left = isWaiting ? Math.max(0, Math.min(1, (to - now) / Math.max(1, to - from))) : 0
  const around = 2 * Math.PI * (radius + 6)
  const body = useMemo(() => html`<${NodeBody} node=${node} radius=${radius} />`, [node, radius])
  // dprint-ignore
  return html`<g class=${`node ${roleOf(node)} ${termClass(node.state.term)}`}
    transform=${`translate(${x} ${y})`}>
    <circle class="track" r=${radius + 6} />
    ${isWaiting
      ? html`<circle class="timer" r=${radius + 6} transform="rotate(-90)"
        stroke-dasharray=${`${left * around} ${around}`} />`
      : null}
    ${body}
  </g>`
}

const NodeBody = ({ node, radius }: Pick<NodeProps, "node" | "radius">) => {
  const role = roleOf(node)
  // dprint-ignore
  return html`<circle class=${`body ${node.isUp ? termClass(node.state.term) : ""}`} r=${radius} />
    ${role === "leader" ? html`<path class="crown" d="M-10 -20 l-2 -11 7 5 5 -7 5 7 7 -5 -2 11z" />` : null}
    <text class="name" y="-2">${node.id}</text>
    <text class="small" y="17">${node.isUp ? `term ${node.state.term}` : role}</text>
    ${node.isUp ? html`<text class="role" y=${radius + 26}>${role}</text>` : null}
    <${Votes} node=${node} radius=${radius} />`
}

/** Draws a candidate's votes: one dot per voter, and one filled dot for each vote received. */
const Votes = ({ node: { isUp, state }, radius }: Pick<NodeProps, "node" | "radius">) => {
  const { role } = state
  if (!isUp || (role._tag !== "Candidate" && role._tag !== "PreCandidate")) return null
  const voters = membersOf(state).filter(({ voter }) => voter)
  // dprint-ignore
  return html`<g transform=${`translate(${-(voters.length - 1) * 7} ${-radius - 19})`}>
    ${voters.map((_, at) =>
      html`<circle class=${`vote ${at < role.votes.size ? "given" : ""}`} cx=${at * 14} r="5" />`)}
    <title>${`${role.votes.size} of ${quorumOf(state)} required votes`}</title>
  </g>`
}

interface ClientBoxProps {
  readonly client: Client
  readonly position: Point
  /** Whether to show the client's fencing token, which matters only in scenes that include the storage. */
  readonly hasToken: boolean
}

const ClientBox = ({ client, hasToken, position: { x, y } }: ClientBoxProps) => {
  const { isFrozen, name, token, wantsLock } = client
  const variant = token > 0 ? "holds" : wantsLock ? "waits" : ""
  const text = clientStatus(client)
  // dprint-ignore
  return html`<g class=${`actor ${variant} ${isFrozen ? "frozen" : ""}`}
    transform=${`translate(${x} ${y})`}>
    <rect x="-54" y="-29" width="108" height="58" rx="12" />
    <text class="name" y=${text === "" ? 5 : -3}>${name}</text>
    <text class="small" y="16">${text}</text>
    ${hasToken && token > 0
      ? html`<g class="token" transform="translate(0 -34)"><rect x="-34" y="-11" width="68" height="22" rx="11" />
        <text y="5">token ${token}</text></g>`
      : null}
    ${isFrozen ? html`<text class="small" y="47">paused</text>` : null}
  </g>`
}

const StorageBox = (
  { position: { x, y }, world: { now, storage } }: { readonly position: Point; readonly world: World }
) => {
  const last = storage.writes.at(-1)
  const isFresh = last !== undefined && now - last.at < 60
  const variant = isFresh ? (last.isRejected ? "rejected" : "written") : ""
  return html`<g class=${`storage ${variant}`} transform=${`translate(${x} ${y})`}>
    <path d="M-50 -26 v52 a50 10 0 0 0 100 0 v-52 a50 10 0 0 1 -100 0 a50 10 0 0 1 100 0" />
    <text class="name" y="7">storage</text>
    <text class="small" y="25">${storage.highest === 0 ? "" : `saw token ${storage.highest}`}</text>
  </g>`
}

interface MessageProps {
  readonly scheduled: ScheduledTask
  readonly world: World
  readonly layout: Layout
  readonly act: Props["act"]
}

const Message = ({ act, scheduled, layout: { nodeRadius, positions }, world }: MessageProps) => {
  const arrival = scheduled.task as Arrival
  const { message } = arrival
  const [from, to] = [positions.get(arrival.from), positions.get(arrival.to)]
  const progress = Math.min(1, (world.now - arrival.sentAt) / (scheduled.at - arrival.sentAt))
  // Messages that were sent together depart one after another.
  if (from === undefined || to === undefined || progress < 0) return null
  const end = lossPoint(world, arrival)
  if (end !== null && progress > end + 0.1) return null
  const isLost = end !== null && progress > end - 0.12
  const { kind, sign, text } = styleOf(arrival)
  const at = between(from, to, progress, nodeRadius + 13)
  const entry = message._tag === "AppendEntries" ? message.entries[0] : undefined
  const term = entry?.term ?? ("term" in message && message._tag !== "NewLeader" ? message.term : null)
  // dprint-ignore
  return html`<g class=${`message ${kind} ${term === null ? "" : termClass(term)} ${isLost ? "lost" : ""}`}
    transform=${`translate(${at.x} ${at.y})`} onClick=${() => act(["lose", String(scheduled.order)])}>
    <circle class="near" r="17" />
    ${kind === "entry"
      ? html`<rect class="mark" x="-10" y="-8" width="20" height="16" rx="4" />`
      : html`<circle class="mark" r=${sign === "" ? 6 : 11} />`}
    <text y="5">${sign}</text>
    <title>${`${arrival.from} to ${arrival.to}: ${text}. Click to drop it.`}</title>
  </g>`
}
