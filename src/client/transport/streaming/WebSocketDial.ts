/**
 * Opens a WebSocket to a node, with the same headers, key and TLS verification as an HTTP request.
 *
 * The global `WebSocket` cannot be used: it has no hook to verify a node before the key is sent, hides the status of a
 * rejected handshake, and cannot abort a connection to a frozen node.
 */
import { type ClientOptions, WebSocket } from "@effect/platform-node/NodeWS"
import { type Cause, Deferred, Effect, Option, Queue, Schema, type Scope, Stream } from "effect"
import type { IncomingMessage } from "node:http"
import type { Socket } from "node:net"
import { resolveHost } from "../../../net/HostNames.ts"
import * as Tcp from "../../../net/Tcp.ts"
import { dialPublic } from "../../../net/Tls.ts"
import { describeSocketError, describeStatus, isReset } from "../ConnectionErrorHints.ts"
import { makeRotation, type Rotation } from "../Credentials.ts"
import { accessTo, isRetryableStatus } from "../HttpOperations.ts"
import { endpointOf, type HttpTarget, keyIn } from "../NodeUrl.ts"
import { dialVerified } from "../TlsDial.ts"
import { hasCustomFetch } from "./CustomFetch.ts"
import { DialFailed, type MessageSocket } from "./MessageSocket.ts"

/** The protocol's limit for a node's message. */
const messageBytesMax = 64 * 1024 * 1024

/** A sender waits while this many bytes are unsent. */
const unsentBytesMax = 64 * 1024

export const dialWebSocket = Effect.fnUntraced(function*(
  { headers, ip, url }: HttpTarget,
  rotationOf = makeRotation()
): Effect.fn.Return<MessageSocket, DialFailed, Scope.Scope> {
  const access = yield* Effect.mapError(accessTo(url, headers), unreachable)
  if (access.verifiers === null && (yield* hasCustomFetch)) {
    return yield* new DialFailed({ kind: "refused", why: "`fetch` has a proxy or other custom settings" })
  }
  const options = { headers: yield* Effect.mapError(access.headers, unreachable) }
  const rotation = rotationOf(Effect.map(access.headers, keyIn), keyIn(options.headers))
  const to = endpointOf(new URL(url))
  const node = ip === undefined ? yield* Effect.mapError(resolveHost(to), unreachable) : { ...to, addresses: [ip] }
  const dialed: Effect.Effect<Socket, Error> = access.verifiers === null
    ? (url.startsWith("https:") ? dialPublic : Tcp.dial)(node)
    : Effect.map(dialVerified(node, access.verifiers, "1.2"), ({ tls }) => tls)
  const socket = yield* Effect.acquireRelease(
    Effect.mapError(dialed, connectionFailure),
    (socket) => Effect.sync(() => socket.destroy()),
    { interruptible: true }
  )
  return yield* upgrade(url, { ...options, createConnection: () => socket }, rotation)
})

const upgrade = Effect.fnUntraced(function*(url: string, options: ClientOptions, rotation: Rotation) {
  const messages = yield* Queue.unbounded<string, Cause.Done>()
  const opened = Deferred.makeUnsafe<Socket, DialFailed>()
  const fail = (error: DialFailed) => Deferred.doneUnsafe(opened, Effect.fail(error))
  const start = () => {
    const ws = new WebSocket(`${url}/v1/stream`, { ...options, perMessageDeflate: false, maxPayload: messageBytesMax })
    return ws
      .on("upgrade", ({ socket }) => ws.once("open", () => Deferred.doneUnsafe(opened, Effect.succeed(socket))))
      .on("unexpected-response", (_, response) => readRejection(response, fail))
      .on("error", (cause) => fail(connectionFailure(cause)))
      .on("message", (data) => Queue.offerUnsafe(messages, data.toString()))
      .on("close", () => Queue.endUnsafe(messages))
  }
  const ws = yield* Effect.acquireRelease(
    Effect.try({ try: start, catch: unreachable }),
    (ws) => Effect.sync(() => ws.terminate())
  )
  // As over HTTP, only the timers of calls and sessions keep the process alive.
  yield* Effect.map(Deferred.await(opened), (net) => net.unref())
  return {
    rotation,
    messages: Stream.fromQueue(messages),
    send: (message) =>
      Effect.callback((resume) => {
        if (ws.bufferedAmount >= unsentBytesMax) return ws.send(message, () => resume(Effect.void))
        ws.send(message)
        return resume(Effect.void)
      })
  } satisfies MessageSocket
})

/** A node's 401 has a much shorter body. */
const problemLengthMax = 16 * 1024

const decodeKnownKey = Schema.decodeOption(Schema.fromJsonString(Schema.Struct({ keyKnown: Schema.Literal(true) })))

/** Waits for the body only if the response is a node's 401. */
const readRejection = (response: IncomingMessage, done: (error: DialFailed) => void): void => {
  const { headers, statusCode = 500 } = response
  const isProblem = headers["content-type"]?.startsWith("application/problem+json") === true
  if (statusCode !== 401 || !isProblem) return done(rejection(statusCode))
  let body = ""
  response
    .on("data", (chunk) => {
      body += String(chunk)
      if (body.length > problemLengthMax) done(rejection(statusCode))
    })
    .on("close", () => done(rejection(statusCode, Option.isSome(decodeKnownKey(body)))))
}

const rejection = (status: number, isKeyKnown = false): DialFailed => {
  const why = `the WebSocket handshake returned ${status}`
  if (status === 401) return new DialFailed({ kind: "unauthenticated", why, isKeyKnown })
  return new DialFailed(
    isRetryableStatus(status) ? { kind: "failed", why: describeStatus(status) } : { kind: "refused", why }
  )
}

/** A TCP load balancer accepts a connection, and closes it if the selected node is down. */
const connectionFailure = (cause: Error): DialFailed =>
  new DialFailed({ kind: isReset(cause) ? "failed" : "unreachable", why: describeSocketError(cause) })

const unreachable = (cause: unknown): DialFailed =>
  new DialFailed({ kind: "unreachable", why: describeSocketError(cause) })
