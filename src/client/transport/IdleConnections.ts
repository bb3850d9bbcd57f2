/**
 * Closes the idle connections of `fetch`, which a firewall may have dropped without notice. `fetch` keeps them for
 * minutes, prefers them to a new connection, and has no function that closes them. It cannot be bypassed either,
 * because it may apply the application's proxy or TLS settings.
 *
 * So the client counts the connections that its requests leave idle, and occupies each with a last request. Every such
 * request is paid for by an earlier one, so a slow node gets little extra load.
 */
import { Effect, Fiber, Layer, type Scope } from "effect"
import { FetchHttpClient, HttpClient } from "effect/http"
import * as CacheBypass from "./CacheBypass.ts"
import type { HttpNode } from "./NodeUrl.ts"

/** The estimated number of idle connections per origin. All clients that use the same `fetch` share its connections. */
const estimates = new WeakMap<typeof fetch, Map<string, number>>()

const currentEstimates = Effect.map(FetchHttpClient.Fetch, (fetch) => {
  if (!estimates.has(fetch)) estimates.set(fetch, new Map())
  return estimates.get(fetch)!
})

/** An HTTP client on `fetch` that counts its idle connections to this URL. */
export const layerFetch = (url: string): Layer.Layer<HttpClient.HttpClient> =>
  Layer.effect(
    HttpClient.HttpClient,
    Effect.gen(function*() {
      const { origin } = new URL(url)
      const idle = yield* currentEstimates
      const add = (count: number) => Effect.sync(() => idle.set(origin, Math.max(0, (idle.get(origin) ?? 0) + count)))
      const counted = <A, E>(response: Effect.Effect<A, E>) => Effect.tap(Effect.andThen(add(-1), response), add(1))
      return HttpClient.transformResponse(yield* HttpClient.HttpClient, counted)
    })
  ).pipe(Layer.provide(CacheBypass.layerFetch))

/** After a burst of waits, closing all their connections would cause another burst. */
const closedMax = 128

/** How long a dead connection stays occupied before it is closed. */
const timeoutMillis = 3_000

/**
 * How long to wait for the live connections to close. `fetch` uses the first free slot of its pool, so later requests
 * then take those slots, and not dead connections that the estimate has missed.
 */
const settleMillis = 100

/**
 * Makes later requests to the node use new connections. The scope should be long-lived, because `fetch` replaces the
 * connection of an aborted request with an idle one.
 */
export const close = Effect.fnUntraced(
  function*(node: HttpNode, scope: Scope.Scope) {
    const { origin } = new URL(node.url)
    const idle = yield* currentEstimates
    // A connection becomes idle shortly after its response, so each request that follows at once opens another one.
    const count = Math.min(closedMax, 2 * (idle.get(origin) ?? 0))
    if (count === 0) return
    idle.delete(origin)
    const headers = { ...yield* Effect.timeout(node.headers, timeoutMillis), connection: "close" }
    const lastRequest = HttpClient.get(`${node.url}/healthz`, { headers }).pipe(
      Effect.flatMap((response) => response.arrayBuffer),
      Effect.timeout(timeoutMillis),
      Effect.ignore,
      Effect.provideService(HttpClient.TracerDisabledWhen, () => true)
    )
    const requests = yield* Effect.replicateEffect(Effect.forkIn(lastRequest, scope, { startImmediately: true }), count)
    yield* Effect.timeoutOption(Fiber.awaitAll(requests), settleMillis)
  },
  Effect.provide(CacheBypass.layerFetch),
  // If the headers cannot be computed, the next request reports the error.
  (effect) => Effect.ignore(effect)
)
