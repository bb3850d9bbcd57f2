/**
 * Operations as HTTP requests: what is sent, and what is kept out of the program's traces.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Redacted } from "effect"
import { FetchHttpClient } from "effect/http"
import { SessionId } from "../../src/api/FieldSchemas.ts"
import { makeApiClient, outcomeOf, problemOf } from "../../src/client/transport/HttpOperations.ts"
import { probeVersion } from "../../src/older/client/HttpSessions.ts"
import { NodeVersion } from "../../src/older/client/NodeVersionTracker.ts"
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
        yield* outcomeOf({ client, version: new NodeVersion() }, { session, operations: [renewal] }, renewal)
      }).pipe(
        Effect.withSpan("the program's own"),
        Effect.provideService(FetchHttpClient.Fetch, fakeFetch),
        Effect.withTracer(tracer)
      )
      assert.deepStrictEqual(sent, ["http://127.0.0.1:8081/v1/sessions/a-session-to-be-kept-secret/renew"])
      assert.isNotEmpty(spans)
      const recorded = spans.map(({ attributes, name }) => [name, ...attributes].join())
      assert.notInclude(recorded.join(), "secret")
    }))
})

describe("A session ID", () => {
  for (
    const [version, urls] of [[1, ["/v1/sessions/a-session/renew", "/v1/sessions/a-session"]], [
      2,
      ["/v1/sessions/renew", "/v1/sessions/end"]
    ]] as const
  ) {
    it.effect(`the session ID ${version === 1 ? "is" : "is not"} in the URL for a node of version ${version}`, () =>
      Effect.gen(function*() {
        const requests: Array<string> = []
        const headers = { "content-type": "application/json", ...(version === 2 && { "holdfast-api": "2" }) }
        const fakeFetch = (url: unknown) => {
          const { pathname } = new URL(String(url))
          requests.push(pathname)
          const body = pathname === "/healthz" ? { alive: true } : { ttlMs: 1000, expiresInMs: 1000 }
          return Promise.resolve(
            requests.length === 3 ? new Response(null, { status: 204, headers }) : Response.json(body, { headers })
          )
        }
        yield* Effect.gen(function*() {
          const node = yield* probeVersion(yield* makeApiClient("http://127.0.0.1:8081"))
          for (const _tag of ["RenewSession", "EndSession"] as const) {
            const operation = { _tag, id: 1 }
            yield* outcomeOf(node, { session, operations: [operation] }, operation)
          }
        }).pipe(Effect.provideService(FetchHttpClient.Fetch, fakeFetch as typeof fetch))
        assert.deepStrictEqual(requests, ["/healthz", ...urls])
      }))
  }
})

describe("A renewal that changes the TTL over HTTP", () => {
  const renewWith = Effect.fnUntraced(function*(version: string) {
    const bodies: Array<unknown> = []
    const fakeFetch: typeof fetch = (url, init) => {
      const isRenewal = String(url).endsWith("/renew")
      if (isRenewal) bodies.push(JSON.parse(new TextDecoder().decode(init?.body as Uint8Array)))
      const body = isRenewal ? { ttlMs: 9000, expiresInMs: 9000 } : { alive: true }
      return Promise.resolve(Response.json(body, { headers: { "holdfast-api": version } }))
    }
    const renewal = { _tag: "RenewSession", id: 1, ttlMs: 3000, seq: 3 } as const
    const outcome = yield* Effect.gen(function*() {
      const node = yield* probeVersion(yield* makeApiClient("http://127.0.0.1:8081"))
      return yield* Effect.exit(outcomeOf(node, { session, seqDone: 2, operations: [renewal] }, renewal))
    }).pipe(Effect.provideService(FetchHttpClient.Fetch, fakeFetch))
    return { bodies, outcome }
  })

  it.effect("a renewal that changes the TTL sends its sequence numbers and returns the TTL in effect", () =>
    Effect.gen(function*() {
      const { bodies, outcome } = yield* renewWith("3")
      assert.deepStrictEqual(bodies, [{ session: "a-session", ttlMs: 3000, seq: 3, seqDone: 2 }])
      assert.deepStrictEqual(outcome, Exit.succeed({ _tag: "SessionRenewed", id: 1, ttlMs: 9000 }))
    }))

  it.effect("a renewal that changes the TTL is not sent to a node that does not support it", () =>
    Effect.gen(function*() {
      const { bodies, outcome } = yield* renewWith("2")
      assert.deepStrictEqual([bodies, JSON.stringify(outcome).includes("does not support `ttlMs`")], [[], true])
    }))
})

it.effect.each([502, 404, 200])(
  "a proxy's own %i page does not make the client treat the nodes as release 0.1",
  (status) =>
    Effect.gen(function*() {
      const paths: Array<string> = []
      const fakeFetch: typeof fetch = (url) => {
        paths.push(new URL(String(url)).pathname)
        const body = { alive: true, ttlMs: 1000, expiresInMs: 1000 }
        const fromNode = Response.json(body, { headers: { "holdfast-api": "3" } })
        return Promise.resolve(paths.length === 2 ? new Response("<html>", { status }) : fromNode)
      }
      const renewal = { _tag: "RenewSession", id: 1 } as const
      yield* Effect.gen(function*() {
        const node = yield* probeVersion(yield* makeApiClient("http://127.0.0.1:8081"))
        yield* Effect.flip(outcomeOf(node, { session, operations: [renewal] }, renewal))
        yield* outcomeOf(node, { session, operations: [renewal] }, renewal)
      }).pipe(Effect.provideService(FetchHttpClient.Fetch, fakeFetch))
      assert.deepStrictEqual(paths, ["/healthz", "/v1/sessions/renew", "/v1/sessions/renew"])
    })
)

/** Nodes behind one address that return these responses in order and record the requests. */
const makeBalancer = (responses: ReadonlyArray<readonly [version: 1 | 2, status: number, body: object]>) => {
  const requests: Array<string> = []
  const fakeFetch: typeof fetch = (url, init) => {
    const [version, status, body] = responses[requests.length]!
    const sent = JSON.parse(new TextDecoder().decode(init?.body as Uint8Array)) as Record<string, unknown>
    requests.push(`${new URL(String(url)).pathname} ${sent["name"]} ${sent["waitMs"]} ${sent["pollMs"]}`)
    const headers = {
      "content-type": status < 400 ? "application/json" : "application/problem+json",
      ...(version === 1 ? undefined : { "holdfast-api": "2" })
    }
    return Promise.resolve(new Response(JSON.stringify(body), { status, headers }))
  }
  return { requests, fakeFetch }
}

