/**
 * An in-memory network for the nodes of one process, with fault injection. Its only dependency is Effect's clock, so
 * tests are deterministic. Like TCP, the network never loses or reorders the bytes of an open connection. A fault in
 * one direction therefore stalls the connection until one side times out.
 */
import { Cause, Clock, Context, Duration, Effect, Latch, Layer } from "effect"
import { formatAddress } from "../config/PeerList.ts"
import type { BytePull } from "../net/Framing.ts"
import type { NodeId } from "../raft/Membership.ts"
import { ConnectionEnded, type Medium, type OpenWire, type Wire } from "./ByteTransport.ts"
import { type Address, TransportError } from "./Transport.ts"

export interface PartitionOptions {
  /** If true, partitioned connections appear open until they time out. By default they are reset immediately. */
  readonly silent?: boolean
}

export interface CrashOptions {
  /** If true, the crashed node's bytes in flight are dropped, like unsent data in a kernel buffer. */
  readonly loses?: boolean
}

export class MemoryNetwork extends Context.Service<MemoryNetwork, {
  readonly partition: (a: NodeId, b: NodeId, options?: PartitionOptions) => Effect.Effect<void>
  /** Partitions a node from all others. */
  readonly isolate: (node: NodeId, options?: PartitionOptions) => Effect.Effect<void>
  /** Removes all injected faults between two nodes: partitions, suspended delivery and delays. */
  readonly repair: (a: NodeId, b: NodeId) => Effect.Effect<void>
  /** Suspends delivery in one direction. */
  readonly hold: (from: NodeId, to: NodeId) => Effect.Effect<void>
  /** Resumes suspended delivery in one direction, preserving the order of the bytes. */
  readonly release: (from: NodeId, to: NodeId) => Effect.Effect<void>
  /** Delays all bytes that the two nodes send to each other from now on. */
  readonly delay: (a: NodeId, b: NodeId, time: Duration.Input) => Effect.Effect<void>
  /** Limits the bandwidth of each connection between two nodes, in each direction. `repair` keeps the limit. */
  readonly throttle: (a: NodeId, b: NodeId, bytesPerSecond: number) => Effect.Effect<void>
  /**
   * Simulates a power failure. The node's peers detect it immediately, and the node itself observes nothing. The node
   * is reachable again once it listens again.
   */
  readonly crash: (node: NodeId, options?: CrashOptions) => Effect.Effect<void>
  /** Returns a node's network interface. The node is reachable at `address` or, by default, at every address. */
  readonly medium: (self: NodeId, address?: Address) => Medium
}>()("transport/MemoryNetwork") {
  /** A network that starts without faults. */
  static readonly layer: Layer.Layer<MemoryNetwork> = Layer.effect(MemoryNetwork, Effect.suspend(() => make))
}

interface State {
  readonly clock: Clock.Clock
  readonly listeners: Map<NodeId, Listener>
  readonly routes: Map<string, Route>
  /** Pairs of nodes that cannot connect. */
  readonly partitions: Set<string>
  readonly connections: Set<MemoryConnection>
}

interface Listener {
  readonly accept: (open: OpenWire) => void
  readonly address: Address | undefined
}

/** The current faults in one direction between two nodes. */
interface Route {
  /** Whether delivery is suspended, as if the cable were unplugged. */
  held: boolean
  delayMillis: number
  /** Unlimited by default. */
  bytesPerSecond?: number
}

interface MemoryConnection {
  readonly dialer: NodeId
  readonly acceptor: NodeId
  readonly toAcceptor: Pipe
  readonly toDialer: Pipe
  openEnds: number
}

const make = Effect.gen(function*() {
  const state: State = {
    clock: yield* Clock.Clock,
    listeners: new Map(),
    routes: new Map(),
    partitions: new Set(),
    connections: new Set()
  }
  const partition = (a: NodeId, b: NodeId, options: PartitionOptions = {}) =>
    options.silent === true ? updateRoutes(state, a, b, { held: true }) : resetConnections(state, a, b)
  return MemoryNetwork.of({
    partition: (a, b, options) => Effect.sync(() => partition(a, b, options)),
    isolate: (node, options) =>
      Effect.sync(() => {
        for (const other of state.listeners.keys()) if (other !== node) partition(node, other, options)
      }),
    repair: (a, b) =>
      Effect.sync(() => {
        state.partitions.delete(pairOf(a, b))
        updateRoutes(state, a, b, { held: false, delayMillis: 0 })
      }),
    hold: (from, to) => Effect.sync(() => updateRoute(state, from, to, { held: true })),
    release: (from, to) => Effect.sync(() => updateRoute(state, from, to, { held: false })),
    delay: (a, b, time) => Effect.sync(() => updateRoutes(state, a, b, { delayMillis: Duration.toMillis(time) })),
    throttle: (a, b, bytesPerSecond) => Effect.sync(() => updateRoutes(state, a, b, { bytesPerSecond })),
    crash: (node, options) => Effect.sync(() => crash(state, node, options)),
    medium: (self, address) => ({
      dial: (peer, at) => Effect.succeed(dial(state, self, peer, at)),
      listen: (accept) => listen(state, self, { accept, address })
    })
  })
})

