/**
 * The calls of one client, independent of links and nodes. All calls of one turn leave in one batch. Each call is
 * sent again over the next link, until it is settled or its deadline has passed.
 *
 * A call costs no fiber and no timer. It is safe to send a call again: acquires, releases and renewals with another TTL
 * carry a `seq`, other renewals may be repeated, and a session that was opened twice ends by its TTL.
 */
import { Queue } from "effect"
import type { Outcome, Problem } from "../../api/rpc/Conversation.ts"
import { BriefMap } from "../../data/BriefMap.ts"
import type { LeaseClock } from "../LeaseClock.ts"
import * as Call from "./Call.ts"
import type { ClientSession } from "./ClientSession.ts"
import { answerMillisMax, isToSendAgain, leaveMillis, patienceFor } from "./Patience.ts"

export interface EngineOptions {
  readonly clock: LeaseClock["Service"]
  /** A number from 0 to 1. */
  readonly random: () => number
  readonly outbox: Queue.Queue<Call.Call>
  /** Called when a call waits: from then on `tend` has to be called. */
  readonly onBusy: () => void
  /** Called when the node reports that it finds no leader. */
  readonly onNoLeader: () => void
  /** Called when the node reports the leader's address. */
  readonly onLeader: (address: string | null) => void
  /** Called when the node has a notice, which it sends with the answer to a renewal. */
  readonly onRenewNow: () => void
  /**
   * Called when the node refuses the key of the link. If the program has another key by now, a link with that key has
   * to follow; if not, `refusalsStand` has to be called.
   */
  readonly onKeyRefused: () => void
}

export class Engine {
  readonly options: EngineOptions
  /** For each address that was tried, why that node does not answer. */
  readonly tried = new Map<string, string>()
  /** All calls that are not settled, by the id of their latest attempt. */
  readonly #pending = new BriefMap<number, Call.Call>()
  #lastId = 0
  #isLinked = false
  #isClosed = false
  /** For how many calls of `tend` the node has owed an answer. */
  #silentLooks = 0
  /** How long it may owe one, as of the last call of `tend`. */
  #patience = Infinity

  constructor(options: EngineOptions) {
    this.options = options
  }

  /** For send times and scheduling. May lag after the machine slept; judge a lease by `nowForCertain`. */
  get now(): number {
    return this.options.clock.atLeast()
  }

  /** For judging whether a lease is over. */
  get nowForCertain(): number {
    return this.options.clock.now()
  }

  /** Whether the unanswered calls are close to what a node allows one connection. */
  get isFull(): boolean {
    return this.#pending.size >= callsMax
  }

  /** Whether a node was asked to open a session and has not answered yet. */
  get isOpening(): boolean {
    return this.#calls().some(({ opens, retryAt, sentAt }) => opens === true && sentAt >= 0 && retryAt === Infinity)
  }

  get isIdle(): boolean {
    return this.#pending.size === 0
  }

  /** Why a node does not do what it was asked for, if it has said so. The client goes on asking. */
  get problem(): Problem | null {
    const whys = this.#calls().map(({ problem, session }) => problem ?? session?.problem ?? null)
    return whys.find((why) => why !== null) ?? null
  }

