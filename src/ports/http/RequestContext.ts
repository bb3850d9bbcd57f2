/**
 * Keeps the Effect context of a request small. For every request, `HttpApi` copies the context of the server twice and
 * that of the handler group once. With all of a node's services in both, that is a sixth of the request's cost.
 *
 * A handler must therefore obtain its services when its layer is built.
 */
import { Context, Effect, Layer, Scope } from "effect"
import { type HttpMiddleware, HttpServer, type HttpServerRequest, type HttpServerResponse } from "effect/http"
import { RequestCheck } from "../../api/Api.ts"
import { Authentication } from "../../api/Authentication.ts"
import { Locks } from "../../server/locks/Locks.ts"

/** Effect's own services, such as the clock and the loggers, except those of the command line and the file system. */
export const isRuntimeService = (key: string): boolean =>
  /^~?effect\//.test(key) && !/cli|process|Terminal|Stdio|FileSystem|Path|Etag|HttpPlatform|crypto/.test(key)

export const runtimeOnly = ({ mapUnsafe }: Context.Context<Scope.Scope>): Context.Context<Scope.Scope> =>
  Context.makeUnsafe(new Map([...mapUnsafe].filter(([key]) => isRuntimeService(key))))

type App<E> = Effect.Effect<HttpServerResponse.HttpServerResponse, E, HttpServerRequest.HttpServerRequest | Scope.Scope>

/** Runs the server's requests with only Effect's runtime services. */
export const withRuntimeOnly = ({ address, serve }: HttpServer.HttpServer["Service"]) =>
  HttpServer.make({
    address,
    serve: <E>(app: App<E>, middleware?: HttpMiddleware.HttpMiddleware) =>
      Effect.updateContext(
        // Effect declares the requirements of a middleware as `any`.
        // @effect-diagnostics-next-line anyUnknownInErrorContext:off
        middleware === undefined ? serve(app) : serve(app, middleware),
        runtimeOnly
      )
  })

type LockServices = Locks | Authentication | RequestCheck

/** Builds a handler group that adds only the lock service and the middleware to its requests. */
export const withLocksOnly = <A>(group: Layer.Layer<A, never, LockServices>) =>
  Layer.effectContext(Effect.updateContext(
    Layer.build(group),
    (context: Context.Context<LockServices | Scope.Scope>) =>
      context.pipe(Context.pick(Locks, Authentication, RequestCheck, Scope.Scope))
  ))
