/** Lock names are preserved byte for byte in the path, the query and the body. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { knownSession as session, makeRecorder } from "./FakeLocks.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { json, post, send } from "./RawHttp.ts"

const recorder = makeRecorder()
const server = HttpTestServer.layer({ recorder })
const live = { excludeTestServices: true }

const accepted: ReadonlyArray<readonly [encoded: string, name: string]> = [
  ["a", "a"],
  ["A", "A"],
  ["a%2Fb", "a/b"],
  ["%2F", "/"],
  ["...", "..."],
  ["a%2F..%2Fb", "a/../b"],
  ["a%20b+c", "a b+c"],
  ["a;b", "a;b"],
  ["a#b", "a#b"],
  ["a;b%3Bc%23d%3Fe", "a;b;c#d?e"],
  ["%25", "%"],
  ["%2525", "%25"],
  ["%252F", "%2F"],
  ["%F0%9F%94%92", "🔒"],
  ["e%CC%81", "e\u0301"],
  ["%C3%A9", "\u00e9"],
  ["acquire", "acquire"],
  ["__proto__", "__proto__"],
  ["undefined", "undefined"],
  ["%EF%BB%BFa", "\ufeffa"],
  ["x".repeat(512), "x".repeat(512)],
  ["%F0%9F%94%92".repeat(128), "🔒".repeat(128)]
]

layer(server, live)("Lock names", (it) => {
  it.effect.each(accepted)(
    "the lock name %s reaches the lock service unchanged from the path",
    ([encoded, name]) =>
      Effect.gen(function*() {
        recorder.calls.length = 0
        const port = yield* HttpTestServer.port
        const response = yield* send(port, { target: `/v1/locks/${encoded}` })
        assert.strictEqual(response.status, 200, response.body)
        assert.strictEqual(json(response)["name"], name)
        const granted = yield* send(port, post(`/v1/locks/${encoded}/acquire`, { ttlMs: 5000 }))
        assert.strictEqual(granted.status, 200, granted.body)
        assert.deepStrictEqual(recorder.calls.map(([operation, argument]) => [operation, argument]), [
          ["get", name],
          ["acquire", name]
        ])
      })
  )

  it.effect.each(accepted)(
    "the lock name %s reaches the lock service unchanged from the query or body",
    ([, name]) =>
      Effect.gen(function*() {
        recorder.calls.length = 0
        const port = yield* HttpTestServer.port
        const query = `?name=${encodeURIComponent(name)}`
        for (const suffix of ["", "/explain", "/history"]) yield* send(port, { target: `/v1/lock${suffix}${query}` })
        yield* send(port, post("/v1/locks/acquire", { name, ttlMs: 5000 }))
        yield* send(port, post("/v1/locks/acquire", { name, session }))
        yield* send(port, post("/v1/locks/release", { name, session, token: 7 }))
        const checked = yield* send(port, post("/v1/locks/check", { name, token: 7 }))
        assert.deepStrictEqual(json(checked), { valid: true })
        const operations = ["get", "explain", "history", "acquire", "acquire", "Release", "check"]
        assert.deepStrictEqual(
          recorder.calls.map(([operation, argument]) => [operation, argument]),
          operations.map((operation) => [operation, name])
        )
      })
  )
})
