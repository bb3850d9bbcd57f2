/**
 * The timers of one node, on its local clock: elections, heartbeats, quorum checks, and the tick that advances the
 * replicated clock while there are no entries. Timers of an earlier incarnation or role are ignored.
 */
import type { Term } from "../../raft/Entry.ts"
import { Event } from "../../raft/Event.ts"
import type { Rng } from "../Rng.ts"
import type { Timings } from "../Scenario.ts"

/** The node's clock and event inbox, as used by its timers. */
export interface TimerHost {
  readonly offer: (event: Event) => void
  readonly tickDue: () => void
  readonly leads: (term: Term) => boolean
  /** The node's own range of delays after a lost leader; null to draw from the whole range. */
  readonly electionSlot: () => readonly [min: number, max: number] | null
  /** The node's local clock. Unlike the lease clock, it never steps backward. */
  readonly now: () => number
  /** Schedules a callback on the node's clock. A crash cancels it. */
  readonly later: (millis: number, run: () => void) => void
}

export class Timers {
  readonly #node: TimerHost
  readonly #timings: Timings
  readonly #rng: Rng
  readonly #leaderTimeout: LazyTimer
  readonly #timeout: LazyTimer
  readonly #tick: LazyTimer
  #arming = 0

  constructor(node: TimerHost, timings: Timings, rng: Rng) {
    this.#node = node
    this.#timings = timings
    this.#rng = rng
    this.#leaderTimeout = new LazyTimer(node, () => node.offer(Event.LeaderSilent({ arming: this.#arming })))
    this.#timeout = new LazyTimer(node, () => node.offer(Event.ElectionTimedOut({ arming: this.#arming })))
    this.#tick = new LazyTimer(node, () => node.tickDue())
  }

  /** Cancels the timers of the previous incarnation. */
  restart(): void {
    for (const timer of [this.#leaderTimeout, this.#timeout, this.#tick]) timer.forget()
  }

  armElection(arming: number, after: "timeout" | "lost-leader"): void {
    const { electionMillisMax, electionMillisMin, lostLeaderMillisMax, lostLeaderMillisMin } = this.#timings
    const timeout = after === "timeout"
      ? this.#rng.between(electionMillisMin, electionMillisMax)
      : this.#rng.between(...this.#node.electionSlot() ?? [lostLeaderMillisMin, lostLeaderMillisMax])
    // Occasionally a superseded timer fires anyway, and the core must ignore it.
    if (this.#rng.chance(0.05)) {
      this.#node.later(electionMillisMin, () => this.#node.offer(Event.ElectionTimedOut({ arming })))
    }
    this.#arming = arming
    this.#leaderTimeout.set(electionMillisMin)
    this.#timeout.set(timeout)
  }

  lead(term: Term): void {
    this.#every(term, this.#timings.heartbeatMillis, Event.HeartbeatDue({ term }))
    this.#every(term, this.#timings.electionMillisMin, Event.QuorumCheckDue({ term }))
  }

  /** Schedules the next tick of the replicated clock. A delay of Infinity cancels the tick. */
  setTick(millis: number): void {
    this.#tick.set(millis)
  }

  #every(term: Term, millis: number, event: Event): void {
    this.#node.later(millis, () => {
      if (!this.#node.leads(term)) return
      this.#node.offer(event)
      this.#every(term, millis, event)
    })
  }
}

/**
 * A timer optimized for frequent resets. A reset only updates `#dueAt`; the timer checks that field when its previous
 * deadline arrives, and reschedules itself if necessary.
 */
class LazyTimer {
  readonly #node: TimerHost
  readonly #fire: () => void
  #dueAt = Infinity
  /** The time of the next check. Scheduling a check cancels the earlier ones. */
  #checkAt = Infinity
  #checks = 0

  constructor(node: TimerHost, fire: () => void) {
    this.#node = node
    this.#fire = fire
  }

  set(millis: number): void {
    this.#dueAt = this.#node.now() + millis
    if (this.#dueAt < this.#checkAt) this.#scheduleCheck(millis)
  }

  forget(): void {
    this.#dueAt = Infinity
    this.#checkAt = Infinity
    this.#checks += 1
  }

  #scheduleCheck(millis: number): void {
    const check = this.#checks += 1
    this.#checkAt = this.#node.now() + millis
    this.#node.later(Math.max(0.01, millis), () => {
      if (this.#checks !== check) return
      this.#checkAt = Infinity
      const left = this.#dueAt - this.#node.now()
      if (left > 0.001) {
        if (left < Infinity) this.#scheduleCheck(left)
        return
      }
      this.#dueAt = Infinity
      this.#fire()
    })
  }
}
