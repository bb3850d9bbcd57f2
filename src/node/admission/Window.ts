/**
 * Limits the requests that a node has in progress, so that an admitted request waits behind few others. A request is
 * in progress until it has a reply or has joined a lock's queue.
 *
 * By Little's law, the cluster is busy with throughput × latency requests. The window admits twice as many at the
 * *base* latency, which the disks and the network cause, plus some slack. It thus grows on a fast machine and with
 * slow commits, but not with the delay that a backlog causes. One request at a time is timed.
 */
import { Context } from "effect"
import type { ClusterHealth } from "../health/ClusterHealth.ts"
import type { Pending } from "../requests/PendingRequests.ts"
import { isRenewal } from "../requests/RenewalPace.ts"
import type { Flow } from "./Flow.ts"
import { weightOf } from "./Priority.ts"

export interface WindowSize {
  readonly initial: number
  readonly max: number
  /** How many requests of quiet flows can enter a full window at once. */
  readonly reserve: number
}

/** The initial size exceeds what the batchers hold back, including those of the leader. */
export const defaultWindowSize: WindowSize = { initial: 256, max: 8_192, reserve: 32 }

/** Only tests override the size. */
export const WindowSize = Context.Reference("node/admission/WindowSize", { defaultValue: () => defaultWindowSize })

/**
 * The base latency is measured in periods, which follow the replicated clock so that all nodes empty their windows
 * together: each would otherwise mistake the backlog of the others for distance.
 */
export const periodMillis = 10_000

/**
 * A node with a backlog starts a period by timing requests in a nearly closed window. The first of them still waits
 * behind the requests of the other nodes.
 */
const probesPerPeriod = 2

/** The approximate number of iterations of the leader's event loop that a forwarded request takes. */
const iterationsPerCommit = 4

/** The slack is the initial size, unless a node with a backlog needs longer than this for so many requests. */
const slackMillis = 30

/** With less, a flooded node would only read. With more, its backlog could move into the sockets. */
const slackShareMin = 3 / 8

/**
 * An open leads to an acquire, a release and the end of its session. Those may still be unread in their sockets, where
 * they have no priority, so an open reserves their slots too.
 */
const slotsPerOpen = 4

/** Each finished request refills the reserve by this fraction of a request, so the queue keeps the rest. */
export const reserveShare = 1 / 8

/** A Redis connection submits one batch at a time, so its flow is quiet even during a long pipeline. */
const reserveWeightMax = 4

const slotsOf = ({ operation }: Pending): number =>
  "command" in operation && operation.command._tag === "OpenSession" ? slotsPerOpen : weightOf(operation)

interface Dependencies {
  readonly size: WindowSize
  readonly busyMillis: () => number
  readonly health: Pick<ClusterHealth, "leaderLagMillis">
  readonly now: () => number
  readonly replicatedTime: () => number
  /** Whether requests are waiting for admission. */
  readonly hasBacklog: () => boolean
}

/**
 * The lowest latency of a period. Reading a flood delays even a probe, so the value exceeds that of the previous period
 * at most by the time for which the event loop was idle during that request. It starts at zero, because the first
 * requests of a node can already be part of a flood.
 */
class BaseLatency {
  #previousMillis = 0
  #lowestMillis = Infinity
  #idleMillis = 0

  get millis(): number {
    return Math.min(this.#lowestMillis, this.#previousMillis + this.#idleMillis)
  }

  startPeriod(): void {
    this.#previousMillis = this.millis
    this.#lowestMillis = Infinity
    this.#idleMillis = 0
  }

  record(latencyMillis: number, idleMillis: number): void {
    if (latencyMillis >= this.#lowestMillis) return
    this.#lowestMillis = latencyMillis
    this.#idleMillis = idleMillis
  }
}

export class Window {
  readonly #deps: Dependencies
  /** The flows that have used the reserve since a request last finished. */
  readonly #reserveUsers = new Set<Flow>()
  #limit: number
  #reserve: number
  #inProgress = 0
  #period = 0
  #probesLeft = 0
  /** A query needs no sync, so each kind has its own base latency. */
  readonly #base = { command: new BaseLatency(), query: new BaseLatency() }
  #timed: Pending | null = null
  #timedSince = 0
  #busyMillisBefore = 0
  /** The most requests in progress since `#timedSince`. */
  #peak = 0
  /** Whether only renewals have entered since then. */
  #hasOnlyRenewals = true
  /** In requests per millisecond. */
  #throughput = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#limit = deps.size.initial
    this.#reserve = deps.size.reserve
  }

  get limit(): number {
    return this.#limit
  }

  get inProgress(): number {
    return this.#inProgress
  }

  get hasCapacity(): boolean {
    return this.#inProgress < this.#limit
  }

  /**
   * Returns whether the request may enter regardless of the limit. A flow is still quiet when its burst starts, so of
   * the requests that it sends together, only the first qualifies.
   */
  takeReserve({ operation }: Pending, flow: Flow): boolean {
    const weight = weightOf(operation)
    if (weight > Math.min(this.#reserve, reserveWeightMax) || this.#reserveUsers.has(flow)) return false
    this.#reserve -= weight
    this.#reserveUsers.add(flow)
    return true
  }

  enter(pending: Pending): void {
    if (this.#timed === null && this.hasCapacity) {
      this.#timed = pending
      this.#timedSince = this.#deps.now()
      this.#busyMillisBefore = this.#deps.busyMillis()
      this.#peak = 0
      this.#hasOnlyRenewals = true
    }
    this.#hasOnlyRenewals &&= isRenewal(pending)
    this.#inProgress += slotsOf(pending)
    this.#peak = Math.max(this.#peak, this.#inProgress)
  }

  /** `isDecided` is false if the request has failed, or its caller has stopped waiting. */
  leave(pending: Pending, isDecided: boolean): void {
    this.#inProgress -= slotsOf(pending)
    this.#reserve = Math.min(this.#deps.size.reserve, this.#reserve + reserveShare * weightOf(pending.operation))
    if (this.#reserveUsers.size > 0) this.#reserveUsers.clear()
    if (pending !== this.#timed) return
    this.#timed = null
    if (isDecided) this.#resize(pending)
  }

  #resize(timed: Pending): void {
    const { busyMillis, hasBacklog, health, now, replicatedTime, size: { initial, max } } = this.#deps
    const latency = Math.max(1, now() - this.#timedSince)
    if (this.#probesLeft > 0) this.#probesLeft -= 1
    else this.#throughput = this.#peak / latency
    const period = Math.floor(replicatedTime() / periodMillis)
    if (period !== this.#period) {
      this.#period = period
      for (const base of Object.values(this.#base)) base.startPeriod()
      if (hasBacklog()) this.#probesLeft = probesPerPeriod
    }
    const kind = "query" in timed.operation ? "query" : "command"
    // A follower is also idle while it waits for a saturated leader, which a larger window would delay further.
    const idleMillis = latency - (busyMillis() - this.#busyMillisBefore) - iterationsPerCommit * health.leaderLagMillis
    this.#base[kind].record(latency, Math.max(0, idleMillis))
    const base = this.#base[kind].millis
    // Renewals may be slow only because their batch was not full. Any other request ends a batch.
    const slack = hasBacklog() && !this.#hasOnlyRenewals
      ? Math.min(initial, Math.max(initial * slackShareMin, this.#throughput * slackMillis))
      : initial
    this.#limit = Math.ceil(this.#probesLeft > 0 ? initial / 16 : Math.min(max, 2 * this.#throughput * base + slack))
  }
}
