/**
 * The fencing middleware for Effect's HTTP server. It behaves like the one in `NodeHttpMiddleware.ts`.
 */
import { Context, Effect, Exit, Fiber, Option, Scope } from "effect"
import { HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"
import { type CheckEffect, type LockTokenOptions, makeAdmission } from "./HttpRequestAdmission.ts"
import { lockTokenHeader, type Rejection } from "./LockTokenHeader.ts"

type Request = HttpServerRequest.HttpServerRequest
type Handler<E, R> = Effect.Effect<HttpServerResponse.HttpServerResponse, E, R>

/** The route's path parameters. */
type PathParams = Readonly<Record<string, string | undefined>>

/**
 * A middleware that rejects requests without a valid token. Use it with `HttpRouter.middleware` or around a single
 * handler. `lock` also receives the route's parameters.
 *
 * Once a handler has started, it runs to completion even if its client disconnects: an interruption would not stop a
 * promise that the handler awaits, and the next holder would run concurrently with it. Put timeouts inside the handler.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { HttpRouter, HttpServerResponse } from "effect/http"
 * import { requireLockTokenEffect } from "holdfast/fencing"
 *
 * const needsToken = requireLockTokenEffect({ lock: (_, { id }) => `report/${id}`, inMemory: true })
 * const NeedsToken = HttpRouter.middleware(needsToken).layer
 * const saveReport = HttpServerResponse.json({ saved: true })
 * export const Routes = HttpRouter.add("PUT", "/reports/:id", saveReport).pipe(Layer.provide(NeedsToken))
 * ```
 */
export const requireLockTokenEffect = (options: LockTokenOptions<Request, CheckEffect, [params: PathParams]>) => {
  const admit = makeAdmission(options, options.check, ({ headers, method }) => ({
    method,
    header: headers[lockTokenHeader.toLowerCase()]
  }))
  return <E, R>(handler: Handler<E, R>): Handler<E, R | Request> =>
    Effect.uninterruptibleMask((restore) =>
      Effect.gen(function*() {
        const request = yield* HttpServerRequest.HttpServerRequest
        const services = yield* Effect.context<never>()
        const params = Option.match(Context.getOption(services, HttpRouter.RouteContext), {
          onNone: () => ({}),
          onSome: (route) => route.params
        })
        const fence = yield* Scope.make()
        const leave = Scope.close(fence, Exit.void)
        return yield* restore(Scope.provide(admit(request, params), fence))
          .pipe(
            Effect.matchEffect({
              onFailure: (rejection) => Effect.succeed(Effect.succeed(responseOf(rejection))),
              onSuccess: () => Effect.succeed(runToCompletion(handler))
            }),
            Effect.flatten,
            Effect.onExit((exit) => {
              const streams = Exit.isSuccess(exit) && exit.value.body._tag === "Stream"
              const ofRequest = Context.getOption(services, Scope.Scope)
              // The server runs the stream after the handler, and closes the request's scope after both.
              return streams && Option.isSome(ofRequest) ? Scope.addFinalizer(ofRequest.value, leave) : leave
            })
          )
      })
    )
}

/** Runs the handler in its own fiber, so that its own timeouts can interrupt it but a client disconnect cannot. */
const runToCompletion = <A, E, R>(handler: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.flatMap(Effect.forkChild(Effect.interruptible(handler), { startImmediately: true }), Fiber.join)

const responseOf = ({ status, ...problem }: Rejection) =>
  HttpServerResponse.jsonUnsafe(
    { status, ...problem },
    { status, contentType: "application/problem+json", headers: status === 503 ? { "retry-after": "1" } : {} }
  )
