/**
 * Counts the slots of the requests that a node has in progress, and measures the rounds from which `WindowEstimator`
 * derives their limit. A request is in progress until it has a reply or has joined a lock's queue.
 */
import { Context } from "effect"
import type { HealthExchange } from "../health/HealthExchange.ts"
import type { LeaderTracker } from "../LeaderTracker.ts"
import type { Pending } from "../requests/PendingRequests.ts"
import { isRenewal } from "../requests/RenewalPace.ts"
import type { Backlog } from "./Backlog.ts"
import { weightOf } from "./Priority.ts"
import { roundMillis, WindowEstimator, type WindowSize as Size } from "./WindowEstimator.ts"

export type WindowSize = Size

export const defaultWindowSize: WindowSize = { min: 96, initial: 256, max: 8_192 }

/** Only tests override the size. */
export const WindowSize = Context.Reference("node/admission/WindowSize", { defaultValue: () => defaultWindowSize })

/**
 * An open leads to an acquire, a release and the end of its session. Those may still be unread in their sockets, where
 * they have no priority, so an open reserves their slots too.
 */
const slotsPerOpen = 4

/**
 * Renewals are merged, so starting one costs little more than queueing it. If they took whole slots, a small window
 * would reduce the capacity for renewals when that is needed most.
 */
const slotsPerRenewal = 1 / 4

const slotsOf = (pending: Pending): number => {
  const { operation } = pending
  if (isRenewal(pending)) return slotsPerRenewal
  return "command" in operation && operation.command._tag === "OpenSession" ? slotsPerOpen : weightOf(operation)
}

interface Dependencies {
  readonly size: WindowSize
  readonly busyMillis: () => number
  readonly health: Pick<HealthExchange, "isCpuSaturated">
  readonly leaderTracker: Pick<LeaderTracker, "changedAt">
  readonly now: () => number
  readonly backlog: Pick<Backlog, "resendingFlows" | "size">
}

interface CurrentRound {
  readonly first: Pending
  readonly startedAtMillis: number
  readonly busyMillis: number
  readonly demand: number
  peakDemand: number
  /** Null until the first request has finished. */
  latencyMillis: number | null
  freedSlots: number
}

export class Window {
  readonly #deps: Dependencies
  readonly #estimator: WindowEstimator
  #limit: number
  #slots = 0
  #requests = 0
  #round: CurrentRound | null = null
  #leaderChangedAt = -Infinity

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#estimator = new WindowEstimator(deps.size)
    this.#limit = this.#estimator.limit
  }

  get limit(): number {
    return this.#limit
  }

  get inProgress(): number {
    return Math.ceil(this.#slots)
  }

  get hasCapacity(): boolean {
    return this.#slots < this.#limit
  }

  enter(pending: Pending): void {
    if (this.#round?.latencyMillis !== null) this.#startRoundIfDue(pending)
    this.#slots += slotsOf(pending)
    this.#requests += 1
  }

  /** `isDecided` is false if the request has failed, or its caller has stopped waiting. */
  leave(pending: Pending, isDecided: boolean): void {
    const slots = slotsOf(pending)
    this.#slots -= slots
    this.#requests -= 1
    if (this.#requests < 0 || (this.#requests === 0 && this.#slots !== 0)) {
      throw new Error("each request frees the slots that it took, once")
    }
    const round = this.#round
    if (round === null) return
    if (isDecided) round.freedSlots += slots
    if (pending !== round.first) return
    round.peakDemand = Math.max(round.demand, this.#demand)
    if (isDecided) round.latencyMillis = this.#deps.now() - round.startedAtMillis
    else this.#round = null
  }

  get #demand(): number {
    return this.#slots + this.#deps.backlog.size
  }

  /** A round ends when the next one starts, so that it includes the whole batch in which its first request finished. */
  #startRoundIfDue(first: Pending): void {
    const [nowMillis, round] = [this.#deps.now(), this.#round]
    if (round !== null && nowMillis < round.startedAtMillis + roundMillis) return
    const { changedAt } = this.#deps.leaderTracker
    if (changedAt !== this.#leaderChangedAt) this.#estimator.leaderChanged()
    this.#leaderChangedAt = changedAt
    const busyMillis = this.#deps.busyMillis()
    // A round that includes an election does not measure the latency of commits.
    if (round !== null && round.startedAtMillis >= changedAt) {
      this.#estimator.observe({
        latencyMillis: round.latencyMillis!,
        demand: round.demand,
        peakDemand: round.peakDemand,
        throughput: round.freedSlots / (nowMillis - round.startedAtMillis),
        queuedClients: this.#deps.backlog.resendingFlows,
        utilization: (busyMillis - round.busyMillis) / (nowMillis - round.startedAtMillis),
        isCpuSaturated: this.#deps.health.isCpuSaturated
      })
      this.#limit = this.#estimator.limit
    }
    const demand = this.#demand
    this.#round = {
      first,
      startedAtMillis: nowMillis,
      busyMillis,
      demand,
      peakDemand: demand,
      latencyMillis: null,
      freedSlots: 0
    }
  }
}
