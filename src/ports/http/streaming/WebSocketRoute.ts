/**
 * `GET /v1/stream`: upgrades a request to a WebSocket, and passes the connection to the streaming API. The handshake
 * goes through the same origin check and authentication as every other request.
 */
import { type ServerOptions, WebSocket } from "@effect/platform-node/NodeWS"
import { Cause, Context, Deferred, Effect, FiberSet, Layer, Stream } from "effect"
import { constFalse } from "effect/Function"
import { HttpRouter, HttpServerRequest, HttpServerRespondable, HttpServerResponse } from "effect/http"
import { Socket } from "effect/socket"
import type { IncomingMessage } from "node:http"
import type { Socket as NetSocket } from "node:net"
import { overloaded } from "../../../api/OverloadLimits.ts"
import { InvalidRequest, NotFound } from "../../../api/Problems.ts"
import { TimeShare } from "../../../limiters/TimeShare.ts"
import { untilEnded } from "../../../net/AbandonedConnections.ts"
import type { ConnectionLimiter } from "../../../net/ConnectionLimiter.ts"
import { allowed, Guard } from "../../../server/access/AuthorizationGuard.ts"
import { type Caller, CurrentCaller } from "../../../server/access/Caller.ts"
import { Authenticate } from "../AuthMiddleware.ts"
import { runtimeOnly } from "../RequestContext.ts"
import { buffersOf } from "../SocketBuffers.ts"
import { deferEnd, Disconnects } from "./Disconnects.ts"
import { messageBytesMax } from "./Requests.ts"
import { closeCodes, StreamingApi } from "./StreamingApi.ts"

export const route = { method: "GET", path: "/v1/stream" } as const

/** The `streamingApi` setting. */
export class StreamingEnabled extends Context.Service<StreamingEnabled, boolean>()("server/http/StreamingEnabled") {}

export class StreamLimit extends Context.Service<
  StreamLimit,
  Pick<ConnectionLimiter, "admitStream" | "hasHeadroom">
>()("server/http/StreamLimit") {}

/** Twice the TLS handshakes of a batch, so that the clients whose handshake is complete form no lasting backlog. */
const upgradesPerBatch = 8

/** The node stops reading from a client that has this many unread bytes, and disconnects the client at the maximum. */
const unreadBytesToPause = 1024 * 1024
const unreadBytesMax = 64 * 1024 * 1024

/**
 * Selects the upgrade requests that Node.js upgrades. Others, such as `h2c`, are served as plain requests (RFC 9110
 * §7.8): on a raw socket, a disconnect would go unnoticed.
 */
export const isHandshake = ({ headers, method, socket, url }: IncomingMessage): boolean =>
  method === route.method && url?.split("?")[0] === route.path && headers.upgrade?.toLowerCase() === "websocket" &&
  !hasHttpResponse(socket)

/** Whether the response to an earlier pipelined request is using the socket. */
const hasHttpResponse = (socket: NetSocket): boolean => "_httpMessage" in socket && socket._httpMessage !== null

/** Limits the frames that would otherwise accumulate in memory while a client is not reading. */
class BoundedWebSocket extends WebSocket {
  override pong(...frame: Parameters<WebSocket["pong"]>): void {
    if (this.bufferedAmount < 16_384) super.pong(...frame)
  }

  // Effect would suspend a fiber for each unsent message, which no limit on unread bytes accounts for.
  override send(message: string, onSent?: unknown): void {
    super.send(message)
    if (typeof onSent === "function") onSent()
  }

  // An empty message costs much more than the one byte that Effect counts for it.
  override emit(event: string, ...args: Array<unknown>): boolean {
    if (event !== "message" || (args[0] as Buffer | ArrayBuffer).byteLength > 0) return super.emit(event, ...args)
    this.close(closeCodes.policyViolation, "The message is empty.")
    return false
  }
}

export const webSocketOptions: ServerOptions & { readonly closeTimeout: number } = {
  WebSocket: BoundedWebSocket as typeof WebSocket,
  maxPayload: messageBytesMax,
  // A client that never confirms the close must not delay a shutdown.
  closeTimeout: 1_000,
  handleProtocols: () => false
}

