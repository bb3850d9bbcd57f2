/**
 * One session of a client. It is opened when it is first needed, and renewed for all its locks at once. By the
 * client's own clock it is lost before the cluster can end it.
 *
 * Its deadline counts from before the renewal was sent. Once lost, it stays lost: later answers change nothing.
 */
import { Effect } from "effect"
import type { SessionId } from "../../api/Fields.ts"
import { SessionExpired } from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/Conversation.ts"
import { BriefMap } from "../../data/BriefMap.ts"
import type { LossReason } from "../ClientErrors.ts"
import { Beats } from "./Beats.ts"
import type { Call, Settled } from "./Call.ts"
import { Claims } from "./Claims.ts"
import { endInCluster } from "./EndInCluster.ts"
import type { Endings } from "./Endings.ts"
import { type Noticed, Notices } from "./Notices.ts"
import { makeRoom, type Waiter, windowMax } from "./Renumbering.ts"
import { Seqs } from "./SequenceWindow.ts"
import type { SessionOptions } from "./SessionOptions.ts"
import { type Asked, askToKeep, renewAs } from "./Staying.ts"
import { notOfSession } from "./Undecided.ts"

/** A grant in the session. `lose` is called when the session is over. */
export interface Grant extends Noticed {
  readonly lose: (reason: LossReason) => void
  /** Checks the clock. */
  readonly look: () => void
  readonly release: (done: () => void) => void
}

export class ClientSession {
  readonly options: SessionOptions
  readonly seqs = new Seqs()
  readonly grants = new BriefMap<Grant, true>()
  /** Grants that may end before the session does. */
  readonly holds = new BriefMap<Grant, true>()
  /** Grants whose `withLock`, `withLocks` or `lead` work is running, including lost ones. */
  readonly working = new Set<Grant>()
  /** Ordered by their numbers. */
  readonly waiters = new BriefMap<Waiter, true>()
  readonly claims = new Claims()
  readonly notices = new Notices()
  readonly #beats: Beats
  /** Null until the session is open. */
  id: SessionId | null = null
  /** Whether anything may be asked in it. */
  isReady = false
  /** The call that opens the session. */
  #opening: Call | null = null
  /** Set by `close`: counts the requests that its caller waits for. */
  #cleanup: Endings | null = null
  /** Set if the session was closed while it was being opened: called when it has ended. */
  #closing: (() => void) | null = null
  /** When the last accepted renewal was sent. */
  #renewedAt = 0
  /** When the client checks the clock next. If that comes much too late, the machine has slept. */
  #lookAt = Infinity
  readonly #ownerPart: string
  #owners = 0
  #isOver = false
  #renewal: Call | null = null
  /** Handles that were not released yet. Work may still go on under those that are lost. */
  #inHand = 0
  /** The session is lost by the client's own clock. The cluster may still keep it. */
  #isGivenUp = false

  constructor(options: SessionOptions) {
    this.options = options
    this.#beats = new Beats(() => options.engine.now, options.progressMillis ?? Infinity)
    if (options.atLeastMillis !== undefined) this.seqs.done(this.seqs.next())
    this.#ownerPart = Math.floor(options.engine.options.random() * ownerParts).toString(36)
    this.#open()
  }

  /** Why the session is not open yet. Calls that wait for it were not sent, so their outcome is never unknown. */
  get problem(): Problem | null {
    const problem = this.id === null ? this.#opening?.problem ?? null : null
    return problem?._tag === "OutcomeUnknown" ? null : problem
  }

  /** Whether an attempt to open the session has failed, and none has succeeded yet. */
  get isRetrying(): boolean {
    return this.id === null && Boolean(this.#opening?.problem)
  }

  /** Whether new acquires may use it. */
  get isUsable(): boolean {
    return !this.#isOver && !this.isForOne && this.seqs.window < windowMax
  }

  get isForOne(): boolean {
    return this.options.progressMillis !== undefined || this.options.atLeastMillis !== undefined
  }

  /** When the client takes it for lost, unless it is renewed before. */
  get lostAt(): number {
    return this.id === null ? Infinity : this.#renewedAt + this.options.ttlMillis * lostPart
  }

  /** Whether a renewal is overdue. */
  get isInJeopardy(): boolean {
    return this.options.engine.nowForCertain >= this.#renewedAt + this.options.ttlMillis * jeopardyPart
  }

  /** A quick form of `isOver`, which may lag after the machine slept. Before you rely on a lock, ask `isOver`. */
  get hasEnded(): boolean {
    return this.#isOverAt(this.options.engine.now)
  }

  get isOver(): boolean {
    return this.#isOverAt(this.options.engine.nowForCertain)
  }

  #isOverAt(now: number): boolean {
    if (!this.#isOver && now >= this.lostAt) {
      this.#end(this.#beats.isMissing ? "no-progress" : "expired", new SessionExpired({}))
    }
    return this.#isOver
  }

