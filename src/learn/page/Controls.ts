/**
 * The controls of the diagram. Each node and client is a button that opens a panel of actions. Cluster-wide controls
 * are below the diagram.
 */
import { html } from "htm/preact"
import { useLayoutEffect, useRef } from "preact/hooks"
import { isRemoved } from "../../raft/RaftState.ts"
import { isCut, linkOf } from "../Network.ts"
import { nodesMax, type UserAction } from "../UserActions.ts"
import type { Client, Node, World } from "../World.ts"
import type { Layout } from "./DiagramLayout.ts"
import { clientStatus, roleOf } from "./Labels.ts"

type Act = (...actions: ReadonlyArray<UserAction>) => void

interface ButtonProps {
  readonly act: Act
  readonly action: UserAction
  readonly isDisabled?: boolean
  readonly name: string
  /** The accessible name, if the visible one does not identify the target. */
  readonly accessibleName?: string
}

const Button = ({ act, action, isDisabled = false, name, accessibleName }: ButtonProps) =>
  html`<button type="button" aria-label=${accessibleName} aria-disabled=${
    isDisabled ? "true" : undefined
  } onClick=${() => isDisabled || act(action)}>${name}</button>`

export interface HotspotsProps {
  readonly world: World
  readonly layout: Layout
  readonly selected: string | null
  readonly select: (name: string | null) => void
  readonly act: Act
}

/** The buttons that overlay the nodes and clients in the diagram. The selected button opens a panel of actions. */
export const Hotspots = ({ act, layout, select, selected, world }: HotspotsProps) => {
  const all = [
    ...world.nodes.map((node) => ({
      id: String(node.id),
      kind: "",
      status: roleOf(node),
      panel: nodeControls(node, world)
    })),
    ...world.clients.filter(({ name }) => layout.positions.has(name)).map((client) => ({
      id: client.name,
      kind: "box",
      status: clientStatus(client) || "idle",
      panel: clientControls(client)
    }))
  ]
  return all.map(({ id, kind, panel, status }) => {
    const { x, y } = layout.positions.get(id)!
    const position = { left: `${(x / layout.width) * 100}%`, top: `${(y / layout.height) * 100}%` }
    const isOpen = id === selected
    return html`<button key=${id} type="button" class=${`spot ${kind}`} style=${position} aria-expanded=${isOpen}
      aria-label=${`${id}, ${status}`} onClick=${() => select(isOpen ? null : id)}></button>${
        isOpen
          ? html`<${Panel} key=${`tools ${id}`} name=${id} status=${status} close=${() =>
            select(null)} act=${act} position=${position}
          side=${`${x < layout.width / 2 ? "right" : "left"} ${y < layout.height / 2 ? "down" : "up"}`}>${panel}<//>`
          : null
      }`
  })
}

interface PanelProps {
  readonly name: string
  readonly status: string
  readonly side: string
  readonly position: object
  readonly close: () => void
  readonly act: Act
  readonly children: (act: Act) => unknown
}

/**
 * The action panel of a node or client. It closes after an action or on Escape, and returns the focus to its button.
 */
const Panel = ({ act, children, close, name, position, status, side }: PanelProps) => {
  const panel = useRef<HTMLElement>(null)
  useLayoutEffect(() => panel.current!.querySelector("button")?.focus({ preventScroll: true }), [])
  const leave = () => {
    ;(panel.current!.previousElementSibling as HTMLElement).focus({ preventScroll: true })
    close()
  }
  const choose: Act = (...actions) => {
    leave()
    act(...actions)
  }
  return html`<section ref=${panel} class=${`panel ${side}`} style=${position} aria-label=${`Actions on ${name}`}
    onKeyDown=${({ key }: KeyboardEvent) => key === "Escape" && leave()}>
    <h2>${name} <small>${status}</small></h2>${children(choose)}</section>`
}

const nodeControls = (node: Node, world: World) => (act: Act) => {
  const { id, isFrozen, isUp, state } = node
  const isInactive = !isUp || isFrozen
  return html`<div class="buttons">
    ${
      isUp
        ? html`<${Button} act=${act} action=${["kill", id]} name="Kill" />`
        : html`<${Button} act=${act} action=${["start", id]} isDisabled=${isRemoved(state)} name="Start" />`
    }
    <${Button} act=${act} action=${[isFrozen ? "thaw" : "freeze", id]} isDisabled=${!isUp} name=${
      isFrozen ? "Resume" : "Freeze"
    } />
    <${Button} act=${act} action=${["isolate", id]} name="Partition" />
    <${Button} act=${act} action=${["timeout", id]} isDisabled=${isInactive} name="Expire its timer" />
    <${Button} act=${act} action=${["snapshot", id]} isDisabled=${isInactive} name="Take a snapshot" />
    <${Button} act=${act} action=${["remove", id]} name="Remove" />
  </div>
  <details><summary>Links</summary><div class="buttons">${
    world.nodes.filter((other) => other.id !== id).map((other) => linkControl(world, id, other.id)(act))
  }</div></details>`
}

/** A button that cycles the connection between two nodes through healthy, slow and cut. */
const linkControl = (world: World, id: string, other: string) => (act: Act) => {
  const isSlow = world.slow.includes(linkOf(id, other))
  const state = isCut(world, id, other) ? "cut" : isSlow ? "slow" : "healthy"
  const actions: ReadonlyArray<UserAction> = state === "healthy"
    ? [["slow", id, other]]
    : state === "slow"
    ? [["slow", id, other], ["cut", id, other]]
    : [["heal", id, other]]
  return html`<button type="button" class=${state} onClick=${() => act(...actions)}>${other}: ${state}</button>`
}

const clientControls = ({ isFrozen, name, token, wantsLock }: Client) => (act: Act) => html`<div class="buttons">
    <${Button} act=${act} action=${[wantsLock ? "release" : "acquire", name]} isDisabled=${isFrozen}
      name=${token > 0 ? "Release the lock" : wantsLock ? "Stop waiting" : "Request the lock"}
      accessibleName=${`Let ${name} ${
        token > 0 ? "release the lock" : wantsLock ? "stop waiting" : "request the lock"
      }`} />
    <${Button} act=${act} action=${[isFrozen ? "resume" : "pause", name]} name=${isFrozen ? "Resume" : "Pause"}
      accessibleName=${`${isFrozen ? "Resume" : "Pause"} ${name}`} />
    <${Button} act=${act} action=${["write", name]} isDisabled=${token === 0 || isFrozen} name="Write to the storage"
      accessibleName=${`Let ${name} write to the storage`} />
  </div>`

export const ClusterControls = (
  { act, world }: { readonly act: Act; readonly world: World }
) => html`<section class="buttons cluster" aria-label="The cluster and its network">
    <${Button} act=${act} action=${["tie"]} name="Expire two timers" />
    <${Button} act=${act} action=${["mend"]} isDisabled=${
      world.cuts.length + world.slow.length + world.lossPercent === 0
    } name="Heal the network" />
    <${Button} act=${act} action=${["add"]} isDisabled=${world.nodes.length >= nodesMax} name="Add a node" />
    <label>Message loss <select value=${String(world.lossPercent)} onChange=${(
      { currentTarget }: { readonly currentTarget: HTMLSelectElement }
    ) => act(["loss", currentTarget.value])}>${
      [0, 10, 30, 60].map((percent) => html`<option value=${String(percent)}>${percent}%</option>`)
    }</select></label>
  </section>`
