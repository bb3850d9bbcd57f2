/**
 * The discrete-event simulation. Tasks run in time order and nothing changes between them, so advancing in two short
 * steps gives the same result as one long step.
 */
import { type Member, NodeId } from "../raft/Membership.ts"
import { checkRequest, makeClient, onMessage, storageName, store } from "./Clients.ts"
import { connect, lossPoint } from "./Network.ts"
import { armElection, makeNode, repeat, step } from "./Nodes.ts"
import { handleRequest, proposeTick } from "./RequestHandler.ts"
import {
  type Arrival,
  changeClient,
  changeNode,
  clientOf,
  type Draft,
  type Node,
  nodeOf,
  schedule,
  type ScheduledTask,
  type Task,
  timings,
  type World
} from "./World.ts"

/** Creates the initial state: five newly started nodes and three clients. */
export const begin = (seed: number): World => {
  const ids = ["node1", "node2", "node3", "node4", "node5"].map((id) => NodeId.make(id))
  const members = ids.map((nodeId): Member => ({ nodeId, raft: `${nodeId}:9081`, voter: true, storeId: null }))
  const draft: Draft = {
    seed,
    now: 0,
    randomCount: 0,
    sequence: 0,
    changes: 0,
    nodes: ids.map((id) => makeNode(id, members, 0)),
    scheduled: [],
    cuts: [],
    slow: [],
    lossPercent: 0,
    clients: ["ann", "bob", "cyd"].map((name) => makeClient(name)),
    storage: { highest: 0, writes: [] },
    events: []
  }
  ids.forEach((a, at) => ids.slice(at + 1).forEach((b) => connect(draft, a, b)))
  for (const id of ids) armElection(draft, id, 0, "timeout")
  return draft
}

/** The earliest pending task, if any. */
export const next = ({ scheduled }: World): ScheduledTask | undefined => {
  let first: ScheduledTask | undefined
  for (const one of scheduled) {
    if (first === undefined || one.at < first.at || (one.at === first.at && one.order < first.order)) first = one
  }
  return first
}

export const advance = (world: World, until: number): World => {
  const draft: Draft = { ...world }
  for (let first = next(draft); first !== undefined && first.at <= until; first = next(draft)) {
    const taken = first
    draft.scheduled = draft.scheduled.filter((one) => one !== taken)
    draft.now = Math.max(draft.now, taken.at)
    draft.changes += 1
    runTask(draft, taken.task)
  }
  draft.now = Math.max(draft.now, until)
  return draft
}

/** Runs a task, or adds it to the backlog of its node or client if that recipient is frozen. */
export const runTask = (draft: Draft, task: Task): void => {
  const node = nodeOf(draft, task.to)
  const client = clientOf(draft, task.to)
  if (node !== undefined && task._tag !== "CatchUp" && (node.isFrozen || node.backlog.length > 0)) {
    return changeNode(draft, node.id, { backlog: [...node.backlog, task] })
  }
  if (client?.isFrozen === true) return changeClient(draft, client.name, { backlog: [...client.backlog, task] })
  if (node?.isUp === false) return
  handle(draft, task)
}

/** Runs the oldest task in a resumed node's backlog, and schedules the next one. */
const catchUp = (draft: Draft, { backlog: [first, ...rest], id, isFrozen }: Node): void => {
  if (isFrozen || first === undefined) return
  changeNode(draft, id, { backlog: rest })
  handle(draft, first)
  schedule(draft, draft.now + timings.gap, { _tag: "CatchUp", to: id })
}

const handle = (draft: Draft, task: Task): void => {
  switch (task._tag) {
    case "Arrival":
      return lossPoint(draft, task) === null ? arrive(draft, task) : undefined
    case "Timer":
      step(draft, task.to, task.event)
      return repeat(draft, task.to, task.event)
    case "Deadline":
      return proposeTick(draft, task.to)
    case "RequestCheck":
      return checkRequest(draft, task.to, task.requestedAt)
    case "CatchUp":
      return catchUp(draft, nodeOf(draft, task.to)!)
    case "Unlink":
      return unlink(draft, task.to, task.peer)
  }
}

const arrive = (draft: Draft, arrival: Arrival): void => {
  const { from, machine, message, to } = arrival
  switch (message._tag) {
    case "Request":
      return handleRequest(draft, to, from, message)
    case "Redirect":
    case "NewLeader":
    case "Granted":
    case "Queued":
    case "Renewed":
    case "Released":
    case "Expired":
    case "Written":
    case "Rejected":
      return onMessage(draft, arrival, message)
    case "Write":
      return to === storageName ? store(draft, arrival) : undefined
    default:
      return step(draft, to, { _tag: "Received", from: NodeId.make(from), message }, machine)
  }
}

/** Times out a node's connection to a peer, unless the peer has become reachable again. */
const unlink = (draft: Draft, id: string, peer: NodeId): void => {
  const isUnreachable = nodeOf(draft, peer)?.isUp !== true ||
    draft.cuts.some((cut) => cut.split(" ").includes(id) && cut.split(" ").includes(peer))
  if (isUnreachable) step(draft, id, { _tag: "PeerDisconnected", peer })
}
