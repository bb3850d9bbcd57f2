/**
 * The controls of the diagram. Each node and client is a button that opens a panel of actions. Cluster-wide controls
 * are below the diagram.
 */
import { html } from "htm/preact"
import { useLayoutEffect, useRef } from "preact/hooks"
import { isRemoved } from "../../raft/RaftState.ts"
import { type Deed, nodesMax } from "../Deeds.ts"
import { isCut, linkOf } from "../Network.ts"
import type { Client, Node, World } from "../World.ts"
import type { Layout } from "./layout.ts"
import { clientWords, roleOf } from "./words.ts"

type Act = (...deeds: ReadonlyArray<Deed>) => void

interface ButtonProps {
  readonly act: Act
  readonly deed: Deed
  readonly isOff?: boolean
  readonly name: string
  /** The accessible name, if the visible one does not identify the target. */
  readonly whole?: string
}

const Button = ({ act, deed, isOff = false, name, whole }: ButtonProps) =>
  html`<button type="button" aria-label=${whole} aria-disabled=${isOff ? "true" : undefined} onClick=${() =>
    isOff || act(deed)}>${name}</button>`

export interface SpotsProps {
  readonly world: World
  readonly layout: Layout
  readonly selected: string | null
  readonly select: (name: string | null) => void
  readonly act: Act
}

/** The buttons that overlay the diagram. The selected one is followed by its panel. */
export const Spots = ({ act, layout, select, selected, world }: SpotsProps) => {
  const all = [
    ...world.nodes.map((node) => ({
      id: String(node.id),
      kind: "",
      says: roleOf(node),
      panel: nodeTools(node, world)
    })),
    ...world.clients.filter(({ name }) => layout.places.has(name)).map((client) => ({
      id: client.name,
      kind: "box",
      says: clientWords(client) || "idle",
      panel: clientTools(client)
    }))
  ]
  return all.map(({ id, kind, panel, says }) => {
    const { x, y } = layout.places.get(id)!
    const place = { left: `${(x / layout.width) * 100}%`, top: `${(y / layout.height) * 100}%` }
    const isOpen = id === selected
    return html`<button key=${id} type="button" class=${`spot ${kind}`} style=${place} aria-expanded=${isOpen}
      aria-label=${`${id}, ${says}`} onClick=${() => select(isOpen ? null : id)}></button>${
      isOpen
        ? html`<${Panel} key=${`tools ${id}`} name=${id} says=${says} close=${() =>
          select(null)} act=${act} place=${place}
          side=${`${x < layout.width / 2 ? "right" : "left"} ${y < layout.height / 2 ? "down" : "up"}`}>${panel}<//>`
        : null
    }`
  })
}

interface PanelProps {
  readonly name: string
  readonly says: string
  readonly side: string
  readonly place: object
  readonly close: () => void
  readonly act: Act
  readonly children: (act: Act) => unknown
}

/** Closes after an action or on Escape, and returns the focus to the button that opened it. */
const Panel = ({ act, children, close, name, place, says, side }: PanelProps) => {
  const panel = useRef<HTMLElement>(null)
  useLayoutEffect(() => panel.current!.querySelector("button")?.focus({ preventScroll: true }), [])
  const leave = () => {
    ;(panel.current!.previousElementSibling as HTMLElement).focus({ preventScroll: true })
    close()
  }
  const choose: Act = (...deeds) => {
    leave()
    act(...deeds)
  }
  return html`<section ref=${panel} class=${`panel ${side}`} style=${place} aria-label=${`Actions on ${name}`}
    onKeyDown=${({ key }: KeyboardEvent) => key === "Escape" && leave()}>
    <h2>${name} <small>${says}</small></h2>${children(choose)}</section>`
}

const nodeTools = (node: Node, world: World) => (act: Act) => {
  const { id, isFrozen, isUp, state } = node
  const isStill = !isUp || isFrozen
  return html`<div class="buttons">
    ${
    isUp
      ? html`<${Button} act=${act} deed=${["kill", id]} name="Kill" />`
      : html`<${Button} act=${act} deed=${["start", id]} isOff=${isRemoved(state)} name="Start" />`
  }
    <${Button} act=${act} deed=${[isFrozen ? "thaw" : "freeze", id]} isOff=${!isUp} name=${
    isFrozen ? "Resume" : "Freeze"
  } />
    <${Button} act=${act} deed=${["isolate", id]} name="Partition" />
    <${Button} act=${act} deed=${["timeout", id]} isOff=${isStill} name="Expire its timer" />
    <${Button} act=${act} deed=${["snapshot", id]} isOff=${isStill} name="Take a snapshot" />
    <${Button} act=${act} deed=${["remove", id]} name="Remove" />
  </div>
  <details><summary>Links</summary><div class="buttons">${
    world.nodes.filter((other) => other.id !== id).map((other) => linkTool(world, id, other.id)(act))
  }</div></details>`
}

/** Cycles a link through healthy, slow and cut. */
const linkTool = (world: World, id: string, other: string) => (act: Act) => {
  const isSlow = world.slow.includes(linkOf(id, other))
  const state = isCut(world, id, other) ? "cut" : isSlow ? "slow" : "healthy"
  const deeds: ReadonlyArray<Deed> = state === "healthy"
    ? [["slow", id, other]]
    : state === "slow"
    ? [["slow", id, other], ["cut", id, other]]
    : [["heal", id, other]]
  return html`<button type="button" class=${state} onClick=${() => act(...deeds)}>${other}: ${state}</button>`
}

const clientTools = ({ isFrozen, name, token, wantsLock }: Client) => (act: Act) =>
  html`<div class="buttons">
    <${Button} act=${act} deed=${[wantsLock ? "release" : "acquire", name]} isOff=${isFrozen}
      name=${token > 0 ? "Release the lock" : wantsLock ? "Stop waiting" : "Request the lock"}
      whole=${`Let ${name} ${token > 0 ? "release the lock" : wantsLock ? "stop waiting" : "request the lock"}`} />
    <${Button} act=${act} deed=${[isFrozen ? "resume" : "pause", name]} name=${isFrozen ? "Resume" : "Pause"}
      whole=${`${isFrozen ? "Resume" : "Pause"} ${name}`} />
    <${Button} act=${act} deed=${["write", name]} isOff=${token === 0 || isFrozen} name="Write to the storage"
      whole=${`Let ${name} write to the storage`} />
  </div>`

export const ClusterTools = ({ act, world }: { readonly act: Act; readonly world: World }) =>
  html`<section class="buttons cluster" aria-label="The cluster and its network">
    <${Button} act=${act} deed=${["tie"]} name="Expire two timers" />
    <${Button} act=${act} deed=${["mend"]} isOff=${
    world.cuts.length + world.slow.length + world.lossPercent === 0
  } name="Heal the network" />
    <${Button} act=${act} deed=${["add"]} isOff=${world.nodes.length >= nodesMax} name="Add a node" />
    <label>Message loss <select value=${String(world.lossPercent)} onChange=${(
    { currentTarget }: { readonly currentTarget: HTMLSelectElement }
  ) => act(["loss", currentTarget.value])}>${
    [0, 10, 30, 60].map((percent) => html`<option value=${String(percent)}>${percent}%</option>`)
  }</select></label>
  </section>`
