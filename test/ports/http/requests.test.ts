/**
 * Request validation: the status of each request, and the field that each rejection names. A rejected request never
 * reaches the lock service.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { defaults } from "../../../src/api/Limits.ts"
import { knownSession, makeRecorder } from "./FakeLocks.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { json, post, type Request, send } from "./RawHttp.ts"

const recorder = makeRecorder()
const server = HttpTestServer.layer({ recorder })
const live = { excludeTestServices: true }
const session = knownSession
const acquire = (body: unknown, name = "a") => post(`/v1/locks/${name}/acquire`, body)
const alone = (fields: object) => acquire({ ttlMs: 5000, ...fields })
const raw = (text: string) => acquire(text)

type InvalidCase = readonly [what: string, request: Request, field: string]

const names: ReadonlyArray<InvalidCase> = [
  ["the empty name", acquire({ ttlMs: 5000 }, ""), "name"],
  ["the empty name in a read", { target: "/v1/locks/" }, "name"],
  ["a dot", acquire({ ttlMs: 5000 }, "."), "name"],
  ["two dots", acquire({ ttlMs: 5000 }, ".."), "name"],
  ["two dots, encoded", acquire({ ttlMs: 5000 }, "%2e%2E"), "name"],
  ["NUL", acquire({ ttlMs: 5000 }, "a%00b"), "name"],
  ["a byte that is not UTF-8", acquire({ ttlMs: 5000 }, "%ff"), "name"],
  ["an overlong encoding of /", acquire({ ttlMs: 5000 }, "%c0%af"), "name"],
  ["half of a surrogate pair", acquire({ ttlMs: 5000 }, "%ed%a0%80"), "name"],
  ["a percent sign without digits", acquire({ ttlMs: 5000 }, "100%"), "name"],
  ["a percent sign before non-hex characters", { target: "/v1/locks/%zz" }, "name"],
  ["513 bytes", acquire({ ttlMs: 5000 }, "x".repeat(513)), "name"],
  ["513 bytes in 257 characters", { target: `/v1/locks/${"%C3%A9".repeat(256)}x` }, "name"],
  ["5,000 bytes", { target: `/v1/locks/${"x".repeat(5000)}` }, "name"],
  ["no name in the body", post("/v1/locks/acquire", { ttlMs: 5000 }), "name"],
  ["no name in the body, in a session", post("/v1/locks/acquire", { session }), "name"],
  ["two dots in the body", post("/v1/locks/release", { name: "..", session, token: 7 }), "name"],
  ["no name in the query", { target: "/v1/lock" }, "name"],
  ["a byte in the query that is not UTF-8", { target: "/v1/lock?name=%ff" }, "name"]
]

const numbers: ReadonlyArray<InvalidCase> = [
  ["ttlMs too small", acquire({ ttlMs: 999 }), "ttlMs"],
  ["ttlMs too large", acquire({ ttlMs: 86_400_001 }), "ttlMs"],
  ["ttlMs 0", acquire({ ttlMs: 0 }), "ttlMs"],
  ["ttlMs negative", acquire({ ttlMs: -5000 }), "ttlMs"],
  ["ttlMs fractional", acquire({ ttlMs: 5000.5 }), "ttlMs"],
  ["ttlMs as a string", acquire({ ttlMs: "5000" }), "ttlMs"],
  ["ttlMs null", acquire({ ttlMs: null }), "ttlMs"],
  ["ttlMs 1e999", raw(`{"ttlMs":1e999}`), "ttlMs"],
  ["ttlMs as the string Infinity", acquire({ ttlMs: "Infinity" }), "ttlMs"],
  ["ttlMs 1e308", raw(`{"ttlMs":1e308}`), "ttlMs"],
  ["ttlMs in an array", acquire({ ttlMs: [5000] }), "ttlMs"],
  ["no ttlMs and no session", acquire({}), "ttlMs"],
  ["ttlMs of a session too small", post("/v1/sessions", { ttlMs: 1 }), "ttlMs"],
  ["a session without ttlMs", post("/v1/sessions", {}), "ttlMs"],
  ["waitMs too large", alone({ waitMs: 3_600_001 }), "waitMs"],
  ["waitMs too large in a session", acquire({ session, waitMs: 3_600_001 }), "waitMs"],
  ["waitMs negative", alone({ waitMs: -1 }), "waitMs"],
  ["pollMs too small", alone({ pollMs: 999 }), "pollMs"],
  ["pollMs too large", alone({ pollMs: 60_001 }), "pollMs"],
  ["lockDelayMs too large", alone({ lockDelayMs: 60_001 }), "lockDelayMs"],
  ["maxHoldMs too small", alone({ maxHoldMs: 999 }), "maxHoldMs"],
  ["maxHoldMs too large", alone({ maxHoldMs: 86_400_001 }), "maxHoldMs"],
  ["permits negative", alone({ permits: -1 }), "permits"],
  ["permits too many", alone({ permits: 10_001 }), "permits"],
  ["shared with permits", alone({ mode: "shared", permits: 2 }), "permits"],
  ["shared with permits in a session", acquire({ session, mode: "shared", permits: 2 }), "permits"],
  ["runKey empty", alone({ runKey: "" }), "runKey"],
  ["runKey of 129 bytes", alone({ runKey: `${"é".repeat(64)}x` }), "runKey"],
  ["runKey with permits", alone({ runKey: "k", permits: 2 }), "runKey"],
  ["runKey of a shared lock", alone({ runKey: "k", mode: "shared" }), "runKey"],
  ["seq negative", alone({ seq: -1 }), "seq"],
  ["seq of 2^53", alone({ seq: 2 ** 53 }), "seq"],
  ["seqDone fractional", alone({ seqDone: 0.5 }), "seqDone"],
  ["token 0", post("/v1/locks/a/release", { session, token: 0 }), "token"],
  ["token missing", post("/v1/locks/a/release", { session }), "token"],
  ["token of 2^53", post("/v1/locks/a/check", { token: 2 ** 53 }), "token"],
  ["token as a string", post("/v1/locks/a/check", { token: "7" }), "token"]
]

const texts: ReadonlyArray<InvalidCase> = [
  ["an unknown mode", alone({ mode: "EXCLUSIVE" }), "mode"],
  ["label too long", alone({ label: "x".repeat(129) }), "label"],
  ["label too long in bytes", alone({ label: "é".repeat(65) }), "label"],
  ["label a number", alone({ label: 1 }), "label"],
  ["label with half of a surrogate pair", raw(`{"ttlMs":5000,"label":"\\ud800"}`), "label"],
  ["owner too long", alone({ owner: "x".repeat(129) }), "owner"],
  ["value too long", alone({ value: "x".repeat(4097) }), "value"],
  ["value an object", alone({ value: {} }), "value"],
  ["session a number", acquire({ session: 1, ttlMs: 5000 }), "session"],
  ["a release whose session is null", post("/v1/locks/a/release", { session: null, token: 7 }), "session"],
  ["a release without a session", post("/v1/locks/a/release", { token: 7 }), "session"],
  ["an unknown field", alone({ maxholdMs: 5000 }), "maxholdMs"],
  ["an unknown field, with a session", acquire({ session, foo: 1 }), "foo"],
  ["__proto__", raw(`{"ttlMs":5000,"__proto__":{"waitMs":5}}`), "__proto__"],
  ["constructor", alone({ constructor: 1 }), "constructor"]
]

const bodies: ReadonlyArray<InvalidCase> = [
  ["no body", raw(""), "body"],
  ["not JSON", raw("ttlMs=5000"), "body"],
  ["truncated JSON", raw(`{"ttlMs":50`), "body"],
  ["an array", raw("[]"), "body"],
  ["null", raw("null"), "body"],
  ["a string", raw(`"ttlMs"`), "body"],
  ["10,000 nested arrays", raw("[".repeat(10_000) + "]".repeat(10_000)), "body"],
  ["bytes that are not UTF-8", acquire(Buffer.from(`{"ttlMs":5000,"owner":"\xff"}`, "latin1")), "body"],
  ["UTF-16", acquire(Buffer.from(`{"ttlMs":5000}`, "utf16le")), "body"]
]

const queries: ReadonlyArray<InvalidCase> = [
  ["a negative limit", { target: "/v1/locks?limit=-1" }, "limit"],
  ["a limit too large", { target: "/v1/locks?limit=1001" }, "limit"],
  ["a non-numeric limit", { target: "/v1/sessions?limit=ten" }, "limit"],
  ["two limits", { target: "/v1/locks?limit=1&limit=2" }, "limit"],
  ["a prefix too long", { target: `/v1/locks?prefix=${"x".repeat(513)}` }, "prefix"],
  ["a prefix that is not UTF-8", { target: "/v1/locks?prefix=%ff" }, "prefix"],
  ["a cursor that is not base64url", { target: "/v1/locks?cursor=%21" }, "cursor"],
  ["a cursor that is not UTF-8", { target: "/v1/locks?cursor=_w" }, "cursor"],
  ["a lock cursor in the session list", { target: "/v1/sessions?cursor=YQ" }, "cursor"],
  ["an unknown order", { target: "/v1/locks?order=age" }, "order"],
  ["a `contains` filter that is too long", { target: `/v1/locks?contains=${"x".repeat(513)}` }, "contains"],
  ["a holder that is too long", { target: `/v1/locks?holder=${"x".repeat(129)}` }, "holder"],
  ["a cursor with an unstable order", { target: "/v1/locks?order=held&cursor=YQ" }, "cursor"],
  ["an unknown consistency", { target: "/v1/locks/a?consistency=eventual" }, "consistency"],
  ["a misspelled parameter", { target: "/v1/locks/a?consistancy=stale" }, "consistancy"],
  ["a field of another list", { target: "/v1/sessions?prefix=a" }, "prefix"],
  ["a field of the body in the query", post("/v1/locks/a/acquire?waitMs=5000", { ttlMs: 5000 }), "waitMs"],
  ["a deletion with a query", { method: "DELETE", target: "/cluster/members/node2?force" }, "force"],
  ["a query field without a name", { target: "/v1/locks?=1" }, ""]
]

layer(server, live)("An invalid request", (it) => {
  it.effect.each([...names, ...numbers, ...texts, ...bodies, ...queries])(
    "a request gets a 400 that names the field, and never reaches the lock service: %s",
    ([, request, field]) =>
      Effect.gen(function*() {
        recorder.calls.length = 0
        const response = yield* send(yield* HttpTestServer.port, request)
        assert.strictEqual(response.status, 400, response.body)
        assert.strictEqual(response.headers["content-type"], "application/problem+json")
        assert.include(json(response), { type: "/problems/invalid-request", status: 400, field })
        assert.include(json(response)["detail"] as string, `\`${field}\``)
        assert.deepStrictEqual(recorder.calls, [])
      })
  )
})

layer(server, live)("A valid request", (it) => {
  it.effect("omitted fields reach the lock service with their defaults", () =>
    Effect.gen(function*() {
      recorder.calls.length = 0
      const port = yield* HttpTestServer.port
      yield* send(port, acquire({ ttlMs: 5000 }))
      yield* send(port, { target: "/v1/locks" })
      yield* send(port, { target: "/v1/sessions" })
      yield* send(port, { target: "/v1/locks/a" })
      const page = { limit: defaults.pageLengthDefault, consistency: "linearizable" }
      assert.deepStrictEqual(recorder.calls, [
        ["acquire", "a", {
          ttlMs: 5000,
          label: "",
          owner: "",
          mode: "exclusive",
          permits: 1,
          waitMs: 0,
          lockDelayMs: 0
        }],
        ["list", page],
        ["sessions", page],
        ["get", "a", "linearizable"]
      ])
    }))

  it.effect("all fields of a request reach the lock service unchanged", () =>
    Effect.gen(function*() {
      recorder.calls.length = 0
      const port = yield* HttpTestServer.port
      const given = {
        owner: "o",
        mode: "exclusive",
        permits: 10_000,
        waitMs: 0,
        lockDelayMs: 60_000,
        maxHoldMs: 86_400_000,
        value: "é".repeat(2048),
        seq: Number.MAX_SAFE_INTEGER,
        seqDone: 0
      }
      yield* send(port, acquire({ ttlMs: 86_400_000, label: "x".repeat(128), ...given }))
      yield* send(port, { target: "/v1/locks?prefix=a%2F+b&limit=1000&cursor=w6kvYg&consistency=stale" })
      yield* send(port, post("/v1/locks/a/release", { session, owner: "o", token: 7, seq: 2, seqDone: 1 }))
      yield* send(port, { target: "/v1/locks?contains=prod&holder=ci+runner&order=waited&limit=5" })
      const [acquired, listed, released, searched] = recorder.calls
      const search = { contains: "prod", holder: "ci runner", order: "waited", limit: 5, consistency: "linearizable" }
      assert.deepStrictEqual(searched, ["search", search])
      assert.deepStrictEqual(acquired, ["acquire", "a", { ttlMs: 86_400_000, label: "x".repeat(128), ...given }])
      assert.deepStrictEqual(listed, ["list", { prefix: "a/ b", limit: 1000, cursor: "é/b", consistency: "stale" }])
      const release = { _tag: "Release", lock: "a", owner: "o", token: 7, seq: 2 }
      assert.deepEqual(released, ["Release", "a", release, 1])
    }))
})

layer(server, live)("Accepted variations", (it) => {
  it.effect("null is accepted for an unset field", () =>
    Effect.gen(function*() {
      recorder.calls.length = 0
      const port = yield* HttpTestServer.port
      const nothing = { session: null, label: null, owner: null, mode: null, permits: null, waitMs: null, value: null }
      const unset = { ...nothing, maxHoldMs: null, lockDelayMs: null, seq: null, seqDone: null, pollMs: null }
      for (const fields of [{}, unset]) {
        assert.strictEqual((yield* send(port, alone(fields))).status, 200)
      }
      assert.deepStrictEqual(recorder.calls[0], recorder.calls[1])
      assert.strictEqual((yield* send(port, post("/cluster/leader/transfer", null))).status, 200)
    }))

  it.effect("a body may start with a byte order mark and use CRLF line endings", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const response = yield* send(port, raw(`\ufeff{\r\n"ttlMs": 5000,\r\n"label": null\r\n}\r\n`))
      assert.strictEqual(response.status, 200, response.body)
    }))

  it.effect("waitMs may exceed the wait limit if the acquire uses long polling", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const response = yield* send(port, alone({ waitMs: Number.MAX_SAFE_INTEGER, pollMs: 1_000 }))
      assert.strictEqual(response.status, 202, response.body)
      const expected = { waiting: true, session, owner: "", position: 3, expiresInMs: 5000 }
      assert.deepStrictEqual(json(response), expected)
      assert.strictEqual(response.headers["content-type"], "application/json")
    }))

  it.effect("an acquire in an existing session ignores ttlMs and label, even if they are invalid", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const response = yield* send(port, acquire({ session, ttlMs: -1, label: { not: "text" } }))
      assert.strictEqual(response.status, 200, response.body)
    }))

  it.effect("the last value applies if a body repeats a field", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const response = yield* send(port, raw(`{"ttlMs":5000,"owner":"one","owner":"two"}`))
      assert.strictEqual(json(response)["owner"], "two")
    }))

  it.effect("a malformed session ID is treated as an unknown session", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      for (const id of ["unknown", "%ff", "%00", "..", "", "x".repeat(9000)]) {
        const renewed = yield* send(port, post("/v1/sessions/renew", { session: id }))
        assert.strictEqual(renewed.status, 404, id)
        assert.strictEqual(json(renewed)["type"], "/problems/session-expired", id)
        const ended = yield* send(port, post("/v1/sessions/end", { session: id }))
        assert.strictEqual(ended.status, 204, id)
        assert.strictEqual(ended.body, "", id)
      }
    }))
})