const session = Redacted.make("a-session") as SessionId
const place = { session: "a-session", owner: "me" }
const waiting = { ...place, waiting: true, position: 1, expiresInMs: 9000 }
const grant = { ...place, name: "a/b", mode: "exclusive", token: 7, ttlMs: 9000, expiresInMs: 9000 }
const unknownPath = { type: "/problems/not-found", title: "Not found", status: 404, detail: "Nothing is here." }

const acquireOver = (responses: Parameters<typeof makeBalancer>[0], waitMs: number, isWanted = () => true) =>
  Effect.gen(function*() {
    const { fakeFetch, requests } = makeBalancer([[2, 200, { alive: true }], ...responses])
    const outcome = yield* Effect.gen(function*() {
      const client = yield* makeApiClient("http://127.0.0.1:8081")
      const version = new NodeVersion()
      yield* Effect.ignore(
        version.note(client.locks.release({ params: { name: "z" }, payload: { session, token: 1 } }))
      )
      const acquire = { _tag: "Acquire", id: 1, seq: 1, lock: "a/b", owner: "me", waitMs } as const
      return yield* outcomeOf({ client, version }, { session, operations: [acquire] }, acquire, {
        isWanted,
        onOverdue: Effect.void
      })
    }).pipe(Effect.provideService(FetchHttpClient.Fetch, fakeFetch))
    return { outcome, requests: requests.slice(1) }
  })

const longPoll = `/v1/locks/acquire a/b ${Number.MAX_SAFE_INTEGER} 45000`

describe("A blocking acquire over HTTP", () => {
  it.effect("a long wait is split into 45-second long polls, and a short wait is a single request", () =>
    Effect.gen(function*() {
      const long = yield* acquireOver([[2, 202, waiting], [2, 202, waiting], [2, 200, grant]], 3_600_000)
      assert.deepStrictEqual(long.requests, [longPoll, longPoll, longPoll])
      assert.strictEqual(long.outcome?._tag, "Granted")
      const short = yield* acquireOver([[2, 200, grant]], 45_000)
      assert.deepStrictEqual(short.requests, ["/v1/locks/acquire a/b 45000 undefined"])
    }))

  it.effect("a blocking acquire stops polling when a newer attempt replaces it", () =>
    Effect.gen(function*() {
      let polls = 0
      const { requests, outcome } = yield* acquireOver([[2, 202, waiting]], 3_600_000, () => polls++ < 1)
      assert.deepStrictEqual([requests, outcome], [[longPoll], null])
    }))

  it.effect("a blocking acquire falls back to the older route when it reaches an older node", () =>
    Effect.gen(function*() {
      const { requests, outcome } = yield* acquireOver(
        [[2, 202, waiting], [1, 404, unknownPath], [1, 200, grant]],
        3_600_000
      )
      assert.deepStrictEqual(requests, [longPoll, longPoll, "/v1/locks/a%2Fb/acquire undefined 3600000 undefined"])
      assert.strictEqual(outcome?._tag, "Granted")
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
          { client, version: new NodeVersion() },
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
