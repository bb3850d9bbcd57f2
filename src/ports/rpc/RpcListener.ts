/**
 * The TCP listener for client RPC. It accepts a bounded number of connections, authenticates each client, and serves
 * the protocol that the client's preamble selects. Shutdown takes bounded time, even if clients do not respond.
 */
import { Context, Effect, Layer, Queue, Schema, SchemaGetter, type Scope, Stream } from "effect"
import { RpcSerialization, RpcServer } from "effect/rpc"
import { type AddressInfo, createServer, type Server, type Socket } from "node:net"
import { WatchEvent } from "../../api/Events.ts"
import { noData } from "../../api/NoData.ts"
import * as Wire from "../../api/rpc/Wire.ts"
import { CurrentClientMemory } from "../../net/ClientMemory.ts"
import type { ConnectionLimiter } from "../../net/ConnectionLimiter.ts"
import { FrameReader } from "../../net/Framing.ts"
import { readSocket } from "../../net/SocketReader.ts"
import { failWhenDenied, Guard } from "../../server/access/AuthorizationGuard.ts"
import { type Caller, credentialIn, noCredentials } from "../../server/access/Caller.ts"
import { Traffic } from "../../server/metrics/TrafficCounters.ts"
import { Pacer } from "../CpuPacer.ts"
import * as ListenerSetup from "../ListenerSetup.ts"
import { ClientStreams } from "./ClientStreams.ts"
import * as HttpHint from "./HttpHint.ts"
import { type ConnectionLimits, RpcConnection, type RpcConnectionOptions } from "./RpcConnection.ts"
import { refuse } from "./UnsupportedStream.ts"

export interface Options extends ListenerSetup.PortOptions, Partial<ConnectionLimits> {
  /** Additional connections that cannot become streams. Default: 0. */
  readonly reservedConnections?: number | undefined
  /** How long a shutdown waits for requests in flight before it closes their connections. Default: 2,000. */
  readonly drainMillisMax?: number | undefined
}

export class RpcPort extends Context.Service<RpcPort, {
  readonly port: number
  /** Stops accepting connections, waits a bounded time for requests in flight, and then closes all connections. */
  readonly drain: Effect.Effect<void>
  readonly callerOf: (connectionId: number) => Caller
}>()("server/rpc/RpcPort") {}

const defaultLimits: ConnectionLimits = {
  handshakeMillisMax: 10_000,
  // A client pings every five seconds.
  idleMillisMax: 30_000,
  requestsMax: 16_384,
  unreadBytesMax: 64 * 1024 * 1024
}

export const layer = (options: Options) =>
  Layer.effectContext(Effect.gen(function*() {
    const listener = yield* makeListener(options)
    const { connections, limiter } = listener
    const server = createServer()
    const protocol = yield* makeProtocol(listener, server)
    yield* ListenerSetup.listen(server, "RPC", options)
    const isIdle = () => [...connections.values()].every(({ hasRequestsInFlight }) => !hasRequestsInFlight)
    return Context.make(RpcServer.Protocol, protocol).pipe(Context.add(RpcPort, {
      port: (server.address() as AddressInfo).port,
      drain: Effect.andThen(
        limiter.drain(isIdle, options.drainMillisMax ?? 2000),
        Effect.sync(() => connections.forEach((connection) => connection.close()))
      ),
      callerOf: (id) => connections.get(id)?.caller ?? noCredentials
    }))
  }))

interface Listener extends RpcConnectionOptions {
  readonly streams: ClientStreams["Service"]
  readonly guard: Guard["Service"]
  /** The connections that are being served, or are still writing their last responses. */
  readonly connections: Map<number, RpcConnection>
  /** Enforces the connection limit, counting connections that are still in the TLS handshake. */
  readonly limiter: ConnectionLimiter
  readonly disconnects: Queue.Queue<number>
  nextId: number
}

const makeListener = Effect.fnUntraced(function*(options: Options) {
  const { connectionsMax, handshakeMillisMax, reservedConnections } = options
  const listener: Listener = {
    limits: { ...defaultLimits, ...options },
    memory: yield* CurrentClientMemory,
    traffic: yield* Traffic,
    serialization: yield* RpcSerialization.RpcSerialization,
    streams: yield* ClientStreams,
    guard: yield* Guard,
    connections: new Map(),
    limiter: yield* ListenerSetup.makeLimiter("RPC", {
      alwaysRequestsCertificate: true,
      connectionsMax,
      reservedConnections,
      dropsAbandoned: true,
      detectionMillisMax: handshakeMillisMax
    }),
    pacer: yield* Pacer.make(),
    disconnects: yield* Queue.make<number>(),
    nextId: 0
  }
  return listener
})

