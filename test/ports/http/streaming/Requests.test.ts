/** Tests the operation, the defaults and the error message that each request of the streaming API decodes to. */
import { assert, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { defaults } from "../../../../src/api/Limits.ts"
import { messageDecoder } from "../../../../src/ports/http/streaming/Requests.ts"

const decodeMessage = messageDecoder(defaults)
const decode = (request: object) => Effect.runSync(decodeMessage(JSON.stringify([{ id: 1, ...request }])))[0]!

const onLock = { session: "s", name: "a", seq: 2 }
const options = { owner: "me", seqDone: 1, waitMs: 5, mode: "exclusive", permits: 2, lockDelayMs: 5, maxHoldMs: 5_000 }

it.each([
  [{ op: "open", ttlMs: 5_000, notices: false }, { _tag: "OpenSession", label: "", notices: undefined }],
  [{ op: "open", ttlMs: 5_000, label: "worker", notices: true }, { _tag: "OpenSession" }],
  [{ op: "renew", session: "s", leaves: false }, { _tag: "RenewSession", leaves: undefined }],
  [{ op: "renew", session: "s", ttlMs: 5_000, leaves: true, seq: 2, seqDone: 1 }, { _tag: "RenewSession" }],
  [{ op: "end", session: "s" }, { _tag: "EndSession" }],
  [{ op: "acquire", ...onLock }, { _tag: "Acquire", lock: "a", owner: "", waitMs: 0 }],
  [{ op: "acquire", ...onLock, ...options, value: "v", traceparent: "t" }, { _tag: "Acquire", lock: "a" }],
  [{ op: "release", ...onLock, token: 3 }, { _tag: "Release", lock: "a" }],
  [{ op: "get", name: "a" }, { _tag: "Look", lock: "a" }],
  [{ op: "check", name: "a", token: 3 }, { _tag: "Check", lock: "a" }],
  [{ op: "authenticate", key: "k" }, { _tag: "Authenticate", op: undefined }],
  [{ op: "ping" }, { _tag: "Ping", op: undefined }]
])("The request %j keeps its fields, and gets %j", (request, added) => {
  expect(decode(request)).toEqual({ id: 1, ...request, ...added })
})

it.each([{}, { token: 3, withinMs: 0, reason: "deploy", label: "ann", scope: "session" }])(
  "A force-release with %j has defaults for the other options, and no further fields",
  (given) => {
    expect(decode({ op: "free", name: "a", ...given }))
      .toEqual({ _tag: "Free", id: 1, lock: "a", withinMs: 30_000, label: "", scope: "lock", ...given })
  }
)

const pingWith = (count: number) => ({
  op: "ping",
  ...Object.fromEntries(Array.from({ length: count - 2 }, (_, at) => [`f${at}`, 1]))
})

it.each(
  [
    ["op", "must be one of: open, renew, end", { op: "lock" }],
    ["waitMs", "a non-negative integer (milliseconds)", { op: "acquire", ...onLock, waitMs: -1 }],
    ["traceparent", "a W3C Trace Context header", { op: "acquire", ...onLock, traceparent: 1 }],
    ["key", "an access key or an identity token", { op: "authenticate", key: "k".repeat(16_385) }],
    ["f0", "`f0`", pingWith(64)],
    ["x", "`x`", { op: "report", losses: [{ name: "a", token: 1, cause: "slow", detail: "", agoMs: 0, x: 1 }] }],
    ["request", "more than 64 fields", pingWith(65)]
  ] as const
)("An invalid %s is rejected with a message that contains %j", (field, detail, request) => {
  expect(decode(request))
    .toMatchObject({ _tag: "Rejected", id: 1, problem: { field, detail: expect.stringContaining(detail) } })
})

it("A single request without an ID fails its whole message", () => {
  assert.include(Effect.runSync(Effect.flip(decodeMessage(`[{"id":1,"op":"ping"},{"op":"ping"}]`))), {
    field: "message",
    detail: "The message has a request without a valid `id`. Send text with a JSON array of at most 1024 requests, " +
      "each with a non-negative integer as its `id`."
  })
})
