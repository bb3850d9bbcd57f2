/** The text form of an access key: it round-trips, and typos are detected. */
import { assert, describe, it } from "@effect/vitest"
import { Result } from "effect"
import { randomBytes } from "node:crypto"
import * as AccessKeyFormat from "../../src/access/AccessKeyFormat.ts"

const pin = "14b2ccdce3ef17cf1e53ab15668bc9d963684d7429142fec66a245184d424bc9"

/** Issued keys must stay valid in all later releases. */
const pinned = "hfk_AAECAwQFBgcICQoLDA0ODxSyzNzj7xfPHlOrFWaLydmkW4Km"

describe("An access key", () => {
  it("an access key round-trips through its text form", () => {
    const key = AccessKeyFormat.make(randomBytes(16), pin)
    const text = AccessKeyFormat.format(key)
    assert.match(text, /^hfk_[\w-]{48}$/)
    assert.deepStrictEqual(AccessKeyFormat.parse(` ${text}\n`), Result.succeed({ ...key, pin: pin.slice(0, 32) }))
  })

  it("an access key from an earlier release parses to the same values", () => {
    const key = Result.getOrThrow(AccessKeyFormat.parse(pinned))
    assert.deepStrictEqual(key, { secret: "000102030405060708090a0b0c0d0e0f", pin: pin.slice(0, 32) })
    assert.strictEqual(AccessKeyFormat.format(key), pinned)
    assert.strictEqual(AccessKeyFormat.hashOf(key), "be45cb2605bf36bebde684841a28f0fd43c69850a3dce5fedba69928ee3a8991")
  })

  it("an access key has no pin if the certificate is verified by chain and name", () => {
    const key = AccessKeyFormat.make(randomBytes(16), null)
    assert.deepStrictEqual(AccessKeyFormat.parse(AccessKeyFormat.format(key)), Result.succeed(key))
  })

  it("an access key is rejected if any character is changed or two are swapped", () => {
    const exchanged = (at: number) => pinned.slice(0, at) + pinned[at + 1] + pinned[at] + pinned.slice(at + 2)
    for (let at = 4; at < pinned.length; at += 1) {
      const changed = pinned.slice(0, at) + (pinned[at] === "x" ? "y" : "x") + pinned.slice(at + 1)
      for (const text of [changed, exchanged(at)]) {
        if (text !== pinned) assert.isTrue(Result.isFailure(AccessKeyFormat.parse(text)), text)
      }
    }
  })

  it.each(["", "hfk_", pinned.slice(0, -1), `${pinned}A`, pinned.slice(4), pinned.toUpperCase(), "0123456789"])(
    "parsing %j as an access key fails with an error that describes the expected format",
    (text) => {
      assert.deepStrictEqual(
        AccessKeyFormat.parse(text),
        Result.fail("is not an access key: expected hfk_ followed by 48 characters")
      )
    }
  )
})
