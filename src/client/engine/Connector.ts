/**
 * Keeps a client connected to the leader if possible, and otherwise to any node. Nodes are dialed concurrently with
 * staggered starts, and a new connection is opened before the current connection is closed. The client leaves a node
 * that is slower than another one, or rejects what another one accepts. It then avoids that node for a while, even if
 * it is the leader. Nodes are compared by ID if the transport identifies them, and otherwise by address.
 */
import { Effect, Latch, Random, type Scope } from "effect"
import type { NoAnswer } from "../ClientErrors.ts"
import type { ClientTransport, Link } from "../transport/ClientTransport.ts"
import { unreachableMessage } from "./CallErrors.ts"
import { type Adopt, type Connection, Connections, send } from "./Connections.ts"
import type { Batch, Dispatcher } from "./Dispatcher.ts"
import { hedge } from "./Hedge.ts"
import { staggered } from "./Staggered.ts"

/** The delay before the next node is dialed too. It doubles during an outage, to spare the nodes when they return. */
const staggerMillisMin = 100
const staggerMillisMax = 800

/** A connection that ends within this time counts as a failure and causes a backoff, which avoids a tight loop. */
const linkMillisMin = 1_000

/** How long the client prefers other nodes after a node has failed, or become slow or unresponsive. */
const avoidMillis = 10_000

const leaderRetryMillis = 5_000

/** How long the client may be disconnected before it logs a warning. */
const warnAfterMillis = 3_000

export class Connector {
  readonly #dispatcher: Dispatcher
  readonly #transport: ClientTransport["Service"]
  readonly #connections: Connections
  /** The leader's address, as reported by the current node. */
  #leader: string | null = null
  readonly #leaderReported = Latch.makeUnsafe(false)
  readonly #switchRequested = Latch.makeUnsafe(false)
  readonly #keyRejected = Latch.makeUnsafe(false)
  readonly #ticked = Latch.makeUnsafe(false)
  /** The node addresses that were found most recently. */
  #nodes: ReadonlyArray<string> = []
  #left: Pick<Link, "address" | "nodeId"> | null = null
  #avoidUntil = -Infinity
  /** When to warn that no node is reachable; `Infinity` once the current outage has been logged. */
  #warnAt = Infinity

  /** The scope owns the connections, and must outlive `run`. */
  constructor(dispatcher: Dispatcher, transport: ClientTransport["Service"], scope: Scope.Scope) {
    this.#connections = new Connections(dispatcher, transport, scope)
    this.#dispatcher = dispatcher
    this.#transport = transport
  }

  setLeader(address: string | null): void {
    this.#leader = address
    this.#leaderReported.openUnsafe()
  }

  /** Disconnects from the current node and connects to another node. */
  switchNode(): void {
    this.#switchRequested.openUnsafe()
  }

  /** Reconnects if the application has a newer access key. Otherwise fails the calls whose key was rejected. */
  keyRejected(): void {
    this.#keyRejected.openUnsafe()
  }

  /** Called on each tick of the dispatcher. */
  tick(): void {
    this.#ticked.openUnsafe()
  }

  /** Keeps the client connected, reconnecting as needed, until interrupted. */
  readonly run: Effect.Effect<never> = Effect.gen({ self: this }, function*() {
    const dispatcher = this.#dispatcher
    let failures = 0
    let next: Connection | null = null
    this.#warnAt = dispatcher.now + warnAfterMillis
    while (true) {
      next ??= yield* this.#connectToAny(yield* this.#candidates(), failures)
      if (next === null) {
        failures += 1
        dispatcher.overdue.backOff(dispatcher.now)
        yield* this.#warnIfUnreachable()
        yield* backOff(failures)
        continue
      }
      const { link } = next
      const connectedAt = dispatcher.now
      next = yield* this.#use(next)
      this.#warnAt = dispatcher.now + warnAfterMillis
      if (next !== null) continue
      this.#avoid(link)
      failures = dispatcher.now - connectedAt < linkMillisMin ? failures + 1 : 0
      if (failures > 0) yield* backOff(failures)
    }
  })

