/** The root middleware: unknown paths and methods, origins, body types and sizes, and common response headers. */
import { assert, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { defaults } from "../../../src/api/Limits.ts"
import { problems, type Slug } from "../../../src/api/Problems.ts"
import { currentRelease } from "../../../src/data/Releases.ts"
import { OwnOrigins } from "../../../src/ports/http/CrossOriginCheck.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { encode, exchange, json, parse, post, type Request, send } from "./RawHttp.ts"

const acquireAt = "/v1/locks/a/acquire"
const good = { ttlMs: 5000 }
/** A body of exactly this many bytes, valid except possibly for its length. */
const padded = (bytes: number) => JSON.stringify(good).padEnd(bytes, " ")

type Row = readonly [what: string, request: Request, response: Slug | number]

const paths: ReadonlyArray<Row> = [
  ["the root", { target: "/" }, 200],
  ["an unknown path", { target: "/v1/lock/a" }, "not-found"],
  ["a path in capitals", { target: "/V1/locks/a" }, "not-found"],
  ["a trailing slash", { target: "/v1/locks/a/" }, "not-found"],
  ["a double leading slash", { target: "//v1/locks/a" }, "not-found"],
  ["an unknown operation", post("/v1/locks/a/steal", good), "not-found"],
  ["a name whose slash is not encoded", { target: "/v1/locks/a/b" }, "not-found"],
  ["a lock named acquire", { target: "/v1/locks/acquire" }, 200],
  ["the acquire of a lock named acquire", post("/v1/locks/acquire/acquire", good), 200],
  ["the explanation of a lock named release", { target: "/v1/locks/release/explain" }, 200],
  ["OPTIONS *", { target: "*", method: "OPTIONS" }, 204],
  ["a path with a query", { target: "/healthz?x=%ff" }, 200],
  ["an absolute URL", { target: "http://127.0.0.1/healthz" }, 200]
]

const methods: ReadonlyArray<Row> = [
  ["PUT of a lock", { method: "PUT", target: "/v1/locks/a" }, "method-not-allowed"],
  ["GET of an acquire", { target: acquireAt }, "method-not-allowed"],
  ["DELETE of all sessions", { method: "DELETE", target: "/v1/sessions" }, "method-not-allowed"],
  ["POST of the status", { method: "POST", target: "/cluster/status" }, "method-not-allowed"],
  ["POST of a page", { method: "POST", target: "/problems/lock-held" }, "method-not-allowed"],
  ["a WebDAV method", { method: "PROPFIND", target: "/v1/locks" }, "method-not-allowed"],
  ["HEAD of an acquire", { method: "HEAD", target: acquireAt }, 405],
  ["HEAD of a lock", { method: "HEAD", target: "/v1/locks/a" }, 200],
  ["HEAD of an unknown path", { method: "HEAD", target: "/nothing" }, 404],
  ["OPTIONS of an unknown path", { method: "OPTIONS", target: "/nothing" }, "not-found"]
]

const origins: ReadonlyArray<Row> = [
  ["a page of another origin", post(acquireAt, good, { origin: "http://evil.example" }), "forbidden-origin"],
  ["a page of another port", post(acquireAt, good, { origin: "http://127.0.0.1:1" }), "forbidden-origin"],
  ["a page of another scheme", post(acquireAt, good, { origin: "https://127.0.0.1" }), "forbidden-origin"],
  ["a page with a null origin", post(acquireAt, good, { origin: "null" }), "forbidden-origin"],
  [
    "a DNS rebinding page",
    post(acquireAt, good, { origin: "http://evil.example", host: "evil.example" }),
    "forbidden-origin"
  ],
  [
    "a name that begins like an address",
    post(acquireAt, good, { origin: "http://127.0.0.1.evil.example", host: "127.0.0.1.evil.example" }),
    "forbidden-origin"
  ],
  ["a DELETE", { method: "DELETE", target: "/v1/sessions/x", headers: { origin: "http://e" } }, "forbidden-origin"],
  ["a preflight", { method: "OPTIONS", target: acquireAt, headers: { origin: "http://e" } }, "forbidden-origin"],
  ["a GET of any page", { target: "/v1/locks/a", headers: { origin: "http://evil.example" } }, 200],
  ["its own page", post(acquireAt, good, { origin: "http://127.0.0.1" }), 200],
  ["its own page on its port", post(acquireAt, good, { origin: "http://localhost:81", host: "localhost:81" }), 200],
  ["its own page by IPv6", post(acquireAt, good, { origin: "http://[::1]:81", host: "[::1]:81" }), 200]
]

const bodies: ReadonlyArray<Row> = [
  ["a form", post(acquireAt, "ttlMs=1", { "content-type": "application/x-www-form-urlencoded" }), 415],
  ["text", post(acquireAt, good, { "content-type": "text/plain" }), "unsupported-media-type"],
  ["application/jsonp", post(acquireAt, good, { "content-type": "application/jsonp" }), 415],
  ["JSON with a charset", post(acquireAt, good, { "content-type": "Application/JSON; charset=utf-8" }), 200],
  ["no type", { method: "POST", target: acquireAt, body: JSON.stringify(good) }, 200],
  ["the longest body", post(acquireAt, padded(defaults.bodyBytesMax)), 200],
  ["one byte more", post(acquireAt, padded(defaults.bodyBytesMax + 1)), "too-large"],
  ["a body on a route that reads none", post("/cluster/snapshot", "garbage"), 200]
]

const server = HttpTestServer.layer()
const live = { excludeTestServices: true }

const assertResponse = ([, request, expected]: Row) =>
  Effect.gen(function*() {
    const response = yield* send(yield* HttpTestServer.port, request)
    const status = typeof expected === "number" ? expected : problems[expected].status
    assert.strictEqual(response.status, status, response.body)
    if (typeof expected === "string") assert.strictEqual(json(response)["type"], `/problems/${expected}`)
    assert.strictEqual(response.headers["x-content-type-options"], "nosniff")
    const isPage = request.target === "/"
    assert.strictEqual(response.headers["cache-control"], isPage ? "no-cache" : "no-store")
    assert.strictEqual(response.headers["holdfast-api"], String(currentRelease.httpApi))
    if (request.method === "HEAD") assert.strictEqual(response.body, "")
  })

layer(server, live)("A node without a leader", (it) => {
  it.effect("stale reads have a `holdfast-age-ms` header, and linearizable reads do not", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const ageOf = (target: string) => Effect.map(send(port, { target }), ({ headers }) => headers["holdfast-age-ms"])
      assert.strictEqual(yield* ageOf("/v1/locks?order=waited&consistency=stale"), "40000")
      assert.strictEqual(yield* ageOf("/v1/locks/a/explain?consistency=stale"), "40000")
      assert.isUndefined(yield* ageOf("/v1/locks/a"))
    }))
})

