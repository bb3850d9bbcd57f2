/**
 * For any input: no response is a 5xx, a rejection names its field, accepted values are within the limits, and the
 * server still serves the next request.
 */
import { assert, layer } from "@effect/vitest"
import { Arbitrary, Effect, Schema } from "effect"
import { defaults as limits } from "../../../src/api/Limits.ts"
import type { Acquire } from "../../../src/api/LockEndpoints.ts"
import { untilTrue } from "../../support/Until.ts"
import { makeRecorder } from "./FakeLocks.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { exchange, json, parse, post, send } from "./RawHttp.ts"

const recorder = makeRecorder()
const server = HttpTestServer.layer({ recorder })
const live = { excludeTestServices: true }

const oneOf = <const A extends ReadonlyArray<string | number>>(...values: A) => Schema.Literals(values)

const byte = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 255 }))
const bytes = Arbitrary.map(
  Arbitrary.array(Arbitrary.schema(byte), { maxLength: 64 }),
  (values) => Buffer.from(values).toString("latin1")
)

/** Path fragments, biased toward characters that trip up routers and decoders. */
const segment = Schema.Union([
  Schema.String,
  oneOf("v1", "locks", "sessions", "acquire", "renew", "problems", "cluster", "%", "%2", "%ff", "%00", "..", ";", "#")
])
const target = Arbitrary.map(
  Arbitrary.array(Arbitrary.schema(segment), { maxLength: 6 }),
  (segments) => `/${segments.join("/")}`.replace(/[^\x21-\x7e]/g, (char) => `%${char.charCodeAt(0).toString(16)}`)
)

const nasty = Schema.Union([
  Schema.Json,
  Schema.Number,
  oneOf(0, -0, -1, 0.5, 1000, 5000, 10_000, 3_600_000, 2 ** 53, 1e308, "exclusive", "shared", "", "\0", "\ud800", "x")
])
const fieldName = oneOf(
  "session",
  "ttlMs",
  "label",
  "owner",
  "mode",
  "permits",
  "waitMs",
  "lockDelayMs",
  "maxHoldMs",
  "value",
  "seq",
  "seqDone",
  "token",
  "__proto__",
  "toString"
)
const fieldAndValue = Arbitrary.all([Arbitrary.schema(fieldName), Arbitrary.schema(nasty)])
/** Built as text, because an object literal cannot hold `__proto__`. Infinity is sent as 1e999. */
const body = Arbitrary.map(
  Arbitrary.array(fieldAndValue, { maxLength: 5 }),
  (fields) => `{${fields.map(([name, value]) => `"${name}":${toJson(value)}`).join()}}`
)
const toJson = (value: unknown) => (value === Infinity ? "1e999" : JSON.stringify(value) ?? "null")

const many = { timeout: 120_000, arbitrary: { runs: 150 } }

const assertAlive = Effect.gen(function*() {
  const reply = yield* send(yield* HttpTestServer.port, { target: "/healthz" })
  assert.strictEqual(reply.status, 200)
})

layer(server, live)("Fuzzing the HTTP server", (it) => {
  it.effect.prop(
    "arbitrary bytes in a path never cause a 5xx response",
    { bytes, method: oneOf("GET", "POST", "DELETE", "PUT") },
    ({ bytes, method }) =>
      Effect.gen(function*() {
        const port = yield* HttpTestServer.port
        const { status } = yield* send(port, { method, target: `/v1/locks/${bytes}` })
        assert.isBelow(status, 500)
        yield* assertAlive
      }),
    many
  )

  it.effect.prop(
    "paths made of special characters never cause a 5xx response",
    { target, method: oneOf("GET", "POST", "DELETE") },
    ({ method, target }) =>
      Effect.gen(function*() {
        const port = yield* HttpTestServer.port
        const reply = yield* send(port, { method, target })
        assert.isBelow(reply.status, 500)
        if (reply.status >= 400) assert.isString(json(reply)["type"])
      }),
    many
  )

  it.effect.prop(
    "an acquire with arbitrary JSON fields is either rejected or within the limits",
    { body },
    ({ body }) =>
      Effect.gen(function*() {
        recorder.calls.length = 0
        const sent = send(yield* HttpTestServer.port, post("/v1/locks/a/acquire", body))
        const reply = yield* Effect.raceFirst(sent, Effect.as(untilTrue(() => recorder.waiting > 0), undefined))
        // Occasionally the body is a valid acquire that waits.
        if (reply === undefined) yield* untilTrue(() => recorder.waiting === 0)
        assert.isBelow(reply?.status ?? 0, 500)
        if (reply?.status === 400) assert.isNotEmpty(json(reply)["field"])
        for (const [, , request] of recorder.calls) assertWithinLimits(request as Acquire)
      }),
    many
  )
})

layer(server, live)("Fuzzing the HTTP server", (it) => {
  it.effect.prop(
    "any body that is not JSON is rejected as an invalid request",
    { body: Schema.String },
    ({ body }) =>
      Effect.gen(function*() {
        const reply = yield* send(yield* HttpTestServer.port, post("/v1/sessions", `x${body}`))
        assert.deepInclude(json(reply), { type: "/problems/invalid-request", field: "body" })
      })
  )

  it.effect.prop(
    "input that is not HTTP gets a 400, and the server keeps serving",
    { bytes },
    ({ bytes }) =>
      Effect.gen(function*() {
        const reply = parse(yield* exchange(yield* HttpTestServer.port, Buffer.from(`\x01${bytes}`, "latin1")))
        assert.strictEqual(reply.status, 400)
        yield* assertAlive
      })
  )

  it.effect.prop(
    "every valid lock name survives a round trip through the path",
    { name: Schema.String },
    ({ name }) =>
      Effect.gen(function*() {
        const legal = name.isWellFormed() && Buffer.byteLength(name) <= limits.nameBytesMax &&
          !["", ".", ".."].includes(name) && !name.includes("\0")
        if (!legal) return
        const response = yield* send(yield* HttpTestServer.port, { target: `/v1/locks/${encodeURIComponent(name)}` })
        assert.strictEqual(json(response)["name"], name)
      }),
    many
  )
})

const assertWithinLimits = (request: Acquire) => {
  const within = (value: number, minimum: number, maximum: number) =>
    assert.isTrue(Number.isInteger(value) && minimum <= value && value <= maximum)
  if (request.session === undefined) within(request.ttlMs, limits.ttlMillisMin, limits.ttlMillisMax)
  within(request.permits, 1, request.mode === "shared" ? 1 : limits.permitsMax)
  within(request.waitMs, 0, limits.waitMillisMax)
  within(request.lockDelayMs, 0, limits.lockDelayMillisMax)
  within(request.maxHoldMs ?? limits.maxHoldMillisMin, limits.maxHoldMillisMin, limits.maxHoldMillisMax)
  within(request.seq ?? 0, 0, Number.MAX_SAFE_INTEGER)
  within(Buffer.byteLength(request.owner), 0, limits.ownerBytesMax)
  assert.isTrue(request.owner.isWellFormed())
}
