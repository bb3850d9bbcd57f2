/**
 * Limits and tracks the client connections of one port. The limiter accepts connections, runs TLS detection if the node
 * has a key or a certificate, and closes the connections on shutdown. Near the limit, it evicts connections that have
 * sent nothing or have no permissions.
 */
import { type Clock, Context, Effect, FiberSet, Schedule, type Scope } from "effect"
import type { Server, Socket } from "node:net"
import { makeIsAbandoned } from "./AbandonedConnections.ts"

/** Returns the socket to serve, which is a TLS socket if the client started TLS. Null rejects the connection. */
export type Negotiate = (net: Socket, idle: IdleConnections) => Effect.Effect<Socket | null>

/** The limit of a port without a configured one. A node that owns its process derives it from its resources. */
export class DefaultConnectionsMax
  extends Context.Service<DefaultConnectionsMax, number>()("net/DefaultConnectionsMax")
{}
export const defaultConnectionsMin = 10_000

export interface Options {
  /** Negotiates TLS on each new connection. Null if the node has no key or certificate. */
  readonly enter: Negotiate | null
  /** Connections beyond this number and the reserve are closed immediately. */
  readonly connectionsMax: number
  /** Additional connections that cannot become streams, so that probes and operators can reach a full port. */
  readonly reservedConnections?: number | undefined
  /** Whether to drop, in a burst, the connections that clients have already closed. Their requests have no effect. */
  readonly dropsAbandoned?: boolean | undefined
  /** Called when the port is near its connection limit, so that the protocol can evict additional connections. */
  readonly onNearLimit?: (() => void) | undefined
}

/** The fraction of the connection limit at which eviction starts. */
const evictionThreshold = 0.9

const keepAliveMillis = 10_000

export class ConnectionLimiter {
  readonly idle = new IdleConnections()
  readonly #options: Options
  readonly #open = new Set<Socket>()
  readonly #negotiating = new Set<Socket>()
  readonly #unauthorized = new Set<Socket>()
  readonly #isAbandoned = makeIsAbandoned()
  #streams = 0
  #rejections = 0
  #isClosed = false

  constructor(options: Options) {
    this.#options = options
  }

  /** The number of open connections. */
  get count(): number {
    return this.#open.size
  }

  get countMax(): number {
    return this.#options.connectionsMax
  }

  /** Whether the port could accept a replacement for every open connection, with a margin for extra dials. */
  get hasHeadroom(): boolean {
    return !this.#isClosed && 3 * this.count <= this.countMax
  }

  /** The number of connections and streams that were rejected at the limit. */
  get rejections(): number {
    return this.#rejections
  }

  /** Counts a connection as a stream, which is never evicted, until it closes. Returns false at the limit. */
  admitStream(socket: Socket): boolean {
    if (socket.destroyed) return false
    if (this.#streams >= this.countMax) {
      this.#rejections += 1
      return false
    }
    this.#streams += 1
    socket.once("close", () => this.#streams -= 1)
    return true
  }

  /** Runs `handle` for each connection of the server, until the scope closes. */
  serve<R>(
    server: Server,
    handle: (socket: Socket) => Effect.Effect<void, never, R>
  ): Effect.Effect<void, never, R | Scope.Scope> {
    return Effect.map(FiberSet.makeRuntime<R>(), (fork) => {
      server.on("connection", (net: Socket) => {
        if (!this.#admit(net)) return
        fork(
          Effect.flatMap(this.#negotiate(net), (socket) => socket === null ? Effect.void : handle(socket)).pipe(
            Effect.catchDefect((defect) => Effect.logError("Internal error while serving a connection", defect))
          )
        )
      })
    })
  }

  /** Records whether a connection's client has no permissions. Such connections are evicted near the limit. */
  setUnauthorized(net: Socket, isUnauthorized: boolean): void {
    if (!isUnauthorized) this.#unauthorized.delete(net)
    else if (!this.#unauthorized.has(net)) {
      this.#unauthorized.add(net.once("close", () => this.#unauthorized.delete(net)))
    }
  }

  /** Stops accepting connections, and waits up to `millisMax` for `isDone` to return true. */
  drain(isDone: () => boolean, millisMax: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.#stopAccepting()
      return Effect.repeat(Effect.sync(isDone), { until: (done) => done, schedule: Schedule.spaced("20 millis") })
    }).pipe(Effect.timeoutOption(millisMax), Effect.asVoid)
  }