  /**
   * Stops renewing and reports all locks as lost. The session ends in the cluster once no work is running under its
   * locks. Until then each lock is released separately: at once, or when its work ends.
   */
  close(cleanup: Endings): void {
    if (this.#cleanup !== null || (this.isOver && !this.#isGivenUp)) return
    const inUse = new Set([...this.working].map(({ facts }) => facts.token))
    const idle = [...this.grants.keys()].filter(({ facts }) => !inUse.has(facts.token))
    this.#cleanup = cleanup
    // A pending request may still open the session, which then has to be ended.
    if (this.id === null && this.#opening !== null && this.#opening.sentAt >= 0) {
      cleanup.begun()
      this.#closing = () => cleanup.done()
    }
    this.#end("closed", new SessionExpired({}))
    this.#endIfUnused()
    if (!this.#isGivenUp) return
    for (const grant of idle) {
      cleanup.begun()
      grant.release(() => cleanup.done())
    }
  }

  /** How much longer running work keeps the session from being ended: until its lease expires, at most. */
  get drainMillis(): number {
    const { engine, ttlMillis } = this.options
    return this.#isGivenUp ? Math.max(0, this.#renewedAt + ttlMillis - engine.now) : 0
  }

  /** Given up by the client, while some holder has not released its lock yet. */
  get isInTheWay(): boolean {
    return this.#isGivenUp && this.#inHand > 0
  }

  /** A handle for a grant was made. */
  taken(): void {
    this.#inHand += 1
    this.#beats.beat()
  }

  /** The work under its lock has made progress. */
  beat(): void {
    const isLate = this.#beats.isMissing
    this.#beats.beat()
    if (isLate && this.#renewal !== null) this.options.engine.again(this.#renewal)
  }

  /** A handle was released. */
  letGo(grant: Grant): void {
    this.working.delete(grant)
    this.#inHand -= 1
    this.#endIfUnused()
  }

  // Holders learn of the loss while the cluster still keeps the lock for them, so that they have time to stop. When
  // all of them have stopped, the session would only block others, so the client ends it.
  #endIfUnused(): void {
    if (!this.#isGivenUp || (this.#cleanup === null ? this.#inHand : this.working.size) > 0) return
    this.#isGivenUp = false
    const endings = this.#cleanup ?? this.options.endings
    endings.begun()
    endInCluster(this, () => endings.done())
    this.options.onDrained()
  }

  /** The cluster has no such session any more. */
  expired(): void {
    this.#end("session-ended", new SessionExpired({}))
  }

  /** An owner that is unique in this session, also among the owners that callers named. */
  nextOwner(): string {
    this.#owners += 1
    return `${this.#ownerPart}-${this.#owners.toString(36)}`
  }

  /** A number for a new request. */
  nextSeq(): number {
    if (this.seqs.window >= windowMax / 2) makeRoom(this.seqs, this.waiters)
    return this.seqs.next()
  }

  #open(): void {
    const { engine, label, ttlMillis: ttlMs } = this.options
    const call: Call = engine.submit({
      session: null,
      operation: (id) => ({ _tag: "OpenSession", id, ttlMs, label, notices: true }),
      deadline: Infinity,
      waits: false,
      opens: true,
      settle: (settled) => this.#opened(call, settled)
    })
    this.#opening = call
  }

  #opened(call: Call, settled: Settled): void {
    if (this.#isOver) return this.#openedTooLate(settled)
    if (settled._tag === "Failed") return this.leave(settled.problem)
    if (settled._tag !== "SessionOpened") throw new Error(`broken invariant: ${settled._tag} opens no session`)
    const { atLeastMillis, engine, fork, ttlMillis } = this.options
    // The answer took too long: too little of the TTL is left.
    if (engine.now >= call.sentAt + ttlMillis * lostPart) return this.#open()
    this.id = settled.session
    this.#renewedAt = call.sentAt
    fork(this.#keep)
    if (atLeastMillis === undefined) return this.#ready()
    return askToKeep(this, atLeastMillis, (problem, sentAt) => {
      if (this.isOver) return
      this.#renewedAt = sentAt
      if (problem === null) return this.#ready()
      this.leave(problem)
      endInCluster(this, () => {})
    })
  }

  #ready(): void {
    this.isReady = true
    this.options.engine.againFor(this)
  }

  /** Renews the session and asks for more, in place of any other renewal. */
  renewAs(askedAt: (now: number) => Asked, settle: (problem: Problem | null, sentAt: number) => void): void {
    if (this.#renewal !== null) this.options.engine.drop(this.#renewal)
    this.#renewal = renewAs(this, askedAt, (problem, sentAt) => {
      this.#renewal = null
      settle(problem, sentAt)
    })
  }

  /** The client has no more to do with the session, and does not end it: the cluster may keep its lock. */
  leave(problem: Problem | null): void {
    this.#isGivenUp = false
    if (problem === null) this.#isOver = true
    else this.#end("session-ended", problem)
  }

  #openedTooLate(settled: Settled): void {
    const done = this.#closing ?? (() => {})
    if (settled._tag !== "SessionOpened") return done()
    this.id = settled.session
    return endInCluster(this, done)
  }

