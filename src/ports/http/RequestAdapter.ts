/**
 * Runs each request of the `node:http` server in a fiber, which a disconnect or a shutdown interrupts. It replaces that
 * part of Effect's adapter, to avoid the streams and listeners that it creates for each request. Effect's adapter
 * still listens, serves WebSocket handshakes and shuts down.
 */
import { Context, Effect, Fiber, type Scope } from "effect"
import { HttpEffect, HttpServer, HttpServerError, HttpServerRequest, HttpServerResponse } from "effect/http"
import type { IncomingMessage, Server, ServerResponse } from "node:http"
import type { Socket } from "node:net"
import { smallBufferBytes } from "../../net/ClientMemory.ts"
import type { CollectedRequest } from "./CollectedRequest.ts"
import { runtimeOnly } from "./RequestContext.ts"
import { defaultHeaders, writeResponse } from "./ResponseWriter.ts"
import { ServerRequest } from "./ServerRequest.ts"
import { reportRequest } from "./SocketBuffers.ts"

type Adapter = HttpServer.HttpServer["Service"]
type App<E> = Effect.Effect<HttpServerResponse.HttpServerResponse, E, HttpServerRequest.HttpServerRequest | Scope.Scope>
type Listener = (request: IncomingMessage, response: ServerResponse) => void

const events = ["request", "checkContinue"] as const

/** Its requests run with only Effect's runtime services. Middleware belongs in the router. */
export const make = (server: Server, adapter: Adapter): Adapter =>
  HttpServer.make({
    address: adapter.address,
    serve: <E>(app: App<E>, middleware?: unknown) =>
      middleware === undefined
        ? Effect.updateContext(serve(server, adapter, app), runtimeOnly)
        : Effect.die(new Error("broken invariant: the HTTP server has no middleware outside its router"))
  })

const serve = Effect.fnUntraced(function*<E>(server: Server, adapter: Adapter, app: App<E>) {
  const handled = HttpEffect.toHandled(app, (request, response) => writeResponse(request as ServerRequest, response))
  const services = yield* Effect.context<never>()
  const fibers = new RequestFibers()
  const start = (source: CollectedRequest, response: ServerResponse) => {
    if (source.socket.destroyed) return
    const context = Context.add(services, HttpServerRequest.HttpServerRequest, ServerRequest.make(source, response))
    fibers.add(source.socket, Effect.runForkWith(context)(handled))
  }
  const onRequest: Listener = (request, response) => {
    const source = request as CollectedRequest
    // A handler that starts after a small body never has to wait for it.
    const startsAfterBody = source.awaitsContinueOn === null && (source.declaredBytes ?? Infinity) <= smallBufferBytes
    source.collect(() => {
      reportRequest(source, response)
      if (startsAfterBody) start(source, response)
    })
    if (!startsAfterBody) start(source, response)
  }
  // Runs after the finalizer of Effect's adapter, which waits for the connections to close.
  yield* Effect.addFinalizer(() => {
    for (const event of events) server.off(event, onRequest)
    return fibers.interruptAll()
  })
  yield* adapter.serve(Effect.map(app, HttpServerResponse.setHeaders(defaultHeaders)))
  for (const event of events) server.off(event, server.listeners(event).at(-1) as Listener).on(event, onRequest)
})

/** The running requests of each connection. A connection has several only if its client pipelines. */
class RequestFibers {
  readonly #bySocket = new Map<Socket, Array<Fiber.Fiber<void>>>()

  add(socket: Socket, fiber: Fiber.Fiber<void>): void {
    const fibers = this.#bySocket.get(socket) ?? this.#watch(socket)
    fibers.push(fiber)
    fiber.addObserver(() => {
      // Removes the fiber without allocating, unlike `splice`.
      fibers[fibers.indexOf(fiber)] = fibers.at(-1)!
      fibers.pop()
    })
  }

  interruptAll(): Effect.Effect<void> {
    return Fiber.interruptAll([...this.#bySocket.values()].flat())
  }

  #watch(socket: Socket): Array<Fiber.Fiber<void>> {
    const fibers: Array<Fiber.Fiber<void>> = []
    this.#bySocket.set(socket, fibers)
    socket.once("close", () => {
      this.#bySocket.delete(socket)
      for (const fiber of fibers.slice()) fiber.interruptUnsafe(undefined, HttpServerError.ClientAbort.annotation)
    })
    return fibers
  }
}
