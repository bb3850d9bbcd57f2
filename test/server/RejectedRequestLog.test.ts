/** Counting and rate-limited logging of rejected requests. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger, References } from "effect"
import { TestClock } from "effect/testing"
import { makeRejectionLog } from "../../src/server/RejectedRequestLog.ts"

const setUp = Effect.gen(function*() {
  const lines: Array<Readonly<Record<string, unknown>>> = []
  const logger = Logger.make(({ fiber }) => void lines.push(fiber.getRef(References.CurrentLogAnnotations)))
  const counts = new Map<string, number>()
  const record = yield* Effect.provide(makeRejectionLog("Redis", counts), Logger.layer([logger]))
  const reject = (request: string, reason = "ttl") =>
    record({ request, reason, message: "too\nlong", from: "10.0.0.7" })
  return { lines, counts, reject }
})

describe("The rejection log", () => {
  it.effect("the rejection log logs each kind of rejection once a minute, with the number suppressed", () =>
    Effect.gen(function*() {
      const { counts, lines, reject } = yield* setUp
      for (let count = 0; count < 5; count++) reject("SET")
      yield* TestClock.adjust("1 minute")
      reject("SET")
      reject("SET", "name")
      assert.strictEqual(counts.get("SET"), 7)
      assert.deepStrictEqual(
        lines.map(({ error, reason, suppressed }) => [reason, error, suppressed]),
        [["ttl", "too?long", 0], ["ttl", "too?long", 4], ["name", "too?long", 0]]
      )
    }))

  it.effect("the rejection log writes at most 20 lines a minute, however many commands are rejected", () =>
    Effect.gen(function*() {
      const { lines, reject } = yield* setUp
      for (let count = 0; count < 500; count++) reject(`C${count}`)
      assert.strictEqual(lines.length, 20)
    }))
})
