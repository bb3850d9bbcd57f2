/**
 * The I/O of one connection, from its dial until it closes. It sends the dispatcher's calls while it is active, always
 * delivers their outcomes, and reports everything else as events for the connection manager.
 */
import { Effect, Latch, type Scope } from "effect"
import type { Outcome } from "../../api/rpc/StreamProtocol.ts"
import type { NoAnswer } from "../ClientErrors.ts"
import { never } from "../manager/Constants.ts"
import type { Action, Event, NodeState } from "../manager/Events.ts"
import type { Link } from "../transport/ClientTransport.ts"
import type { DialOptions, NetworkTransport } from "../transport/NetworkTransport.ts"
import type { Batch } from "./Batches.ts"
import { Channel } from "./Channel.ts"
import type { Dispatcher } from "./Dispatcher.ts"

export type Dial = Extract<Action, { readonly type: "dial" }>

interface Owner {
  readonly dispatcher: Dispatcher
  readonly transport: NetworkTransport
  readonly onEvent: (event: Event) => void
  readonly onFailure: (error: NoAnswer) => void
}

export class NodeConnection {
  readonly dial: Dial
  readonly dialedAt: number
  /** Null until the connection is open. */
  link: Link | null = null
  channel = new Channel(false)
  state: NodeState = { node: "", leader: "", isReady: true, idleMillis: never }
  credentials: "current" | "checking" | "outdated" = "current"
  /** When a draining connection closes at the latest. */
  drainsUntil = Infinity
  readonly #owner: Owner
  readonly #woken = Latch.makeUnsafe(false)
  readonly #closed = Latch.makeUnsafe(false)
  #pingId = -1
  #isPingDue = false

  constructor(dial: Dial, owner: Owner) {
    this.dial = dial
    this.dialedAt = owner.dispatcher.now
    this.#owner = owner
  }

  /** Dials and serves the connection. Its sockets outlive a failure until `close`, because they may have to drain. */
  get run(): Effect.Effect<void> {
    const untilFailure = Effect.map(Effect.flip(this.#serve()), this.#owner.onFailure)
    return Effect.scoped(this.whileOpen(Effect.andThen(untilFailure, Effect.never)))
  }

  whileOpen<R>(effect: Effect.Effect<void, never, R>): Effect.Effect<void, never, R> {
    return Effect.raceFirst(this.#closed.await, effect)
  }

  close(): void {
    this.#closed.openUnsafe()
  }

  ping(): void {
    this.#isPingDue = true
    this.wake()
  }

  /** Resumes this connection's sender, and the one that waits for the outbox, which may no longer be active. */
  wake(): void {
    this.#owner.dispatcher.options.outbox.wake()
    this.#woken.openUnsafe()
  }

  outdate(): void {
    this.credentials = "outdated"
    this.#owner.onEvent({ type: "outdated", id: this.dial.id })
  }

  #serve(): Effect.Effect<never, NoAnswer, Scope.Scope> {
    const { address, id, kind } = this.dial
    const { dispatcher, onEvent, transport } = this.#owner
    const options: DialOptions = {
      kind,
      onNode: (state) => this.#setState(state),
      onRequestLost: (attempt, why) => {
        dispatcher.nodeErrors.set(address, why)
        dispatcher.attemptLost(attempt)
      }
    }
    return Effect.gen({ self: this }, function*() {
      const link = yield* transport.connect(address, (outcomes) => this.#receive(outcomes), options)
      this.link = link
      this.channel = new Channel(link.isPooled ?? link.drained !== undefined)
      if (link.nodeId !== undefined) this.state = { ...this.state, node: link.nodeId }
      onEvent({ type: "opened", id, ...this.state })
      if (link.tokenReplaced) yield* Effect.forkChild(Effect.map(link.tokenReplaced, () => this.outdate()))
      return yield* Effect.raceFirst(link.ended, this.#sendForever(link))
    })
  }

  #sendForever(link: Link): Effect.Effect<never, NoAnswer> {
    const { dispatcher } = this.#owner
    const sendFrom = (batches: ReadonlyArray<Batch>, at: number): Effect.Effect<void, NoAnswer> => {
      if (at < batches.length) return Effect.flatMap(link.send(batches[at]!), () => sendFrom(batches, at + 1))
      if (dispatcher.active === this.channel) return dispatcher.options.outbox.ready
      return this.#woken.await
    }
    return Effect.forever(Effect.suspend(() => sendFrom(this.#takeBatches(), 0)), { disableYield: true })
  }

  #takeBatches(): ReadonlyArray<Batch> {
    const { dispatcher } = this.#owner
    this.#woken.closeUnsafe()
    const batches = dispatcher.active === this.channel ? dispatcher.takeBatches() : []
    if (!this.#isPingDue) return batches
    this.#isPingDue = false
    this.#pingId = dispatcher.nextId()
    return [[{ operations: [{ _tag: "Ping", id: this.#pingId }] }], ...batches]
  }

  #receive(outcomes: ReadonlyArray<Outcome>): void {
    const { dispatcher, onEvent, transport } = this.#owner
    dispatcher.receive(outcomes)
    for (const outcome of outcomes) {
      if (outcome._tag === "Leader") {
        if (transport.followsLeader) this.#setState({ ...this.state, leader: outcome.address ?? "" })
      } else if (outcome._tag !== "RenewNow" && outcome.id === this.#pingId) onEvent({ type: "pong", id: this.dial.id })
    }
  }

  #setState(state: NodeState): void {
    const { dispatcher, onEvent } = this.#owner
    const hasNewLeader = state.leader !== "" && state.leader !== this.state.leader
    this.state = state
    if (hasNewLeader && dispatcher.active === this.channel) dispatcher.endBackoffs()
    if (this.link !== null) onEvent({ type: "node", id: this.dial.id, ...state })
  }
}