  /** Renews the session each third of its TTL, and notices when it is lost. */
  readonly #keep: Effect.Effect<void> = Effect.suspend(() => {
    if (this.isOver) return Effect.void
    if (this.isForOne && this.#inHand === 0 && this.seqs.window === 0) {
      return Effect.sync(() => this.close(this.options.endings))
    }
    const { engine, ttlMillis } = this.options
    const { now } = engine
    if (now >= this.#lookAt + lookMillisMax) { for (const hold of this.holds.keys()) hold.look() }
    const renewAt = this.#renewedAt + ttlMillis * renewPart
    if (now >= renewAt && this.#renewal === null && !this.#beats.isMissing) this.#renew()
    const next = now >= renewAt ? this.lostAt : Math.min(renewAt, this.lostAt)
    const millis = Math.ceil(Math.max(1, Math.min(next - now, lookMillisMax)))
    this.#lookAt = now + millis
    return Effect.andThen(Effect.sleep(millis), this.#keep)
  })

  /** The cluster has a notice, which it sends with the answer to a renewal. */
  renewNow(): void {
    if (this.id === null || this.hasEnded) return
    if (this.#renewal === null) this.#renew()
    else this.options.engine.again(this.#renewal)
  }

  #renew(): void {
    const call: Call = this.options.engine.submit({
      session: this,
      operation: (id) => ({ _tag: "RenewSession", id }),
      deadline: Infinity,
      waits: false,
      undecided: notOfSession,
      mayGo: () => !this.#beats.isMissing,
      settle: (settled) => this.#renewed(call, settled)
    })
    this.#renewal = call
  }

  #renewed(call: Call, settled: Settled): void {
    this.#renewal = null
    if (this.isOver) return
    if (settled._tag === "SessionRenewed") {
      this.#renewedAt = Math.max(this.#renewedAt, call.sentAt)
      this.notices.hear(settled.notices ?? [], call.sentAt, this.grants.keys())
    } else if (settled._tag === "Failed") this.#end("session-ended", settled.problem)
  }

  #end(reason: LossReason, problem: Problem): void {
    if (this.#isOver) return
    this.#isOver = true
    for (const grant of this.grants.keys()) grant.lose(reason)
    // Set only now, because some holders release their locks as soon as they learn of the loss.
    this.#isGivenUp = reason !== "session-ended" && this.id !== null
    this.options.engine.endCallsOf(this, problem, reason === "closed")
    this.#endIfUnused()
  }
}

const ownerParts = 36 ** 5
const renewPart = 1 / 3
const jeopardyPart = 2 / 3

/** A part of the TTL. The rest is a margin for clocks with different rates, and for the holder to stop. */
export const lostPart = 0.9

/** The longest time between two checks of the clock: timers stop while the machine sleeps. */
const lookMillisMax = 250
