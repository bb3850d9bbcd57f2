/**
 * Describes what the cluster is waiting for, and sets the playback speed accordingly.
 *
 * Notable messages play slowly enough to follow. Routine ones, such as heartbeats, play faster while the cluster waits
 * for a timer.
 */
import * as LeaderClock from "../node/time/LeaderClock.ts"
import { type Entry, logIndex } from "../raft/Entry.ts"
import * as RaftLog from "../raft/RaftLog.ts"
import { lossPoint } from "./Network.ts"
import { commandsOf } from "./StateMachine.ts"
import { type Arrival, clientOf, type Node, type ScheduledTask, timings, type World } from "./World.ts"
import { isRunning, leaderOf, leadersOf, learnersOf, lockOf, reach } from "./WorldQueries.ts"

/** Why the cluster cannot make progress until the user acts, or null. */
export const blockedReason = (world: World): string | null => {
  const reached = world.nodes.filter(isRunning).map((node) => reach(world, node)).toSorted(([a], [b]) => b - a)[0]
  if (reached === undefined) return "No node is running."
  const [most, needed] = reached
  return most < needed ? `A quorum needs ${needed} nodes, but only ${most} can reach each other.` : null
}

/** Describes what the cluster will do next without any user action, or returns null if nothing is pending. */
export const waitReason = (world: World): string | null => {
  const leader = leadersOf(world).find((node) => isRunning(node) && hasMajority(world, node))
  return leader === undefined ? waitReasonWithoutLeader(world) : waitReasonWithLeader(world, leader)
}

const hasMajority = (world: World, node: Node): boolean => {
  const [reached, needed] = reach(world, node)
  return reached >= needed
}

/** Describes what the cluster is waiting for while no leader can reach a quorum. */
const waitReasonWithoutLeader = (world: World): string => {
  const running = world.nodes.filter((node) => isRunning(node) && hasMajority(world, node))
  const candidate = running.find(({ state: { role } }) => role._tag === "Candidate" || role._tag === "PreCandidate")
  if (candidate !== undefined) return `${candidate.id} is requesting votes.`
  const next = running.filter(({ state }) => state.role._tag !== "Leader")
    .toSorted((one, other) => one.electionTimer.to - other.electionTimer.to)[0]
  return next === undefined
    ? "The leader is about to detect that it has lost its quorum."
    : `${next.id}’s election timer expires ${inMillis(next.electionTimer.to - world.now)}.`
}

const waitReasonWithLeader = (world: World, leader: Node): string | null => {
  const { clock, id, machine, state } = leader
  const old = leadersOf(world).find((node) => node !== leader && isRunning(node))
  if (old !== undefined) return `${old.id} checks its quorum ${inMillis(leftUntil(world, old, "QuorumCheckDue"))}.`
  const holder = lockOf(world)?.view.holders[0]?.label ?? ""
  if (clientOf(world, holder)?.isFrozen === true && machine.deadline !== null) {
    const current = LeaderClock.advance(clock, world.now, timings.electionMin)
    return `${holder}’s session expires ${inMillis(LeaderClock.millisUntil(current, machine.deadline + 1))}.`
  }
  const [learner] = learnersOf(world)
  if (learner !== undefined) {
    return `${id} checks whether to promote ${learner} ${inMillis(leftUntil(world, leader, "QuorumCheckDue"))}.`
  }
  const unlink = world.scheduled.find(({ task }) =>
    task._tag === "Unlink" && task.to === id && state.links.has(task.peer)
  )
  return unlink?.task._tag === "Unlink"
    ? `${id} drops its connection to ${unlink.task.peer} ${inMillis(unlink.at - world.now)}.`
    : null
}

const leftUntil = ({ scheduled, now }: World, { id }: Node, event: string): number =>
  (scheduled.find(({ task }) => task._tag === "Timer" && task.to === id && task.event._tag === event)?.at ?? now) - now

/** Formats a remaining time, rounded up to 10 ms because a number that changes on every frame is unreadable. */
const inMillis = (left: number): string => `in ${Math.max(10, Math.ceil(left / 10) * 10)} ms`

/** Simulated milliseconds per real millisecond. */
const rates = { notable: 0.014, routine: 0.025, idle: 0.075, waiting: 0.11 }

/** Returns the playback speed. `isSlowed` is set just after a user action, to leave time for another click. */
export const rateOf = (world: World, isSlowed = false): number => {
  if (isSlowed) return rates.notable
  const arrivals = world.scheduled.filter((scheduled): scheduled is ScheduledTask & { readonly task: Arrival } =>
    scheduled.task._tag === "Arrival" && lossPoint(world, scheduled.task) === null
  )
  if (arrivals.some(({ task }) => isNotableMessage(world, task))) return rates.notable
  // Two simultaneous leaders are worth watching, so they are not fast-forwarded.
  if (blockedReason(world) === null && waitReason(world) !== null && leadersOf(world).length < 2) return rates.waiting
  return arrivals.length > 0 ? rates.routine : rates.idle
}

const isNotableMessage = (world: World, { message }: Arrival): boolean => {
  switch (message._tag) {
    case "AppendEntries":
      return message.entries.some(isNotable)
    case "Appended":
      return hasUncommittedNotable(world)
    case "Request":
      return message.op !== "renew"
    case "NewLeader":
    case "Renewed":
      return false
    default:
      return true
  }
}

const known = new WeakMap<Entry, boolean>()

/** Whether an entry is worth showing slowly. That is true of all entries except session renewals and clock ticks. */
const isNotable = (entry: Entry): boolean => {
  const before = known.get(entry)
  if (before !== undefined) return before
  const commands = commandsOf(entry)
  const result = commands.length === 0 || commands.some(({ _tag }) => _tag !== "RenewSession" && _tag !== "Tick")
  known.set(entry, result)
  return result
}

const hasUncommittedNotable = (world: World): boolean => {
  const state = leaderOf(world)?.state
  return state !== undefined &&
    RaftLog.slice(state.log, logIndex(state.commitIndex + 1), state.log.lastIndex).some(isNotable)
}
