/** Errors are RFC 9457 problems with machine-readable fields, and each `type` links to a page. */
import { assert, describe, layer } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"
import { problems, type Slug } from "../../../src/api/Problems.ts"
import { holder, knownSession, outcomes } from "./FakeLocks.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { type Answer, json, post, type Request, send } from "./RawHttp.ts"

const session = knownSession
const acquire = (name: string) => post(`/v1/locks/${name}/acquire`, { session })
const release = (name: string) => post(`/v1/locks/${name}/release`, { session, token: 7 })

const assertProblem = (response: Answer, slug: Slug) => {
  assert.strictEqual(response.headers["content-type"], "application/problem+json", response.body)
  const { detail, status, title, type } = json(response)
  assert.deepStrictEqual({ type, status, title }, { type: `/problems/${slug}`, ...problems[slug] })
  assert.strictEqual(response.status, problems[slug].status)
  assert.isNotEmpty(detail)
}

/** For each problem: a request that causes it, and its fields besides type, title, status and detail. */
const failures: ReadonlyArray<readonly [slug: keyof typeof outcomes, request: Request, fields: object]> = [
  ["lock-held", acquire("lock-held"), { holders: [holder], queueLength: 2, lockDelayLeftMs: 0 }],
  ["wait-timeout", acquire("wait-timeout"), {}],
  ["mode-conflict", acquire("mode-conflict"), { mode: "shared", permits: 1 }],
  ["not-holder", release("not-holder"), {}],
  ["request-stale", acquire("request-stale"), {}],
  ["request-stale", release("request-stale"), {}],
  ["session-expired", acquire("session-expired"), {}],
  ["overloaded", acquire("overloaded"), { retryAfterMs: 2500 }],
  ["overloaded", { target: "/v1/locks/overloaded" }, { retryAfterMs: 2500 }],
  ["no-leader", release("no-leader"), { retryAfterMs: 1000 }],
  ["no-leader", post("/v1/locks/no-leader/check", { token: 7 }), { retryAfterMs: 1000 }],
  ["outcome-unknown", acquire("outcome-unknown"), {}],
  ["outcome-unknown", release("outcome-unknown"), {}]
]

const quietServer = HttpTestServer.layer().pipe(Layer.provide(Logger.layer([])))

layer(quietServer, { excludeTestServices: true })("Problems", (it) => {
  describe("Type-specific fields", () => {
    it.effect.each(failures)(
      "the %s problem has its type-specific fields",
      ([slug, request, fields]) =>
        Effect.gen(function*() {
          const response = yield* send(yield* HttpTestServer.port, request)
          assertProblem(response, slug)
          const { detail: _, ...rest } = json(response)
          assert.deepStrictEqual(rest, { type: `/problems/${slug}`, ...problems[slug], ...fields })
        })
    )
  })

  it.effect("the `Retry-After` header is rounded up to whole seconds", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      assert.strictEqual((yield* send(port, acquire("overloaded"))).headers["retry-after"], "3")
      assert.strictEqual((yield* send(port, acquire("no-leader"))).headers["retry-after"], "1")
      assert.notProperty((yield* send(port, acquire("outcome-unknown"))).headers, "retry-after")
    }))

  it.effect("an `internal-error` problem reveals no details of the defect", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const response = yield* send(port, acquire("defect"))
      assertProblem(response, "internal-error")
      assert.notInclude(response.body, "fake")
      assertProblem(yield* send(port, acquire("half")), "internal-error")
    }))

  it.effect("problems decode into their original error classes", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      for (const [slug, request] of failures) {
        const error = outcomes[slug]
        const codec = Schema.toCodecJson(error.constructor as unknown as Schema.Codec<typeof error>)
        const decoded = yield* Schema.decodeUnknownEffect(codec)(json(yield* send(port, request)))
        assert.deepEqual(decoded, error)
        assert.strictEqual(decoded._tag, error._tag)
      }
    }))

  describe("Problem pages", () => {
    it.effect.each(Object.keys(problems) as Array<Slug>)(
      "the problem type %s has an HTML page",
      (slug) =>
        Effect.gen(function*() {
          const page = yield* send(yield* HttpTestServer.port, { target: `/problems/${slug}` })
          assert.strictEqual(page.status, 200)
          assert.strictEqual(page.headers["content-type"], "text/html; charset=utf-8")
          assert.include(page.headers["content-security-policy"], "default-src 'none'")
          for (const part of [problems[slug].title, slug, "What it means", "What to do"]) {
            assert.include(page.body, part)
          }
          assert.notMatch(page.body, /undefined|`/)
        })
    )

    it.effect("a browser that requests an unknown problem type gets the list of types", () =>
      Effect.gen(function*() {
        const headers = { accept: "text/html,application/xhtml+xml" }
        const { body, status } = yield* send(yield* HttpTestServer.port, { target: "/problems/nonsense", headers })
        assert.strictEqual(status, 404)
        for (const slug of Object.keys(problems)) assert.include(body, `<a href="${slug}">`)
      }))

    it.effect.each(["nope", "toString", "__proto__", "%ff", ""])(
      "/problems/%s returns 404",
      (slug) =>
        Effect.gen(function*() {
          assertProblem(yield* send(yield* HttpTestServer.port, { target: `/problems/${slug}` }), "not-found")
        })
    )
  })
})
