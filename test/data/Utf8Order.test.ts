/**
 * Compares `compareUtf8` with the order of the bytes that Node encodes.
 */
import { assert, describe, it } from "@effect/vitest"
import { Schema } from "effect"
import { compareUtf8 } from "../../src/data/Utf8Order.ts"

const byBytes = (left: string, right: string) => Buffer.compare(Buffer.from(left), Buffer.from(right))

/** Characters on both sides of every UTF-8 length boundary and of the UTF-16 surrogate range. */
const borders = ["\0", "a", "\x7f", "\x80", "\u07ff", "\u0800", "\ud7ff", "\ue000", "\uffff", "\u{10000}", "\u{10ffff}"]

describe("compareUtf8", () => {
  it("compareUtf8 matches byte order for every pair of boundary characters", () => {
    for (const left of borders) {
      for (const right of borders) {
        assert.strictEqual(Math.sign(compareUtf8(left, right)), byBytes(left, right), JSON.stringify([left, right]))
      }
    }
  })

  it("compareUtf8 sorts a string before any longer string that starts with it", () => {
    for (const last of borders) {
      assert.isBelow(compareUtf8(last, `${last}a`), 0, JSON.stringify(last))
      assert.isAbove(compareUtf8(`${last}a`, last), 0, JSON.stringify(last))
    }
  })

  it.prop("compareUtf8 matches byte order for any two strings of boundary characters", {
    left: Schema.Array(Schema.Literals(borders)),
    right: Schema.Array(Schema.Literals(borders))
  }, ({ left, right }) => {
    assert.strictEqual(Math.sign(compareUtf8(left.join(""), right.join(""))), byBytes(left.join(""), right.join("")))
  }, { arbitrary: { runs: 500 } })

  it("compareUtf8 sorts U+FFFF before U+10000, unlike UTF-16 order", () => {
    assert.deepStrictEqual(["\u{10000}", "\uffff"].toSorted(), ["\u{10000}", "\uffff"])
    assert.deepStrictEqual(["\u{10000}", "\uffff"].toSorted(compareUtf8), ["\uffff", "\u{10000}"])
  })
})
