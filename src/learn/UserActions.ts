/**
 * The actions that a user can perform. Each is a verb with its targets, so that a permalink can encode it; the verbs
 * are therefore part of the URL format. Unknown actions, as in an edited link, have no effect.
 */
import * as Compaction from "../raft/Compaction.ts"
import { logIndex } from "../raft/Entry.ts"
import { Event } from "../raft/Event.ts"
import { NodeId } from "../raft/Membership.ts"
import * as MembershipChanges from "../raft/MembershipChanges.ts"
import { isLeading, isRemoved } from "../raft/RaftState.ts"
import * as Clients from "./Clients.ts"
import { connect, isCut, linkOf } from "./Network.ts"
import { armElection, makeNode, restarted, step } from "./Nodes.ts"
import { runTask } from "./Simulation.ts"
import {
  changeClient,
  changeNode,
  type Client,
  clientOf,
  type Draft,
  logEvent,
  type Node,
  nodeOf,
  schedule,
  timings,
  type World
} from "./World.ts"

/** A verb, and the nodes or clients that it applies to. */
export type UserAction = readonly [verb: string, ...to: ReadonlyArray<string>]

export const nodesMax = 7

const nodeActions: Readonly<Record<string, (draft: Draft, node: Node) => void>> = {
  kill: (draft, node) => {
    if (!node.isUp) return
    logEvent(draft, "fault", `${node.id} is killed`)
    changeNode(draft, node.id, { isUp: false, isFrozen: false, backlog: [], pendingRequests: new Map() })
    draft.scheduled = draft.scheduled.filter(({ task }) => task.to !== node.id || task._tag === "Arrival")
    for (const { id } of draft.nodes) if (id !== node.id) scheduleDisconnect(draft, id, node.id)
  },
  start: (draft, node) => {
    if (node.isUp || isRemoved(node.state)) return
    logEvent(draft, "fault", `${node.id} restarts with the state on its disk`)
    draft.nodes = draft.nodes.map((one) => one === node ? restarted(node, draft.now) : one)
    join(draft, node.id)
  },
  freeze: (draft, node) => {
    if (!node.isUp || node.isFrozen) return
    logEvent(draft, "fault", `${node.id} freezes`)
    changeNode(draft, node.id, { isFrozen: true })
  },
  thaw: (draft, node) => {
    if (!node.isFrozen) return
    logEvent(draft, "fault", `${node.id} resumes, unaware that it was frozen`)
    changeNode(draft, node.id, { isFrozen: false })
    schedule(draft, draft.now + timings.gap, { _tag: "CatchUp", to: node.id })
  },
  isolate: (draft, node) => {
    logEvent(draft, "fault", `${node.id} is partitioned from all other nodes`)
    for (const { id } of draft.nodes) if (id !== node.id) cut(draft, id, node.id)
  },
  timeout: (draft, { id, isFrozen, isUp, state: { arming } }) => {
    if (!isUp || isFrozen) return
    logEvent(draft, "election", `${id}’s election timer expires`)
    step(draft, id, Event.LeaderSilent({ arming }))
    step(draft, id, Event.ElectionTimedOut({ arming }))
  },
  snapshot: (draft, { id, isUp, machine, state }) => {
    if (!isUp || machine.index <= (state.snapshot?.index ?? 0)) return
    const snapshot = Compaction.snapshotAt(state, logIndex(machine.index))
    logEvent(draft, "log", `${id} takes a snapshot up to entry ${machine.index} and compacts its log`)
    changeNode(draft, id, { stored: { snapshot, machine } })
    step(draft, id, Event.SnapshotTaken({ snapshot }))
  },
  remove: (draft, { id }) => {
    const change = { _tag: "Remove", nodeId: id } as const
    for (const node of draft.nodes.filter((one) => one.isUp && !one.isFrozen && isLeading(one.state))) {
      const reason = MembershipChanges.refusal(node.state, change)
      const outcome = reason === null ? `starts removing ${id}` : `cannot remove ${id}: ${reason}`
      logEvent(draft, "log", `${node.id} ${outcome}`)
      step(draft, node.id, Event.ChangeRequested({ change }))
    }
  }
}

const clientActions: Readonly<Record<string, (draft: Draft, client: Client) => void>> = {
  acquire: (draft, { name }) => Clients.acquire(draft, name),
  release: (draft, { name }) => Clients.release(draft, name),
  write: (draft, { isFrozen, name }) => isFrozen ? undefined : Clients.write(draft, name),
  pause: (draft, { isFrozen, name }) => {
    if (isFrozen) return
    logEvent(draft, "fault", `${name} pauses just before a write`)
    changeClient(draft, name, { isFrozen: true })
  },
  resume: (draft, { backlog, isFrozen, name }) => {
    if (!isFrozen) return
    logEvent(draft, "fault", `${name} resumes and writes`)
    changeClient(draft, name, { isFrozen: false, backlog: [] })
    Clients.write(draft, name)
    for (const task of backlog) runTask(draft, task)
  }
}

