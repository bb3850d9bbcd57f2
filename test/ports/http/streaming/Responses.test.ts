/** Tests how the responses of a stream are encoded, and joined into messages of limited length. */
import { assert, it } from "@effect/vitest"
import { encodeResponse, joinMessages } from "../../../../src/ports/http/streaming/Responses.ts"

it("responses beyond 32 KB continue in the next message, and a longer response has a message of its own", () => {
  const items = [12, 12, 12, 40, 1, 1].map((kib, id) => JSON.stringify({ id, value: "x".repeat(kib * 1024) }))
  const messages: Array<ReadonlyArray<{ readonly id: number }>> = []
  joinMessages(items, (message) => messages.push(JSON.parse(message)))
  assert.deepStrictEqual(messages.map((responses) => responses.map(({ id }) => id)), [[0, 1], [2], [3], [4, 5]])
})

it("the limit of a message counts UTF-8 bytes, not characters", () => {
  const messages: Array<string> = []
  joinMessages(["鍵".repeat(6_000), "鍵".repeat(6_000)], (message) => messages.push(message))
  assert.lengthOf(messages, 2)
})

it.each([[[], 0], [[1, 31_996], 1], [[1, 31_997], 2]])(
  "items of the lengths %j take %d messages",
  (lengths, count) => {
    const messages: Array<string> = []
    joinMessages(lengths.map((length) => "1".repeat(length)), (message) => messages.push(message))
    assert.lengthOf(messages, count)
  }
)

it.each([
  ["Granted", { token: 2, expiresInMs: 3, holdEndsInMs: 4 }, { status: 200 }],
  ["Released", {}, { status: 200, released: true }],
  ["SessionRenewed", { ttlMs: 2, expiresInMs: 3, notices: [] }, { status: 200 }],
  ["SessionEnded", {}, { status: 204 }],
  ["Checked", { valid: false }, { status: 200 }],
  ["Freed", { endsInMs: 2, alsoEnds: ["b"] }, { status: 200, freed: true }]
])("the response to %s has the fields %j and %j", (_tag, fields, added) => {
  assert.deepStrictEqual(JSON.parse(encodeResponse(1, { _tag, ...fields } as never)), { id: 1, ...fields, ...added })
})
