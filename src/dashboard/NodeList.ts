/**
 * The nodes and their states. Selecting a node reveals its actions. Leadership transfer and member removal work in any
 * cluster; fault injection only under `holdfast dev`.
 */
import { html } from "htm/preact"
import { h } from "preact"
import { useState } from "preact/hooks"
import { commands, describeFailure, NetworkError } from "./Api.ts"
import { type ActionContext, isDev, linkButton, ProcessControls } from "./DevControls.ts"
import { count, duration, plural } from "./Format.ts"
import { describeNode, isPartitioned, leaderOf, type Member, type Members, pairsOf, quorumOf } from "./Health.ts"
import { usePermissions } from "./Permissions.ts"
import { button, errorAlert, srOnly, useConfirm } from "./SharedComponents.ts"
import { nodeLink } from "./Staleness.ts"

interface NodeProps {
  readonly node: Member
  readonly nodes: Members
}

/** If `isCurrent` is false, `nodes` is out of date, and no node is shown with a state. */
export const NodeList = ({ isCurrent, nodes }: { readonly isCurrent: boolean; readonly nodes: Members }) => {
  const [selectedId, select] = useState<string | null>(null)
  const selected = nodes.find(({ nodeId }) => nodeId === selectedId)
  return html`<section class="card nodes"><h2>Nodes</h2>
    <ul>${
      nodes.map((node) => html`<li key=${node.nodeId}><button type="button" data-node=${node.nodeId}
        class=${`node ${isCurrent ? classOf(nodes, node) : "unknown"}`}
        aria-expanded=${node === selected} onClick=${() => select(node === selected ? null : node.nodeId)}>
        <strong>${node.nodeId}</strong> <span>${
          isCurrent ? describeNode(nodes, node) : "unknown"
        }</span></button></li>`
      )
    }</ul>
    ${selected && h(NodeDetails, { key: selectedId, isCurrent, node: selected, nodes })}
  </section>`
}

const classOf = (nodes: Members, { view }: Member) => {
  if (view === null || view.stalled !== null || isPartitioned(nodes, view)) return "failed"
  if (leaderOf(nodes) === view) return "leader"
  return view.leaderId === null ? "leaderless" : ""
}

const NodeDetails = ({ isCurrent, node, nodes }: NodeProps & { readonly isCurrent: boolean }) => {
  const [confirm, dialog] = useConfirm()
  const [failure, setFailure] = useState("")
  const run: ActionContext["run"] = (command) =>
    // The banner reports an unreachable node for as long as that lasts.
    command().then(() => "", (error: unknown) => error instanceof NetworkError ? "" : describeFailure(error))
      .then(setFailure)
  const { nodeId, view } = node
  return html`<section class="node-details" aria-label=${`Actions on ${nodeId}`}>
    ${
      view &&
      html`<p><strong>${nodeLink(node)}</strong> <span class="quiet">${
        isCurrent && `up ${duration(view.uptimeMs)}, last log index ${count(view.lastLogIndex)}`
      }</span></p>`
    }
    ${usePermissions().has("operate") && actions({ confirm, nodes, run }, node)}
    ${errorAlert(failure)}${dialog}
  </section>`
}

const actions = (context: ActionContext, node: Member) => {
  const { confirm, nodes, run } = context
  const { nodeId, view, voter } = node
  const leaderId = leaderOf(nodes)?.nodeId
  const transfer = button(["Make leader", srOnly(nodeId)], () =>
    confirm({
      title: `Make ${nodeId} the leader?`,
      detail: `${leaderId} steps down. Locks and sessions are preserved; requests are delayed briefly.`,
      verb: "Transfer leadership",
      onConfirm: () => run(() => commands.transferLeadership(nodeId))
    }), view !== null && voter && leaderId !== undefined && leaderId !== nodeId)
  const removal = view === null && html`<div class="row">${h(RemoveButton, { node, nodes })}</div>`
  if (!isDev) return html`<div class="row">${transfer}</div>${removal}${devHint(nodes)}`
  return html`${h(ProcessControls, { ...context, nodeId }, transfer)}
    <div class="row">${
      pairsOf(nodes).filter((pair) => pair.includes(node)).map(([a, b]) => linkButton(context, a, b))
    }</div>${removal}`
}

/** On a manually started node in a `holdfast dev` cluster, links to the dashboards that can stop nodes. */
const devHint = (nodes: Members) => {
  const managed = nodes.filter(({ view }) => view?.dev)
  return managed.length > 0 &&
    html`<p class="quiet">This node was not started by <code>holdfast dev</code>. To stop nodes, use the dashboard
      of${managed.map((node, index) => html`${index === 0 ? " " : " or "}${nodeLink(node)}`)}.</p>`
}

const impactOfRemoving = ({ node, nodes }: NodeProps) => {
  if (!node.voter) return "It is not a voter, so the quorum does not change."
  const voterCount = nodes.filter(({ voter }) => voter).length - 1
  const quorum = quorumOf(voterCount)
  const tolerated = voterCount === quorum ? "no failure until you add a node" : plural(voterCount - quorum, "failure")
  return `The cluster will have ${plural(voterCount, "voter")} and a quorum of ${quorum}, so it tolerates ${tolerated}.`
}

/** Removes a failed member, after explaining the effect on the quorum. */
export const RemoveButton = (props: NodeProps) => {
  const { nodeId } = props.node
  const [confirm, dialog] = useConfirm()
  const [status, setStatus] = useState("")
  if (!usePermissions().has("operate")) return null
  const ask = () =>
    confirm({
      title: `Remove ${nodeId} from the cluster?`,
      detail: `${
        impactOfRemoving(props)
      } No lock is lost. To add the node again, start it on an empty data directory or with --rejoin.`,
      verb: "Remove",
      onConfirm: () =>
        commands.removeMember(nodeId).then(() => `${nodeId} was removed.`, describeFailure).then(setStatus)
    })
  return html`${button(`Remove ${nodeId}`, ask, leaderOf(props.nodes) !== undefined)}
    <span role="status">${status}</span>${dialog}`
}
