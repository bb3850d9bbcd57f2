/**
 * The two notations that options accept for durations, and the strings that they reject.
 */
import { assert, describe, it } from "@effect/vitest"
import { Option } from "effect"
import { parseMillis } from "../../src/client/Durations.ts"

describe("parseMillis", () => {
  it("parseMillis accepts the command-line notation and Effect's notation", () => {
    const written = ["15s", "15 seconds", "500ms", "1h30m", "1.5s", "1d", "2 minutes", "Infinity"]
    const millis = written.map((text) => Option.getOrNull(parseMillis(text)))
    assert.deepStrictEqual(millis, [15_000, 15_000, 500, 5_400_000, 1500, 86_400_000, 120_000, Infinity])
  })

  it("parseMillis rejects strings with a missing number, an unknown unit or trailing text", () => {
    const invalid = ["", "15", "s", "15x", "15S", "soon", "15s later"]
    assert.deepStrictEqual(invalid.filter((text) => Option.isSome(parseMillis(text))), [])
  })
})
