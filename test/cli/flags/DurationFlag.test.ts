/**
 * The durations that flags accept and reject.
 */
import { assert, describe, it } from "@effect/vitest"
import { Option } from "effect"
import { parseDuration } from "../../../src/cli/flags/DurationFlag.ts"

describe("A duration flag", () => {
  it.each([
    ["0", 0],
    ["500ms", 500],
    ["15s", 15_000],
    ["1.5s", 1500],
    ["1m", 60_000],
    ["1h30m", 5_400_000],
    ["2d", 172_800_000],
    ["15 seconds", 15_000],
    ["1 minute", 60_000],
    ["1.5 hours", 5_400_000],
    ["250 millis", 250]
  ])("parseDuration parses %s as %d ms", (text, millis) => {
    assert.deepStrictEqual(parseDuration(text), Option.some(millis))
  })

  it.each(["", "15", "s", "-1s", "1 s", "15S", "1e3s", "1.s", "1y", "forever", "15 fortnights", "-15 seconds"])(
    "parseDuration rejects %j",
    (text) => {
      assert.deepStrictEqual(parseDuration(text), Option.none())
    }
  )
})
