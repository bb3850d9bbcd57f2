/**
 * Keeps caches from responding to the client's requests. All renewals of a session are otherwise identical, and a
 * cached response would extend a lease that the cluster has ended. Nodes send `Cache-Control: no-store`, but frameworks
 * that replace `fetch` ignore it.
 */
import { Effect, Layer, Option, Random } from "effect"
import { FetchHttpClient, HttpClient, HttpClientRequest } from "effect/http"

/**
 * Next.js passes an `internal` request to the original `fetch`. Without that option, `no-store` would make the request
 * fail in a statically rendered page.
 */
const bypass = { cache: "no-store", next: { internal: true } } as const

/** An HTTP client on `fetch` that opts out of caching, and keeps the application's other request options. */
export const layerFetch: Layer.Layer<HttpClient.HttpClient> = Layer.effect(
  HttpClient.HttpClient,
  Effect.gen(function*() {
    const options = Option.getOrUndefined(yield* Effect.serviceOption(FetchHttpClient.RequestInit))
    const withBypass = Effect.provideService(FetchHttpClient.RequestInit, { ...options, ...bypass })
    return HttpClient.transformResponse(yield* HttpClient.HttpClient, withBypass)
  })
).pipe(Layer.provide(FetchHttpClient.layer))

/**
 * Appends a nonce to a JSON body, for caches that ignore the opt-out: a cache of POST requests has the body in its key.
 * The nonce is encoded as whitespace, because nodes reject unknown fields.
 */
export const withUniqueBody = (
  request: HttpClientRequest.HttpClientRequest
): Effect.Effect<HttpClientRequest.HttpClientRequest> => {
  const { body } = request
  if (body._tag !== "Uint8Array" || body.contentType !== "application/json") return Effect.succeed(request)
  return Effect.map(Random.next, (share) => {
    const nonce = Math.floor(share * 2 ** 53).toString(2).replaceAll("0", " ").replaceAll("1", "\t")
    return HttpClientRequest.bodyUint8Array(request, Buffer.concat([body.body, Buffer.from(nonce)]), body.contentType)
  })
}
