/**
 * Writes a response to `node:http`. A response that precedes the end of its request's body reaches the client, and the
 * node reads only a limited part of that body.
 */
import { Cause, Effect, Latch, Stream } from "effect"
import { Cookies, type HttpServerResponse } from "effect/http"
import { Buffer } from "node:buffer"
import type { ServerResponse } from "node:http"
import type { Socket } from "node:net"
import { apiVersion } from "./ApiVersion.ts"
import type { ServerRequest } from "./ServerRequest.ts"

type Response = HttpServerResponse.HttpServerResponse

/** Unless a route sets its own. Responses may contain session IDs, and become outdated quickly. */
export const defaultHeaders = { ...apiVersion, "cache-control": "no-store", "x-content-type-options": "nosniff" }

const defaultEntries = Object.entries(defaultHeaders)

/** How much of an unread body the node discards in order to keep the connection. */
const discardedBytesMax = 256 * 1024

/** The time that a client gets to read its response. Closing a socket with unread input resets the connection. */
export const lingerMillis = 500

/** A body in memory is written synchronously. */
export const writeResponse = (request: ServerRequest, response: Response): Effect.Effect<void> => {
  if (request.source.socket.destroyed) return Effect.void
  try {
    return write(request, response)
  } catch (defect) {
    abort(request.response)
    return Effect.logError("Cannot write an HTTP response", Cause.die(defect))
  }
}

const write = (request: ServerRequest, response: Response): Effect.Effect<void> => {
  const { method, response: output, source } = request
  const { body, headers, status } = response
  const head = headOf(response)
  const rejectsBody = !source.complete &&
    (source.awaitsContinueOn !== null || (source.declaredBytes ?? 0) - source.bodyBytes > discardedBytesMax)
  if (rejectsBody && headers["connection"] === undefined) head.push("connection", "close")
  output.writeHead(status, head)
  const closes = rejectsBody || !output.shouldKeepAlive || headers["connection"] === "close"
  if (body._tag === "Stream" && method !== "HEAD") {
    return Effect.flatMap(
      writeStream(output, body.stream),
      () => source.complete || closes ? end(output, "") : writeEarly(request, "", false)
    )
  }
  return source.complete ? end(output, contentOf(body)) : writeEarly(request, contentOf(body), closes)
}

const end = (output: ServerResponse, content: string | Uint8Array): Effect.Effect<void> => {
  output.end(content)
  return Effect.void
}

/** Closes the connection. A pipelined response has no socket until the earlier responses have been sent. */
const abort = (output: ServerResponse): void => {
  if (output.socket === null) output.once("socket", (socket: Socket) => socket.destroy())
  else output.destroy()
}

/** Alternating names and values, which Node.js processes faster than an object. */
const headOf = ({ cookies, headers }: Response): Array<string> => {
  const head: Array<string> = []
  for (const name of Object.keys(headers)) head.push(name, headers[name]!)
  for (const [name, value] of defaultEntries) if (headers[name] === undefined) head.push(name, value)
  if (cookies === Cookies.empty) return head
  return [...head, ...Cookies.toSetCookieHeaders(cookies).flatMap((cookie) => ["set-cookie", cookie])]
}

const contentOf = (body: Response["body"]): string | Uint8Array => {
  // Node.js sends text in one piece with the head.
  if (body._tag === "Uint8Array") return body.text ?? body.body
  if (body._tag === "Empty" || body._tag === "Stream") return ""
  throw new Error(`broken invariant: no route responds with a body of type ${body._tag}`)
}

/**
 * Sends the response at once, but ends it only after the request's body. At the end of a response, Node.js would read a
 * body of any length, or close the socket immediately.
 */
const writeEarly = ({ response: output, source }: ServerRequest, content: string | Uint8Array, closes: boolean) => {
  const written = Latch.makeUnsafe()
  output.cork()
  output.flushHeaders()
  output.write(content, () => {
    if (output.socket !== null) return void written.openUnsafe()
    // A pipelined response without a body calls back before it is sent. Node.js sends it after this event.
    output.once("socket", () => queueMicrotask(() => written.openUnsafe()))
  })
  output.uncork()
  return Effect.interruptible(Effect.gen(function*() {
    yield* written.await
    if (!closes && (yield* source.discardBody(discardedBytesMax))) return void output.end()
    source.socket.end()
    yield* Effect.sleep(lingerMillis)
    source.socket.destroy()
  }))
}

const writeStream = (output: ServerResponse, body: Stream.Stream<Uint8Array, unknown>): Effect.Effect<void> => {
  const drained = Latch.makeUnsafe()
  output.on("drain", () => drained.openUnsafe())
  return Stream.runForEachArray(Stream.orDie(body), (parts) => {
    if (output.write(parts.length === 1 ? parts[0] : Buffer.concat(parts))) return Effect.void
    drained.closeUnsafe()
    return drained.await
  }).pipe(
    Effect.interruptible,
    // A partial body must not look complete.
    Effect.onError(() => Effect.sync(() => abort(output)))
  )
}
