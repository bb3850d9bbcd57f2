/**
 * Describes what the cluster is waiting for, and sets the playback speed accordingly.
 *
 * Notable messages play slowly enough to follow. Routine ones, such as heartbeats, play faster while the cluster waits
 * for a timer.
 */
import * as LeaderClock from "../node/time/LeaderClock.ts"
import { type Entry, logIndex } from "../raft/Entry.ts"
import * as RaftLog from "../raft/RaftLog.ts"
import { commandsOf } from "./Machine.ts"
import { endsAt } from "./Network.ts"
import { isAble, leaderOf, leadersOf, learnersOf, lockOf, reach } from "./Seen.ts"
import { type Arrival, clientOf, type Due, type Node, timings, type World } from "./World.ts"

/** Why the cluster cannot make progress until the user acts, or null. */
export const lacking = (world: World): string | null => {
  const reached = world.nodes.filter(isAble).map((node) => reach(world, node)).toSorted(([a], [b]) => b - a)[0]
  if (reached === undefined) return "No node is running."
  const [most, needed] = reached
  return most < needed ? `A quorum needs ${needed} nodes, but only ${most} can reach each other.` : null
}

/** What will happen next without any user action, or null. */
export const awaited = (world: World): string | null => {
  const leader = leadersOf(world).find((node) => isAble(node) && hasMajority(world, node))
  return leader === undefined ? awaitedWithout(world) : awaitedUnder(world, leader)
}

const hasMajority = (world: World, node: Node): boolean => {
  const [reached, needed] = reach(world, node)
  return reached >= needed
}

/** There is no leader that can reach a quorum. */
const awaitedWithout = (world: World): string => {
  const able = world.nodes.filter((node) => isAble(node) && hasMajority(world, node))
  const candidate = able.find(({ state: { role } }) => role._tag === "Candidate" || role._tag === "PreCandidate")
  if (candidate !== undefined) return `${candidate.id} is requesting votes.`
  const next = able.filter(({ state }) => state.role._tag !== "Leader")
    .toSorted((one, other) => one.electionTimer.to - other.electionTimer.to)[0]
  return next === undefined
    ? "The leader is about to detect that it has lost its quorum."
    : `${next.id}’s election timer expires ${inMillis(next.electionTimer.to - world.now)}.`
}

const awaitedUnder = (world: World, leader: Node): string | null => {
  const { clock, id, machine, state } = leader
  const old = leadersOf(world).find((node) => node !== leader && isAble(node))
  if (old !== undefined) return `${old.id} checks its quorum ${inMillis(leftUntil(world, old, "QuorumCheckDue"))}.`
  const holder = lockOf(world)?.view.holders[0]?.label ?? ""
  if (clientOf(world, holder)?.isFrozen === true && machine.deadline !== null) {
    const present = LeaderClock.advance(clock, world.now, timings.electionMin)
    return `${holder}’s session expires ${inMillis(LeaderClock.millisUntil(present, machine.deadline + 1))}.`
  }
  const [learner] = learnersOf(world)
  if (learner !== undefined) {
    return `${id} checks whether to promote ${learner} ${inMillis(leftUntil(world, leader, "QuorumCheckDue"))}.`
  }
  const unlink = world.due.find(({ what }) => what._tag === "Unlink" && what.to === id && state.links.has(what.peer))
  return unlink?.what._tag === "Unlink"
    ? `${id} drops its connection to ${unlink.what.peer} ${inMillis(unlink.at - world.now)}.`
    : null
}

const leftUntil = ({ due, now }: World, { id }: Node, event: string): number =>
  (due.find(({ what }) => what._tag === "Timer" && what.to === id && what.event._tag === event)?.at ?? now) - now

/** Rounded up to 10 ms, because a number that changes on every frame is unreadable. */
const inMillis = (left: number): string => `in ${Math.max(10, Math.ceil(left / 10) * 10)} ms`

/** Simulated milliseconds per real millisecond. */
const rates = { notable: 0.014, routine: 0.025, idle: 0.075, waiting: 0.11 }

/** `isSlowed` right after a user action, when another one may follow. */
export const rateOf = (world: World, isSlowed = false): number => {
  if (isSlowed) return rates.notable
  const arrivals = world.due.filter((due): due is Due & { readonly what: Arrival } =>
    due.what._tag === "Arrival" && endsAt(world, due.what) === null
  )
  if (arrivals.some(({ what }) => isNotableMessage(world, what))) return rates.notable
  // Two simultaneous leaders are worth watching, so they are not fast-forwarded.
  if (lacking(world) === null && awaited(world) !== null && leadersOf(world).length < 2) return rates.waiting
  return arrivals.length > 0 ? rates.routine : rates.idle
}

const isNotableMessage = (world: World, { message }: Arrival): boolean => {
  switch (message._tag) {
    case "AppendEntries":
      return message.entries.some(isNews)
    case "Appended":
      return hasOpenNews(world)
    case "Ask":
      return message.op !== "renew"
    case "Leads":
    case "Renewed":
      return false
    default:
      return true
  }
}

const known = new WeakMap<Entry, boolean>()

/** Every entry except session renewals and clock ticks. */
const isNews = (entry: Entry): boolean => {
  const before = known.get(entry)
  if (before !== undefined) return before
  const commands = commandsOf(entry)
  const result = commands.length === 0 || commands.some(({ _tag }) => _tag !== "RenewSession" && _tag !== "Tick")
  known.set(entry, result)
  return result
}

const hasOpenNews = (world: World): boolean => {
  const state = leaderOf(world)?.state
  return state !== undefined &&
    RaftLog.slice(state.log, logIndex(state.commitIndex + 1), state.log.lastIndex).some(isNews)
}
