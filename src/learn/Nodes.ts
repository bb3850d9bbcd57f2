/**
 * A simulated node that runs Holdfast's real Raft core and lock table. It steps Raft, executes the resulting actions,
 * and applies committed entries. Disk writes take no time.
 */
import * as LeaderClock from "../node/time/LeaderClock.ts"
import type { Action } from "../raft/Action.ts"
import { type LogIndex, logIndex, Term } from "../raft/Entry.ts"
import { Event } from "../raft/Event.ts"
import { ClusterId, type Member, type NodeId, StoreId } from "../raft/Membership.ts"
import * as RaftCore from "../raft/RaftCore.ts"
import * as RaftLog from "../raft/RaftLog.ts"
import { defaultSettings, initial, isLeading, isRemoved, type RaftState } from "../raft/RaftState.ts"
import { respond } from "./ClientResponses.ts"
import { announce } from "./Clients.ts"
import { randomBetween, send } from "./Network.ts"
import * as StateMachine from "./StateMachine.ts"
import { changeNode, type Draft, logEvent, type Node, nodeOf, schedule, type Task, timings } from "./World.ts"

/** Raft settings with tiny limits, so that a snapshot visibly shortens the log and each message has one entry. */
const settings = { ...defaultSettings, retainedEntries: 1, entriesBytesMax: 1 }

export const makeNode = (id: NodeId, members: ReadonlyArray<Member>, now: number): Node => ({
  id,
  isUp: true,
  isFrozen: false,
  state: initial({
    self: id,
    storeId: StoreId.make(`disk-of-${id}`),
    newClusterId: ClusterId.make("learn"),
    initialMembers: members,
    hardState: { term: Term.make(0), votedFor: null },
    entries: [],
    settings
  }),
  machine: StateMachine.empty,
  stored: null,
  clock: LeaderClock.start(0, now),
  electionTimer: { from: now, to: now },
  backlog: [],
  pendingRequests: new Map()
})

/** Restarts a crashed node from its persisted state. */
export const restarted = (node: Node, now: number): Node => {
  const { log, self, storeId, term, votedFor } = node.state
  return {
    ...node,
    isUp: true,
    isFrozen: false,
    state: initial({
      self,
      storeId,
      newClusterId: node.state.newClusterId,
      initialMembers: node.state.initialMembers,
      hardState: { term, votedFor },
      start: log.start,
      entries: RaftLog.slice(log, logIndex(1), log.lastIndex),
      snapshot: node.stored?.snapshot ?? null,
      settings
    }),
    machine: node.stored?.machine ?? StateMachine.empty,
    clock: LeaderClock.start(0, now),
    backlog: [],
    pendingRequests: new Map()
  }
}

export const armElection = (draft: Draft, id: string, arming: number, after: "timeout" | "lost-leader"): void => {
  const { now } = draft
  const millis = after === "timeout"
    ? randomBetween(draft, timings.electionMin, timings.electionMax)
    : randomBetween(draft, timings.lostLeaderMin, timings.lostLeaderMax)
  draft.scheduled = draft.scheduled.filter(({ task }) => !isElectionTimer(task, id))
  schedule(draft, now + timings.electionMin, { _tag: "Timer", to: id, event: Event.LeaderSilent({ arming }) })
  schedule(draft, now + millis, { _tag: "Timer", to: id, event: Event.ElectionTimedOut({ arming }) })
  changeNode(draft, id, { electionTimer: { from: now, to: now + millis } })
}

const isElectionTimer = (task: Task, id: string): boolean =>
  task._tag === "Timer" && task.to === id &&
  (task.event._tag === "ElectionTimedOut" || task.event._tag === "LeaderSilent")

