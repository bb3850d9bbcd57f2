/**
 * The election timer of followers and candidates. It fires in two stages: `LeaderSilent` after the minimum election
 * timeout, and `ElectionTimedOut` after this node's own random delay (§5.2). Safety never depends on the delays.
 *
 * The deadlines survive a role change; the fiber that waits for them belongs to the current role.
 */
import { Effect, Queue, type Scope } from "effect"
import type { Timings } from "../../config/NodeConfig.ts"
import type { Action } from "../../raft/Action.ts"
import { Event } from "../../raft/Event.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { leaderOf, membersOf, type RaftState } from "../../raft/RaftState.ts"
import * as Timer from "../../time/Timer.ts"
import type { Environment } from "../Environment.ts"
import type { ClusterHealth } from "../health/ClusterHealth.ts"

type Reset = Extract<Action, { readonly _tag: "ArmElectionTimer" }>

type Range = readonly [min: number, max: number]

type Health = Pick<ClusterHealth, "delaysCandidacy" | "isOverloaded">

export class ElectionTimer {
  readonly #env: Environment
  readonly #health: Health
  /** The generation number of the current deadlines. The Raft core ignores timer events of older generations. */
  #arming: number
  #silentAtMillis = Infinity
  #timeoutAtMillis = Infinity
  /** The running timer; null unless the current role has started it. */
  #timer: Timer.Timer | null = null

  constructor(env: Environment, arming: number, health: Health) {
    this.#env = env
    this.#health = health
    this.#arming = arming
  }

  /** Sets the first deadlines. A starting node waits for a full timeout, because there may be a leader (§5.2). */
  start(state: RaftState): void {
    this.#schedule(state, "timeout")
  }

  reset(state: RaftState, { after, arming }: Reset): void {
    this.#arming = arming
    this.#schedule(state, after)
  }

  /** Forks the fiber that enqueues the timer's events, until the scope closes. */
  fork(inbox: Queue.Enqueue<Event>): Effect.Effect<void, never, Scope.Scope> {
    return Effect.gen({ self: this }, function*() {
      this.#timer = yield* Timer.make(Effect.suspend(() => this.#fire(inbox)))
      yield* Effect.addFinalizer(() => Effect.sync(() => void (this.#timer = null)))
      this.#setTimer()
    })
  }

  /** Sets new deadlines. Each node draws a random delay, to avoid split votes. */
  #schedule(state: RaftState, after: Reset["after"]): void {
    const { config, now, random } = this.#env
    const [min, max] = delayRange(config.timings, state, after)
    const delay = min + Math.floor(random() * (max - min + 1))
    const at = now()
    this.#silentAtMillis = at + config.timings.electionMillisMin
    this.#timeoutAtMillis = at + delay + this.#extraTimeouts(state, after) * config.timings.electionMillisMax
    this.#setTimer()
  }

  /**
   * Under overload, a follower waits longer for a connected leader, whose garbage collections the load lengthens. A
   * sick node waits longer still, so that it campaigns only if no other node wins. Both grant votes as early as usual.
   */
  #extraTimeouts(state: RaftState, after: Reset["after"]): number {
    const hasConnectedLeader = after === "timeout" && leaderOf(state) !== null
    return (this.#health.isOverloaded && hasConnectedLeader ? 1 : 0) + (this.#health.delaysCandidacy ? 1 : 0)
  }

  // A heartbeat moves the first stage later, which wakes no fiber. The second stage can move earlier.
  #setTimer(): void {
    this.#timer?.set(Math.min(this.#silentAtMillis, this.#timeoutAtMillis))
  }

  #fire(inbox: Queue.Enqueue<Event>): Effect.Effect<unknown> {
    const arming = this.#arming
    const now = this.#env.now()
    const silent = now < this.#silentAtMillis ? Effect.void : Queue.offer(inbox, Event.LeaderSilent({ arming }))
    if (now >= this.#timeoutAtMillis) {
      return Effect.andThen(silent, Queue.offer(inbox, Event.ElectionTimedOut({ arming })))
    }
    this.#timer?.set(this.#timeoutAtMillis)
    return silent
  }
}

/** The range from which a node draws its delay before an election. */
export const delayRange = (timings: Timings, state: RaftState, after: Reset["after"]): Range =>
  after === "timeout" ? [timings.electionMillisMin, timings.electionMillisMax] : lostLeaderSlot(timings, state)

/**
 * Returns the range of the election delay after the leader has disconnected.
 *
 * All followers notice the disconnect at the same moment. To avoid a split vote, each follower gets its own time slot,
 * based on its position among the connected voters. The delay is drawn from the first quarter of the slot, which leaves
 * time for one election to finish before the next starts. Nodes with different connections may pick the same slot; at
 * worst, the vote is split.
 */
const lostLeaderSlot = ({ lostLeaderMillisMax, lostLeaderMillisMin }: Timings, state: RaftState): Range => {
  const isReachable = (nodeId: NodeId) => nodeId === state.self || state.links.has(nodeId)
  const voters = membersOf(state).filter(({ nodeId, voter }) => voter && isReachable(nodeId))
  const width = (lostLeaderMillisMax - lostLeaderMillisMin) / Math.max(1, voters.length)
  const start = lostLeaderMillisMin + width * Math.max(0, voters.findIndex(({ nodeId }) => nodeId === state.self))
  return [Math.floor(start), Math.floor(start + width / 4)]
}
