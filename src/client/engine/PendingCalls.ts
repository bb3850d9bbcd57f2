/**
 * Tracks the pending calls of one client, independently of connections and nodes. Calls submitted in the same
 * event-loop iteration are sent in one batch. Each call is retried on the active connection until it completes or its
 * deadline passes. The success of an older attempt may complete a call, but its error completes nothing.
 *
 * A call costs no fiber and no timer. Retries are safe: acquires, releases and renewals that change the TTL carry a
 * sequence number, other renewals are idempotent, and the client ends a surplus session.
 */
import type { Types } from "effect"
import type { SessionId } from "../../api/FieldSchemas.ts"
import type { Overloaded } from "../../api/Problems.ts"
import type { Outcome, Problem } from "../../api/rpc/StreamProtocol.ts"
import { ShortLivedMap } from "../../data/ShortLivedMap.ts"
import type { LeaseClock } from "../LeaseClock.ts"
import { clamp, constants, never } from "../manager/Constants.ts"
import type { Load } from "../manager/Events.ts"
import type { SessionNotice } from "../transport/ClientTransport.ts"
import { type Batch, packBatches } from "./Batches.ts"
import type { Channel } from "./Channel.ts"
import { renewFraction } from "./LeaseFractions.ts"
import { LossReports } from "./LossReports.ts"
import { Observations } from "./Observations.ts"
import type { Outbox } from "./Outbox.ts"
import { type Call, type CallOptions, type CallSession, isThrottled, priorityOf, withinLease } from "./PendingCall.ts"

export interface PendingCallsOptions {
  readonly clock: LeaseClock["Service"]
  /** Returns a random number between 0 and 1. */
  readonly random: () => number
  readonly outbox: Outbox
  /** Called when a call is queued or must be retried. `tick` must then be called soon. */
  readonly onBusy: () => void
  /** Called when a renewal may return a revocation notice: for this session, or else for any session. */
  readonly onRenewNow: (session?: SessionId) => void
  /**
   * Called when the node rejects the connection's access key. The handler must either reconnect with a newer key or
   * call `failUnauthenticated`.
   */
  readonly onKeyRejected: (isKeyKnown: boolean) => void
  /** Called when a node has rejected an acquire or an open, which is then retried. */
  readonly onOverloaded: (problem: Overloaded) => void
  /** Called with a session that was opened by a superseded attempt. */
  readonly onSurplusSession: (session: SessionId) => void
  /** Called when a background call keeps being rejected. No caller receives that error. */
  readonly onRepeatedRejection: (problem: Problem) => void
}

/** The state of the pending calls after a tick. */
interface Summary {
  /** The driver adds the sessions and the IDs of the undrained connections. */
  readonly load: Types.Mutable<Load> & { readonly type: "tick" }
  /** Whether a call other than a renewal was submitted since the previous tick. */
  readonly isUsed: boolean
  /** The connections with an unanswered attempt. */
  readonly busy: Set<Channel>
  /** The connections with an unanswered attempt other than a wait. */
  readonly undrained: Set<Channel>
  /** The time of the next deadline or retry. */
  dueAt: number
}

/** An unanswered attempt of a call that has since been resent or has ended. */
interface OlderAttempt {
  readonly call: Call
  readonly channel: Channel
  readonly sentAt: number
  readonly expiresAt: number
}

type Response = Exclude<Outcome, { readonly _tag: "Leader" | "RenewNow" }>

/** Extra time allowed for the response to a blocking call, because the node starts timing when the request arrives. */
export const graceMillis = 1_000

/** How long a non-blocking request is retried before it fails with `Unavailable`. */
export const requestTimeoutMillis = 10_000

/** The client's limit on pending calls. It is below the node's 131,072, to leave capacity for releases and renewals. */
const callsMax = 130_000

const retryMillis = 50
const retryMillisMax = 1_000

/** An attempt that fails after this time counts as a first failure. */
const failureResetMillis = 5_000

/** A rejected call is retried every second at first. Then it is reported, and backs off unless it is a renewal. */
const rejectedRetryMillis = 1_000
const rejectedRetryMillisMax = 8_000
const quickRetriesMax = 5

