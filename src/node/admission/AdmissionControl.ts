/**
 * Admission control for the requests of all ports (`docs/internals/load.md`). A request starts at once while the
 * `Window` has capacity, and otherwise waits in the `Backlog`, where it costs the cluster nothing.
 *
 * A queued request has never been sent, so rejecting or dropping it has no effect. That says nothing about other
 * attempts of the same operation, so a wait that ends in the queue gets `overloaded`, and never a timeout.
 */
import { Effect, Latch } from "effect"
import type { ClusterHealth } from "../health/ClusterHealth.ts"
import type { LeaderTracker } from "../LeaderTracker.ts"
import type { LockStore } from "../LockStore.ts"
import { type Failure, type Outcome, type Pending, type Progress, waitMillisOf } from "../requests/PendingRequests.ts"
import { isRenewal } from "../requests/RenewalPace.ts"
import { Backlog, type QueuedRequest } from "./Backlog.ts"
import { Flow, type Sender } from "./Flow.ts"
import { acquireIn, isNewWork, mustComplete, opensSession, type Priority, priorityOf } from "./Priority.ts"
import { lateRenewalMillis, SessionRejection } from "./SessionRejection.ts"
import type { UnreadRequests } from "./UnreadRequests.ts"
import { Window, type WindowSize } from "./Window.ts"

export interface AdmissionReadings {
  readonly window: number
  readonly inProgress: number
  readonly queued: number
  /** How long the oldest queued request has waited. */
  readonly delayMillis: number
  /** The total number of requests that the queue has rejected with `overloaded`. */
  readonly rejected: number
  /** The time since the latest such rejection; infinite if there was none. */
  readonly sinceRejectionMillis: number
}

/** How long a request other than a wait may be queued. */
export const queueMillisMax = 10_000

/** The same for a client that resends. It would soon send a duplicate, whereas a rejection makes it back off. */
export const resendingQueueMillisMax = 2_000

/** A wait may be queued for its `waitMs`, and at least this long, so that a short wait can obtain a free lock. */
export const waitQueueMillisMin = 500

/** A full queue still accepts this many requests of each flow, so that only the senders of a backlog are rejected. */
export const requestsPerFlowMin = 8

/** The number of requests that leave the queue before the node attends to Raft and its sockets again. */
const batchSize = 256

/** Rejections must keep up with the requests that the ports read. */
const expiryBatchSize = 1_024
export const sweepMillis = 50

const mebibyte = 1024 * 1024

/** The queue fills before the memory for clients does, whose rejections would affect every flow. */
export const queueBytesFor = (memoryLimit: number): number =>
  Math.min(256 * mebibyte, Math.max(64 * mebibyte, (memoryLimit || Infinity) / 2))

interface Dependencies {
  readonly busyMillis: () => number
  readonly health: Pick<ClusterHealth, "leaderLagMillis">
  readonly leaderTracker: Pick<LeaderTracker, "leaderlessSince">
  readonly leaderWaitMillis: number
  readonly lockStore: Pick<LockStore["Service"], "hasClaim" | "isAcknowledged" | "sessionDeadline">
  readonly now: () => number
  readonly replicatedTime: () => number
  readonly size: WindowSize
  readonly unread: UnreadRequests
  /** The limit for new work. Other requests may use twice as much, and flows with few requests three times as much. */
  readonly queueBytesMax: number
}

