/**
 * Numbers and strings round-trip through `ByteWriter` and `ByteReader`, and invalid input is rejected.
 */
import { assert, describe, it } from "@effect/vitest"
import { Schema } from "effect"
import zlib from "node:zlib"
import { ByteReader, MalformedBytes } from "../../src/data/ByteReader.ts"
import { ByteWriter } from "../../src/data/ByteWriter.ts"
import { crc32 } from "../../src/data/Checksum.ts"

const written = (write: (to: ByteWriter) => void): ByteReader => {
  const writer = new ByteWriter()
  write(writer)
  return new ByteReader(writer.take())
}

const numberBack = (value: number) => written((to) => to.number(value)).number()
const textBack = (text: string) => written((to) => to.text(text)).text()
const lengthOf = (value: number): number => {
  const writer = new ByteWriter()
  writer.number(value)
  return writer.length
}

describe("An encoded number", () => {
  it("an encoded number uses the fewest bytes for its value", () => {
    const lengths = [[0, 1], [239, 1], [240, 2], [255, 2], [256, 3], [65_535, 3], [65_536, 4], [2 ** 24, 5]] as const
    const longer = [[2 ** 32 - 1, 5], [2 ** 32, 6], [2 ** 40, 7], [2 ** 48, 8], [2 ** 53 - 1, 8], [-1, 9]] as const
    for (const [value, length] of [...lengths, ...longer]) assert.strictEqual(lengthOf(value), length, `${value}`)
  })

  it("an encoded number round-trips at every length boundary", () => {
    for (const power of [1, 7, 8, 16, 24, 32, 40, 48, 52]) {
      for (const value of [2 ** power - 1, 2 ** power, 2 ** power + 1]) {
        assert.deepStrictEqual([numberBack(value), numberBack(-value)], [value, -value])
      }
    }
    for (const value of [0, 239, 240, 241, 0.5, 2 ** 53, Number.MAX_VALUE, Infinity, -Infinity, NaN]) {
      assert.isTrue(Object.is(numberBack(value), value), `${value}`)
    }
  })

  it.prop(
    "an encoded number round-trips for any finite value",
    { value: Schema.Finite },
    ({ value }) => assert.strictEqual(numberBack(value), value)
  )

  it("an encoded number is rejected as a count if it is negative, fractional or unsafe", () => {
    for (const value of [-1, 0.5, NaN, 2 ** 53]) {
      assert.throws(() => written((to) => to.number(value)).count(), MalformedBytes)
    }
  })
})

describe("An encoded string", () => {
  it("an encoded string round-trips with any code units and any length", () => {
    const texts = ["", "a", "\u00ff", "\u0100", "v\u00fc", "\u{1f600}", "\ud800 alone", "\0", "\uffff"]
    for (const text of texts) {
      for (const count of [1, 1_023, 1_024, 1_025, 5_000]) {
        assert.strictEqual(textBack(text.repeat(count)), text.repeat(count))
      }
    }
  })

  it.each(["\u00fc", "\u0100", "\u{1f600}", "\ud800"])("a long ASCII string round-trips if it ends in %j", (last) => {
    const text = "a".repeat(100) + last
    assert.strictEqual(textBack(text), text)
  })

  it.prop("any string round-trips", { text: Schema.String }, ({ text }) => assert.strictEqual(textBack(text), text))

  it("an encoded string is rejected if it is truncated", () => {
    for (const text of ["abc", "\u0100bc"]) {
      const writer = new ByteWriter()
      writer.text(text)
      const bytes = writer.take()
      assert.throws(() => new ByteReader(bytes.subarray(0, -1)).text(), "truncated record")
    }
  })
})

describe("crc32", () => {
  const bytes = new TextEncoder().encode("123456789")

  // The standard check value for CRC-32/ISO-HDLC.
  it("crc32 returns the standard check value", () => assert.strictEqual(crc32(bytes), 0xcbf4_3926))

  it("crc32 matches a reference implementation for every length and offset", () => {
    const all = Uint8Array.from({ length: 100 }, (_, at) => (at * 167 + 255) & 0xff)
    for (let from = 0; from < 9; from++) {
      for (let to = from; to <= all.length; to++) {
        const some = all.subarray(from, to)
        assert.strictEqual(crc32(some, from), zlib.crc32(some, from))
      }
    }
  })

  it("crc32 gives the same result when computed incrementally", () => {
    for (let at = 0; at <= bytes.length; at++) {
      assert.strictEqual(crc32(bytes.subarray(at), crc32(bytes.subarray(0, at))), 0xcbf4_3926)
    }
  })
})
