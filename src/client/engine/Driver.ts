/**
 * The driver of the connection manager (docs/internals/connection-manager.md). It owns the connections and the client's
 * one timer, reports events to the manager, and performs its actions. It selects no node itself.
 *
 * Effect's timers keep a process alive, so an idle client closes all connections but the active one and stops ticking.
 */
import { Effect, Random } from "effect"
import type { ConnectionOptions } from "../BooleanOption.ts"
import type { NoAnswer } from "../ClientErrors.ts"
import { ConnectionManager } from "../manager/ConnectionManager.ts"
import { constants, never } from "../manager/Constants.ts"
import type { Action, Event, Failure } from "../manager/Events.ts"
import { failureOf, type NetworkTransport, NoStream } from "../transport/NetworkTransport.ts"
import { fallbackMessage, twoClustersMessage, unreachableMessage } from "./CallErrors.ts"
import type { Fork } from "./ClientSession.ts"
import { ClusterConflict, type Sighting } from "./ClusterConflict.ts"
import { type Dial, NodeConnection } from "./NodeConnection.ts"
import { drainMillis, type PendingCalls } from "./PendingCalls.ts"
import type { SessionPool } from "./SessionPool.ts"

const customCapabilities = { canStream: true, canFallBack: false, keepsSpare: false }

/** The precision of deadlines and retries. */
const resolutionMillis = constants.busyTickMillis

/** How long the cluster may be unreachable before the client logs a warning. */
const warnAfterMillis = 3_000

/** When a client without sessions counts as idle. Nothing else keeps its process alive. */
const sessionlessIdleMillis = 1_000

export class Driver {
  readonly #calls: PendingCalls
  readonly #sessions: SessionPool
  readonly #transport: NetworkTransport
  readonly #fork: Fork
  readonly #isOrdered: boolean
  readonly #manager: ConnectionManager
  readonly #conflict: ClusterConflict
  readonly #connections = new Map<number, NodeConnection>()
  /** The event in progress, and those that its actions have caused. */
  readonly #events: Array<Event> = []
  #active: NodeConnection | null = null
  #nodes: ReadonlyArray<string> = []
  /** The leader's address, if the transport can dial it. */
  #leader = ""
  /** The cluster that has named the leader. Behind a tunnel, the leader's address can lead to another one. */
  #leaderClusterId: string | undefined
  #isResolving = false
  /** The first connection counts as a request, so that the first acquire need not wait for a handshake. */
  #isStarting = true
  #timer: { readonly at: number; readonly millis: number } | null = null
  /** Null during a tick, whose fiber then runs the next timer. */
  #cancelTimer: (() => void) | null = () => {}
  /** Whether the last tick reported any work. */
  #hasWork = false
  #usedAt = -Infinity
  /** When to warn about the current outage: null if there is none, and `Infinity` after the warning. */
  #warnAt: number | null = null
  /** Logged once plain HTTP has worked, because a wrong URL also refuses upgrades. */
  #fallbackWarning: string | null = null
  #hasWarnedOfClusters = false
  /** The connection that last completed an operation, and the addresses that have rejected the key since. */
  #lastServing: NodeConnection | null = null
  readonly #rejecting = new Set<string>()

