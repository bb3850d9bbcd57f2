/**
 * The key preamble: a node reads it from chunks of any size, and never mistakes other input for one.
 */
import { assert, describe, it } from "@effect/vitest"
import { Result } from "effect"
import { Buffer } from "node:buffer"
import { decodeKey, encodeKey, keyPreambleFormat, preamble, streamPreamble } from "../../src/api/rpc/Wire.ts"

const key = "hfk_AAECAwQFBgcICQoLDA0ODxSyzNzj7xfPHlOrFWaLydmkW4Km"

describe("The key preamble", () => {
  it("the key preamble has the same bytes in all releases", () => {
    assert.strictEqual(Buffer.from(encodeKey("hfk_")).toString("latin1"), "hold-au\u0001\u0000\u0004hfk_")
  })

  it("the key preamble parser needs all of its bytes, and does not consume the bytes after it", () => {
    const bytes = Buffer.concat([encodeKey(key), preamble])
    const whole = bytes.length - preamble.length
    for (let length = 0; length < whole; length += 1) {
      assert.isAbove(Result.getOrThrow(keyPreambleFormat(bytes.subarray(0, length))), length)
    }
    assert.deepEqual(keyPreambleFormat(bytes), Result.succeed(whole))
    assert.strictEqual(decodeKey(bytes.subarray(0, whole)), key)
  })

  it.each([[preamble], [streamPreamble(2)], [Buffer.from("GET / HTTP/1.1")]])(
    "the key preamble parser consumes nothing of other input: %s",
    (bytes) => {
      assert.deepEqual(keyPreambleFormat(bytes), Result.succeed(0))
      assert.isNull(decodeKey(bytes.subarray(0, 0)))
    }
  )

  it("a key preamble is rejected if its length exceeds the limit", () => {
    assert.isTrue(Result.isFailure(keyPreambleFormat(Buffer.from("hold-au\u0001\u00ff\u00ff", "latin1"))))
  })
})