const notUpgraded = new InvalidRequest({
  field: "Upgrade",
  detail: "This path serves only WebSocket connections. A proxy must forward the `Upgrade` and `Connection` headers."
})

/** Nodes without the streaming API also return 404, so every client falls back to plain HTTP. */
const disabled = new NotFound({ detail: "This node's `streamingApi` setting is `disabled`. Use the HTTP API." })

const tooManyStreams = overloaded(
  "connections",
  "This node has reached its `connectionsMax` setting. Use another node."
)

export const layer = Layer.unwrap(Effect.gen(function*() {
  if (!(yield* StreamingEnabled)) {
    return HttpRouter.add(route.method, route.path, HttpServerRespondable.toResponse(disabled))
  }
  const api = yield* StreamingApi
  const identify = (yield* Authenticate)(allowed(yield* Guard, "whoAmI", undefined, CurrentCaller))
  // Each WebSocket retains two copies of its context.
  const fork = yield* Effect.updateContext(FiberSet.makeRuntime<never>(), runtimeOnly)
  const limit = yield* StreamLimit
  const upgrades = new TimeShare(upgradesPerBatch)
  const disconnects = new Disconnects(limit)
  const upgrade = Effect.gen(function*() {
    const request = yield* HttpServerRequest.HttpServerRequest
    const caller = yield* identify
    const socket = yield* Effect.mapError(request.upgrade, () => notUpgraded)
    const net = (request.source as IncomingMessage).socket
    yield* Effect.raceFirst(upgrades.admit(), untilEnded(net))
    if (!net.readable) return HttpServerResponse.empty({ status: 499 })
    if (!limit.admitStream(net)) return yield* tooManyStreams
    const isOpen = yield* Deferred.make<boolean>()
    // The connection outlives its request, whose metrics and span thus cover only the handshake.
    const served = serve({ api, disconnects }, caller, socket, net, isOpen)
    fork(Effect.onError(served, () => Deferred.succeed(isOpen, false)))
    return HttpServerResponse.empty({ status: (yield* Deferred.await(isOpen)) ? 101 : 400 })
  })
  return HttpRouter.add(route.method, route.path, upgrade.pipe(Effect.catch(HttpServerRespondable.toResponse)))
})).pipe(Layer.provide(Authenticate.layer))

const serve = Effect.fnUntraced(function*(
  { api, disconnects }: { readonly api: StreamingApi["Service"]; readonly disconnects: Disconnects },
  caller: Caller,
  socket: Socket.Socket,
  net: NetSocket,
  isOpen: Deferred.Deferred<boolean>
) {
  const { pull } = yield* socket.reader
  const { write } = yield* socket.writer
  yield* Deferred.succeed(isOpen, true)
  const run = Effect.runForkWith(yield* Effect.context())
  const buffers = buffersOf(net)
  const send = (message: string) => {
    // A write to a `BoundedWebSocket` is synchronous, so this fiber ends immediately.
    run(write(message))
    if (net.writableLength > unreadBytesMax) net.destroy()
    buffers?.changed()
  }
  const read = Effect.tap(pull, Effect.sync(() => buffers?.consumed()))
  const next: typeof pull = Effect.suspend(() =>
    net.writable && net.writableLength > unreadBytesToPause ? Effect.delay(next, "50 millis") : read
  )
  let hasOperations = constFalse
  const disconnectTurn = Effect.suspend(() => disconnects.admit(hasOperations()))
  deferEnd(net, (end) => run(Effect.map(disconnectTurn, end)))
  // After a reset, Node.js has closed the socket, and only the remaining cleanup can wait.
  const onClosed = () => net.errored ? Effect.andThen(disconnectTurn, Cause.done()) : Cause.done()
  const messages = Stream.fromPull(Effect.succeed(next.pipe(Effect.catch(onClosed))))
  const onOpen = (isBusy: () => boolean) => hasOperations = isBusy
  yield* write(new Socket.CloseEvent(yield* api.serve({ caller, messages, send, onOpen })))
}, Effect.scoped)
