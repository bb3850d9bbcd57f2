/**
 * The definition of the HTTP API, from which the server, the clients and `/openapi.json` are all derived.
 *
 * The definition is built from the node's limits, so that validation, documentation and error messages agree. The
 * TypeScript types do not depend on the limits, so a client can always use the default `Api`.
 */
import { HttpApi, HttpApiMiddleware, OpenApi } from "effect/http-api"
import { makeAccessGroup } from "./AccessEndpoints.ts"
import { Authentication } from "./Authentication.ts"
import { makeClientsGroup } from "./ClientEndpoints.ts"
import { makeClusterGroup } from "./ClusterEndpoints.ts"
import { makeEventsGroup } from "./Events.ts"
import { makeFields } from "./FieldSchemas.ts"
import { makeHealthGroup } from "./HealthEndpoints.ts"
import { defaults, type Limits } from "./Limits.ts"
import { makeLocksGroup } from "./LockEndpoints.ts"
import { transformOpenApi } from "./OpenApiTransform.ts"
import { InternalError } from "./Problems.ts"
import { makeSessionsGroup } from "./SessionEndpoints.ts"

/** Middleware for every endpoint that turns invalid requests and internal errors into RFC 9457 problem responses. */
export class RequestCheck extends HttpApiMiddleware.Service<RequestCheck>()("api/RequestCheck", {
  error: InternalError
}) {}

export const makeApi = (limits: Limits) => {
  const fields = makeFields(limits)
  return HttpApi.make("holdfast")
    .add(
      makeSessionsGroup(fields),
      makeLocksGroup(fields),
      makeEventsGroup(fields),
      makeClusterGroup(fields),
      makeClientsGroup(fields),
      makeAccessGroup(fields)
    )
    .middleware(Authentication)
    .add(makeHealthGroup())
    .middleware(RequestCheck)
    // A misspelled field, such as `maxholdMs`, must not be ignored silently.
    .annotate(HttpApi.PayloadParseOptions, { onExcessProperty: "error" })
    .annotate(OpenApi.Title, "Holdfast")
    .annotate(OpenApi.Version, "1")
    .annotate(OpenApi.Servers, [{ url: "/" }])
    .annotate(OpenApi.License, { name: "MIT", url: "https://opensource.org/license/mit" })
    .annotate(OpenApi.Transform, transformOpenApi(limits))
    .annotate(
      OpenApi.Description,
      "A distributed lock service: sessions, locks with fencing tokens, FIFO queues. An optional field counts as " +
        "omitted if it is `null`, or if it is 0 or an empty string and that value is invalid for it."
    )
}

export type Api = ReturnType<typeof makeApi>

/**
 * The HTTP API of a node, from which Effect's `HttpApiClient` derives a client: sessions, locks, events, the cluster.
 * Times are in milliseconds. Each endpoint fails with the problems that `/openapi.json` lists for it.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { FetchHttpClient } from "effect/http"
 * import { HttpApiClient } from "effect/http-api"
 * import { Api } from "holdfast"
 *
 * const program = Effect.gen(function*() {
 *   const { locks } = yield* HttpApiClient.make(Api, { baseUrl: "http://127.0.0.1:8081" })
 *   const { holders } = yield* locks.get({ params: { name: "report" }, query: { consistency: "linearizable" } })
 *   return holders.map(({ label }) => label)
 * })
 *
 * console.log(await Effect.runPromise(program.pipe(Effect.provide(FetchHttpClient.layer))))
 * ```
 */
export const Api: Api = /* @__PURE__ */ makeApi(defaults)
