/** Parsing and formatting of timestamps in the local time zone. */
import { assert, describe, it } from "@effect/vitest"
import { DateTime, Effect } from "effect"
import { localTime, period } from "../../../src/cli/output/LocalTime.ts"

const now = DateTime.makeUnsafe(new Date(2026, 0, 31, 18, 0).getTime())

const [second, minute, day] = [1_000, 60_000, 86_400_000]

describe("A timestamp", () => {
  it.effect("a timestamp denotes a whole day, minute or second, in local time unless it has a zone", () =>
    Effect.gen(function*() {
      const cases = [
        ["14:03", new Date(2026, 0, 31, 14, 3), minute],
        ["9:03:20", new Date(2026, 0, 31, 9, 3, 20), second],
        ["2026-01-30T14:03", new Date(2026, 0, 30, 14, 3), minute],
        ["2026-01-30 14:03:20", new Date(2026, 0, 30, 14, 3, 20), second],
        ["2026-01-30", new Date(2026, 0, 30), day],
        ["2026-01-30T14:03Z", new Date("2026-01-30T14:03Z"), minute],
        ["2026-01-30T14:03+05:30", new Date("2026-01-30T08:33Z"), minute],
        ["2026-01-30T14:03:20Z", new Date("2026-01-30T14:03:20Z"), second],
        ["2026-01-30T14:03:20.5Z", new Date("2026-01-30T14:03:20.500Z"), 1]
      ] as const
      for (const [text, date, millis] of cases) {
        const from = date.getTime()
        assert.deepStrictEqual(yield* period(text, now), { from, to: from + millis - 1, text })
      }
    }))

  it.effect("a timestamp is rejected if it is malformed or out of range", () =>
    Effect.gen(function*() {
      for (const text of ["noon", "25:00", "14", "", "2026-13-01"]) {
        const { message } = yield* Effect.flip(period(text, now))
        assert.include(message, `got ${JSON.stringify(text)}`)
      }
    }))

  it("a timestamp is formatted in local time", () => {
    assert.strictEqual(localTime(new Date(2026, 0, 3, 4, 5, 6).getTime()), "2026-01-03 04:05:06")
  })
})
