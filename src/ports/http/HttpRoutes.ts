/**
 * Assembles the routes of the HTTP port: the API, its OpenAPI description, the dashboard and the problem pages.
 *
 * At shutdown, pending requests get their responses before the connections close. Nothing logs or traces a URL, because
 * URLs contain session IDs.
 */
import { Effect, Layer } from "effect"
import { HttpMiddleware, HttpRouter } from "effect/http"
import { HttpApiBuilder, OpenApi } from "effect/http-api"
import { type Api, makeApi } from "../../api/Api.ts"
import { Limits } from "../../api/Limits.ts"
import { forGenerators } from "../../api/OpenApiForGenerators.ts"
import { Logins } from "../../server/access/BrowserLogins.ts"
import { DevControl } from "../../server/DevControlEndpoint.ts"
import { Events } from "../../server/events/Events.ts"
import * as BudgetedLocks from "../../server/locks/BudgetedLocks.ts"
import { Locks } from "../../server/locks/Locks.ts"
import { makePaths, type Route, routerConfig } from "./AllowedMethods.ts"
import * as AuthMiddleware from "./AuthMiddleware.ts"
import * as Dashboard from "./Dashboard.ts"
import * as EndpointMiddleware from "./EndpointMiddleware.ts"
import * as DevRoutes from "./FaultInjectionRoutes.ts"
import * as Handlers from "./Handlers.ts"
import { HttpConnections } from "./HttpServerLayer.ts"
import * as ProblemPages from "./ProblemPages.ts"
import * as RootMiddleware from "./RootMiddleware.ts"
import * as StaticAsset from "./StaticAsset.ts"
import { StreamingApi } from "./streaming/StreamingApi.ts"
import * as WebSocketRoute from "./streaming/WebSocketRoute.ts"
import * as TutorialRoute from "./TutorialRoute.ts"

const openApi = { method: "GET", path: "/openapi.json" } as const

const routes = Layer.unwrap(Effect.gen(function*() {
  const api = makeApi(yield* Limits)
  const endpoints = HttpApiBuilder.layer(api).pipe(
    Layer.provide(Layer.provide(Handlers.layer(api), BudgetedLocks.layer)),
    Layer.provide([EndpointMiddleware.layer, AuthMiddleware.layer])
  )
  // Generating this blocks the event loop long enough to trigger an election, so it is done at startup.
  const description = StaticAsset.make("json", JSON.stringify(forGenerators(OpenApi.fromApi(api))))
  const devRoutes = (yield* DevControl) === null ? [] : DevRoutes.routes
  const paths = makePaths([
    ...endpointsOf(api),
    openApi,
    WebSocketRoute.route,
    ...devRoutes,
    TutorialRoute.route,
    ...Dashboard.routes,
    ProblemPages.route
  ])
  return Layer.mergeAll(
    endpoints,
    HttpRouter.add(openApi.method, openApi.path, StaticAsset.respond(description)),
    WebSocketRoute.layer,
    DevRoutes.layer,
    Dashboard.layer,
    TutorialRoute.layer,
    ProblemPages.layer,
    RootMiddleware.layer(paths)
  )
}))

const endpointsOf = (api: Api): ReadonlyArray<Route> =>
  Object.values(api.groups).flatMap((group) => Object.values<Route>(group.endpoints))

const gracefulShutdown = Layer.effectDiscard(Effect.gen(function*() {
  const locks = yield* Locks
  const events = yield* Events
  const connections = yield* HttpConnections
  const streams = yield* StreamingApi
  const drain = Effect.all([locks.drain, streams.end, events.drain])
  yield* Effect.addFinalizer(() => Effect.andThen(drain, connections.drainConnections))
}))

export const layer = gracefulShutdown.pipe(
  Layer.provideMerge(HttpRouter.serve(routes, { routerConfig, disableLogger: true, disableListenLog: true })),
  Layer.provide(Layer.succeed(HttpMiddleware.TracerDisabledWhen, () => true)),
  Layer.provide([Logins.layer, StreamingApi.layer])
)
