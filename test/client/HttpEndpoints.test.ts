/**
 * Tests that all connections share the endpoints, and never send a request or a key to another connection's node.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { FetchHttpClient, HttpClient, HttpClientResponse } from "effect/http"
import { HttpApiClient } from "effect/http-api"
import { onTestFinished, vi } from "vitest"
import { Api, RequestCheck } from "../../src/api/Api.ts"
import { makeApiClient } from "../../src/client/transport/HttpOperations.ts"

it.effect("With concurrent requests, each API client uses its own HTTP client, URL and headers", () =>
  Effect.gen(function*() {
    const sent: Array<string> = []
    const connect = (name: string) => {
      const http = HttpClient.make((request, url) => {
        sent.push(`${name}: ${url.host} ${request.headers["authorization"]}`)
        return Effect.succeed(HttpClientResponse.fromWeb(request, new Response()))
      })
      const headers = Effect.as(Effect.yieldNow, { authorization: `key-${name}` })
      return makeApiClient(`http://${name}.test`, headers, Layer.succeed(HttpClient.HttpClient, http))
    }
    const [a, b] = [yield* connect("a"), yield* connect("b")]
    const requests = [a, b, a].map(({ health }) => health.alive({ responseMode: "response-only" }))
    yield* Effect.all(requests, { concurrency: "unbounded" })
    assert.sameMembers(sent, ["a: a.test key-a", "b: b.test key-b", "a: a.test key-a"])
  }))

it.effect("After the first connection, a new API client derives no codecs", () =>
  Effect.gen(function*() {
    const connect = (url: string) => makeApiClient(url, Effect.succeed({}), FetchHttpClient.layer)
    yield* connect("http://a.test")
    // Deriving an endpoint's codecs reads the error schemas of its middleware.
    const { error } = RequestCheck
    const schemaReads = vi.spyOn(RequestCheck, "error", "get").mockReturnValue(error)
    onTestFinished(() => schemaReads.mockRestore())

    yield* connect("http://b.test")
    assert.isEmpty(schemaReads.mock.calls)

    yield* Effect.provide(HttpApiClient.make(Api), FetchHttpClient.layer)
    assert.isNotEmpty(schemaReads.mock.calls, "The spy must detect a derivation")
  }))