  /** Whether the engine is closed. Then it sends nothing. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** If the engine is closed, the call is dropped without an outcome. */
  submit(options: Call.CallOptions): Call.Call {
    const call = Call.make(options)
    if (!this.#isClosed) this.#enqueue(call)
    return call
  }

  /** The outcome of the call is of no interest any more. */
  drop(call: Call.Call): void {
    this.#pending.delete(call.id)
  }

  /** Sends the call once more if it is not settled: it has something new to ask for, or its session is open now. */
  again(call: Call.Call): void {
    if (this.#pending.delete(call.id)) this.#enqueue(call)
  }

  /** Called when the session is open: sends the calls that waited for it. */
  againFor(session: ClientSession): void {
    for (const call of this.#calls()) if (call.session === session) this.again(call)
  }

  /** There is a new link: sends all calls that are not settled. */
  linked(): void {
    this.#isLinked = true
    this.#silentLooks = 0
    for (const call of this.#calls()) this.again(call)
  }

  unlinked(): void {
    this.#isLinked = false
  }

  /** Gives up all calls that are not settled. */
  close(): void {
    this.#isClosed = true
    for (const call of this.#calls()) if (this.#isPending(call)) this.#giveUp(call)
  }

  /** Which of the calls from the outbox are still to be sent. Some may be settled by now, or were sent again. */
  sendable(calls: ReadonlyArray<Call.Call>): ReadonlyArray<Call.Call> {
    const sendable = new Set<Call.Call>()
    for (const call of calls) {
      const isReady = (call.session === null || call.session.id !== null) && call.mayGo?.() !== false
      if (isReady && this.#isPending(call)) sendable.add(call)
    }
    return [...sendable]
  }

  hear(outcomes: ReadonlyArray<Outcome>): void {
    this.#silentLooks = 0
    // Reads the machine's clock once for all outcomes: if the machine slept past the end of a lease, a grant is
    // worthless.
    this.options.clock.now()
    for (const outcome of outcomes) {
      if (outcome._tag === "Leader") this.options.onLeader(outcome.address)
      else if (outcome._tag === "RenewNow") this.options.onRenewNow()
      else this.#settle(outcome)
    }
  }

  /** The program has no other key than the one that was refused. */
  refusalsStand(): void {
    for (const call of this.#calls()) {
      if (call.refusal !== null && this.#isPending(call)) this.#fail(call, call.refusal)
    }
  }

  /** The session is over: its calls fail, except for cleanup calls if `keepCleanup` is set. */
  endCallsOf(session: ClientSession, problem: Problem, keepCleanup = false): void {
    for (const call of this.#calls()) {
      if (call.session !== session || !this.#isPending(call) || (keepCleanup && call.isCleanup === true)) continue
      this.#pending.delete(call.id)
      call.settle({ _tag: "Failed", id: call.id, problem })
    }
  }

  /**
   * Gives up calls that are past their deadlines, and sends those again that are due. If the node owes an answer and
   * is silent, asks whether it is still there. Returns true if the client should leave the node.
   */
  tend(): boolean {
    const now = this.now
    let leaveAfter = Infinity
    for (const call of this.#calls()) {
      if (!this.#isPending(call)) continue
      // This includes an acquire that is about to be sent, or a short wait would fail even for a free lock.
      const isQueued = this.#isLinked && call.waits && call.retryAt === Infinity && call.session?.isRetrying !== true
      const grace = isQueued && call.outlasts?.() !== true ? graceMillis : 0
      if (call.deadline + grace <= now) this.#giveUp(call)
      else if (!call.isMoreSaid && call.moreAt !== undefined && call.moreAt <= now) this.#sayMore(call)
      else if (call.retryAt <= now || isToSendAgain(call, now)) this.again(call)
      else if (call.sentAt >= 0 && call.retryAt === Infinity) leaveAfter = Math.min(leaveAfter, patienceFor(call))
    }
    // A call with a shorter TTL was just sent: start counting the node's silence anew.
    const isShorter = leaveAfter < this.#patience
    this.#patience = leaveAfter
    if (!this.#isLinked || leaveAfter === Infinity || isShorter) this.#silentLooks = 0
    else this.#silentLooks += 1
    const silentMillis = this.#silentLooks * tendMillis
    if (silentMillis >= leaveAfter) return true
    const looksToAsk = Math.max(1, Math.round(leaveAfter / 3 / tendMillis))
    if (this.#silentLooks > 0 && this.#silentLooks % looksToAsk === 0) this.#ping()
    return false
  }

  /** A copy, because the outcome of one call may drop others in the same turn: see `#isPending`. */
  #calls(): ReadonlyArray<Call.Call> {
    return [...this.#pending.values()]
  }

  #isPending(call: Call.Call): boolean {
    return this.#pending.get(call.id) === call
  }

  #sayMore(call: Call.Call): void {
    call.isMoreSaid = true
    this.again(call)
  }

  #ping(): void {
    this.submit({
      session: null,
      operation: (id) => ({ _tag: "Ping", id }),
      deadline: this.now + leaveMillis,
      waits: false,
      settle: () => {}
    })
  }

  #enqueue(call: Call.Call): void {
    this.#lastId += 1
    call.id = this.#lastId
    call.retryAt = Infinity
    call.refusal = null
    this.#pending.set(call.id, call)
    // Without a link nothing empties the outbox. The next link sends all pending calls anyway.
    if (this.#isLinked) Queue.offerUnsafe(this.options.outbox, call)
    this.options.onBusy()
  }

  #settle(outcome: Exclude<Outcome, { readonly _tag: "Leader" | "RenewNow" }>): void {
    const call = this.#pending.get(outcome.id)
    // The answer to an attempt that a newer one has replaced.
    if (call === undefined) return
    if (outcome._tag !== "Failed") {
      this.#pending.delete(call.id)
      return call.settle(outcome)
    }
    const { problem } = outcome
    if (isPassing(problem)) return this.#retry(call, problem)
    if (problem._tag !== "Unauthenticated") return this.#fail(call, problem)
    call.refusal = problem
    call.retryAt = this.now + answerMillisMax
    return this.options.onKeyRefused()
  }

  #fail(call: Call.Call, problem: Problem): void {
    if (call.undecided?.has(problem._tag) === true) {
      call.refusal = null
      call.retryAt = this.now + undecidedMillis
      call.onRejected?.()
      return
    }
    this.#pending.delete(call.id)
    call.settle({ _tag: "Failed", id: call.id, problem })
  }

  #retry(call: Call.Call, problem: Passing): void {
    call.problem = problem
    const millis = "retryAfterMs" in problem && problem._tag === "Overloaded" ? problem.retryAfterMs : retryMillis
    call.retryAt = this.now + millis * (0.5 + this.options.random())
    if (problem._tag === "NoLeader") this.options.onNoLeader()
  }

  #giveUp(call: Call.Call): void {
    this.#pending.delete(call.id)
    const problem = call.problem ?? call.session?.problem ?? null
    call.settle({ _tag: "TimedOut", problem, isLinked: this.#isLinked })
  }
}

/** A node allows 131,072 unanswered calls on one connection. The rest is for releases and renewals. */
const callsMax = 130_000

/** How often `tend` is called while any call waits. */
export const tendMillis = 50

/** How far past its deadline the answer to a wait may come: the node counts the wait from the arrival of the call. */
export const graceMillis = 1_000

const retryMillis = 100

const undecidedMillis = 1_000

type Passing = Extract<Problem, { readonly _tag: "NoLeader" | "OutcomeUnknown" | "Overloaded" }>

const isPassing = (problem: Problem): problem is Passing =>
  problem._tag === "NoLeader" || problem._tag === "OutcomeUnknown" || problem._tag === "Overloaded"