  constructor(
    calls: PendingCalls,
    sessions: SessionPool,
    transport: NetworkTransport,
    fork: Fork,
    { nodesOrdered, spare }: ConnectionOptions
  ) {
    this.#calls = calls
    this.#sessions = sessions
    this.#transport = transport
    this.#fork = fork
    this.#isOrdered = nodesOrdered
    const seed = 1 + Math.floor(calls.options.random() * (2 ** 31 - 3))
    const capabilities = transport.capabilities ?? customCapabilities
    const keepsSpare = spare && capabilities.keepsSpare
    this.#manager = new ConnectionManager({ ...capabilities, keepsSpare, isOrdered: nodesOrdered, seed })
    this.#conflict = new ClusterConflict({
      transport,
      fork,
      addresses: () => this.#nodes,
      current: () => this.#sightings,
      onUpdate: (conflict) => this.#setConflict(conflict)
    })
    sessions.window.connected(transport.capabilities?.canStream === true)
    calls.reports.onAdded = () => this.reportLosses()
  }

  /** Called at the start, and for each new or retried call. */
  wake(): void {
    this.#tickWithin(this.#active === null && !this.#hasWork ? 0 : resolutionMillis)
  }

  reportLosses(): void {
    this.#active?.reportLosses()
  }

  /** Replaces the connections if the application has a newer key. Otherwise fails the calls whose key was rejected. */
  keyRejected(isKeyKnown: boolean): void {
    const active = this.#active
    if (active?.credentials !== "current") return
    active.credentials = "checking"
    const decide = (hasOtherKey: boolean) => {
      if (active.credentials !== "checking") return
      active.credentials = "current"
      if (active !== this.#active) return
      if (!hasOtherKey) return this.#onRejectedRequest(active, isKeyKnown)
      for (const connection of [...this.#others, active]) if (connection.link !== null) connection.outdate()
      this.#tickWithin(0)
    }
    this.#fork(Effect.map(Effect.andThen(Effect.yieldNow, active.link?.hasOtherKey ?? Effect.succeed(false)), decide))
  }

  get #others(): ReadonlyArray<NodeConnection> {
    return [...this.#connections.values()].filter((connection) => connection !== this.#active)
  }

  get #sightings(): ReadonlyArray<Sighting> {
    return [...this.#connections.values()].flatMap(({ dial, drainsUntil, servingClusterId }) =>
      servingClusterId === null || drainsUntil < Infinity ? [] : [[dial.address, servingClusterId] as const]
    )
  }

  // Events

  #report(event: Event): void {
    if (this.#events.push(event) > 1) return
    for (const next of this.#events) {
      for (const action of this.#manager.step(Math.floor(this.#calls.now), next)) this.#perform(action)
    }
    this.#events.length = 0
    const needsTicks = this.#hasWork || this.#connections.size > Number(this.#active !== null)
    if (needsTicks) this.#tickWithin(Math.min(this.#manager.tickMillis, constants.quietTickMillis))
    // Otherwise the manager would take the time until the next event for a pause of the process.
    else this.#manager.tickMillis = never
  }

  #tickWithin(millis: number): void {
    if (millis >= (this.#timer?.millis ?? Infinity)) return
    const { now, observations } = this.#calls
    const at = now + millis
    if (millis > 0 && at >= (this.#timer?.at ?? Infinity)) return
    observations.expectTick(at, now)
    this.#timer = { at, millis }
    if (this.#cancelTimer === null) return
    this.#cancelTimer()
    this.#cancelTimer = this.#fork(this.#tickAfter(millis))
  }

  #tickAfter(millis: number): Effect.Effect<void> {
    return Effect.flatMap(millis === 0 ? Effect.yieldNow : Effect.sleep(millis), () => {
      const cancel = this.#cancelTimer
      this.#cancelTimer = null
      this.#tick()
      this.#cancelTimer = cancel
      return this.#timer === null ? Effect.void : this.#tickAfter(this.#timer.millis)
    })
  }

  #tick(): void {
    const calls = this.#calls
    this.#timer = null
    // The tick remains due until its end, because the process can also pause in the middle of it.
    const startedAt = calls.exactNow
    calls.observations.expectTick(startedAt, startedAt)
    const { busy, dueAt, isUsed, load, undrained } = calls.tick()
    const { now } = calls
    const { inUse } = this.#sessions
    if (load.hasProgress) {
      this.#lastServing = this.#active
      if (this.#rejecting.size > 0) this.#rejecting.clear()
    }
    const hadWork = this.#hasWork
    this.#hasWork = inUse.length > 0 || !calls.isIdle || this.#isStarting
    if (isUsed || inUse.length > 0) this.#usedAt = now
    const others = this.#others
    for (const connection of others) this.#inspect(connection, busy.has(connection.channel), now)
    this.#warnIfUnreachable(now)
    if (this.#active === null && this.#hasWork && (!hadWork || this.#nodes.length === 0)) this.#resolve()
    // Completing the summary's event avoids a copy, which would be the largest cost of a tick.
    load.requests += Number(this.#isStarting)
    load.allowanceMillis = this.#sessions.window.allowanceMillis
    // A session that is still being opened has no lease at risk.
    load.sessions = inUse.reduce((count, { lostAt }) => count + Number(lostAt < Infinity), 0)
    load.ttlMillis = Math.floor(inUse.reduce((least, { ttlMillis }) => Math.min(least, ttlMillis), load.ttlMillis))
    load.undrained = others.filter(({ channel }) => undrained.has(channel)).map(({ dial }) => dial.id)
    this.#report(load)
    for (const { channel, dial } of this.#connections.values()) {
      if (channel.isFailing) this.#report({ type: "failing", id: dial.id })
      channel.isFailing = false
    }
    this.#tickWithin(Math.max(resolutionMillis, Math.ceil(dueAt - now)))
    if (this.#timer === null) calls.observations.expectTick(Infinity, calls.now)
  }

  /** Closes a connection that has drained or that an idle client does not need, and records a dial that hangs. */
  #inspect(connection: NodeConnection, isBusy: boolean, now: number): void {
    const { dial: { address, id }, dialedAt, drainsUntil, link } = connection
    const { nodeErrors } = this.#calls
    const idleMillis = this.#sessions.isEmpty ? sessionlessIdleMillis : constants.spareIdleMillis
    const isDrained = drainsUntil < Infinity && !isBusy && link?.drained === undefined
    if (isDrained || now >= drainsUntil) this.#close(connection)
    else if (!this.#hasWork && now - this.#usedAt >= idleMillis) {
      this.#close(connection)
      this.#report({ type: "closed", id, failure: "unreachable" })
    } else if (link === null && now - dialedAt >= warnAfterMillis) {
      nodeErrors.set(address, `no response within ${warnAfterMillis / 1000} s`)
    }
  }

  #warnIfUnreachable(now: number): void {
    const { isResponsive, nodeErrors } = this.#calls
    if (isResponsive || (!this.#hasWork && this.#warnAt !== Infinity)) this.#warnAt = null
    else if (now >= (this.#warnAt ??= now + warnAfterMillis) && nodeErrors.size > 0) {
      this.#warnAt = Infinity
      this.#fork(Effect.logWarning(unreachableMessage(nodeErrors)))
    }
  }

  /** A client that only holds locks sees no error, so the first conflict is also logged. */
  #setConflict(conflict: ReadonlyArray<Sighting> | null): void {
    const message = this.#sessions.refusal = conflict && twoClustersMessage(conflict)
    if (message === null || this.#hasWarnedOfClusters) return
    this.#hasWarnedOfClusters = true
    this.#fork(Effect.logWarning(message))
  }

  /** Looks up the addresses in the background. */
  #resolve(): void {
    if (this.#isResolving) return
    this.#isResolving = true
    this.#fork(Effect.map(this.#refreshNodes(), () => {
      this.#isResolving = false
    }))
  }

  /** The addresses are shuffled by default, because plain HTTP uses them in order. */
  #refreshNodes(): Effect.Effect<void> {
    const { nodes, nodesNow = Effect.succeed(nodes) } = this.#transport
    const lookup = this.#isOrdered ? nodesNow : Effect.flatMap(nodesNow, Random.shuffle)
    return Effect.map(lookup, (found) => this.#setNodes(found))
  }

  #setNodes(found: ReadonlyArray<string>): void {
    const added = found.filter((node) => !this.#nodes.includes(node))
    const removed = this.#nodes.filter((node) => !found.includes(node))
    if (added.length + removed.length === 0) return
    this.#nodes = found
    this.#conflict.update()
    this.#reportAddresses()
    // After a failed lookup, the host name stands for its addresses, which may still be valid.
    if (added.some((node) => this.#transport.nodes.includes(node))) return
    for (const { dial } of this.#connections.values()) {
      if (removed.includes(dial.address)) this.#report({ type: "outdated", id: dial.id })
    }
  }

  #reportAddresses(): void {
    const addresses = new Set(this.#leader === "" ? this.#nodes : [...this.#nodes, this.#leader])
    this.#report({ type: "addresses", addresses: [...addresses] })
  }

  #onEvent(connection: NodeConnection, event: Event): void {
    const { dial: { address, kind }, servingClusterId, state: { leader } } = connection
    const hasState = event.type === "opened" || event.type === "node"
    if (kind === "probe") this.#close(connection)
    if (hasState && kind === "stream") this.#conflict.record(address, servingClusterId)
    this.#report(event)
    // Connecting may have revealed that a host name has several addresses.
    if (event.type === "opened") this.#resolve()
    if (!this.#transport.followsLeader || !hasState || servingClusterId === null) return
    this.#leaderClusterId = servingClusterId
    if (leader === this.#leader) return
    this.#leader = leader
    this.#reportAddresses()
  }

  #onFailure(connection: NodeConnection, error: NoAnswer): void {
    const failure = failureOf(error)
    if (failure !== "unauthenticated") return this.#abandon(connection, error.why, failure)
    // This dial may have revealed that a host name has several addresses.
    this.#fork(connection.whileOpen(Effect.map(this.#refreshNodes(), () => {
      const isFinal = this.#recordRejection(connection, error instanceof NoStream && error.isKeyKnown)
      this.#abandon(connection, error.why, isFinal ? failure : "unreachable")
    })))
  }

  #onRejectedRequest(active: NodeConnection, isKeyKnown: boolean): void {
    if (active === this.#lastServing || this.#recordRejection(active, isKeyKnown)) {
      this.#calls.failUnauthenticated()
    } else this.#abandon(active, "rejected the credentials", "unreachable")
  }

  /**
   * Records that a new connection has rejected the key, and returns whether that is conclusive. A wiped node knows no
   * key, so the client first tries an unknown key at its other addresses.
   */
  #recordRejection(connection: NodeConnection, isKeyKnown: boolean): boolean {
    // A known key is not recorded, because its rejection is no evidence against the next key.
    if (isKeyKnown) return true
    const { address } = connection.dial
    const isRepeated = this.#rejecting.has(address)
    this.#rejecting.add(address)
    const rejecting = this.#nodes.filter((node) => this.#rejecting.has(node) && !this.#transport.isAlias?.(node))
    if (rejecting.length > 1 || this.#nodes.length < 2 || !this.#transport.capabilities) return true
    // A wrong guess would end the sessions, so their client treats the failure of the other addresses as an outage.
    if (!isRepeated || this.#sessions.inUse.some(({ lostAt }) => lostAt < Infinity)) return false
    const others = [...this.#connections.values()].filter((other) =>
      other !== connection && other.drainsUntil === Infinity
    )
    const hangsIfDialedBy = this.#calls.now - this.#manager.hangMillis
    const hanging = others.filter(({ dialedAt, link }) => link === null && dialedAt <= hangsIfDialedBy)
    return others.every(({ dial, link }) => link === null && hanging.some((each) => each.dial.address === dial.address))
  }

  #abandon(connection: NodeConnection, why: string, failure: Failure): void {
    const { address, id } = connection.dial
    this.#calls.nodeErrors.set(address, why)
    if (connection.link?.drained === undefined) this.#close(connection)
    else {
      this.#drain(connection)
      this.#calls.channelLost(connection.channel)
    }
    this.#report({ type: "closed", id, failure })
    if (this.#active === null) this.#tickWithin(0)
  }

  // Actions

  #perform(action: Action): void {
    if (action.type === "dial") return this.#dial(action)
    if (action.type === "resend") return this.#calls.resendOverdue(action.ageMillis)
    if (action.type === "renew") return this.#confirmWait()
    if (action.type === "fallback") {
      this.#fallbackWarning = fallbackMessage(action.address, this.#calls.nodeErrors.get(action.address))
      return
    }
    const connection = this.#connections.get(action.id)
    // The connection has failed, and its `closed` event is still queued.
    if (connection?.drainsUntil !== Infinity) return
    if (action.type === "ping") connection.ping()
    else if (action.type === "drain") this.#drain(connection)
    else if (action.type === "close") this.#close(connection)
    else this.#activate(connection, action.type)
  }

  #dial(dial: Dial): void {
    const connection: NodeConnection = new NodeConnection(dial, {
      calls: this.#calls,
      transport: this.#transport,
      fork: this.#fork,
      requiredClusterId: this.#nodes.includes(dial.address) ? undefined : this.#leaderClusterId,
      onEvent: (event) => this.#onEvent(connection, event),
      onFailure: (error) => this.#onFailure(connection, error)
    })
    this.#connections.set(dial.id, connection)
    this.#fork(connection.run)
    this.#resolve()
  }

  #confirmWait(): void {
    // An in-memory cluster has no other node, and an early renewal would shift the expiry that a user's test expects.
    if (this.#transport.capabilities !== undefined || this.#nodes.length > 1) this.#calls.renewOneWait()
  }

  #activate(connection: NodeConnection, type: "switch" | "move"): void {
    const calls = this.#calls
    if (type === "switch") this.#sessions.dropIdle()
    this.#active = connection
    this.#sessions.thread?.connected(connection.link!)
    this.#isStarting = false
    // The streaming API sends a session's notices only on the connections that have used the session.
    if (connection.state.node !== "") { for (const session of this.#sessions.inUse) session.renewEarly() }
    calls.connected(connection.channel, type)
    this.#sessions.window.connected(connection.channel.isStream, connection)
    calls.nodeErrors.clear()
    calls.nodeErrors.set(connection.dial.address, "connected, awaiting a response")
    connection.wake()
    if (connection.dial.kind !== "http" || this.#fallbackWarning === null) return
    this.#fork(Effect.logWarning(this.#fallbackWarning))
    this.#fallbackWarning = null
  }

  /** Closing at once could withdraw a wait that has not moved yet, or lose the ID of a surplus session. */
  #drain(connection: NodeConnection): void {
    if (connection.drainsUntil < Infinity) return
    const { now, size } = this.#calls
    this.#deactivate(connection)
    connection.drainsUntil = now + drainMillis + size * constants.httpWaitMillis
    const drained = connection.link?.drained
    if (drained === undefined) this.#tickWithin(0)
    else this.#fork(connection.whileOpen(Effect.map(drained, () => this.#close(connection))))
  }

  #close(connection: NodeConnection): void {
    this.#deactivate(connection)
    this.#connections.delete(connection.dial.id)
    if (connection.link !== null) this.#calls.channelLost(connection.channel)
    connection.close()
    this.#conflict.update()
  }

  #deactivate(connection: NodeConnection): void {
    if (connection !== this.#active) return
    this.#active = null
    this.#calls.disconnected()
    this.#sessions.dropIdle()
  }
}
