/** String limits count UTF-8 bytes rather than UTF-16 code units. `Buffer.byteLength` is the oracle. */
import { assert, describe, it } from "@effect/vitest"
import { Arbitrary, Schema } from "effect"
import { makeFields } from "../../src/api/FieldSchemas.ts"
import { defaults } from "../../src/api/Limits.ts"

const fields = makeFields({ ...defaults, nameBytesMax: 8, labelBytesMax: 8 })
const isLabel = Schema.is(fields.label)
const isName = Schema.is(fields.name)

/** The boundaries of each UTF-8 length, lone surrogates, and characters that are special in a path. */
const character = Schema.Literals([
  "a",
  "\u007f",
  "\u0080",
  "\u07ff",
  "\u0800",
  "\uffff",
  "\u{10000}",
  "\u{10ffff}",
  "\ud800",
  "\udfff",
  "\0",
  "."
])
const text = Arbitrary.map(Arbitrary.array(Arbitrary.schema(character), { maxLength: 9 }), (parts) => parts.join(""))
const many = { arbitrary: { runs: 2000 } }

describe("Fields", () => {
  it.prop("a label must be well-formed and within its byte limit", { text }, ({ text }) => {
    assert.strictEqual(isLabel(text), text.isWellFormed() && Buffer.byteLength(text) <= 8)
  }, many)

  it.prop(
    "a lock name must be well-formed, non-empty, within its limit, without NUL, and not . or ..",
    { text },
    ({ text }) => {
      const legal = isLabel(text) && text !== "" && !text.includes("\0") && text !== "." && text !== ".."
      assert.strictEqual(isName(text), legal)
    },
    many
  )
})