  /** Closes all connections after their pending writes. */
  close(): void {
    this.#stopAccepting()
    for (const net of this.#open) closeGracefully(net)
  }

  #admit(net: Socket): boolean {
    const connectionsMax = this.countMax + (this.#options.reservedConnections ?? 0)
    if (this.#open.size >= connectionsMax * evictionThreshold) this.#evict()
    if (this.#open.size >= connectionsMax) this.#evictOldestHandshake()
    if (this.#isClosed || this.#open.size >= connectionsMax) {
      if (!this.#isClosed) this.#rejections += 1
      net.destroy()
      return false
    }
    this.#open.add(net)
    // An error event without a listener would crash the process.
    net.on("error", () => {}).once("close", () => this.#open.delete(net))
    // Frames are sent without delay, and TCP keep-alive detects clients that have disappeared.
    net.setNoDelay(true).setKeepAlive(true, keepAliveMillis)
    return true
  }

  #negotiate(net: Socket): Effect.Effect<Socket | null> {
    const { dropsAbandoned = false, enter } = this.#options
    const negotiated = Effect.flatMap(
      dropsAbandoned ? this.#isAbandoned(net) : Effect.succeed(false),
      (isAbandoned) => {
        if (isAbandoned) return Effect.succeed(null)
        return enter === null ? Effect.succeed(net) : enter(net, this.idle)
      }
    )
    this.#negotiating.add(net)
    return Effect.onExit(negotiated, (exit) =>
      Effect.sync(() => {
        this.#negotiating.delete(net)
        if (exit._tag === "Failure" || exit.value === null) net.destroy()
      }))
  }

  #evict(): void {
    this.#options.onNearLimit?.()
    this.idle.evict()
    for (const net of this.#unauthorized) net.destroy()
  }

  /** A backlog of handshakes must not fill the reserve. A short backlog stays, so that handshakes complete. */
  #evictOldestHandshake(): void {
    const { reservedConnections = Infinity } = this.#options
    const [oldest] = this.#negotiating
    if (oldest === undefined || this.#negotiating.size <= reservedConnections / 2) return
    this.#negotiating.delete(oldest)
    this.#open.delete(oldest.destroy())
    this.#rejections += 1
  }

  #stopAccepting(): void {
    this.#isClosed = true
    for (const net of this.#negotiating) net.destroy()
  }
}

/** Closes a connection after its pending writes, or when the client has stopped reading for two seconds. */
export const closeGracefully = (socket: Socket): void => {
  socket.setTimeout(lingerMillisMax, () => socket.destroy())
  socket.destroySoon()
}

const lingerMillisMax = 2000

/** The time that a new connection has to send its first bytes. Generous, because thousands may connect at once. */
const graceNanos = 1_000_000_000n

/** Tracks the connections that have not sent any bytes yet, oldest first. */
export class IdleConnections {
  readonly #since = new Map<Socket, readonly [Clock.Clock, bigint]>()

  /** Counts the connection as idle while `firstRead` runs. */
  during<A, E, R>(net: Socket, firstRead: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.clockWith((clock) => {
      this.#since.set(net, [clock, clock.monotonicTimeNanosUnsafe()])
      return Effect.ensuring(firstRead, Effect.sync(() => this.#since.delete(net)))
    })
  }

  /** Closes the connections that have been idle for longer than the grace period. */
  evict(): void {
    for (const [net, [clock, since]] of this.#since) {
      if (clock.monotonicTimeNanosUnsafe() - since < graceNanos) return
      net.destroy()
    }
  }
}
