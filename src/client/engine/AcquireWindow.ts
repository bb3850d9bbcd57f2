/**
 * Flow control for new acquires (`docs/internals/connection-manager.md`). An acquire beyond the window is held back
 * before it has a session or a call, so a backlog is never resent, and never delays a renewal or release.
 *
 * A wait has no prompt response. An acquire therefore also leaves the window when the response to a later ping shows
 * that the node has admitted it, so the window does not limit the number of waiters.
 */
import { NoLeader, Overloaded } from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import { absent, DeadlineHeap, type Due } from "../../data/DeadlineHeap.ts"
import { IntrusiveList, type Linked } from "../../data/IntrusiveList.ts"
import type { Dispatcher } from "./Dispatcher.ts"
import type { Call } from "./PendingCall.ts"

export interface NewAcquire {
  readonly startedAt: number
  readonly deadline: number
  /** Whether the acquire is unsent because its session is being opened. */
  readonly awaitsSession: boolean
  /** Whether its owner already holds or awaits the lock. It is then not held back, so that it shares that grant. */
  readonly hasClaim: boolean
  readonly proceed: () => void
  readonly timedOut: (problem: Problem | null) => void
}

/** An uncongested window keeps up to `retained` at a reset, because each doubling costs a burst a round trip. */
export const windowSize = { min: 8, initial: 32, retained: 256, max: 4_096 }

const congestionBacklog = 2_500

/** How long the response of a congested node extends the timeout. */
const reportTtlMillis = 2_000

/** Pings back off while a node reports a queue, because those of many clients would add to its load. */
const pingDelayMillis = { min: 50, max: 800 }

const heldBackMax = 1_000_000

/** As in a node's queue, an acquire may wait at least this long, so that a short wait can obtain a free lock. */
const heldBackMillisMin = 500

/** An acquire is late in the second half of its time, but at most this long before its deadline. */
const lateMillisMax = 2_000

/** How long a window without a backlog keeps a size that it does not use. */
const resetMillis = 1_000

/** The position of an acquire in the window or before it. */
export class Ticket implements Linked<Ticket>, Due {
  readonly acquire: NewAcquire
  list: IntrusiveList<Ticket> | null = null
  older: Ticket | undefined = undefined
  newer: Ticket | undefined = undefined
  deadline = 0
  order = 0
  slot = absent

  constructor(acquire: NewAcquire) {
    this.acquire = acquire
  }
}

export class AcquireWindow {
  readonly #dispatcher: Dispatcher
  readonly #started = new IntrusiveList<Ticket>()
  readonly #heldBack = new IntrusiveList<Ticket>()
  /** These start last. Under sustained overload, strict FIFO would send only acquires that are about to expire. */
  readonly #late = new IntrusiveList<Ticket>()
  readonly #deadlines = new DeadlineHeap<Ticket>()
  #startedCount = 0
  #heldBackCount = 0
  #lastOrder = 0
  #size = windowSize.initial
  #resetAt = Infinity
  #isEnabled = false
  #isAdvancing = false
  #ping: Call | null = null
  #respondedAt = 0
  /** Zero unless the latest response reported a queue. */
  #pingDelay = 0
  /** Whether any response has reported a queue since the last reset. */
  #isCongested = false

  constructor(dispatcher: Dispatcher) {
    this.#dispatcher = dispatcher
  }

  get isFull(): boolean {
    return this.#heldBackCount >= heldBackMax
  }

  /** The next deadline of a held-back acquire. */
  get dueAt(): number {
    return this.#deadlines.first?.deadline ?? Infinity
  }

  /**
   * Added to the waits of a tick, each of which extends the manager's timeout by a millisecond. A node that keeps
   * reporting a queue is working, and a switch would only add duplicates to its load.
   */
  get backlog(): number {
    const isReported = this.#isCongested && this.#dispatcher.now < this.#respondedAt + reportTtlMillis
    return isReported && !this.#dispatcher.isIdle ? congestionBacklog : 0
  }

  /** Called for each new active connection. A disabled window lets all acquires proceed. */
  setEnabled(isEnabled: boolean): void {
    this.#isEnabled = isEnabled
    this.#pingDelay = 0
    if (!isEnabled && this.#ping !== null) {
      this.#dispatcher.drop(this.#ping)
      this.#ping = null
    }
    this.advance()
  }

