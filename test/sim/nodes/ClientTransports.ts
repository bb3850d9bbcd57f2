/**
 * Connects the real client library to simulated nodes over RPC, the streaming API or plain HTTP. Only sockets, TLS and
 * the parsing of credentials are replaced.
 */
import { Context, Effect, Fiber, Layer, Queue, Stream } from "effect"
import { FetchHttpClient } from "effect/http"
import * as BatchCodec from "../../../src/api/rpc/BatchCodec.ts"
import { NoAnswer } from "../../../src/client/ClientErrors.ts"
import { LeaseClock, MachineUptime } from "../../../src/client/LeaseClock.ts"
import { LockClient } from "../../../src/client/LockClient.ts"
import { ClientTransport } from "../../../src/client/transport/ClientTransport.ts"
import * as HttpTransport from "../../../src/client/transport/HttpTransport.ts"
import type { NetworkTransport } from "../../../src/client/transport/NetworkTransport.ts"
import { DialFailed, type DialSocket } from "../../../src/client/transport/streaming/MessageSocket.ts"
import { withStreaming } from "../../../src/client/transport/streaming/StreamingTransport.ts"
import { failWhenDenied } from "../../../src/server/access/AuthorizationGuard.ts"
import type { Caller } from "../../../src/server/access/Caller.ts"
import { callerOf } from "./ClientAuth.ts"
import { balancerPort, type Serve } from "./ClientNetwork.ts"
import { serveHttp } from "./HttpPort.ts"
import type { ProgramContext } from "./NodeHarness.ts"

export const routes = ["rpc", "stream", "http", "balanced stream", "balanced http"] as const
export type Route = typeof routes[number]

/** Opens a client, which closes with the scope. */
export const openClient = Effect.fnUntraced(function*(context: ProgramContext, route: Route, ttl: number) {
  const transport = route === "rpc" ? Layer.succeed(ClientTransport, overRpc(context)) : overHttp(context, route)
  const layer = LockClient.layer({ ttl, label: context.host.name }).pipe(
    Layer.provide([transport, LeaseClock.layer]),
    Layer.provide([Layer.succeed(MachineUptime, () => 0), Layer.succeed(FetchHttpClient.Fetch, fetchOf(context))])
  )
  return Context.get(yield* Effect.orDie(Layer.build(Layer.fresh(layer))), LockClient)
})

const portOf = (address: string): number => Number(/:(\d+)/.exec(address)![1])

const overRpc = ({ cluster, host, keyring, network, stats }: ProgramContext): NetworkTransport => ({
  capabilities: { canStream: true, canFallBack: false, keepsSpare: true },
  nodes: cluster.hosts.map(({ rpcPort }) => `127.0.0.1:${rpcPort}`),
  followsLeader: true,
  watch: () => Stream.empty,
  connect: Effect.fnUntraced(function*(address, onOutcomes) {
    const caller = callerOf(keyring, host)
    const socket = yield* network.dial(host, portOf(address), serveRpc(caller))
    if (socket === null) return yield* new NoAnswer({ address, why: "connection refused" })
    const receive = Effect.mapBoth(Queue.take(socket.incoming), {
      onSuccess: (bytes) => onOutcomes(BatchCodec.outcomes.decode(bytes)),
      onFailure: () => new NoAnswer({ address, why: "ended the connection" })
    })
    yield* receive
    return {
      address,
      send: (groups) =>
        Effect.sync(() => {
          stats.rpcMessages += 1
          socket.send(Uint8Array.from(BatchCodec.batch.encode(groups)))
        }),
      ended: Fiber.join(yield* Effect.forkScoped(Effect.forever(receive))),
      hasOtherKey: Effect.sync(() => callerOf(keyring, host).key !== caller.key)
    }
  })
})

const serveRpc = (caller: Caller): Serve<Uint8Array, Uint8Array> =>
  Effect.fnUntraced(function*({ auth: { authenticate, guard }, clientStreams }, { incoming, send }) {
    if (!(yield* authenticate(caller))) return
    const start = yield* clientStreams.open({ caller, send: (bytes) => send(Uint8Array.from(bytes)), ended: () => {} })
    const isWatched = guard !== null && guard.authorize(caller, "whoAmI") === null
    yield* Effect.raceFirst(
      Effect.forever(Effect.map(Queue.take(incoming), start)),
      isWatched ? Effect.ignore(failWhenDenied(guard, caller, "whoAmI")) : Effect.never
    )
  })

const overHttp = (context: ProgramContext, route: Route): Layer.Layer<ClientTransport> => {
  const ports = route.startsWith("balanced") ? [balancerPort] : context.cluster.hosts.map(({ httpPort }) => httpPort)
  const http = HttpTransport.layer(
    ports.map((port) => ({ url: `http://127.0.0.1:${port}`, headers: Effect.succeed({}) }))
  )
  const streaming = Effect.map(ClientTransport, (plain) => withStreaming(plain, dialStream(context)))
  return route.endsWith("stream") ? Layer.provide(Layer.effect(ClientTransport, streaming), http) : http
}

/** The first message from the node stands for the status of the WebSocket handshake. */
const dialStream = ({ host, keyring, network, stats }: ProgramContext): DialSocket =>
  Effect.fnUntraced(function*(address) {
    const rejection = network.rejectionOf(host, portOf(address))
    if (rejection !== null) return yield* handshakeFailed(rejection)
    const socket = yield* network.dial(host, portOf(address), serveStream(callerOf(keyring, host)))
    if (socket === null) return yield* new DialFailed({ kind: "unreachable", why: "connection refused" })
    const status = Number(yield* Effect.orElseSucceed(Queue.take(socket.incoming), () => 502))
    if (status !== 101) return yield* handshakeFailed(status)
    const send = (message: string) =>
      Effect.sync(() => {
        stats.streamMessages += 1
        socket.send(message)
      })
    return { messages: Stream.fromQueue(socket.incoming), send }
  })

const handshakeFailed = (status: number) =>
  new DialFailed({
    kind: status === 401 ? "unauthenticated" : status < 500 ? "refused" : "failed",
    why: `the handshake returned ${status}`
  })

const serveStream = (caller: Caller): Serve<string, string> =>
  Effect.fnUntraced(function*({ auth: { authenticate, guard }, streamingApi }, { incoming, send }) {
    const status = !(yield* authenticate(caller)) ? 503 : guard?.authorize(caller, "whoAmI") ? 401 : 101
    send(`${status}`)
    if (status === 101) yield* streamingApi.serve({ caller, messages: Stream.fromQueue(incoming), send })
  })

/** Each request has its own connection. */
const fetchOf =
  ({ host, keyring, network, stats }: ProgramContext): typeof fetch => (url, { signal, ...init } = {}) => {
    const exchange = Effect.gen(function*() {
      const port = portOf(String(url))
      const status = network.rejectionOf(host, port)
      if (status !== null) return yield* Effect.as(Effect.sleep(1), new Response("rejected by the gateway", { status }))
      const socket = yield* network.dial(host, port, serveHttp(callerOf(keyring, host)), true)
      if (socket === null) return yield* Effect.fail("connection refused")
      stats.httpRequests += 1
      socket.send(new Request(url, init))
      return yield* Queue.take(socket.incoming)
    })
    return Effect.runPromiseWith(host.clock.context)(Effect.scoped(exchange), { signal: signal ?? undefined })
  }
