/**
 * The discrete-event simulation. Tasks run in time order and nothing changes between them, so advancing in two short
 * steps gives the same result as one long step.
 */
import { type Member, NodeId } from "../raft/Membership.ts"
import { hear, look, makeClient, storageName, store } from "./Clients.ts"
import { connect, endsAt } from "./Network.ts"
import { armElection, makeNode, repeat, step } from "./Nodes.ts"
import { endWhatIsDue, heed } from "./Serving.ts"
import {
  type Arrival,
  changeClient,
  changeNode,
  clientOf,
  type Draft,
  type Due,
  type Happening,
  type Node,
  nodeOf,
  schedule,
  timings,
  type World
} from "./World.ts"

/** Five newly started nodes and three clients. */
export const begin = (seed: number): World => {
  const ids = ["node1", "node2", "node3", "node4", "node5"].map((id) => NodeId.make(id))
  const members = ids.map((nodeId): Member => ({ nodeId, raft: `${nodeId}:9081`, voter: true, storeId: null }))
  const draft: Draft = {
    seed,
    now: 0,
    drawn: 0,
    ordered: 0,
    changes: 0,
    nodes: ids.map((id) => makeNode(id, members, 0)),
    due: [],
    cuts: [],
    slow: [],
    lossPercent: 0,
    clients: ["ann", "bob", "cyd"].map((name) => makeClient(name)),
    storage: { highest: 0, writes: [] },
    news: []
  }
  ids.forEach((a, at) => ids.slice(at + 1).forEach((b) => connect(draft, a, b)))
  for (const id of ids) armElection(draft, id, 0, "timeout")
  return draft
}

/** The earliest pending task, if any. */
export const next = ({ due }: World): Due | undefined => {
  let first: Due | undefined
  for (const one of due) {
    if (first === undefined || one.at < first.at || (one.at === first.at && one.order < first.order)) first = one
  }
  return first
}

export const advance = (world: World, until: number): World => {
  const draft: Draft = { ...world }
  for (let first = next(draft); first !== undefined && first.at <= until; first = next(draft)) {
    const taken = first
    draft.due = draft.due.filter((one) => one !== taken)
    draft.now = Math.max(draft.now, taken.at)
    draft.changes += 1
    happen(draft, taken.what)
  }
  draft.now = Math.max(draft.now, until)
  return draft
}

/** Tasks for a frozen node or client are queued in its backlog. */
export const happen = (draft: Draft, what: Happening): void => {
  const node = nodeOf(draft, what.to)
  const client = clientOf(draft, what.to)
  if (node !== undefined && what._tag !== "CatchUp" && (node.isFrozen || node.backlog.length > 0)) {
    return changeNode(draft, node.id, { backlog: [...node.backlog, what] })
  }
  if (client?.isFrozen === true) return changeClient(draft, client.name, { backlog: [...client.backlog, what] })
  if (node?.isUp === false) return
  handle(draft, what)
}

/** Runs the oldest task in a resumed node's backlog, and schedules the next one. */
const catchUp = (draft: Draft, { backlog: [first, ...rest], id, isFrozen }: Node): void => {
  if (isFrozen || first === undefined) return
  changeNode(draft, id, { backlog: rest })
  handle(draft, first)
  schedule(draft, draft.now + timings.gap, { _tag: "CatchUp", to: id })
}

const handle = (draft: Draft, what: Happening): void => {
  switch (what._tag) {
    case "Arrival":
      return endsAt(draft, what) === null ? arrive(draft, what) : undefined
    case "Timer":
      step(draft, what.to, what.event)
      return repeat(draft, what.to, what.event)
    case "Deadline":
      return endWhatIsDue(draft, what.to)
    case "Look":
      return look(draft, what.to, what.askedAt)
    case "CatchUp":
      return catchUp(draft, nodeOf(draft, what.to)!)
    case "Unlink":
      return unlink(draft, what.to, what.peer)
  }
}

const arrive = (draft: Draft, arrival: Arrival): void => {
  const { from, machine, message, to } = arrival
  switch (message._tag) {
    case "Ask":
      return heed(draft, to, from, message)
    case "Redirect":
    case "Leads":
    case "Granted":
    case "Queued":
    case "Renewed":
    case "Released":
    case "Lost":
    case "Written":
    case "Refused":
      return hear(draft, arrival, message)
    case "Write":
      return to === storageName ? store(draft, arrival) : undefined
    default:
      return step(draft, to, { _tag: "Received", from: NodeId.make(from), message }, machine)
  }
}

/** Has no effect if the peer has become reachable again. */
const unlink = (draft: Draft, id: string, peer: NodeId): void => {
  const isSilent = nodeOf(draft, peer)?.isUp !== true ||
    draft.cuts.some((cut) => cut.split(" ").includes(id) && cut.split(" ").includes(peer))
  if (isSilent) step(draft, id, { _tag: "PeerDisconnected", peer })
}
