/**
 * The I/O of one connection, from its dial until it closes. It sends the pending calls while it is active, always
 * delivers their outcomes, and reports everything else as events for the connection manager.
 */
import { Effect, Latch, type Scope } from "effect"
import type { LossReport } from "../../api/LossReport.ts"
import type { Outcome, Problem } from "../../api/rpc/StreamProtocol.ts"
import { NoAnswer } from "../ClientErrors.ts"
import type { NodeFailure } from "../LossDiagnosis.ts"
import { never } from "../manager/Constants.ts"
import type { Action, Event, NodeState } from "../manager/Events.ts"
import type { Link } from "../transport/ClientTransport.ts"
import { type DialOptions, failureOf, type NetworkTransport, NoCredentials } from "../transport/NetworkTransport.ts"
import type { Batch } from "./Batches.ts"
import { Channel } from "./Channel.ts"
import type { Fork } from "./ClientSession.ts"
import { failureFrom, hostOf } from "./Observations.ts"
import type { PendingCalls } from "./PendingCalls.ts"

export type Dial = Extract<Action, { readonly type: "dial" }>

interface Owner {
  readonly calls: PendingCalls
  readonly transport: NetworkTransport
  readonly fork: Fork
  /** Set if the address is not configured. The connection opens only if its node reports this cluster ID. */
  readonly requiredClusterId: string | undefined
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
  isLeaderless = false
  credentials: "current" | "checking" | "outdated" = "current"
  /** When a draining connection closes at the latest. */
  drainsUntil = Infinity
  readonly #owner: Owner
  readonly #woken = Latch.makeUnsafe(false)
  readonly #closed = Latch.makeUnsafe(false)
  readonly #hasState = Latch.makeUnsafe(false)
  #clusterId: string | undefined
  #pingId = -1
  #isPingDue = false
  /** The reports of losses that are in flight, by request ID. */
  readonly #reports = new Map<number, ReadonlyArray<LossReport>>()

  constructor(dial: Dial, owner: Owner) {
    this.dial = dial
    this.dialedAt = owner.calls.now
    this.#owner = owner
  }

  /** The node's ID if it is known, and otherwise its host and port. */
  get name(): string {
    return this.state.node || hostOf(this.dial.address)
  }

  /** The ID of the node's cluster, if the node knows a leader. */
  get servingClusterId(): string | null {
    return this.state.leader === "" ? null : this.#clusterId ?? null
  }

  /** Dials and serves the connection. Its sockets outlive a failure until `close`, because they may have to drain. */
  get run(): Effect.Effect<void> {
    const untilFailure = Effect.map(Effect.flip(this.#serve()), (error) => {
      const failure = failureOf(error)
      const kind = failure === "unauthenticated" ? "credentials" : "unreachable"
      // A refused upgrade explains no loss, because plain HTTP may work.
      if (failure === "refused") this.#recordArrival()
      else this.#observe({ kind: error instanceof NoCredentials ? "no-credentials" : kind, text: error.why })
      this.#owner.onFailure(error)
    })
    return Effect.scoped(this.whileOpen(Effect.andThen(untilFailure, Effect.never)))
  }

