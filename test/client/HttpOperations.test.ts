/**
 * Operations as HTTP requests: what is sent, and what is kept out of the program's traces.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { FetchHttpClient } from "effect/http"
import { SessionId } from "../../src/api/FieldSchemas.ts"
import type { Operation } from "../../src/api/rpc/StreamProtocol.ts"
import { makeApiClient, outcomeOf, problemOf } from "../../src/client/transport/HttpOperations.ts"
import { makeRecording } from "../scenarios/tracing/Recording.ts"

describe("An operation over HTTP", () => {
  it.effect("an HTTP request does not record its session ID in any span", () =>
    Effect.gen(function*() {
      const sent: Array<string> = []
      const fakeFetch: typeof fetch = (url) => {
        sent.push(String(url))
        return Promise.resolve(new Response("{\"ttlMs\":1000,\"expiresInMs\":1000}", jsonHeaders))
      }
      const { spans, tracer } = makeRecording()
      const session = Redacted.make("a-session-to-be-kept-secret") as SessionId
      yield* Effect.gen(function*() {
        const client = yield* makeApiClient("http://127.0.0.1:8081")
        const renewal = { _tag: "RenewSession", id: 1 } as const
        yield* outcomeOf(client, { session, operations: [renewal] }, renewal)
      }).pipe(
        Effect.withSpan("the program's own"),
        Effect.provideService(FetchHttpClient.Fetch, fakeFetch),
        Effect.withTracer(tracer)
      )
      assert.deepStrictEqual(sent, ["http://127.0.0.1:8081/v1/sessions/renew"])
      assert.isNotEmpty(spans)
      const recorded = spans.map(({ attributes, name }) => [name, ...attributes].join())
      assert.notInclude(recorded.join(), "secret")
    }))
})

/** Sends one operation to a node that responds with `body`. */
const sendTo = Effect.fnUntraced(function*(api: string | undefined, operation: Operation, body: object | null) {
  const requests: Array<readonly [path: string, body: unknown]> = []
  const headers = api === undefined ? {} : { "holdfast-api": api }
  const fakeFetch: typeof fetch = (url, init) => {
    requests.push([new URL(String(url)).pathname, JSON.parse(new TextDecoder().decode(init?.body as Uint8Array))])
    return Promise.resolve(
      body === null ? new Response(null, { status: 204, headers }) : Response.json(body, { headers })
    )
  }
  const outcome = yield* makeApiClient("http://127.0.0.1:8081").pipe(
    Effect.flatMap((client) => outcomeOf(client, { session, seqDone: 2, operations: [operation] }, operation)),
    Effect.catch((error) => Effect.succeed(problemOf(error))),
    Effect.provideService(FetchHttpClient.Fetch, fakeFetch)
  )
  return { requests, outcome }
})

const renewed = { ttlMs: 9000, expiresInMs: 9000 }

it.effect.each(["6", "7", undefined])(
  "the session ID is not in the URL if the version header is %s",
  (api) =>
    Effect.gen(function*() {
      const renewal = yield* sendTo(api, { _tag: "RenewSession", id: 1 }, renewed)
      const end = yield* sendTo(api, { _tag: "EndSession", id: 1 }, null)
      assert.deepStrictEqual(
        [...renewal.requests, ...end.requests],
        [["/v1/sessions/renew", { session: "a-session" }], ["/v1/sessions/end", { session: "a-session" }]]
      )
      assert.deepStrictEqual([renewal.outcome?._tag, end.outcome?._tag], ["SessionRenewed", "SessionEnded"])
    })
)

it.effect("a renewal that changes the TTL sends its sequence numbers and returns the TTL in effect", () =>
  Effect.gen(function*() {
    const { outcome, requests } = yield* sendTo("6", { _tag: "RenewSession", id: 1, ttlMs: 3000, seq: 3 }, renewed)
    assert.deepStrictEqual(requests, [["/v1/sessions/renew", {
      session: "a-session",
      ttlMs: 3000,
      seq: 3,
      seqDone: 2
    }]])
    assert.deepStrictEqual(outcome, { _tag: "SessionRenewed", id: 1, ttlMs: 9000 })
  }))

it.effect.each(["2", "5"])(
  "a successful response with the version header %s fails with NodeTooOld",
  (api) =>
    Effect.gen(function*() {
      const { outcome } = yield* sendTo(api, { _tag: "RenewSession", id: 1 }, renewed)
      assert.include(outcome, {
        _tag: "NodeTooOld",
        detail:
          "The node at http://127.0.0.1:8081 runs a release before 0.9.0, the oldest that this client supports. " +
          "Upgrade the node."
      })
    })
)

