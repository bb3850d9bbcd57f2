/**
 * The stream protocol applies the same field Schemas as the HTTP API, and reports the same field names.
 */
import { assert, describe, it } from "@effect/vitest"
import { Schema } from "effect"
import { makeFields } from "../../../src/api/FieldSchemas.ts"
import { defaults } from "../../../src/api/Limits.ts"
import * as BatchSchema from "../../../src/ports/rpc/BatchSchema.ts"

const limits = { ...defaults, nameBytesMax: 8, ownerBytesMax: 4, valueBytesMax: 16 }
const fields = makeFields(limits)
const check = BatchSchema.make(limits)

const lengths = Array.from({ length: 20 }, (_, length) => length)
const texts = [
  ...lengths.map((length) => "x".repeat(length)),
  ...lengths.map((length) => "é".repeat(length)),
  ".",
  "..",
  "...",
  "a\0b",
  "a\0",
  "a\u007fb",
  "\n\n\n",
  "a\u0080b",
  "\ud800ab",
  "ab\udc00",
  "a😀b"
]

const release = { _tag: "Release", id: 1, seq: 1, lock: "lock", owner: "own", token: 1 } as const
const acquire = { _tag: "Acquire", id: 1, seq: 1, lock: "lock", owner: "own", waitMs: 0 } as const

describe("The operation limits", () => {
  it.each(texts)("the RPC limits agree with the API's Schema on the lock name %j", (lock) => {
    const invalid = Schema.is(fields.name)(lock) ? undefined : "name"
    assert.strictEqual(check({ ...acquire, lock })?.field, invalid)
    assert.strictEqual(check({ ...release, lock })?.field, invalid)
    assert.strictEqual(check({ _tag: "Look", id: 1, lock })?.field, invalid)
  })

  it.each(texts)("the RPC limits agree with the API's Schema on the owner %j", (owner) => {
    const invalid = Schema.is(fields.owner)(owner) ? undefined : "owner"
    assert.strictEqual(check({ ...acquire, owner })?.field, invalid)
    assert.strictEqual(check({ ...release, owner })?.field, invalid)
  })

  it.each(texts)("the RPC limits agree with the API's Schema on the value %j", (value) => {
    assert.strictEqual(check({ ...acquire, value })?.field, Schema.is(fields.value)(value) ? undefined : "value")
  })
})