  /** The node that the client has left recently. */
  get #avoided(): Pick<Link, "address" | "nodeId"> | null {
    return this.#dispatcher.now < this.#avoidUntil ? this.#left : null
  }

  #avoid({ address, nodeId }: Link): void {
    this.#left = nodeId === undefined ? { address } : { address, nodeId }
    this.#avoidUntil = this.#dispatcher.now + avoidMillis
  }

  #open(address: string, adopt: Adopt): Effect.Effect<Connection, NoAnswer> {
    return Effect.suspend(() => this.#connections.open(address, { avoid: this.#avoided?.nodeId }, adopt))
  }

  #warnIfUnreachable(): Effect.Effect<void> {
    if (this.#dispatcher.now < this.#warnAt) return Effect.void
    this.#warnAt = Infinity
    return Effect.logWarning(unreachableMessage(this.#dispatcher.nodeErrors))
  }

  /** Orders the nodes to dial: the leader first, a recently failed node last, and the rest shuffled to spread load. */
  #candidates(): Effect.Effect<ReadonlyArray<string>> {
    const transport = this.#transport
    const leader = transport.followsLeader ? this.#leader : null
    const avoided = this.#avoided?.address ?? null
    const shuffled = Effect.flatMap(transport.nodesNow ?? Effect.succeed(transport.nodes), Random.shuffle)
    return Effect.map(shuffled, (nodes) => {
      this.#nodes = nodes
      const all = new Set(leader === null ? nodes : [leader, ...nodes])
      if (avoided !== null && all.delete(avoided)) all.add(avoided)
      return [...all]
    })
  }

  #connectToAny(addresses: ReadonlyArray<string>, failures: number): Effect.Effect<Connection | null> {
    let first: Connection | null = null
    const adopt: Adopt = (opened) => {
      if (first !== null) return Effect.andThen(opened.close, Effect.succeed(first))
      first = opened
      return Effect.succeed(opened)
    }
    const staggerMillis = Math.min(staggerMillisMax, staggerMillisMin * 2 ** failures)
    const attempts = addresses.map((address) => this.#open(address, adopt))
    return Effect.orElseSucceed(staggered(attempts, staggerMillis), () => null)
  }

  /** Uses a connection until it ends or the client switches nodes. Returns the replacement if one is already open. */
  #use(current: Connection): Effect.Effect<Connection | null> {
    const dispatcher = this.#dispatcher
    this.#switchRequested.closeUnsafe()
    this.#connections.supersedeDraining()
    // The streaming API sends a session's notices only on the connections that have used the session.
    if (current.link.nodeId !== undefined) dispatcher.options.onRenewNow()
    dispatcher.connected(current.link.isPooled)
    dispatcher.nodeErrors.clear()
    dispatcher.nodeErrors.set(current.link.address, "connected, awaiting a response")
    return Effect.ensuring(
      this.#serve(current),
      Effect.suspend(() => {
        dispatcher.disconnected()
        return this.#connections.retire(current)
      })
    )
  }

  #serve(current: Connection): Effect.Effect<Connection | null> {
    const { link } = current
    let replacement: Connection | null = null
    const adopt: Adopt = (opened) =>
      Effect.suspend(() => {
        const surplus = replacement
        replacement = opened
        return Effect.as(surplus?.close ?? Effect.void, opened)
      })
    const record = (why: string) => Effect.sync(() => void this.#dispatcher.nodeErrors.set(link.address, why))
    const untilDone = Effect.raceAllFirst([
      Effect.flatMap(Effect.flip(link.ended), ({ why }) => record(why)),
      Effect.andThen(this.#switchRequested.await, record("unresponsive or without a leader")),
      sendCalls(this.#dispatcher, current),
      this.#transport.followsLeader ? this.#moveToLeader(link, adopt) : Effect.never,
      this.#moveIfProposed(link, adopt),
      this.#leaveIfSlow(link, adopt),
      this.#rotateKey(link, adopt),
      this.#rotateToken(link, adopt)
    ])
    return Effect.map(untilDone, () => replacement)
  }

  /** Waits until another node is the leader, and succeeds once a connection to that node is open. */
  #moveToLeader(link: Link, adopt: Adopt): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      while (true) {
        this.#leaderReported.closeUnsafe()
        const leader = this.#leader
        const isElsewhere = leader !== null && leader !== link.address
        if (isElsewhere && leader !== this.#avoided?.address) {
          const isOpen = yield* Effect.isSuccess(this.#open(leader, adopt))
          if (isOpen) return yield* awaitUnrepeatableCalls(this.#dispatcher)
        }
        // While the leader is unreachable from here, or has stepped down, the current node forwards the requests.
        const retry = isElsewhere ? Effect.sleep(leaderRetryMillis) : Effect.never
        yield* Effect.raceFirst(retry, this.#leaderReported.await)
      }
    })
  }

  /** Tries the moves that the transport proposes, and succeeds once a better connection is open. */
  #moveIfProposed(link: Link, adopt: Adopt): Effect.Effect<void> {
    const { nextMove } = link
    if (nextMove === undefined) return Effect.never
    return Effect.gen({ self: this }, function*() {
      while (true) {
        this.#ticked.closeUnsafe()
        yield* this.#ticked.await
        const move = nextMove(this.#avoided?.nodeId)
        if (move === null) continue
        const isBetter = (opened: Connection) => move.accepts(opened.link)
        const adoptBetter: Adopt = (opened) => isBetter(opened) ? adopt(opened) : Effect.as(opened.close, opened)
        const open = (to: string) => Effect.filterOrFail(this.#connections.open(to, move, adoptBetter), isBetter)
        if (yield* Effect.isFailure(staggered(move.addresses.map(open), staggerMillisMin))) continue
        return move.avoid === undefined ? yield* awaitUnrepeatableCalls(this.#dispatcher) : this.#avoid(link)
      }
    })
  }

  /** Hedges overdue calls, one at a time, and succeeds once a new connection has responded before the current one. */
  #leaveIfSlow(current: Link, adopt: Adopt): Effect.Effect<void> {
    const { address, isPooled = false, nodeId } = current
    const isIdentified = nodeId !== undefined
    const dispatcher = this.#dispatcher
    const hedgeNext = Effect.gen({ self: this }, function*() {
      const call = yield* dispatcher.overdue.next
      dispatcher.overdue.backOff(dispatcher.now)
      const others = (yield* this.#candidates()).filter((other) => other !== address)
      // The same address may reach another node. In a pool, the request may also be on a dead connection.
      const targets = isIdentified || (isPooled && dispatcher.isAwaiting(call)) ? [...others, address] : others
      // A node that has rejected the call in the meantime gets no copy, so that its `retryAfterMs` is honored.
      const isWanted = ({ link }: Connection) =>
        isIdentified ? link.nodeId !== nodeId : link.address !== address || dispatcher.isAwaiting(call)
      const unused = new Set<Connection>()
      yield* Effect.addFinalizer(() => Effect.forEach(unused, (loser) => this.#connections.discard(loser)))
      const track: Adopt = (opened) => Effect.sync(() => (unused.add(opened), opened))
      const open = (target: string) => this.#connections.open(target, { avoid: nodeId }, track, "buffer")
      const winner = yield* hedge(dispatcher, call, targets.map(open), isWanted)
      if (winner === null) return false
      yield* Effect.uninterruptible(Effect.map(adopt(winner), () => unused.delete(winner)))
      this.#avoid(current)
      winner.responses.setMode("deliver")
      return true
    })
    const hasTargets = () => isPooled || isIdentified || this.#nodes.some((other) => other !== address)
    return Effect.gen({ self: this }, function*() {
      // Connecting may have revealed that a host name has several addresses.
      if (!hasTargets()) yield* this.#candidates()
      if (!hasTargets()) return yield* Effect.never
      return yield* Effect.repeat(Effect.scoped(hedgeNext), { until: (hasLeft) => hasLeft })
    })
  }

  /**
   * Handles a rejected access key. If the application has a newer key, the client reconnects with that key and resends
   * its calls, so key rotation causes no errors. Otherwise the rejected calls fail immediately.
   */
  #rotateKey({ address, hasOtherKey = Effect.succeed(false) }: Link, adopt: Adopt): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      while (true) {
        yield* this.#keyRejected.await
        this.#keyRejected.closeUnsafe()
        if (yield* hasOtherKey) return yield* Effect.ignore(this.#open(address, adopt))
        this.#dispatcher.failUnauthenticated()
      }
    })
  }

  /** Reconnects with a new identity token before the old one expires, so that waiters keep their queue positions. */
  #rotateToken({ address, tokenReplaced = Effect.never }: Link, adopt: Adopt): Effect.Effect<void> {
    const reconnected = Effect.eventually(Effect.andThen(tokenReplaced, this.#open(address, adopt)))
    return Effect.andThen(reconnected, awaitUnrepeatableCalls(this.#dispatcher))
  }
}

/** Sends queued calls over the connection. Returns when the connection fails. */
const sendCalls = (dispatcher: Dispatcher, connection: Connection): Effect.Effect<void> => {
  const { ready } = dispatcher.options.outbox
  const sendFrom = (batches: ReadonlyArray<Batch>, at: number): Effect.Effect<void, NoAnswer> =>
    at === batches.length ? ready : Effect.flatMap(send(connection, batches[at]!), () => sendFrom(batches, at + 1))
  const sendQueued = Effect.suspend(() => sendFrom(dispatcher.takeBatches(), 0))
  return sendQueued.pipe(Effect.forever({ disableYield: true }), Effect.catch(() => Effect.void))
}

const unrepeatablePollMillis = 5
const unrepeatableMillisMax = 1_000

/** Delays a voluntary switch. A retry would open a surplus session, or fail a force-release that has succeeded. */
const awaitUnrepeatableCalls = (dispatcher: Dispatcher): Effect.Effect<void> =>
  Effect.gen(function*() {
    while (dispatcher.hasUnrepeatableCall) yield* Effect.sleep(unrepeatablePollMillis)
  }).pipe(Effect.timeoutOption(unrepeatableMillisMax), Effect.asVoid)

const backoffMillisMin = 50
const backoffMillisMax = 1_000

const backOff = (failures: number): Effect.Effect<void> =>
  Effect.flatMap(Random.next, (jitter) => {
    const millis = Math.min(backoffMillisMax, backoffMillisMin * 2 ** Math.min(failures, 8))
    return Effect.sleep(Math.ceil(millis * (0.5 + jitter / 2)))
  })
