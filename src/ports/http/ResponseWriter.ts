/**
 * Writes a response to `node:http`. A response that precedes the end of its request's body reaches the client, and the
 * node reads only a limited part of that body.
 */
import { Cause, Effect, Exit, Latch, Stream } from "effect"
import { Cookies, type HttpServerResponse } from "effect/http"
import { Buffer } from "node:buffer"
import type { ServerResponse } from "node:http"
import { apiVersion } from "./ApiVersion.ts"
import type { ServerRequest } from "./ServerRequest.ts"

type Response = HttpServerResponse.HttpServerResponse

/** Unless a route sets its own. Responses may contain session IDs, and become outdated quickly. */
export const defaultHeaders = { ...apiVersion, "cache-control": "no-store", "x-content-type-options": "nosniff" }

const defaultEntries = Object.entries(defaultHeaders)

/** How much of an unread body the node discards in order to keep the connection. */
const discardedBytesMax = 256 * 1024

/** The time that a client gets to read its response. Closing a socket with unread input resets the connection. */
const lingerMillis = 500

/** A body in memory is written synchronously. */
export const writeResponse = (request: ServerRequest, response: Response): Effect.Effect<void> => {
  if (request.source.socket.destroyed) return Effect.void
  try {
    return write(request, response)
  } catch (defect) {
    request.response.destroy()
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
  if (body._tag === "Stream" && method !== "HEAD") return writeStream(output, body.stream)
  const content = contentOf(body)
  if (!source.complete) {
    return writeEarly(request, content, rejectsBody || !output.shouldKeepAlive || headers["connection"] === "close")
  }
  output.end(content)
  return Effect.void
}

/** Names and values in turn, which Node.js processes faster than an object. */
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
  throw new Error(`broken invariant: no route responds with a body of the kind ${body._tag}`)
}

/**
 * Sends the response at once, but ends it only after the request's body. At the end of a response, Node.js would read a
 * body of any length, or close the socket immediately.
 */
const writeEarly = ({ response: output, source }: ServerRequest, content: string | Uint8Array, closes: boolean) => {
  const written = Latch.makeUnsafe()
  output.cork()
  output.flushHeaders()
  output.write(content, () => written.openUnsafe())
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
    Effect.onExit((exit) => Effect.sync(() => Exit.isSuccess(exit) ? output.end() : output.destroy()))
  )
}
