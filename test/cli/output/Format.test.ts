/**
 * Durations and sizes as the CLI displays them.
 */
import { assert, describe, it } from "@effect/vitest"
import { duration, size } from "../../../src/cli/output/Format.ts"

describe("duration", () => {
  it.each([
    [0, "0ms"],
    [999, "999ms"],
    [1000, "1s"],
    [59_999, "59s"],
    [60_000, "1m"],
    [312_000, "5m 12s"],
    [3_600_000, "1h"],
    [3_605_000, "1h"],
    [86_400_000, "1d"],
    [1_000 * 86_400_000 + 5 * 3_600_000, "1000d 5h"]
  ])("duration formats %d ms as %s", (millis, text) => {
    assert.strictEqual(duration(millis), text)
  })
})

describe("size", () => {
  it.each([
    [0, "0 B"],
    [1, "1 B"],
    [1023, "1023 B"],
    [1024, "1.0 KiB"],
    [1_300_000, "1.2 MiB"],
    [5 * 2 ** 40, "5.0 TiB"],
    [3 * 2 ** 50, "3072.0 TiB"]
  ])("size formats %d bytes as %s", (bytes, text) => {
    assert.strictEqual(size(bytes), text)
  })
})
