/**
 * The typed endpoints of the HTTP API. Deriving their codecs blocks the process for several milliseconds, so all
 * connections share them. Otherwise, many clients that fall back to HTTP at once would delay renewals.
 */
import { Context, Effect, Record } from "effect"
import { HttpClient, type HttpClientError } from "effect/http"
import { HttpApi, HttpApiClient } from "effect/http-api"
import { makeApi } from "../../api/Api.ts"
import { defaults } from "../../api/Limits.ts"
import type { NodeTooOld } from "../../api/Problems.ts"
import { lazy } from "../../data/Lazy.ts"

type Endpoints = HttpApiClient.ForApi<ReturnType<typeof makeApi>, NodeTooOld>

type HttpError = HttpClientError.HttpClientError | NodeTooOld
type NodeHttpClient = HttpClient.HttpClient.With<HttpError>

/** The HTTP client that sends the current request. */
class CurrentHttpClient
  extends Context.Service<CurrentHttpClient, NodeHttpClient>()("client/transport/CurrentHttpClient")
{}

type UnboundEndpoint = (request: never) => Effect.Effect<unknown, Error, CurrentHttpClient>

// Nodes enforce their own limits, so the client enforces none.
const unlimited = Object.fromEntries(
  Object.keys(defaults).map((limit) => [limit, limit.endsWith("Min") ? 0 : Number.MAX_SAFE_INTEGER])
) as unknown as typeof defaults

const unboundGroups = lazy((): Record<string, Record<string, UnboundEndpoint>> => {
  // A request that failed local validation would look like a lost request, and would be retried.
  const api = makeApi({ ...unlimited, pageLengthDefault: defaults.pageLengthDefault })
    .annotate(HttpApi.PayloadParseOptions, { disableChecks: true })
  const httpClient = HttpClient.makeWith<never, never, HttpError, CurrentHttpClient>(
    Effect.flatMap((request) => CurrentHttpClient.use((http) => http.execute(request))),
    Effect.succeed
  )
  return Effect.runSync(HttpApiClient.makeWith(api, { httpClient }))
})

/** Returns endpoints that send their requests with `http`, which must add the node's URL. */
export const bindEndpoints = (http: NodeHttpClient): Endpoints => {
  const bind = (endpoint: UnboundEndpoint) => (request: never) =>
    Effect.provideService(endpoint(request), CurrentHttpClient, http)
  return Record.map(unboundGroups(), Record.map(bind)) as unknown as Endpoints
}