const listen = (state: State, self: NodeId, listener: Listener) =>
  Effect.acquireRelease(
    Effect.suspend(() => {
      if (state.listeners.has(self)) return Effect.fail(new TransportError({ message: `${self} is already listening` }))
      state.listeners.set(self, listener)
      return Effect.void
    }),
    () =>
      Effect.sync(() => {
        if (state.listeners.get(self) === listener) state.listeners.delete(self)
      })
  )

const dial = Effect.fnUntraced(function*(state: State, self: NodeId, peer: NodeId, at: Address) {
  const [forward, back] = [routeOf(state, self, peer), routeOf(state, peer, self)]
  // On a held route, or from a crashed node, a dial never completes. The dialer has a timeout.
  if (forward.held || back.held || !state.listeners.has(self)) return yield* Effect.never
  if (forward.delayMillis + back.delayMillis > 0) yield* Effect.sleep(forward.delayMillis + back.delayMillis)
  const listener = state.listeners.get(peer)
  if (listener === undefined || !listensAt(listener, at) || state.partitions.has(pairOf(self, peer))) {
    return yield* new ConnectionEnded({ reason: "unreachable" })
  }
  const [toAcceptor, toDialer] = [new Pipe(forward, state.clock), new Pipe(back, state.clock)]
  const connection: MemoryConnection = { dialer: self, acceptor: peer, toAcceptor, toDialer, openEnds: 2 }
  state.connections.add(connection)
  listener.accept(openWire(state, connection, self, toAcceptor, toDialer))
  return yield* openWire(state, connection, formatAddress(at), toDialer, toAcceptor)
})

const listensAt = ({ address }: Listener, { host, port }: Address): boolean =>
  address === undefined || (address.host === host && address.port === port)

const openWire = (
  state: State,
  connection: MemoryConnection,
  remote: string,
  incoming: Pipe,
  outgoing: Pipe
): OpenWire => {
  const wire: Wire = {
    remote,
    pull: incoming.pull(),
    write: (bytes) => outgoing.push(bytes),
    backlogBytes: () => outgoing.backlogBytes,
    isCongested: () => outgoing.backlogBytes > 0,
    drained: outgoing.drained(),
    destroy: () => {
      outgoing.finish()
      incoming.reset()
    },
    startTls: null
  }
  const close = Effect.sync(() => {
    wire.destroy()
    connection.openEnds -= 1
    if (connection.openEnds === 0) state.connections.delete(connection)
  })
  return Effect.acquireRelease(Effect.succeed(wire), () => close)
}

const resetConnections = (state: State, a: NodeId, b: NodeId): void => {
  state.partitions.add(pairOf(a, b))
  for (const connection of state.connections) {
    if (pairOf(connection.dialer, connection.acceptor) !== pairOf(a, b)) continue
    connection.toAcceptor.reset()
    connection.toDialer.reset()
    state.connections.delete(connection)
  }
}

const crash = (state: State, node: NodeId, { loses = false }: CrashOptions = {}): void => {
  state.listeners.delete(node)
  for (const { acceptor, dialer, toAcceptor, toDialer } of state.connections) {
    if (dialer !== node && acceptor !== node) continue
    const [incoming, outgoing] = dialer === node ? [toDialer, toAcceptor] : [toAcceptor, toDialer]
    incoming.freeze()
    if (loses) outgoing.reset()
    else outgoing.finish()
  }
}

const updateRoutes = (state: State, a: NodeId, b: NodeId, update: Partial<Route>): void => {
  updateRoute(state, a, b, update)
  updateRoute(state, b, a, update)
}

const updateRoute = (state: State, from: NodeId, to: NodeId, update: Partial<Route>): void => {
  Object.assign(routeOf(state, from, to), update)
  for (const { acceptor, dialer, toAcceptor, toDialer } of state.connections) {
    if (dialer === from && acceptor === to) toAcceptor.wake()
    if (dialer === to && acceptor === from) toDialer.wake()
  }
}