layer(server, live)("Paths", (it) => {
  it.effect.each(paths)("routing returns the expected status for %s", assertResponse)
})

layer(server, live)("Methods", (it) => {
  it.effect.each(methods)("the method check returns the expected status for %s", assertResponse)

  it.effect("the error for a wrong path or method suggests the correct request", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const detailOf = (request: Request) => Effect.map(send(port, request), (response) => json(response)["detail"])
      for (const target of ["/v1", "/problems"]) assert.include(yield* detailOf({ target }), "`/openapi.json`")
      const decoded = yield* detailOf(post("/v1/locks/jobs/a/acquire", good))
      assert.include(decoded, "a proxy in front of the node may have decoded it")
      assert.include(decoded, "`POST /v1/locks/acquire`")
      for (const target of ["/v1/locks/a/renew", "/v1/locks/jobs/a/extend"]) {
        assert.include(yield* detailOf(post(target, good)), "`POST /v1/sessions/renew`")
      }
      assert.strictEqual(yield* detailOf({ target: "/v1/locks/certificates/renew" }), decoded)
      const freed = yield* detailOf({ method: "DELETE", target: "/v1/locks/a?token=1" })
      assert.include(freed, "GET, HEAD, OPTIONS. Acquire a lock with a POST to its `/acquire`")
      const elsewhere = yield* detailOf({ method: "DELETE", target: "/v1/locks/a/release" })
      assert.include(elsewhere, "OPTIONS, POST. `/openapi.json`")
    }))

  it.effect("405 and OPTIONS responses list the allowed methods", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const allowed = [
        ["/v1/sessions", "GET, HEAD, OPTIONS, POST"],
        ["/cluster/members/node2", "DELETE, OPTIONS"],
        ["/v1/locks/a/release", "OPTIONS, POST"],
        ["/v1/locks/release", "GET, HEAD, OPTIONS, POST"],
        ["/openapi.json", "GET, HEAD, OPTIONS"]
      ] as const
      for (const [target, allow] of allowed) {
        const rejected = yield* send(port, { method: "PATCH", target })
        assert.strictEqual(rejected.headers["allow"], allow)
        const options = yield* send(port, { method: "OPTIONS", target })
        assert.deepStrictEqual([options.status, options.headers["allow"], options.body], [204, allow, ""])
        assert.notProperty(options.headers, "access-control-allow-origin")
      }
    }))
})