export class AdmissionControl implements Progress {
  readonly #deps: Dependencies
  readonly #backlog = new Backlog()
  readonly #window: Window
  readonly #mayAdmit = Latch.makeUnsafe()
  readonly #needsSweep = Latch.makeUnsafe()
  readonly #ownFlow = new Flow()
  readonly #sessionRejection: SessionRejection
  #rejected = 0
  #rejectedAtMillis = -Infinity

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#sessionRejection = new SessionRejection(deps.busyMillis)
    this.#window = new Window({ ...deps, hasBacklog: () => this.#backlog.size > 0 })
  }

  get readings(): AdmissionReadings {
    const now = this.#deps.now()
    const [oldest] = this.#backlog.receivedBy(now)
    const [unreadSince = now] = this.#deps.unread.values()
    return {
      window: this.#window.limit,
      inProgress: this.#window.inProgress,
      queued: this.#backlog.size + this.#deps.unread.size,
      delayMillis: Math.floor(now - Math.min(unreadSince, oldest?.pending.receivedAtMillis ?? now)),
      rejected: this.#rejected,
      sinceRejectionMillis: now - this.#rejectedAtMillis
    }
  }

  get windowSize(): number {
    return this.#window.limit
  }

  /** A batcher must not hold requests back in a full window, which would block the request that flushes it. */
  readonly isFull = (): boolean => !this.#window.hasCapacity

  /** Whether a request that had arrived by the given time is still queued. */
  hasQueuedFrom(millis: number): boolean {
    const [oldest] = this.#backlog.receivedBy(millis)
    return oldest !== undefined
  }

  /** Returns true if the request may start now. Otherwise the request has been queued or rejected. */
  offer(pending: Pending, sender?: Sender): boolean {
    const flow = sender?.flow ?? this.#ownFlow
    if (this.#sessionRejection.isActive) this.#needsSweep.openUnsafe()
    if (!opensSession(pending.operation)) {
      this.#sessionRejection.received(flow, isRenewal(pending), pending.receivedAtMillis)
    } else if (this.#sessionRejection.rejects(flow, pending.receivedAtMillis)) {
      this.#fail({ flow, pending }, "overloaded")
      return false
    }
    if (this.#backlog.size === 0 && this.#window.hasCapacity) return true
    const priority = this.#priorityOf(pending, flow)
    if (priority === null || this.#takeReserve(pending, flow, priority)) return true
    const sessionDeadline = this.#sessionDeadlineOf(pending, priority)
    const request = { pending, flow, priority, sender, sessionDeadline, wasAlone: flow.queued === 0 }
    if (this.#isFullFor(request)) this.#fail(request, "overloaded")
    else this.#backlog.add(request, deadlineOf(request))?.pending.settle({ failure: "overloaded" })
    this.#needsSweep.openUnsafe()
    this.#wake()
    return false
  }

  /** Called when a caller stops waiting. Returns true if its request was dropped from the queue. */
  cancel(pending: Pending, isDetached: boolean): boolean {
    const request = this.#backlog.get(pending)
    if (request === undefined || !isDroppable(request, isDetached)) return false
    this.#backlog.remove(request)
    return true
  }

  started(pending: Pending): void {
    this.#window.enter(pending)
  }

  finished(pending: Pending, isDecided: boolean): void {
    this.#window.leave(pending, isDecided)
    this.#wake()
  }

  /** Passes queued requests to `start` while the window has capacity, and rejects those that have waited too long. */
  run(start: (pending: Pending) => void): Effect.Effect<never> {
    // Yielding first lets the main loop finish the turn that has freed capacity.
    const admit = this.#mayAdmit.whenOpen(Effect.map(Effect.yieldNow, () => this.#admitBatch(start)))
    const pause = Effect.sleep(sweepMillis)
    const expire = this.#needsSweep.whenOpen(Effect.suspend(() => this.#expireBatch() ? Effect.void : pause))
    return Effect.raceFirst(Effect.forever(admit, { disableYield: true }), Effect.forever(expire))
  }

  #admitBatch(start: (pending: Pending) => void): void {
    const now = this.#deps.now()
    for (let count = 0; count < batchSize && this.#canAdmit; count++) {
      const request = this.#backlog.next(now)
      if (this.#leave(request, now)) start(request.pending)
    }
    if (!this.#canAdmit) this.#mayAdmit.closeUnsafe()
  }

  /** Returns whether more requests may have expired. Without a leader, load is not the cause of their delay. */
  #expireBatch(): boolean {
    const { leaderTracker: { leaderlessSince }, leaderWaitMillis, now } = this.#deps
    this.#sessionRejection.expire(now())
    if (this.#backlog.size === 0 && !this.#sessionRejection.isActive) this.#needsSweep.closeUnsafe()
    const cutoff = now() - leaderWaitMillis
    const hasLeader = leaderlessSince === null
    if (!hasLeader && leaderlessSince > cutoff) return false
    let count = 0
    for (const request of hasLeader ? this.#backlog.overdue(now()) : this.#backlog.receivedBy(cutoff)) {
      this.#backlog.remove(request)
      this.#fail(request, hasLeader ? "overloaded" : "no-leader")
      if (++count === expiryBatchSize) return true
    }
    return false
  }

  get #canAdmit(): boolean {
    return this.#backlog.size > 0 && this.#window.hasCapacity
  }

  #wake(): void {
    if (this.#canAdmit) this.#mayAdmit.openUnsafe()
  }

  /** A queued request waits for at least one commit, and an acquire that opens a session would wait twice. */
  #takeReserve(pending: Pending, flow: Flow, priority: Priority): boolean {
    return (priority === "acquire" || priority === "open") && flow.isQuiet(pending.receivedAtMillis) &&
      this.#backlog.isIndependent(pending, flow) && this.#window.takeReserve(pending, flow)
  }

  #priorityOf({ operation }: Pending, flow: Flow): Priority | null {
    // In most clients, a single acquire starts with an open.
    if (flow.queued === 0 && opensSession(operation)) return "acquire"
    const acquire = acquireIn(operation)
    const isResumed = acquire !== undefined &&
      this.#deps.lockStore.hasClaim(acquire.lock, acquire.session, acquire.owner)
    return isResumed ? "resumption" : priorityOf(operation)
  }

  #isFullFor({ flow, priority }: QueuedRequest): boolean {
    const used = this.#backlog.bytes / this.#deps.queueBytesMax
    return used >= (flow.queued < requestsPerFlowMin ? 3 : isNewWork(priority) ? 1 : 2)
  }

  #sessionDeadlineOf({ operation }: Pending, priority: Priority): number | undefined {
    if (priority !== "renewal" || "query" in operation || operation.command._tag !== "RenewSession") return undefined
    return this.#deps.lockStore.sessionDeadline(operation.command.session)
  }

  /** Ends the wait of a request whose turn has come. Returns whether the request may start. */
  #leave(request: QueuedRequest, nowMillis: number): boolean {
    const { flow, pending, priority, sender } = request
    const delayMillis = Math.floor(nowMillis - pending.receivedAtMillis)
    this.#backlog.remove(request)
    if (priority === "renewal") this.#sessionRejection.renewalAdmitted(request, delayMillis, nowMillis)
    if (sender?.mayProceed?.() === false) return false
    const outcome = this.#outcomeIfObsolete(request, delayMillis)
    if (outcome !== null) pending.settle(outcome)
    else if (opensSession(pending.operation) && this.#sessionRejection.rejects(flow, nowMillis)) {
      this.#fail(request, "overloaded")
    } else {
      shortenWait(pending, delayMillis)
      return true
    }
    return false
  }

  /** A client that switches nodes leaves a duplicate of each request behind, which need not be committed. */
  #outcomeIfObsolete(request: QueuedRequest, delayMillis: number): Outcome | null {
    const { flow, pending, priority, sessionDeadline = Infinity } = request
    const acquire = acquireIn(pending.operation)
    if (acquire?.seq !== undefined && this.#deps.lockStore.isAcknowledged(acquire.session, acquire.seq)) {
      return { reply: { _tag: "RequestStale" } }
    }
    const isRenewed = flow.resends && delayMillis >= lateRenewalMillis.flow &&
      (this.#sessionDeadlineOf(pending, priority) ?? 0) > sessionDeadline
    const hasNoCaller = flow.state !== "open" && isDroppable(request, flow.state === "detached")
    return isRenewed || hasNoCaller ? { failure: "overloaded" } : null
  }

  #fail({ flow, pending }: Pick<QueuedRequest, "flow" | "pending">, failure: Failure): void {
    if (failure === "overloaded") {
      flow.rejected += 1
      this.#rejected += 1
      this.#rejectedAtMillis = this.#deps.now()
    }
    pending.settle({ failure })
  }
}

const deadlineOf = ({ flow, pending: { operation, receivedAtMillis }, priority, sender }: QueuedRequest): number => {
  if (mustComplete(operation, priority)) return Infinity
  const waitMillis = Math.min(waitMillisOf(operation), sender?.queueMillisMax ?? Infinity)
  if (waitMillis > 0) return receivedAtMillis + Math.max(waitMillis, waitQueueMillisMin)
  return receivedAtMillis + (flow.resends ? resendingQueueMillisMax : queueMillisMax)
}

/** The client of a detached acquire may still come for the grant. */
const isDroppable = ({ pending: { operation }, priority }: QueuedRequest, isDetached: boolean): boolean =>
  !mustComplete(operation, priority) && !(isDetached && acquireIn(operation) !== undefined)

/** Time in the queue counts against a wait, but not against the timeout for the leader's response. */
const shortenWait = (pending: Pending, delayMillis: number): void => {
  const acquire = acquireIn(pending.operation)
  pending.deadlineMillis += Math.max(0, delayMillis - (acquire?.waitMs ?? 0))
  if (acquire === undefined || acquire.waitMs === 0) return
  pending.operation = { command: { ...acquire, waitMs: Math.max(1, acquire.waitMs - delayMillis) } }
}