const routeOf = ({ routes }: State, from: NodeId, to: NodeId): Route => {
  const key = `${from} > ${to}`
  const route = routes.get(key) ?? { held: false, delayMillis: 0 }
  routes.set(key, route)
  return route
}

const pairOf = (a: NodeId, b: NodeId): string => a < b ? `${a} ${b}` : `${b} ${a}`

/** How much a sender can write before it has a backlog, like a kernel's socket buffers. */
const bufferBytes = 256 * 1024

/**
 * The minimum sleep duration. Rounding can produce a shorter sleep, which would not advance the clock and would cause
 * an infinite loop.
 */
const sleepMillisMin = 0.001

/** One direction of a connection: the chunks in flight, in order, each with its delivery time. */
export class Pipe {
  readonly #route: Route
  readonly #clock: Clock.Clock
  /** The chunks in flight. A chunk with null `bytes` marks the end of the stream. */
  readonly #chunks: Array<{ readonly bytes: Uint8Array | null; readonly dueMillis: number }> = []
  #byteCount = 0
  /** When the route's bandwidth has let the last chunk leave the sender. */
  #sentAtMillis = -Infinity
  #state: "open" | "finished" | "reset" | "frozen" = "open"
  readonly #changed = Latch.makeUnsafe()
  readonly #writable = Latch.makeUnsafe(true)

  constructor(route: Route, clock: Clock.Clock) {
    this.#route = route
    this.#clock = clock
  }

  /** Reads one chunk at a time, in order, so that unread chunks still count as in flight. */
  pull(): BytePull<ConnectionEnded> {
    return Effect.gen({ self: this }, function*() {
      while (true) {
        if (this.#state === "frozen") return yield* Effect.never
        if (this.#state === "reset") return yield* new ConnectionEnded({ reason: "reset" })
        const head = this.#route.held ? undefined : this.#chunks[0]
        const waitMillis = head === undefined ? Infinity : head.dueMillis - this.#clock.currentTimeMillisUnsafe()
        if (head !== undefined && waitMillis < sleepMillisMin) {
          if (head.bytes === null) return yield* Cause.done()
          this.#chunks.shift()
          this.#byteCount -= head.bytes.length
          if (this.#byteCount <= bufferBytes) this.#writable.openUnsafe()
          return [head.bytes] as const
        }
        this.#changed.closeUnsafe()
        const due = head === undefined ? Effect.never : this.#clock.sleep(Duration.millis(waitMillis))
        yield* Effect.raceFirst(awaitThenYield(this.#changed), due)
      }
    })
  }

  push(bytes: Uint8Array | null): void {
    if (this.#state !== "open") return
    const { bytesPerSecond = Infinity, delayMillis } = this.#route
    const startMillis = Math.max(this.#sentAtMillis, this.#clock.currentTimeMillisUnsafe())
    this.#sentAtMillis = startMillis + 1_000 * (bytes?.length ?? 0) / bytesPerSecond
    this.#chunks.push({ bytes, dueMillis: this.#sentAtMillis + delayMillis })
    this.#byteCount += bytes?.length ?? 0
    if (this.#byteCount > bufferBytes) this.#writable.closeUnsafe()
    this.wake()
  }

  get backlogBytes(): number {
    return this.#state === "open" ? Math.max(0, this.#byteCount - bufferBytes) : 0
  }

  drained(): Effect.Effect<void> {
    return awaitThenYield(this.#writable)
  }

  /** Ends the stream after the bytes in flight. */
  finish(): void {
    this.push(null)
    if (this.#state === "open") this.#stop("finished")
  }

  /** Drops the bytes in flight and fails the reader immediately. */
  reset(): void {
    this.#stop("reset")
  }

  /** Drops the bytes in flight and leaves the reader waiting forever. */
  freeze(): void {
    this.#stop("frozen")
  }

  /** Makes a waiting reader check the route and the queue again. */
  wake(): void {
    this.#changed.openUnsafe()
  }

  #stop(state: "finished" | "reset" | "frozen"): void {
    this.#state = state
    this.#writable.openUnsafe()
    this.wake()
  }
}

// Opening a latch resumes its waiters synchronously. A write must not run the other node's code, so the waiter yields.
const awaitThenYield = (latch: Latch.Latch): Effect.Effect<void> => Effect.andThen(latch.await, Effect.yieldNow)