layer(server, live)("Origins", (it) => {
  it.effect.each(origins)("writes are accepted only from the node's own origin: %s", assertResponse)
})

const named = HttpTestServer.layer().pipe(Layer.provide(Layer.succeed(OwnOrigins, new Set(["https://locks.example"]))))

layer(named, live)("The `ownOrigins` setting", (it) => {
  it.effect.each<Row>([
    ["a listed origin", post(acquireAt, good, { origin: "https://locks.example" }), 200],
    ["a listed host on another port", post(acquireAt, good, { origin: "https://locks.example:81" }), "forbidden-origin"]
  ])("writes are accepted only from an exact match in `ownOrigins`: %s", assertResponse)
})

layer(server, live)("Body types and sizes", (it) => {
  it.effect.each(bodies)("only JSON bodies within the size limit are accepted: %s", assertResponse)
})

layer(server, live)("The server", (it) => {
  it.effect("the server accepts a chunked body", () =>
    Effect.gen(function*() {
      const head = `POST ${acquireAt} HTTP/1.1\r\nhost: x\r\nconnection: close\r\ntransfer-encoding: chunked\r\n\r\n`
      const chunks = `7\r\n{"ttlMs\r\n7\r\n":5000}\r\n0\r\n\r\n`
      const received = yield* exchange(yield* HttpTestServer.port, Buffer.from(head + chunks))
      assert.strictEqual(parse(received).status, 200)
    }))

  it.effect("the server rejects a chunked body as soon as it exceeds the limit", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const head = `POST ${acquireAt} HTTP/1.1\r\nhost: 127.0.0.1\r\ntransfer-encoding: chunked\r\n\r\n`
      const chunk = `10000\r\n${" ".repeat(0x10000)}\r\n`
      // 32 MiB without a final chunk: this returns only if the server responds and closes the connection.
      const received = yield* exchange(port, Buffer.from(head + chunk.repeat(512)))
      assert.strictEqual(json(parse(received))["type"], "/problems/too-large")
    }))

  it.effect("the server rejects an unacceptable body from its headers, without waiting for it", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const headers = { expect: "100-continue", "content-type": "text/plain", "content-length": "1000000" }
      const received = yield* exchange(port, encode({ method: "POST", target: acquireAt, headers }))
      assert.strictEqual(parse(received).status, 415)
    }))

  it.effect("malformed HTTP gets a 400 problem, and oversized headers get 431", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      for (const garbage of ["hello\r\n\r\n", "GET /v1/locks/\xe9 HTTP/1.1\r\nhost: x\r\n\r\n", "\0\0\0\0\0\0"]) {
        const response = parse(yield* exchange(port, Buffer.from(garbage, "latin1")))
        assert.strictEqual(response.status, 400)
        assert.strictEqual(response.headers["content-length"], String(response.body.length))
        assert.include(json(response), { type: "/problems/invalid-request", field: "request" })
        assert.strictEqual(response.headers["holdfast-api"], String(currentRelease.httpApi))
      }
      const endless = yield* exchange(port, Buffer.from(`GET /${"x".repeat(40_000)} HTTP/1.1\r\n`))
      assert.strictEqual(parse(endless).status, 431)
    }))

  it.effect("/healthz reports liveness, and /readyz returns 503 without a leader", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const alive = yield* send(port, { target: "/healthz" })
      assert.deepStrictEqual([alive.status, json(alive)], [200, { alive: true }])
      const notReady = yield* send(port, { target: "/readyz" })
      assert.deepStrictEqual([notReady.status, json(notReady)["type"]], [503, "/problems/no-leader"])
      const seen = yield* send(port, { target: "/cluster/status" })
      assert.deepStrictEqual(json(seen), { ...HttpTestServer.status })
    }))
})