const makeProtocol = (listener: Listener, server: Server) =>
  RpcServer.Protocol.make(Effect.fnUntraced(function*(handle) {
    const { connections, disconnects, limiter, serialization } = listener
    // Every failure here is caused by the client, and closes only that client's connection.
    yield* limiter.serve(server, (socket) => Effect.ignore(Effect.scoped(serve(listener, socket, handle))))
    return {
      disconnects,
      send: (id, message) => Effect.sync(() => connections.get(id)?.respond(message)),
      end: () => Effect.void,
      clientIds: Effect.sync(() => new Set(connections.keys())),
      initialMessage: Effect.succeedNone,
      supportsAck: true,
      supportsTransferables: false,
      supportsSpanPropagation: false,
      supportsNotifications: false,
      codecFor: shareEventEncoding(serialization.codecFor)
    }
  }))

type Handle = Parameters<Parameters<typeof RpcServer.Protocol.make>[0]>[0]

const serve = Effect.fnUntraced(function*(listener: Listener, net: Socket, handle: Handle) {
  const { guard, limiter, streams } = listener
  const reader = new FrameReader(yield* readSocket(net))
  const { connection, id } = yield* register(listener, net)
  yield* Effect.forkScoped(connection.closeWhenIdle())
  const keyFrame = yield* limiter.idle.during(net, exchangePreambles(net, reader))
  if (keyFrame === null) return
  const key = Wire.decodeKey(keyFrame)
  if (key !== null) connection.setCredential(yield* Effect.fromNullishOr(credentialIn(key)))
  const { caller } = connection
  yield* Effect.tapError(guard.catchUpFor(caller), (error) => {
    const isExplained = error._tag === "Overloaded" ? caller.token !== undefined : error.detail === noData
    if (!isExplained) return Effect.void
    limiter.setUnauthorized(net, true)
    net.write(Wire.encodeRejection(error.detail))
    // The client closes first. Closing with unread input would reset the connection, which can discard the rejection.
    return Effect.timeoutOption(Stream.runDrain(reader.remaining), "2 seconds")
  })
  const isUnauthorized = guard.authorize(caller, "whoAmI") !== null
  if (isUnauthorized) connection.markUnauthorized()
  limiter.setUnauthorized(net, isUnauthorized)
  const streamVersion = Wire.decodeStreamVersion(yield* reader.next(Wire.streamPreambleFormat))
  if (streamVersion === null) yield* Effect.addFinalizer(() => Queue.offer(listener.disconnects, id))
  else if (!limiter.admitStream(net)) return
  const served: Effect.Effect<void, { readonly _tag: string }, Scope.Scope> = streamVersion === null
    ? connection.serveRequests(reader.remaining, (message) => handle(id, message))
    : connection.serveStream(
      reader.remaining,
      streams.decode,
      streamVersion < Wire.streamVersion ? refuse : streams.open
    )
  // A caller without permissions gets an error for each call. Disconnecting it would only cause a reconnect loop.
  // A rejected identity token is verified again only on a new connection, and may have been mapped by then.
  const whileRejected = caller.token === undefined ? Effect.never : Effect.sleep("5 seconds")
  yield* Effect.raceFirst(served, isUnauthorized ? whileRejected : failWhenDenied(guard, caller, "whoAmI"))
})

/**
 * Responds to a client's first bytes, and returns the frame of its key preamble, or null if the client sent HTTP.
 * Clients write first, so the node's preamble can wait until the protocol is known.
 */
const exchangePreambles = Effect.fnUntraced(function*<E>(net: Socket, reader: FrameReader<E>) {
  const isHttp = (yield* reader.next(HttpHint.methodFormat)).length > 0
  net.write(isHttp ? HttpHint.response : Wire.preamble)
  return isHttp ? null : yield* reader.next(Wire.keyPreambleFormat)
})

/** Registers a connection until its socket closes. Closing the scope closes the connection. */
const register = Effect.fnUntraced(function*(listener: Listener, net: Socket) {
  const { connections, traffic } = listener
  const id = listener.nextId++
  const connection = new RpcConnection(net, listener)
  connections.set(id, connection)
  traffic.rpcConnections += 1
  net.once("close", () => {
    connections.delete(id)
    traffic.rpcConnections -= 1
  })
  yield* Effect.addFinalizer(() => Effect.sync(() => connection.close()))
  return { id, connection }
})

/** Encodes a list of watch events once for all its recipients. `effect/rpc` would encode it for each client. */
export const shareEventEncoding = (codecFor: RpcSerialization.CodecFor): RpcSerialization.CodecFor => (schema) =>
  "value" in schema && schema.value === WatchEvent ? memoized(codecFor(schema)) : codecFor(schema)

/** Wraps an encode-only codec for event lists, caching each list's encoding until the list is garbage-collected. */
const memoized = <Codec extends Schema.Top>(codec: Codec): Codec => {
  const encode = Schema.encodeSync(codec as unknown as Schema.Codec<object, unknown>)
  const cache = new WeakMap<object, unknown>()
  const encodeOnce = (list: object) => {
    const encoded = cache.get(list) ?? encode(list)
    cache.set(list, encoded)
    return encoded
  }
  const getters = {
    decode: SchemaGetter.forbidden(() => "clients do not send events"),
    encode: SchemaGetter.transform(encodeOnce)
  }
  return Schema.decodeTo(Schema.Any, getters)(Schema.Unknown) as unknown as Codec
}