const linkActions: Readonly<Record<string, (draft: Draft, a: string, b: string) => void>> = {
  cut: (draft, a, b) => {
    logEvent(draft, "fault", `the link between ${a} and ${b} is cut`)
    cut(draft, a, b)
  },
  heal: (draft, a, b) => {
    logEvent(draft, "fault", `the link between ${a} and ${b} is healed`)
    heal(draft, a, b)
  },
  slow: (draft, a, b) => {
    const link = linkOf(a, b)
    draft.slow = draft.slow.includes(link) ? draft.slow.filter((one) => one !== link) : [...draft.slow, link]
  }
}

const clusterActions: Readonly<Record<string, (draft: Draft, argument: string) => void>> = {
  mend: (draft) => {
    logEvent(draft, "fault", "all links are healed")
    for (const link of draft.cuts) heal(draft, ...link.split(" ") as [string, string])
    draft.slow = []
    draft.lossPercent = 0
  },
  loss: (draft, argument) => {
    draft.lossPercent = Math.min(90, Math.max(0, Number.parseInt(argument, 10) || 0))
  },
  add: (draft) => {
    if (draft.nodes.length >= nodesMax) return
    const id = NodeId.make(`node${draft.nodes.length + 1}`)
    logEvent(draft, "log", `${id} starts with an empty disk and asks to join`)
    draft.nodes = [...draft.nodes, makeNode(id, [], draft.now)]
    join(draft, id)
  },
  /**
   * Expires two election timers at once to cause a tie. In-flight messages from a dead leader are dropped,
   * because they would reset the timers.
   */
  tie: (draft) => {
    draft.scheduled = draft.scheduled.filter(({ task }) =>
      task._tag !== "Arrival" || nodeOf(draft, task.from)?.isUp !== false
    )
    const running = draft.nodes.filter(({ isFrozen, isUp, state }) => isUp && !isFrozen && !isLeading(state))
    for (const { id, state: { arming } } of running) step(draft, id, Event.LeaderSilent({ arming }))
    for (const { id, state: { arming } } of running.slice(0, 2)) step(draft, id, Event.ElectionTimedOut({ arming }))
    if (running.length > 1) {
      logEvent(draft, "election", `${running[0]!.id} and ${running[1]!.id} time out simultaneously`)
    }
  },
  /** Drops the in-flight message with this sequence number. */
  lose: (draft, argument) => {
    draft.scheduled = draft.scheduled.map((one) =>
      String(one.order) === argument && one.task._tag === "Arrival"
        ? { ...one, task: { ...one.task, isLost: true } }
        : one
    )
  }
}

export const perform = (world: World, [verb, first = "", second = ""]: UserAction): World => {
  const draft: Draft = { ...world, changes: world.changes + 1 }
  const node = nodeOf(draft, first)
  const client = clientOf(draft, first)
  if (Object.hasOwn(nodeActions, verb) && node !== undefined) nodeActions[verb]!(draft, node)
  else if (Object.hasOwn(clientActions, verb) && client !== undefined) clientActions[verb]!(draft, client)
  else if (Object.hasOwn(clusterActions, verb)) clusterActions[verb]!(draft, first)
  else if (
    Object.hasOwn(linkActions, verb) && node !== undefined && nodeOf(draft, second) !== undefined && first !== second
  ) {
    linkActions[verb]!(draft, first, second)
  }
  return draft
}

/** Connects a newly started node to its peers. */
const join = (draft: Draft, id: NodeId): void => {
  armElection(draft, id, nodeOf(draft, id)!.state.arming, "timeout")
  for (const other of draft.nodes) {
    if (other.id !== id && other.isUp && !isCut(draft, id, other.id)) connect(draft, id, other.id)
  }
}

const cut = (draft: Draft, a: string, b: string): void => {
  const link = linkOf(a, b)
  if (draft.cuts.includes(link)) return
  draft.cuts = [...draft.cuts, link]
  scheduleDisconnect(draft, a, b)
  scheduleDisconnect(draft, b, a)
}

const scheduleDisconnect = (draft: Draft, to: string, peer: string): void =>
  schedule(draft, draft.now + timings.unlink, { _tag: "Unlink", to, peer: NodeId.make(peer) })

const heal = (draft: Draft, a: string, b: string): void => {
  const link = linkOf(a, b)
  if (!draft.cuts.includes(link)) return
  draft.cuts = draft.cuts.filter((one) => one !== link)
  if (nodeOf(draft, a)?.isUp === true && nodeOf(draft, b)?.isUp === true) connect(draft, NodeId.make(a), NodeId.make(b))
}
