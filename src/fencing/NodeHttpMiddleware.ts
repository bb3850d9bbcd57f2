/**
 * The fencing middleware for node:http and the frameworks built on it (Express, Connect, Polka). A request that changes
 * a resource must carry the token of the lock that protects it.
 */
import { Effect, Exit, Option, Scope } from "effect"
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Socket } from "node:net"
import { type LockTokenOptions, makeAdmission } from "./HttpRequestAdmission.ts"
import { defect, lockTokenHeader, type Rejection } from "./LockTokenHeader.ts"

/**
 * Asks the lock service whether the token belongs to a current holder.
 *
 * @example
 * ```ts
 * import type { CheckPromise } from "holdfast/fencing"
 * import { createClient } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const check: CheckPromise = (lock, token) => client.check(lock, token)
 * console.log(await check("report", 1))
 * ```
 */
export type CheckPromise = (lock: string, token: number) => PromiseLike<boolean>

/**
 * The middleware returned by `requireLockToken`. It can wrap a handler, or be placed before the handler in a route.
 *
 * **Wrapping a handler** (`needsToken(handler)`): the handler is done when its promise settles, and only then do the
 * next holder's requests start.
 *
 * **Before a handler** (`app.put(path, needsToken, handler)`): Express and Connect do not pass the handler's promise to
 * the middleware. The handler is then considered done when it ends its response, so it must do nothing afterward. If
 * the client disconnects and the response never ends, the handler is considered done after five minutes.
 *
 * @example
 * ```ts
 * import { type NeedsLockToken, requireLockToken } from "holdfast/fencing"
 * import type { IncomingMessage } from "node:http"
 * import { text } from "node:stream/consumers"
 *
 * const reports: Array<string> = []
 * const needsToken: NeedsLockToken<IncomingMessage> = requireLockToken({ lock: () => "report", inMemory: true })
 * export const saveReport = needsToken(async (request, response) => {
 *   reports.push(await text(request))
 *   response.end("saved")
 * })
 * ```
 */
export interface NeedsLockToken<Request extends IncomingMessage, Response extends ServerResponse = ServerResponse> {
  (handler: Handler<Request, Response>): (request: Request, response: Response, next?: Next) => void
  (request: Request, response: ServerResponse, next: () => void): void
}

/** Continues with the next handler, or with the error handlers. */
type Next = (error?: unknown) => void

/**
 * Creates a middleware that admits requests with a valid token and rejects all others: 428 if the token is missing, 400
 * if it is malformed, 412 if it is stale, and 503 if it could not be checked. Requests from one holder run
 * concurrently. A new holder's requests start when the previous holder's handlers are done, even if their clients have
 * disconnected. Throws a `TypeError` unless `check` or `inMemory` is set.
 *
 * @example
 * ```ts
 * import { requireLockToken } from "holdfast/fencing"
 * import { createClient } from "holdfast/promise"
 * import { writeFile } from "node:fs/promises"
 * import { createServer } from "node:http"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const needsToken = requireLockToken({ lock: () => "report", check: (lock, token) => client.check(lock, token) })
 * const saveReport = needsToken(async (request, response) => {
 *   await writeFile("report.txt", request)
 *   response.end("written by the current holder of the lock")
 * })
 * const server = createServer(saveReport)
 * server.listen(0, () => server.close())
 * ```
 */
export const requireLockToken = <
  Request extends IncomingMessage = IncomingMessage,
  Response extends ServerResponse = ServerResponse