/** If each waiter needs its own connection, a failover resends this many at once, and the others at 200 per second. */
const httpWaitBurst = 16

/** After this time without a response, a node counts as unresponsive. */
const unresponsiveMillisMax = 3_000

/** How long the response to an older attempt is awaited. */
export const drainMillis = 30_000

/** An overdue call with this many unanswered attempts is resent only after a switch. */
const attemptsMax = 4

export class PendingCalls {
  readonly options: PendingCallsOptions
  /** Maps each node address that was tried to the reason why the node did not respond. */
  readonly nodeErrors = new Map<string, string>()
  readonly observations = new Observations()
  readonly reports = new LossReports()
  /** All pending calls, keyed by the ID of their latest attempt. */
  readonly #pending = new ShortLivedMap<number, Call>()
  readonly #older = new Map<number, OlderAttempt>()
  #active: Channel | null = null
  #lastId = 0
  #isClosed = false
  #hasTimedOut = false
  #receivedAt = -Infinity
  /** When the active connection last completed an operation. */
  #progressAt = -Infinity
  #hasProgress = false
  #hasNewWait = false
  #isUsed = false
  #acquires = 0

  constructor(options: PendingCallsOptions) {
    this.options = options
  }

  /** The current time, for timestamps and scheduling. It may lag after a system suspend, so leases use `exactNow`. */
  get now(): number {
    return this.options.clock.atLeast()
  }

  /** The current time including any system suspend. Used to decide whether a lease has expired. */
  get exactNow(): number {
    return this.options.clock.now()
  }

  /** Whether the number of pending calls is close to a node's limit for one connection. */
  get isFull(): boolean {
    return this.#pending.size >= callsMax
  }

  get active(): Channel | null {
    return this.#active
  }

  get size(): number {
    return this.#pending.size
  }

  get isIdle(): boolean {
    return this.#pending.size === 0
  }

  /** The transient error that is causing a pending call to be retried, or null. */
  get problem(): Problem | null {
    return this.#all().map((call) => this.#problemOf(call)).find((problem) => problem !== null) ?? null
  }

  /** Whether a response is likely: the client is connected, and no node has timed out since the last response. */
  get isResponsive(): boolean {
    return this.#active !== null && !this.#hasTimedOut
  }

