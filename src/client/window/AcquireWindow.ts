/**
 * The acquire window (`docs/internals/connection-manager.md`): flow control for a client's new acquires, as a
 * deterministic state machine without I/O. Each method is an event, and returns the actions for the driver. The Go and
 * Java packages contain ports, which replay `clients/window-transcripts`.
 *
 * An acquire beyond the window is held back before it has a session or a request, so a backlog is never resent, and
 * never delays a renewal or release. A wait has no prompt response. An acquire therefore also leaves the window when a
 * pong confirms that the node has admitted it, so the window does not limit the number of waiters.
 */
import { DeadlineHeap } from "../../data/DeadlineHeap.ts"
import { type Ticket, TicketQueue } from "./Ticket.ts"

export const constants = {
  sizeMin: 4,
  /** Small, because a whole fleet may start at once. */
  sizeInitial: 16,
  /** The size after the first pong without a queue, so that a moderate burst costs one extra round trip. */
  sizeHealthy: 128,
  sizeMax: 4_096,
  /** Acquires that have reached their limit may fill the window to this multiple of `sizeMax`. */
  overdueFactor: 4,
  /** How many acquires of one level start in a row before those of the lower levels get a turn. */
  overtakesMax: 32,
  /** The shortest limit. A shorter wait would bypass the window, or fail before it could obtain a free lock. */
  limitMillisMin: 500,
  /** Congestion that lasts this long is an overload. */
  overloadMillis: 2_000,
  /** The interval of reports, and the longest delay between the pings of a congested window. */
  pingIntervalMillis: 1_000,
  /** The time for the first pong of a burst, which is late if a whole fleet has started one. */
  burstAllowanceMillis: 400,
  /** A congested node is working, and queues an open for up to 2 s. A switch would only add duplicates to its load. */
  congestionAllowanceMillis: 5_000
}

export interface Report {
  readonly heldBack: number
  /** The acquires that have failed as overloaded in the client since the previous report. */
  readonly failed: number
}

export type Action<A> =
  | { readonly type: "start" | "fail" | "abort"; readonly acquire: A }
  | { readonly type: "ping"; readonly report?: Report }

/** Shared, so that an acquire without a backlog allocates as little as possible. */
export const noActions: ReadonlyArray<never> = []

/** The held-back acquires whose callers hold the same number of locks. */
class Level<A> extends TicketQueue<A> {
  overtakes = 0
}

export class AcquireWindow<A> {
  readonly #sizeMax: number
  // The held-back acquires, by the number of locks that their callers hold, and by their limits.
  readonly #levels: Array<Level<A>> = []
  readonly #limits = new DeadlineHeap<Ticket<A>>()
  // The acquires in the window: not yet sent, sent after the latest ping, and sent before it.
  readonly #unsent = new TicketQueue<A>()
  readonly #sent = new TicketQueue<A>()
  readonly #pinged = new TicketQueue<A>()
  #isEnabled = true
  #size = constants.sizeInitial
  #lastOrder = 0
  #heldBack = 0
  #startsSincePing = 0
  /** How many acquires started between the previous ping and the unanswered one. Null if no ping is unanswered. */
  #startsBeforePing: number | null = null
  #pongAt = 0
  /** The first of the consecutive pongs that have reported a queue. Null if the latest reported none. */
  #queuedSince: number | null = null
  #congestedSince: number | null = null
  #failed = 0
  #reportAt = 0

  constructor(sizeMax = constants.sizeMax) {
    this.#sizeMax = sizeMax
  }

  get size(): number {
    return this.#size
  }

  get heldBack(): number {
    return this.#heldBack
  }

  get isCongested(): boolean {
    return this.#congestedSince !== null
  }

  /** The time by which the manager extends its timeouts. */
  get allowanceMillis(): number {
    if (this.isCongested) return constants.congestionAllowanceMillis
    return this.heldBack > 0 ? constants.burstAllowanceMillis : 0
  }

