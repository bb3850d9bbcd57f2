/**
 * The default label fits within the size limit for any user and host names.
 */
import { assert, describe, it } from "@effect/vitest"
import { labelOf } from "../../src/client/DefaultLabel.ts"

describe("The default label", () => {
  it("the default label is well-formed Unicode of at most 100 bytes, even for a long host name", () => {
    assert.strictEqual(labelOf("ann", "web1"), "ann@web1")
    for (const character of ["a", "é", "語", "\u{1f512}"]) {
      const label = labelOf("ann", character.repeat(200))
      const { length } = new TextEncoder().encode(label)
      assert.isTrue(label.isWellFormed())
      assert.isAtMost(length, 100)
      assert.isAtLeast(length, 97)
    }
  })
})
