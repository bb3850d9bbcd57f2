/**
 * The driver of the acquire window (docs/internals/connection-manager.md). It reports events to the window, performs
 * its actions, and owns its ping and its timer. A client without a backlog has neither.
 */
import { Effect } from "effect"
import { overloaded } from "../../api/OverloadLimits.ts"
import type { Overloaded } from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import { AcquireWindow, type Action, noActions, type Report } from "../window/AcquireWindow.ts"
import type { Ticket } from "../window/Ticket.ts"
import { overloadedError } from "./CallErrors.ts"
import type { Fork } from "./ClientSession.ts"
import type { Call } from "./PendingCall.ts"
import type { PendingCalls } from "./PendingCalls.ts"

export interface NewAcquire {
  /** Whether the acquire is unsent because its session is being opened. */
  readonly awaitsSession: boolean
  readonly proceed: () => void
  readonly refuse: (problem: Problem) => void
}

/** The current state of the active connection's node. */
export interface ActiveNode {
  readonly isLeaderless: boolean
}

const heldBackMax = 1_000_000

export class WindowDriver {
  readonly #calls: PendingCalls
  readonly #fork: Fork
  readonly #window = new AcquireWindow<NewAcquire>()
  readonly #awaitingSession = new Set<Ticket<NewAcquire>>()
  /** The actions that those in progress have caused. */
  readonly #caused: Array<ReadonlyArray<Action<NewAcquire>>> = []
  #isPerforming = false
  #node: ActiveNode | null = null
  #ping: Call | null = null
  #timerAt = Infinity
  #cancelTimer = () => {}

  constructor(calls: PendingCalls, fork: Fork) {
    this.#calls = calls
    this.#fork = fork
  }

  get allowanceMillis(): number {
    return this.#window.allowanceMillis
  }

  /**
   * The error of an acquire that has had no response by its deadline, or null unless the node reports a queue. The node
   * rejects a queued acquire only after 2 s, which can be later than the deadline of a short wait.
   */
  get congestionError(): Overloaded | null {
    if (!this.#window.isCongested || !this.#isAvailable) return null
    return overloaded("load", "The node is queueing this client's acquires. This one was canceled and holds no lock.")
  }

  /** Lets an acquire proceed now or later, or refuses it. It must call `leave` when it ends. */
  enter(ticket: Ticket<NewAcquire>, now: number, limitMillis: number, locksHeld: number): void {
    if (this.#window.heldBack >= heldBackMax) this.refuseAsFull(ticket)
    else this.#perform(this.#window.enter(now, ticket, limitMillis, locksHeld))
  }

  /** Called whenever the acquire has selected a session. */
  submitted(ticket: Ticket<NewAcquire>): void {
    if (ticket.acquire.awaitsSession) return void this.#awaitingSession.add(ticket)
    this.#window.sent(ticket)
    return this.#perform(noActions)
  }

  leave(ticket: Ticket<NewAcquire>): void {
    this.#awaitingSession.delete(ticket)
    this.#perform(this.#window.leave(ticket))
  }

  /** Fails an acquire because the client has reached a limit on pending calls. */
  refuseAsFull(ticket: Ticket<NewAcquire>): void {
    this.#perform(this.#window.leave(ticket, true))
    ticket.acquire.refuse(overloadedError())
  }

  /** Called when acquires may no longer await their session. */
  sessionsChanged(): void {
    for (const ticket of this.#awaitingSession) {
      if (ticket.acquire.awaitsSession) continue
      this.#awaitingSession.delete(ticket)
      this.#window.sent(ticket)
    }
    this.#perform(noActions)
  }

  /** Called when a node has rejected an acquire or an open. */
  rejected(problem: Overloaded): void {
    if (problem.limit !== "load") return this.sessionsChanged()
    this.#window.rejected(this.#calls.now)
    return this.#perform(noActions)
  }

  /** Called for each new active connection. Without a stream, all acquires proceed. */
  connected(isStream: boolean, node: ActiveNode | null = null): void {
    if (this.#ping !== null) this.#calls.drop(this.#ping)
    this.#ping = null
    this.#node = node
    this.#perform(this.#window.connected(isStream))
  }

  /** Fails all held-back acquires. */
  abort(problem: Problem): void {
    for (const action of this.#window.abort()) if (action.type === "abort") action.acquire.refuse(problem)
    this.#perform(noActions)
  }

  get #isAvailable(): boolean {
    return this.#calls.isResponsive && this.#node?.isLeaderless === false
  }

  /** An action can end its acquire at once, which starts the next. The queue keeps that from recursing. */
  #perform(actions: ReadonlyArray<Action<NewAcquire>>): void {
    if (this.#isPerforming) {
      if (actions.length > 0) this.#caused.push(actions)
      return
    }
    this.#isPerforming = true
    // Creating an error costs more than all the rest of a held-back acquire.
    let error: Overloaded | undefined
    try {
      for (let batch: typeof actions | undefined = actions, next = 0; batch; batch = this.#caused[next++]) {
        for (const action of batch) {
          if (action.type === "start") action.acquire.proceed()
          else if (action.type === "ping") this.#sendPing(action.report)
          else action.acquire.refuse(error ??= heldBackError())
        }
        if (next === this.#caused.length) this.#tickIfDue()
      }
    } finally {
      this.#isPerforming = false
      this.#caused.length = 0
    }
  }

  #tickIfDue(): void {
    const { dueAt } = this.#window
    if (dueAt === Infinity) return this.#setTimer(Infinity)
    const { now } = this.#calls
    if (dueAt <= now) return this.#perform(this.#window.tick(now, this.#isAvailable))
    return dueAt < this.#timerAt ? this.#setTimer(dueAt) : undefined
  }

  #setTimer(at: number): void {
    if (at === this.#timerAt) return
    this.#cancelTimer()
    this.#cancelTimer = () => {}
    this.#timerAt = at
    if (at === Infinity) return
    this.#cancelTimer = this.#fork(Effect.map(Effect.sleep(Math.max(1, Math.ceil(at - this.#calls.now))), () => {
      this.#cancelTimer = () => {}
      this.#timerAt = Infinity
      this.#perform(noActions)
    }))
  }

  #sendPing(report: Report | undefined): void {
    let unreported = report
    this.#ping = this.#calls.submit({
      session: null,
      operation: (id) => {
        const ping = { _tag: "Ping" as const, id, ...unreported }
        // A resend would count the failures twice.
        unreported = undefined
        return ping
      },
      deadline: Infinity,
      isBlocking: false,
      kind: "ping",
      // After a rejection, the acquires proceed and receive their own errors.
      settle: (result) => {
        this.#ping = null
        this.#perform(this.#window.pong(this.#calls.now, result._tag === "Pong" ? result.queued ?? 0 : 0))
      }
    })
  }
}

const heldBackError = (): Overloaded =>
  overloaded("load", "The node is still queueing this client's earlier acquires. Nothing was sent.")