>(options: LockTokenOptions<Request, CheckPromise>): NeedsLockToken<Request, Response> => {
  const { check } = options
  const admit = makeAdmission(
    options,
    check === undefined ? undefined : (lock, token) => Effect.tryPromise(() => check(lock, token)),
    inspect
  )

  const guard = (request: Request, response: ServerResponse, handle: () => unknown): void => {
    const scope = Scope.makeUnsafe()
    const leave = () => void Effect.runFork(Scope.close(scope, Exit.void))
    const admission = Effect.runFork(Scope.provide(admit(request), scope))
    const cancel = () => admission.interruptUnsafe()
    response.once("close", cancel)
    admission.addObserver((exit) => {
      response.off("close", cancel)
      // The handler does not start if the client has already disconnected.
      const isDisconnected = response.destroyed || response.closed
      if (Exit.isSuccess(exit) && !isDisconnected) return runToCompletion(response, handle, leave)
      leave()
      if (!isDisconnected) respond(response, Option.getOrElse(Exit.findErrorOption(exit), () => defect))
    })
  }

  function needsToken(handler: Handler<Request, Response>): (request: Request, response: Response, next?: Next) => void
  function needsToken(request: Request, response: ServerResponse, next: () => void): void
  function needsToken(
    first: Handler<Request, Response> | Request,
    response?: ServerResponse,
    next?: () => void
  ) {
    if (typeof first !== "function") return guard(first, response!, next!)
    return (request: Request, response: Response, next?: Next) =>
      guard(request, response, () => handle(first, request, response, next))
  }
  return needsToken
}

type Handler<Request, Response> = (request: Request, response: Response, next: Next) => unknown

/** Calls the handler and passes its errors to `next`, if given, because Express 4 ignores rejected promises. */
const handle = <Request, Response>(
  handler: Handler<Request, Response>,
  request: Request,
  response: Response,
  next: Next | undefined
): unknown => {
  if (next === undefined) return handler(request, response, () => {})
  // Without an error, `next` would continue as if the handler had succeeded.
  const fail = (error: unknown) => next(error ?? new Error("The handler failed without an error value"))
  try {
    const result = handler(request, response, next)
    return isPromise(result) ? result.then(undefined, fail) : result
  } catch (error) {
    return fail(error)
  }
}

const isPromise = (value: unknown): value is PromiseLike<unknown> =>
  typeof value === "object" && value !== null && "then" in value && typeof value.then === "function"

/**
 * Runs the handler and calls `leave` when it is done: when its promise settles or, without a promise, when the response
 * ends. A client disconnect does not count, because the handler may still be running.
 */
const runToCompletion = (response: ServerResponse, handle: () => unknown, leave: () => void): void => {
  const ended = endOf(response)
  const { socket } = response
  const closed = new Promise<void>((resolve) => response.once("close", resolve))
  // If the handler has passed the response on to a stream or an error handler, the end of the response decides.
  const leaveAfterResponse = () => void Promise.race([ended, closed]).then(leave)
  let result: unknown
  try {
    result = handle()
  } catch (error) {
    leaveAfterResponse()
    throw error
  }
  if (isPromise(result)) void Promise.resolve(result).finally(leaveAfterResponse)
  else void Promise.race([ended, closed.then(() => isClosedHere(socket) ? undefined : idleTimeout())]).then(leave)
}

/**
 * Whether the server itself closed the connection, as Express does when a handler fails in the middle of a response.
 * Client disconnects (end of stream or a socket error) and server timeouts are excluded, because the handler may still
 * be running after them.
 */
const isClosedHere = (socket: Socket | null): boolean =>
  socket !== null && socket.errored === null && !socket.readableEnded && !socket.timeout

/**
 * Limits the wait for a handler whose client has disconnected. A stream piped into such a response never ends it, so
 * without this timeout one client could block later lock holders forever.
 */
const idleTimeout = () => new Promise<void>((resolve) => setTimeout(resolve, idleMillisMax).unref())

const idleMillisMax = 300_000

/** Resolves when `response.end` is called. Node.js emits no event for that call once the client has disconnected. */
const endOf = (response: ServerResponse) =>
  new Promise<void>((resolve) => {
    response.end = new Proxy(response.end, {
      apply: (end, self, args) => {
        resolve()
        return Reflect.apply(end, self, args)
      }
    })
  })

const inspect = ({ headers, method = "GET" }: IncomingMessage) => {
  const header = headers[lockTokenHeader.toLowerCase()]
  return { method, header: Array.isArray(header) ? header.join() : header }
}

const respond = (response: ServerResponse, { status, ...problem }: Rejection) => {
  response.setHeader("content-type", "application/problem+json")
  if (status === 503) response.setHeader("retry-after", 1)
  response.statusCode = status
  response.end(JSON.stringify({ status, ...problem }))
}