  /** Lets an acquire proceed now or later, unless it times out first. It must call `leave` when it ends. */
  enter(ticket: Ticket): void {
    const { acquire } = ticket
    if (!this.#isEnabled) return acquire.proceed()
    if (this.#heldBackCount === 0) {
      if (acquire.startedAt >= this.#resetAt) this.#reset()
      if (!this.#isCongested && 2 * this.#startedCount >= this.#size) this.#resetAt = acquire.startedAt + resetMillis
      if (this.#startedCount < this.#size) return this.#start(ticket)
    }
    if (acquire.hasClaim) return acquire.proceed()
    ticket.order = ++this.#lastOrder
    moveTo(this.#heldBack, ticket)
    this.#deadlines.schedule(ticket, Math.max(acquire.deadline, acquire.startedAt + heldBackMillisMin))
    if (++this.#heldBackCount === 1) this.advance()
    return this.#dispatcher.options.onBusy()
  }

  leave(ticket: Ticket): void {
    const wasStarted = ticket.list === this.#started
    this.#remove(ticket)
    if (wasStarted) this.advance()
  }

  /** Starts the acquires that fit. If others remain, pings at once, unless the node has reported a queue. */
  advance(): void {
    if (this.#heldBackCount === 0 || this.#isAdvancing) return
    this.#isAdvancing = true
    while (this.#heldBackCount > 0 && (this.#startedCount < this.#size || !this.#isEnabled)) this.#start(this.#next())
    this.#isAdvancing = false
    if (this.#pingDelay > 0 || !this.#needsPing) return
    const sent = this.#sent()
    if (sent.length > 0) this.#sendPing(sent)
  }

  tick(isLeaderless: boolean): void {
    if (this.#heldBackCount === 0) return
    const { isResponsive, now } = this.#dispatcher
    // Creating an error costs more than all the rest of a held-back acquire.
    let error: Problem | undefined
    while (this.dueAt <= now) {
      const ticket = this.#deadlines.first!
      this.#remove(ticket)
      if (!isResponsive) ticket.acquire.timedOut(null)
      else if (isLeaderless) ticket.acquire.timedOut(error ??= new NoLeader({}))
      else if (this.#isCongested) ticket.acquire.timedOut(error ??= overloaded())
      else this.#start(ticket)
    }
    if (this.#needsPing && now >= this.#respondedAt + this.#pingDelay) this.#sendPing(this.#sent())
  }

  get #needsPing(): boolean {
    return this.#heldBackCount > 0 && this.#ping === null
  }

  #reset(): void {
    this.#size = this.#isCongested ? windowSize.initial : Math.min(this.#size, windowSize.retained)
    this.#pingDelay = 0
    this.#isCongested = false
    this.#resetAt = Infinity
    // Old waiters must not make a single acquire wait for a ping.
    for (const ticket of this.#sent()) this.#remove(ticket)
  }

  #next(): Ticket {
    const heldBack = this.#heldBack
    if (!this.#isCongested) return this.#late.first ?? heldBack.first!
    const { now } = this.#dispatcher
    while (heldBack.first !== undefined && isLate(heldBack.first, now)) moveTo(this.#late, heldBack.first)
    return heldBack.first ?? this.#late.first!
  }

  #start(ticket: Ticket): void {
    this.#remove(ticket)
    moveTo(this.#started, ticket)
    this.#startedCount += 1
    ticket.acquire.proceed()
  }

  #remove(ticket: Ticket): void {
    if (ticket.list === null) return
    if (ticket.list === this.#started) this.#startedCount -= 1
    else {
      this.#heldBackCount -= 1
      this.#deadlines.cancel(ticket)
    }
    moveTo(null, ticket)
  }

  /** The acquires in the window that the node would read before a ping, oldest first. */
  #sent(): ReadonlyArray<Ticket> {
    const sent: Array<Ticket> = []
    for (let ticket = this.#started.first; ticket !== undefined; ticket = ticket.newer) {
      if (!ticket.acquire.awaitsSession) sent.push(ticket)
    }
    return sent
  }

  #sendPing(sent: ReadonlyArray<Ticket>): void {
    this.#ping = this.#dispatcher.submit({
      session: null,
      operation: (id) => ({ _tag: "Ping", id }),
      deadline: Infinity,
      isBlocking: false,
      kind: "ping",
      // After a rejection, the acquires proceed and receive their own errors.
      settle: (result) => this.#confirm(sent, result._tag === "Pong" ? result.queued ?? 0 : 0)
    })
  }

  #confirm(sent: ReadonlyArray<Ticket>, queued: number): void {
    const { now, options } = this.#dispatcher
    this.#ping = null
    this.#respondedAt = now
    this.#pingDelay = queued > 0 ? Math.min(pingDelayMillis.max, 2 * this.#pingDelay || pingDelayMillis.min) : 0
    this.#resetAt = now + resetMillis
    if (queued > 0) {
      this.#isCongested = true
      this.#size = Math.max(windowSize.min, this.#size - Math.ceil(Math.min(queued, this.#size) / 2))
    } else if (sent.length > 0) {
      const step = this.#isCongested ? Math.max(windowSize.min, Math.floor(this.#size / 8)) : this.#size
      this.#size = Math.min(windowSize.max, this.#size + step)
    }
    const unfinished = sent.filter(({ list }) => list !== null)
    for (let index = 0; index < unfinished.length - queued; index++) this.#remove(unfinished[index]!)
    this.advance()
    if (this.#needsPing) options.onBusy()
  }
}

const moveTo = (list: IntrusiveList<Ticket> | null, ticket: Ticket): void => {
  ticket.list?.remove(ticket)
  ticket.list = list
  list?.add(ticket)
}

const isLate = ({ acquire, deadline }: Ticket, now: number): boolean =>
  deadline - now < Math.min(lateMillisMax, now - acquire.startedAt)

const overloaded = () =>
  new Overloaded({ detail: "The node is still queueing this client's earlier acquires. Nothing was sent." })