/** Nodes behind one address that return these responses in order and record the requests. */
const makeBalancer = (responses: ReadonlyArray<readonly [status: number, body: object]>) => {
  const requests: Array<string> = []
  const fakeFetch: typeof fetch = (url, init) => {
    const [status, body] = responses[requests.length]!
    const sent = JSON.parse(new TextDecoder().decode(init?.body as Uint8Array)) as Record<string, unknown>
    requests.push(`${new URL(String(url)).pathname} ${sent["name"]} ${sent["waitMs"]} ${sent["pollMs"]}`)
    return Promise.resolve(Response.json(body, { status }))
  }
  return { requests, fakeFetch }
}

const session = Redacted.make("a-session") as SessionId
const place = { session: "a-session", owner: "me" }
const waiting = { ...place, waiting: true, position: 1, expiresInMs: 9000 }
const grant = { ...place, name: "a/b", mode: "exclusive", token: 7, ttlMs: 9000, expiresInMs: 9000 }

const acquireOver = (responses: Parameters<typeof makeBalancer>[0], waitMs: number, isWanted = () => true) =>
  Effect.gen(function*() {
    const { fakeFetch, requests } = makeBalancer(responses)
    const outcome = yield* Effect.gen(function*() {
      const client = yield* makeApiClient("http://127.0.0.1:8081")
      const acquire = { _tag: "Acquire", id: 1, seq: 1, lock: "a/b", owner: "me", waitMs } as const
      return yield* outcomeOf(client, { session, operations: [acquire] }, acquire, {
        isWanted,
        onOverdue: Effect.void
      })
    }).pipe(Effect.provideService(FetchHttpClient.Fetch, fakeFetch))
    return { outcome, requests }
  })

const longPoll = `/v1/locks/acquire a/b ${Number.MAX_SAFE_INTEGER} 45000`

describe("A blocking acquire over HTTP", () => {
  it.effect("a long wait is split into 45-second long polls, and a short wait is a single request", () =>
    Effect.gen(function*() {
      const long = yield* acquireOver([[202, waiting], [202, waiting], [200, grant]], 3_600_000)
      assert.deepStrictEqual(long.requests, [longPoll, longPoll, longPoll])
      assert.strictEqual(long.outcome?._tag, "Granted")
      const short = yield* acquireOver([[200, grant]], 45_000)
      assert.deepStrictEqual(short.requests, ["/v1/locks/acquire a/b 45000 undefined"])
    }))

  it.effect("a blocking acquire stops polling when a newer attempt replaces it", () =>
    Effect.gen(function*() {
      let polls = 0
      const { requests, outcome } = yield* acquireOver([[202, waiting]], 3_600_000, () => polls++ < 1)
      assert.deepStrictEqual([requests, outcome], [[longPoll], null])
    }))
})

describe("An HTTP error that does not come from Holdfast", () => {
  it.effect("a proxy's error page does not make the client traverse the objects behind the response", () =>
    Effect.gen(function*() {
      let reads = 0
      const page = Response.json({ message: "no route" }, { status: 404 })
      Object.defineProperty(page, "socket", { enumerable: true, get: () => ++reads })
      yield* makeApiClient("http://127.0.0.1:8081").pipe(
        Effect.flatMap((client) => Effect.flip(client.sessions.renewGiven({ payload: { session } }))),
        Effect.provideService(FetchHttpClient.Fetch, () => Promise.resolve(page))
      )
      assert.strictEqual(reads, 0)
    }))

  it.effect("a proxy's 400, 403 or 404 fails the request, while 408, 425, 429 and 5xx are retried", () =>
    Effect.gen(function*() {
      const session = Redacted.make("a-session") as SessionId
      const release = { _tag: "Release", id: 1, seq: 1, lock: "a", owner: "me", token: 1 } as const
      const problems: Array<string> = []
      for (const status of [400, 403, 404, 408, 425, 429, 500, 502, 503]) {
        const fakeFetch = () =>
          Promise.resolve(new Response("<html>", { status, headers: { "content-type": "text/html" } }))
        const client = yield* makeApiClient("http://127.0.0.1:8081").pipe(
          Effect.provideService(FetchHttpClient.Fetch, fakeFetch as typeof fetch)
        )
        const error = yield* outcomeOf(
          client,
          { session, operations: [release] },
          release
        ).pipe(
          Effect.flip,
          Effect.provideService(FetchHttpClient.Fetch, fakeFetch as typeof fetch)
        )
        const problem = problemOf(error)
        problems.push(`${status} ${problem?._tag ?? "retryable"}`)
      }
      assert.deepStrictEqual(problems, [
        "400 InvalidRequest",
        "403 InvalidRequest",
        "404 InvalidRequest",
        "408 retryable",
        "425 retryable",
        "429 retryable",
        "500 retryable",
        "502 retryable",
        "503 retryable"
      ])
    }))
})

const jsonHeaders = { headers: { "content-type": "application/json" } }
