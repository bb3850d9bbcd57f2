/**
 * Tests that the endpoints, which all connections share, never send a request or a key to another node.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { HttpClient, HttpClientResponse } from "effect/http"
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
