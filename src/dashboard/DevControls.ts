/**
 * Controls that exist only under `holdfast dev`: stop, freeze and start nodes, cut links, acquire and release locks.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h } from "preact"
import { useState } from "preact/hooks"
import type { Grant } from "../api/LockEndpoints.ts"
import { commands, describeFailure, type ProcessAction, queries } from "./Api.ts"
import { leaderOf, type Member, type Members, quorumOf } from "./Health.ts"
import { usePolling } from "./Polling.ts"
import { button, type Confirm, srOnly } from "./SharedComponents.ts"
import { FallbackLinks } from "./Staleness.ts"

/** Whether this node was started by `holdfast dev`. The node sets this flag in a `meta` tag of the page. */
export const isDev = document.querySelector("meta[name=holdfast-dev]")?.getAttribute("content") === "true"

export interface ActionContext {
  readonly nodes: Members
  readonly confirm: Confirm
  /** Runs a command and displays its error. */
  readonly run: (command: () => Promise<unknown>) => void
}

const impactOfStopping = (nodes: Members, nodeId: string) => {
  const voters = nodes.filter(({ voter }) => voter)
  const running = voters.filter((node) => node.view !== null && node.nodeId !== nodeId).length
  const remaining = `${running} of ${voters.length} nodes will be running`
  if (running < quorumOf(voters.length)) {
    return `${remaining}. Without a quorum, locks cannot be acquired or released.`
  }
  return leaderOf(nodes)?.nodeId === nodeId
    ? "This node is the leader. Locks cannot be acquired or released until a new leader is elected."
    : `${remaining}, which is still a quorum.`
}

export const StartButton = ({ nodeId }: { readonly nodeId: string }) => {
  const [failure, setFailure] = useState("")
  const start = () => commands.controlProcess(nodeId, "start").then(() => "", describeFailure).then(setFailure)
  return html`${button(`Start ${nodeId}`, start)}<span class="bad" role="alert">${failure}</span>`
}

/** The buttons that start, stop, kill and freeze a node, followed by `children`. Their positions never change. */
export const ProcessControls = (
  { children, confirm, nodeId, nodes, run }: ActionContext & { nodeId: string; children?: ComponentChildren }
) => {
  const { data, error, isUnreachable } = usePolling(queries.devState, 1000)
  const state = isUnreachable ? "unknown" : data?.nodes.find((node) => node.nodeId === nodeId)?.state
  const control = (action: ProcessAction, verb: string, isEnabled: boolean) => {
    const onConfirm = () => run(() => commands.controlProcess(nodeId, action))
    const ask = () => confirm({ title: `${verb} ${nodeId}?`, detail: impactOfStopping(nodes, nodeId), verb, onConfirm })
    return button([verb, srOnly(nodeId)], action === "start" || action === "resume" ? onConfirm : ask, isEnabled)
  }
  return html`<div class="row">
      ${state === "stopped" ? control("start", "Start", true) : control("stop", "Stop", state === "running")}
      ${control("kill", "Kill", state === "running" || state === "frozen")}
      ${state === "frozen" ? control("resume", "Resume", true) : control("freeze", "Freeze", state === "running")}
      ${children}
    </div>
    <p class="bad" role="alert">${
      isUnreachable
        ? html`These controls need a running node. ${h(FallbackLinks, { prompt: "Use the dashboard of" })}`
        : state === "elsewhere"
        ? "This node was started manually. Stop it in its terminal."
        : error
    }</p>`
}

const hasCut = ({ view }: Member, { nodeId }: Member) =>
  view?.peers.some((peer) => peer.nodeId === nodeId && peer.cut) ?? false

/** Cuts or heals the link between two nodes. */
export const linkButton = ({ confirm, run }: ActionContext, a: Member, b: Member): ComponentChildren => {
  const isCut = hasCut(a, b) || hasCut(b, a)
  const pair = `${a.nodeId} – ${b.nodeId}`
  const onConfirm = () => run(() => commands.setLink(a.nodeId, b.nodeId, !isCut))
  const detail = "Both nodes keep running, but cannot communicate until you heal the link."
  return isCut
    ? button(`Heal ${pair}`, onConfirm)
    : button(`Cut ${pair}`, () => confirm({ title: `Cut the link ${pair}?`, detail, verb: "Cut", onConfirm }))
}

/** The locks that this page holds, by name. They are forgotten when the page closes. */
const grants = new Map<string, Grant>()

export const LockControls = ({ name }: { readonly name: string }) => {
  const [status, setStatus] = useState("")
  const [isBusy, setBusy] = useState(false)
  const attempt = (action: () => Promise<string>) => async () => {
    setBusy(true)
    setStatus(await action().catch(describeFailure))
    setBusy(false)
  }
  const acquire = attempt(async () => {
    const grant = await commands.acquire(name, { ttlMs: 30_000, label: "this page" })
    grants.set(name, grant)
    return `Acquired with token ${grant.token}, for 30 s.`
  })
  const release = attempt(async () => {
    const grant = grants.get(name)
    if (grant === undefined) return ""
    grants.delete(name)
    await commands.release(grant)
    return `Released token ${grant.token}.`
  })
  return html`<form>${button("Acquire", acquire, !isBusy)}${button("Release", release, !isBusy && grants.has(name))}
    <span role="status">${status}</span></form>`
}