  /** Whether `close` has been called. No call is sent after that. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Queues a call for sending. After `close`, the call is dropped and never completes. */
  submit(options: CallOptions): Call {
    // V8 builds a literal much faster than a spread, and all calls then have the same shape.
    const call = {
      session: options.session,
      operation: options.operation,
      settle: options.settle,
      deadline: options.deadline,
      isBlocking: options.isBlocking,
      kind: options.kind,
      canSend: options.canSend,
      hasLocalDeadline: options.hasLocalDeadline,
      updateAt: options.updateAt,
      retryOn: options.retryOn,
      onRejected: options.onRejected,
      isCleanup: options.isCleanup,
      id: -1,
      sentAt: -1,
      channel: null,
      validFromId: 0,
      olderAttempts: 0,
      startedAt: Infinity,
      failures: 0,
      failedOn: null,
      rejections: 0,
      overloads: 0,
      retryAt: Infinity,
      isInOutbox: false,
      isUpdated: false,
      problem: null,
      authFailure: null
    } satisfies Required<Call>
    if (call.kind !== "renewal") this.#isUsed = true
    if (!this.#isClosed) this.#enqueue(call)
    return call
  }

  /** Counts an acquire for the connection manager. One acquire can take several calls. */
  countAcquire(): void {
    this.#acquires += 1
  }

  isRenewal(id: number): boolean {
    return this.#pending.get(id)?.kind === "renewal"
  }

  nextId(): number {
    return ++this.#lastId
  }

  /** Removes a call without invoking its callback, and returns whether it was pending. */
  drop(call: Call): boolean {
    const { channel, id, sentAt } = call
    if (channel !== null) {
      this.#older.set(id, { call, channel, sentAt, expiresAt: this.now + drainMillis })
      call.olderAttempts += 1
      this.#endAttempt(call)
    }
    return this.#pending.delete(id)
  }

  /** Sends a pending call again because its meaning has changed, so that no older attempt can complete it. */
  resend(call: Call): void {
    this.#repeat(call)
    call.validFromId = call.id
  }

  /** On the active stream, a second copy adds load, and helps only if it is a renewal whose first copy has failed. */
  resendOverdue(ageMillis: number): void {
    const { now } = this
    for (const call of this.#all()) {
      if (!call.channel || (call.channel === this.#active && call.channel.isStream && call.kind !== "renewal")) continue
      const isOverdue = !call.isBlocking && now - call.sentAt >= ageMillis && !isRecentFree(call, now)
      if (isOverdue && call.olderAttempts + 1 < attemptsMax) this.#repeat(call)
    }
  }

  /** Retries the calls with transient errors at once, because the cluster has a new leader. */
  endBackoffs(): void {
    for (const call of this.#all()) {
      if (call.failures > 0 && call.retryAt < Infinity && !isThrottled(call)) this.#repeat(call)
      call.failures = 0
    }
  }

  renewOneWait(): void {
    this.#all().findLast((call) => call.isBlocking && isReady(call))?.session?.renewEarly()
  }

  /** Sends the calls that were waiting for this session to be ready. */
  resendCallsOf(session: CallSession): void {
    for (const call of this.#all()) if (call.session === session && call.channel === null) this.resend(call)
  }

  /** Makes a connection active. Resends the pending calls, and paces the waits if the connection is pooled. */
  connected(channel: Channel, type: "switch" | "move" = "switch"): void {
    this.#active = channel
    this.#hasProgress = false
    this.options.outbox.takeAll()
    const { now } = this
    let waits = 0
    for (const call of this.#all().toSorted((a, b) => priorityOf(a) - priorityOf(b))) {
      call.failedOn = null
      const mayStay = type === "move"
        ? !call.isBlocking && call.kind !== "renewal"
        : isRecentFree(call, now)
      if ((mayStay && call.channel !== null) || isThrottled(call)) continue
      const isPaced = channel.isPooled && call.isBlocking && call.sentAt >= 0 && ++waits > httpWaitBurst
      const pacedAt = now + (waits - httpWaitBurst) * constants.httpWaitMillis
      if (isPaced && pacedAt + graceMillis < call.deadline) {
        call.retryAt = pacedAt
        call.authFailure = null
      } else this.#repeat(call)
    }
  }

  disconnected(): void {
    this.#active = null
  }

  /** Resends the calls whose latest attempt was on a connection that has ended. */
  channelLost(channel: Channel): void {
    for (const [id, older] of this.#older) if (older.channel === channel) this.#takeOlder(id)
    for (const call of this.#all()) {
      if (call.channel !== channel) continue
      this.#endAttempt(call)
      if (call.retryAt === Infinity) this.#repeat(call)
    }
  }

  /** Retries a call whose attempt has failed without a node's response. */
  attemptLost(id: number): void {
    const call = this.#pending.get(id)
    if (call === undefined) this.#takeOlder(id)
    else this.#backOff(call, this.#endAttempt(call))
  }

  /** Times out all pending calls. */
  close(): void {
    this.#isClosed = true
    for (const call of this.#all()) if (this.#isPending(call)) this.#timeOut(call)
  }

  /** Empties the outbox into batches and marks the calls as sent. Skips calls that have completed or are not ready. */
  takeBatches(): ReadonlyArray<Batch> {
    const { active, now } = this
    if (active === null) return []
    const calls: Array<Call> = []
    const ready = this.options.outbox.takeAll()
    const candidates = active.hasQueued ? active.mergeWithQueued(ready) : ready
    for (const call of candidates) if (this.#beginAttempt(call, active, now)) calls.push(call)
    return packBatches(calls, now)
  }

  receive(outcomes: ReadonlyArray<Outcome | SessionNotice>): void {
    this.#hasTimedOut = false
    // Updates the clock once for all outcomes: a grant is void if the system was suspended past the end of its lease.
    const now = this.options.clock.now()
    this.#receivedAt = this.observations.receivedAt = now
    for (const outcome of outcomes) {
      if (outcome._tag === "RenewNow") this.options.onRenewNow("session" in outcome ? outcome.session : undefined)
      else if (outcome._tag !== "Leader") this.#settle(outcome, now)
    }
  }

  /** Fails the calls whose access key was rejected. Used when the application has no newer key. */
  failUnauthenticated(): void {
    for (const call of this.#all()) {
      if (call.authFailure !== null && this.#isPending(call)) this.#fail(call, call.authFailure)
    }
  }

  /** Fails a session's calls. Its cleanup calls can continue, with or without their callers. */
  failCallsOf(session: CallSession, problem: Problem, cleanup: "fail" | "continue" | "background"): void {
    for (const call of this.#all()) {
      if (call.session !== session || !this.#isPending(call)) continue
      if (call.isCleanup !== true || cleanup === "fail") this.reject(call, problem)
      else if (cleanup === "background") call.onRejected?.(problem)
    }
  }

  /** Fails a call, unless it has already completed. */
  reject(call: Call, problem: Problem): void {
    if (this.drop(call)) call.settle({ _tag: "Failed", id: call.id, problem })
  }

  /** Times out expired calls, resends the calls that are due, and summarizes the rest. */
  tick(): Summary {
    const { now } = this
    for (const call of this.#all()) {
      if (this.#dueAt(call) > now || !this.#isPending(call)) continue
      if (call.deadline + this.#graceFor(call) <= now) this.#timeOut(call)
      else if (!call.isUpdated && call.updateAt !== undefined && call.updateAt <= now) this.#update(call)
      else this.#repeat(call)
    }
    for (const [id, { expiresAt }] of this.#older) if (expiresAt <= now) this.#takeOlder(id)
    const summary = this.#summarize(now)
    const { oldestMillis, ttlMillis } = summary.load
    const silentMillis = Math.min(oldestMillis, now - this.#receivedAt)
    this.#hasTimedOut ||= silentMillis >= Math.min(unresponsiveMillisMax, ttlMillis / 4)
    this.#hasProgress = this.#hasNewWait = this.#isUsed = false
    this.#acquires = 0
    return summary
  }

  #summarize(now: number): Summary {
    const load: Summary["load"] = {
      type: "tick",
      sessions: 0,
      waits: 0,
      requests: 0,
      renewals: 0,
      acquires: this.#acquires,
      hasProgress: this.#hasProgress,
      hasNewWait: this.#hasNewWait,
      oldestMillis: 0,
      ttlMillis: never,
      leaseMillis: never,
      deadlineMillis: never,
      allowanceMillis: 0,
      undrained: []
    }
    const summary: Summary = { load, isUsed: this.#isUsed, busy: new Set(), undrained: new Set(), dueAt: Infinity }
    const addAttempt = ({ isBlocking }: Call, channel: Channel) => {
      summary.busy.add(channel)
      if (!isBlocking) summary.undrained.add(channel)
    }
    for (const { call, channel } of this.#older.values()) addAttempt(call, channel)
    for (const call of this.#pending.values()) {
      summary.dueAt = Math.min(summary.dueAt, this.#dueAt(call))
      if (call.channel !== null) addAttempt(call, call.channel)
      if (this.#active === null && call.kind !== "renewal") {
        load.deadlineMillis = clamp(Math.floor(call.deadline - now), 0, load.deadlineMillis)
      }
      if (isReady(call)) addLoad(load, call, now)
      else call.startedAt = Infinity
    }
    return summary
  }

  #dueAt(call: Call): number {
    const { channel, deadline, isBlocking, isUpdated, retryAt, sentAt, updateAt = Infinity } = call
    const refreshAt = isBlocking && channel !== null ? sentAt + channel.waitResendMillis : Infinity
    return Math.min(deadline + this.#graceFor(call), retryAt, refreshAt, isUpdated ? Infinity : updateAt)
  }

  // The grace period also covers an acquire that is about to be sent. Otherwise a short wait would fail on a free lock.
  #graceFor(call: Call): number {
    const isQueued = this.#active !== null && call.isBlocking && call.retryAt === Infinity &&
      call.session?.isRetryingOpen !== true
    return isQueued && call.hasLocalDeadline?.() !== true ? graceMillis : 0
  }

  /** Returns a copy of the pending calls. Completing a call may remove others, so check `#isPending` in loops. */
  #all(): ReadonlyArray<Call> {
    return [...this.#pending.values()]
  }

  #isPending(call: Call): boolean {
    return this.#pending.get(call.id) === call
  }

  #update(call: Call): void {
    call.isUpdated = true
    this.resend(call)
  }

  #repeat(call: Call): void {
    if (this.drop(call)) this.#enqueue(call)
  }

  #enqueue(call: Call): void {
    call.id = this.nextId()
    call.retryAt = Infinity
    call.authFailure = null
    this.#pending.set(call.id, call)
    // The outbox is not drained while disconnected, and the next connection resends all pending calls anyway.
    if (this.#active !== null) this.options.outbox.add(call)
    this.options.onBusy()
  }

  /** Marks a call as sent. Returns false if it must not be sent now. */
  #beginAttempt(call: Call, channel: Channel, now: number): boolean {
    const isDue = call.channel === null && call.retryAt === Infinity && isReady(call) && this.#isPending(call)
    if (!isDue || !channel.admit(call)) return false
    call.channel = channel
    call.sentAt = now
    call.startedAt = Math.min(call.startedAt, now)
    if (call.isBlocking) this.#hasNewWait = true
    return true
  }

  /** Frees the latest attempt's place in its window, and returns its connection. */
  #endAttempt(call: Call): Channel | null {
    const { channel } = call
    call.channel = null
    channel?.release(call)
    if (channel?.hasQueued === true) this.options.outbox.wake()
    return channel
  }

  #takeOlder(id: number): OlderAttempt | undefined {
    const older = this.#older.get(id)
    if (older !== undefined) older.call.olderAttempts -= 1
    this.#older.delete(id)
    return older
  }

  #settle(outcome: Response, now: number): void {
    const call = this.#pending.get(outcome.id)
    if (call === undefined) return this.#settleOlder(outcome, now)
    const channel = this.#endAttempt(call)
    if (outcome._tag !== "Failed") return this.#complete(call, outcome, channel, now)
    const { problem } = outcome
    if (isTransient(problem)) {
      countOverload(call, channel, problem)
      call.problem = problem
      if (problem._tag !== "Overloaded") return this.#backOff(call, channel)
      this.#throttle(call, problem.retryAfterMs)
      return call.kind === "acquire" || call.kind === "open" ? this.options.onOverloaded(problem) : undefined
    }
    if (problem._tag !== "Unauthenticated") return this.#fail(call, problem, channel)
    // The active connection may have a newer key.
    if (channel !== this.#active) return this.#repeat(call)
    call.authFailure = problem
    call.retryAt = now + rejectedRetryMillisMax
    return this.options.onKeyRejected(problem.keyKnown === true)
  }

  #settleOlder(outcome: Response, now: number): void {
    const older = this.#takeOlder(outcome.id)
    if (outcome._tag === "Failed") return older && countOverload(older.call, older.channel, outcome.problem)
    if (older !== undefined && outcome.id >= older.call.validFromId && this.drop(older.call)) {
      // A lease counts from the attempt that was answered.
      older.call.sentAt = older.sentAt
      this.#complete(older.call, outcome, older.channel, now)
    } else if (outcome._tag === "SessionOpened") this.options.onSurplusSession(outcome.session)
  }

  #complete(call: Call, outcome: Response, channel: Channel | null, now: number): void {
    // A node that cannot commit still responds to pings.
    if (channel === this.#active && call.kind !== "ping") {
      this.#progressAt = now
      this.#hasProgress = true
      if (!call.isBlocking) this.#hasNewWait = false
    }
    this.#pending.delete(call.id)
    call.settle(outcome)
  }

  #fail(call: Call, problem: Problem, channel: Channel | null = null): void {
    if (call.retryOn?.(problem) !== true) {
      return this.#complete(call, { _tag: "Failed", id: call.id, problem }, channel, this.now)
    }
    call.authFailure = null
    call.rejections += 1
    const doublings = call.kind === "renewal" ? 0 : Math.max(0, call.rejections - quickRetriesMax)
    // Another node may accept the call, but a permanent rejection must not cause switches forever.
    if (call.kind !== "renewal" && call.rejections >= quickRetriesMax) call.startedAt = Infinity
    this.#retryIn(call, Math.min(rejectedRetryMillisMax, rejectedRetryMillis * 2 ** doublings))
    if (call.rejections === quickRetriesMax) this.options.onRepeatedRejection(problem)
    return call.onRejected?.(problem)
  }

  #backOff(call: Call, channel: Channel | null): void {
    call.failures = this.now - call.sentAt >= failureResetMillis ? 1 : call.failures + 1
    if (call.failures >= 2 && channel !== null && channel === call.failedOn) channel.isFailing = true
    call.failedOn = channel
    const millis = withinLease(call, Math.min(retryMillisMax, retryMillis * 2 ** (call.failures - 1)))
    this.#retryIn(call, millis * (1 - this.options.random() / 2))
  }

  #throttle(call: Call, retryAfterMillis: number | undefined): void {
    if (retryAfterMillis === undefined) return this.#backOff(call, null)
    const isRenewal = call.kind === "renewal"
    if (!isRenewal) call.startedAt = Infinity
    const millis = isRenewal ? withinLease(call, retryAfterMillis) : retryAfterMillis
    this.#retryIn(call, millis * (1 + this.options.random() / 2))
  }

  #retryIn(call: Call, millis: number): void {
    call.retryAt = this.now + millis
    this.options.onBusy()
  }

  #timeOut(call: Call): void {
    const problem = this.#problemOf(call)
    this.drop(call)
    call.settle({ _tag: "TimedOut", problem, isConnected: this.#active !== null })
  }

  /** The error that keeps a call from completing. An outage is over once the node makes progress again. */
  #problemOf(call: Call): Problem | null {
    const isOutageOver = call.isBlocking && call.problem?._tag !== "Overloaded" && call.channel !== null &&
      this.#progressAt > call.sentAt
    return isOutageOver ? null : call.problem ?? call.session?.openProblem ?? null
  }
}

const addLoad = (load: Summary["load"], call: Call, now: number): void => {
  const { isBlocking, isInOutbox, kind, session } = call
  load.ttlMillis = Math.min(load.ttlMillis, session?.ttlMillis ?? never)
  load[isBlocking ? "waits" : "requests"] += 1
  if (isBlocking) return
  // A call stays in the outbox only while the node is not reading.
  if (isInOutbox) call.startedAt = Math.min(call.startedAt, now)
  load.oldestMillis = Math.max(load.oldestMillis, Math.floor(now - call.startedAt))
  if (kind !== "renewal" || session === null) return
  load.renewals += 1
  // A lease that has ended is renewed only for running work. After an outage, the cluster allows a TTL for that.
  const leaseMillis = session.lostAt > now ? session.lostAt - now : session.ttlMillis * renewFraction
  load.leaseMillis = Math.min(load.leaseMillis, Math.floor(leaseMillis))
}

type TransientProblem = Extract<Problem, { readonly _tag: "NoLeader" | "OutcomeUnknown" | "Overloaded" }>

/** Only `holdfast forget` frees capacity for run keys. */
const isTransient = (problem: Problem): problem is TransientProblem =>
  problem._tag === "Overloaded" ? problem.limit !== "run-keys" : ["NoLeader", "OutcomeUnknown"].includes(problem._tag)

const countOverload = (call: Call, channel: Channel | null, problem: Problem): void => {
  if (problem._tag === "Overloaded" && channel?.isStream === true) call.overloads += 1
}

const isReady = ({ canSend, session }: Call): boolean =>
  (session === null || session.id !== null) && canSend?.() !== false

/** If a force-release has succeeded, its duplicate may fail. It is resent only if its node seems unresponsive. */
const isRecentFree = ({ kind, sentAt }: Call, now: number): boolean =>
  kind === "free" && now - sentAt < unresponsiveMillisMax