  /** When `tick` must be called. Every event can change this time, also to one in the past. */
  get dueAt(): number {
    return Math.min(this.#limits.first?.deadline ?? Infinity, this.#pingAt)
  }

  /** A new acquire, which may be held back for `limitMillis`. Its caller holds `locksHeld` other locks. */
  enter(now: number, ticket: Ticket<A>, limitMillis: number, locksHeld: number): ReadonlyArray<Action<A>> {
    if (!this.#isEnabled || this.#started < this.#size) return [this.#start(ticket)]
    if (!this.#hasReport) this.#reportAt = now + constants.pingIntervalMillis
    ticket.order = ++this.#lastOrder
    while (this.#levels.length <= locksHeld) this.#levels.push(new Level())
    ticket.moveTo(this.#levels[locksHeld]!)
    this.#heldBack += 1
    this.#limits.schedule(ticket, now + Math.max(limitMillis, constants.limitMillisMin))
    return []
  }

  /** The acquire's request precedes any later ping on the connection. */
  sent(ticket: Ticket<A>): void {
    if (ticket.queue === this.#unsent) ticket.moveTo(this.#sent)
  }

  /** The acquire has ended. `isOverloaded` counts an acquire that the driver itself has failed as overloaded. */
  leave(ticket: Ticket<A>, isOverloaded = false): ReadonlyArray<Action<A>> {
    if (isOverloaded) this.#failed += 1
    this.#remove(ticket)
    return this.#fill()
  }

  /** The response to the latest ping. The node has not yet admitted `queued` of this client's acquires and opens. */
  pong(now: number, queued: number): ReadonlyArray<Action<A>> {
    if (this.#startsBeforePing === null) return []
    if (queued > 0) {
      // Only new acquires count, so that repeated pings during one slow commit shrink the window once.
      const excess = Math.min(queued, this.#startsBeforePing, this.#size)
      this.#size = Math.max(constants.sizeMin, this.#size - Math.ceil(excess / 2))
      this.#congestedSince ??= now
    } else if (this.heldBack > 0) this.#grow()
    this.#queuedSince = queued > 0 ? this.#queuedSince ?? now : null
    this.#startsBeforePing = null
    this.#pongAt = now
    while (this.#pinged.size > queued) this.#pinged.first!.moveTo(null)
    const actions = this.#fill()
    if (queued === 0 && this.heldBack === 0) this.#congestedSince = null
    return actions
  }

  /** The node has rejected an acquire or an open because of its load. */
  rejected(now: number): void {
    if (!this.#isEnabled) return
    this.#size = constants.sizeMin
    this.#congestedSince ??= now
  }

  /** A connection has become active. Without a stream there are no pings, and so there is no window. */
  connected(isStream: boolean): ReadonlyArray<Action<A>> {
    this.#isEnabled = isStream
    this.#startsBeforePing = this.#queuedSince = null
    if (isStream) return []
    this.#congestedSince = null
    for (const queue of [this.#unsent, this.#sent, this.#pinged]) while (queue.size > 0) queue.first!.moveTo(null)
    return this.#fill()
  }

  /** No held-back acquire can succeed, because the client has been closed or its credentials have been rejected. */
  abort(): ReadonlyArray<Action<A>> {
    const actions: Array<Action<A>> = []
    while (this.heldBack > 0) actions.push({ type: "abort", acquire: this.#remove(this.#next()) })
    return actions
  }

  /** During an outage, an acquire starts at its limit, so that it fails with the error of that outage. */
  tick(now: number, isAvailable: boolean): ReadonlyArray<Action<A>> {
    const actions: Array<Action<A>> = []
    const hasLasted = this.#congestedSince !== null && now - this.#congestedSince >= constants.overloadMillis
    for (let due = this.#limits.first; due !== undefined && due.deadline <= now; due = this.#limits.first) {
      if (isAvailable && (hasLasted || this.#started >= constants.overdueFactor * this.#sizeMax)) {
        this.#failed += 1
        actions.push({ type: "fail", acquire: this.#remove(due) })
      } else actions.push(this.#start(due))
    }
    if (this.#pingAt <= now) actions.push(this.#ping(now))
    return actions
  }

  get #started(): number {
    return this.#unsent.size + this.#sent.size + this.#pinged.size
  }

  get #hasReport(): boolean {
    return this.heldBack > 0 || this.#failed > 0
  }

  get #pingAt(): number {
    if (!this.#isEnabled || this.#startsBeforePing !== null) return Infinity
    const reportAt = this.#hasReport ? this.#reportAt : Infinity
    const mayJump = !this.isCongested && this.#size < constants.sizeHealthy
    // A pong can start a held-back acquire, or end the congestion.
    const needsPong = this.heldBack > 0 ? this.#sent.size + this.#pinged.size > 0 || mayJump : this.isCongested
    if (!needsPong) return reportAt
    // The delay equals the age of the queue. It thus doubles with each ping, and is zero under a frozen clock.
    const delayMillis = Math.min(constants.pingIntervalMillis, this.#pongAt - (this.#queuedSince ?? this.#pongAt))
    return Math.min(reportAt, this.#pongAt + delayMillis)
  }

  #ping(now: number): Action<A> {
    this.#startsBeforePing = this.#startsSincePing
    this.#startsSincePing = 0
    while (this.#sent.size > 0) this.#sent.first!.moveTo(this.#pinged)
    if (!this.#hasReport || now < this.#reportAt) return { type: "ping" }
    const report = { heldBack: this.heldBack, failed: this.#failed }
    this.#failed = 0
    this.#reportAt = now + constants.pingIntervalMillis
    return { type: "ping", report }
  }

  /** If most of the window is waiting for sessions, more acquires would only wait too. */
  #grow(): void {
    if (2 * this.#unsent.size <= this.#size) this.#size = Math.min(this.#sizeMax, 2 * this.#size)
    if (!this.isCongested) this.#size = Math.max(this.#size, constants.sizeHealthy)
  }

  #fill(): ReadonlyArray<Action<A>> {
    if (this.heldBack === 0) return noActions
    const actions: Array<Action<A>> = []
    while (this.heldBack > 0 && this.#started < this.#size) actions.push(this.#start(this.#next()))
    return actions
  }

  /** The caller that holds more locks goes first, so that a burst finishes its calls before it starts others. */
  #next(): Ticket<A> {
    let next: Ticket<A> | undefined
    for (let index = this.#levels.length - 1; index >= 0; index--) {
      const level = this.#levels[index]!
      if (level.size === 0) continue
      next = level.first
      if (++level.overtakes <= constants.overtakesMax) break
      level.overtakes = 0
    }
    return next!
  }

  #start(ticket: Ticket<A>): Action<A> {
    const acquire = this.#remove(ticket)
    if (this.#isEnabled) {
      ticket.moveTo(this.#unsent)
      this.#startsSincePing += 1
    }
    return { type: "start", acquire }
  }

  #remove(ticket: Ticket<A>): A {
    if (ticket.queue instanceof Level) this.#heldBack -= 1
    this.#limits.cancel(ticket)
    ticket.moveTo(null)
    return ticket.acquire
  }
}