/** Passes one event to the core and executes the resulting actions in order. */
export const step = (
  draft: Draft,
  id: string,
  event: Event,
  received: StateMachine.StateMachine | null = null
): void => {
  const node = nodeOf(draft, id)!
  const [after, actions] = RaftCore.step(node.state, event)
  // A leader pause may extend leases, but never shortens them.
  changeNode(draft, id, { state: after, clock: LeaderClock.advance(node.clock, draft.now, timings.electionMin) })
  logRoleChange(draft, node.state, after)
  if (isLeading(after) && !(isLeading(node.state) && node.state.term === after.term)) becomeLeader(draft, node, after)
  for (const action of actions) perform(draft, id, action, received)
  if (isRemoved(after) && !isRemoved(node.state)) stop(draft, id)
  const wrote = actions.some(({ _tag }) => _tag === "PersistEntries")
  if (wrote && isLeading(after)) step(draft, id, Event.Persisted({ term: after.term, index: after.log.lastIndex }))
}

/** Stops a node that has applied its own removal from the cluster. */
const stop = (draft: Draft, id: string): void => {
  logEvent(draft, "log", `${id} applies its own removal and stops`)
  changeNode(draft, id, { isUp: false })
}

const becomeLeader = (draft: Draft, { id }: Node, { log, term }: RaftState): void => {
  const { now } = draft
  changeNode(draft, id, { clock: LeaderClock.start(RaftLog.lastTime(log), now), pendingRequests: new Map() })
  schedule(draft, now + timings.heartbeat, { _tag: "Timer", to: id, event: Event.HeartbeatDue({ term }) })
  schedule(draft, now + timings.quorumCheck, { _tag: "Timer", to: id, event: Event.QuorumCheckDue({ term }) })
  announce(draft, id, term)
}

/** Reschedules a heartbeat or quorum-check timer if the node is still the leader. */
export const repeat = (draft: Draft, id: string, event: Event): void => {
  const { state } = nodeOf(draft, id)!
  if (event._tag !== "HeartbeatDue" && event._tag !== "QuorumCheckDue") return
  if (!isLeading(state) || state.term !== event.term) return
  const millis = event._tag === "HeartbeatDue" ? timings.heartbeat : timings.quorumCheck
  schedule(draft, draft.now + millis, { _tag: "Timer", to: id, event })
}

const perform = (draft: Draft, id: string, action: Action, received: StateMachine.StateMachine | null): void => {
  const node = nodeOf(draft, id)!
  switch (action._tag) {
    case "Send":
    case "SendAfterSync":
      return send(draft, { from: id, to: action.to, message: action.message })
    case "SendSnapshot":
      return send(draft, { from: id, to: action.to, message: action.message, machine: node.stored!.machine })
    case "InstallSnapshot":
      logEvent(draft, "log", `${id} installs the snapshot up to entry ${action.snapshot.index}`)
      return changeNode(draft, id, { machine: received!, stored: { snapshot: action.snapshot, machine: received! } })
    case "ArmElectionTimer":
      return armElection(draft, id, action.arming, action.after)
    case "Commit":
      return applyTo(draft, id, action.index)
    // The Raft state doubles as the disk; see `restarted`.
    case "PersistHardState":
    case "PersistEntries":
    case "CompactLog":
    case "SteppedDown":
    case "ConfirmRead":
      break
  }
}

const applyTo = (draft: Draft, id: string, index: LogIndex): void => {
  const node = nodeOf(draft, id)!
  const entries = RaftLog.slice(node.state.log, logIndex(node.machine.index + 1), index)
  if (entries.length === 0) return
  const applied = StateMachine.apply(node.machine, entries)
  const { machine } = applied
  changeNode(draft, id, { machine })
  respond(draft, id, applied)
  if (machine.deadline === null || !isLeading(node.state)) return
  const left = LeaderClock.millisUntil(node.clock, machine.deadline + 1)
  schedule(draft, draft.now + left, { _tag: "Deadline", to: id })
}

const logRoleChange = (draft: Draft, before: RaftState, after: RaftState): void => {
  const { self, term } = after
  if (before.role._tag === after.role._tag) return
  if (after.role._tag === "Candidate") logEvent(draft, "election", `${self} requests votes in term ${term}`)
  if (after.role._tag === "Leader") logEvent(draft, "leader", `${self} becomes the leader of term ${term}`)
  if (before.role._tag === "Leader") logEvent(draft, "election", `${self} steps down`)
}