  whileOpen<R>(effect: Effect.Effect<void, never, R>): Effect.Effect<void, never, R> {
    return Effect.raceFirst(this.#closed.await, effect)
  }

  close(): void {
    this.#owner.calls.observations.streams.delete(this)
    this.#closed.openUnsafe()
  }

  ping(): void {
    this.#isPingDue = true
    this.wake()
  }

  /** Writes queued losses before it returns, because the process may exit next. A custom transport gets no reports. */
  reportLosses(): void {
    const { calls, fork, transport } = this.#owner
    if (this.link === null || calls.active !== this.channel || !transport.capabilities) return
    const losses = calls.reports.next([...this.#reports.values()].flat(), calls.now)
    if (losses.length === 0) return
    const id = calls.nextId()
    this.#reports.set(id, losses)
    fork(this.whileOpen(Effect.ignore(this.link.send([{ operations: [{ _tag: "Ping", id, losses }] }]))))
  }

  /** Resumes this connection's sender, and the one that waits for the outbox, which may no longer be active. */
  wake(): void {
    this.#owner.calls.options.outbox.wake()
    this.#woken.openUnsafe()
  }

  outdate(): void {
    this.credentials = "outdated"
    this.#owner.onEvent({ type: "outdated", id: this.dial.id })
  }

  #serve(): Effect.Effect<never, NoAnswer, Scope.Scope> {
    const { address, id, kind } = this.dial
    const { calls, onEvent, transport } = this.#owner
    const options: DialOptions = {
      kind,
      onNode: (state, clusterId, hasSessionLimit) => {
        this.channel.hasSessionLimit = hasSessionLimit
        this.#setState(state, clusterId)
      },
      onRequestLost: (attempt, why) => {
        // On a stream, this is a response, and any response to a ping shows that the stream works.
        if (kind === "stream") this.#recordArrival()
        if (attempt === this.#pingId) return onEvent({ type: "pong", id })
        if (this.#reports.delete(attempt)) return
        calls.nodeErrors.set(address, why)
        this.#observe({ kind: "unreachable", text: why })
        calls.attemptLost(attempt)
      }
    }
    return Effect.gen({ self: this }, function*() {
      calls.observations.recordSend(address, calls.now)
      const link = yield* transport.connect(address, (outcomes) => this.#receive(outcomes), options)
      if (this.#owner.requiredClusterId !== undefined) yield* this.#verifyCluster(link)
      this.#recordArrival()
      this.link = link
      const isPooled = link.isPooled ?? link.drained !== undefined
      const { hasSessionLimit } = this.channel
      this.channel = new Channel(isPooled, this.state.node !== "", kind === "stream" && Boolean(transport.capabilities))
      this.channel.hasSessionLimit = hasSessionLimit
      if (link.nodeId !== undefined) this.state = { ...this.state, node: link.nodeId }
      if (kind === "stream") calls.observations.streams.add(this)
      onEvent({ type: "opened", id, ...this.state })
      if (link.tokenReplaced) yield* Effect.forkChild(Effect.map(link.tokenReplaced, () => this.outdate()))
      return yield* Effect.raceFirst(link.ended, this.#sendForever(link))
    })
  }

  #verifyCluster({ address, ended }: Link): Effect.Effect<void, NoAnswer> {
    return Effect.flatMap(
      Effect.raceFirst(this.#hasState.await, ended),
      () =>
        this.#clusterId === this.#owner.requiredClusterId
          ? Effect.void
          : Effect.fail(new NoAnswer({ address, why: "the leader's address leads to another cluster" }))
    )
  }

  #sendForever(link: Link): Effect.Effect<never, NoAnswer> {
    const { calls } = this.#owner
    const sendFrom = (batches: ReadonlyArray<Batch>, at: number): Effect.Effect<void, NoAnswer> => {
      if (at < batches.length) {
        calls.observations.recordSend(this.dial.address, calls.now)
        return Effect.flatMap(link.send(batches[at]!), () => sendFrom(batches, at + 1))
      }
      if (calls.active === this.channel) return calls.options.outbox.ready
      return this.#woken.await
    }
    return Effect.forever(Effect.suspend(() => sendFrom(this.#takeBatches(), 0)), { disableYield: true })
  }

  #takeBatches(): ReadonlyArray<Batch> {
    const { calls } = this.#owner
    this.#woken.closeUnsafe()
    const batches = calls.active === this.channel ? calls.takeBatches() : []
    if (!this.#isPingDue) return batches
    this.#isPingDue = false
    this.#pingId = calls.nextId()
    return [[{ operations: [{ _tag: "Ping", id: this.#pingId }] }], ...batches]
  }

  #receive(outcomes: ReadonlyArray<Outcome>): void {
    const { calls, onEvent, transport } = this.#owner
    if (calls.active === this.channel) calls.observations.activeResponses += 1
    // A failure may end a session, whose diagnosis must include it.
    for (const outcome of outcomes) {
      if (outcome._tag === "Failed") this.#observe(failureFrom(outcome.problem, calls.isRenewal(outcome.id)))
    }
    calls.receive(outcomes)
    for (const outcome of outcomes) {
      if (outcome._tag === "RenewNow") continue
      if (outcome._tag === "Leader") {
        const state = { ...this.state, leader: outcome.address ?? "", isReady: outcome.isDraining !== true }
        if (transport.followsLeader) this.#setState(state, outcome.clusterId)
      } else if (outcome.id === this.#pingId) onEvent({ type: "pong", id: this.dial.id })
      else if (this.#reports.size > 0) this.#settleReport(outcome)
    }
    if (!calls.reports.isEmpty && this.#reports.size === 0 && outcomes.some(isServed)) this.reportLosses()
  }

  /** A report may meet the fault that caused its losses. They then stay queued until a node serves the client again. */
  #settleReport(outcome: Extract<Outcome, { readonly id: number }>): void {
    const losses = this.#reports.get(outcome.id) ?? []
    this.#reports.delete(outcome.id)
    if (outcome._tag !== "Failed" || !transientErrors.has(outcome.problem._tag)) {
      this.#owner.calls.reports.remove(losses)
    }
  }

  #recordArrival(): void {
    const { now, observations } = this.#owner.calls
    observations.receivedAt = now
  }

  #observe(failure: Omit<NodeFailure, "node"> | null): void {
    if (failure === null) return
    const { now, observations } = this.#owner.calls
    observations.recordFailure(this.dial.address, { node: this.name, ...failure }, now)
  }

  #setState(state: NodeState, clusterId: string | undefined): void {
    const { calls, onEvent } = this.#owner
    this.#recordArrival()
    const hasNewLeader = state.leader !== "" && state.leader !== this.state.leader
    // RPC also names no leader to a caller that may not read the cluster's status.
    this.isLeaderless = state.leader === "" && (state.node !== "" || this.state.leader !== "")
    this.state = state
    this.#clusterId = clusterId
    if (hasNewLeader && calls.active === this.channel) calls.endBackoffs()
    if (this.link !== null) onEvent({ type: "node", id: this.dial.id, ...state })
    this.#hasState.openUnsafe()
  }
}

const transientErrors = new Set<Problem["_tag"]>(["Unauthenticated", "Overloaded", "NoLeader", "OutcomeUnknown"])

/** Whether an outcome shows that the node serves this client's requests. */
const isServed = (outcome: Outcome): boolean =>
  outcome._tag === "Failed" ? failureFrom(outcome.problem, true) === null : "id" in outcome
