/**
 * The HTTP API of simulated nodes: the production schemas and handlers, without the server and its middleware. A router
 * takes longer to build than a whole run, so all nodes share one, whose services delegate to the node of each request.
 */
import { Context, Effect, Fiber, Layer, Queue, Scope } from "effect"
import { HttpRouter, HttpServer, HttpServerRequest, HttpServerResponse } from "effect/http"
import { HttpApiBuilder } from "effect/http-api"
import { makeApi, RequestCheck } from "../../../src/api/Api.ts"
import { Authentication } from "../../../src/api/Authentication.ts"
import { NoLeader } from "../../../src/api/Problems.ts"
import { apiVersion } from "../../../src/ports/http/ApiVersion.ts"
import * as Handlers from "../../../src/ports/http/Handlers.ts"
import { AccessAdmin } from "../../../src/server/access/AccessAdmin.ts"
import { Logins } from "../../../src/server/access/BrowserLogins.ts"
import { type Caller, CurrentCaller } from "../../../src/server/access/Caller.ts"
import { Clients } from "../../../src/server/clients/Clients.ts"
import { ClusterAdmin } from "../../../src/server/cluster/ClusterAdmin.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"
import { DashboardOverview } from "../../../src/server/cluster/DashboardOverview.ts"
import { Events } from "../../../src/server/events/Events.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { Metrics } from "../../../src/server/metrics/Metrics.ts"
import type { Serve } from "./ClientNetwork.ts"
import { limits, type Running } from "./NodeHost.ts"

const CurrentNode = Context.Reference<Running | null>("sim/nodes/CurrentNode", { defaultValue: () => null })

const onNode = <A, E, R>(use: (node: Running) => Effect.Effect<A, E, R>) =>
  Effect.flatMap(CurrentNode, (node) => use(node!))

/** Not all methods return an effect, so the node comes from the running fiber. */
const locks = new Proxy({} as Locks["Service"], {
  get: (_, method) => Reflect.get(Fiber.getCurrent()!.getRef(CurrentNode)!.auth.locks, method)
})

const isAuthenticated = onNode(({ auth }) => Effect.flatMap(CurrentCaller, auth.authenticate))

const api = makeApi(limits)

const router = await HttpApiBuilder.layer(api).pipe(
  Layer.provide(Handlers.layer(api)),
  Layer.provide([
    Layer.succeed(RequestCheck, (handle) => handle),
    Layer.succeed(
      Authentication,
      (handle) => Effect.andThen(Effect.filterOrFail(isAuthenticated, Boolean, () => new NoLeader({})), handle)
    ),
    Layer.succeed(Locks, locks),
    Layer.mock(ClusterStatus, { status: onNode(({ clusterStatus }) => clusterStatus.status) }),
    Layer.mock(Events, { isStale: () => false }),
    Layer.mock(AccessAdmin, {}),
    Layer.mock(Clients, { reportLosses: () => Effect.void }),
    Layer.mock(ClusterAdmin, {}),
    Layer.mock(DashboardOverview, {}),
    Layer.mock(Logins, {}),
    Layer.mock(Metrics, {}),
    HttpServer.layerServices
  ]),
  HttpRouter.toHttpEffect,
  Scope.provide(Scope.makeUnsafe()),
  Effect.runPromise
)

/** Serves one request. If the client disconnects, the handler is interrupted. */
export const serveHttp = (caller: Caller): Serve<Request, Response> =>
  Effect.fnUntraced(function*(node, { incoming, send }) {
    const request = HttpServerRequest.fromWeb(yield* Queue.take(incoming))
    yield* router.pipe(
      Effect.provideService(HttpServerRequest.HttpServerRequest, request),
      Effect.provideService(CurrentNode, node),
      Effect.provideService(CurrentCaller, caller),
      Effect.map((response) => send(HttpServerResponse.toWeb(HttpServerResponse.setHeaders(response, apiVersion)))),
      Effect.orDie,
      Effect.raceFirst(Queue.take(incoming))
    )
  })
