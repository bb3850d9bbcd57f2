/**
 * Tests that coalesced pauses end at shared instants, whenever they began.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as CoalescedTimers from "../../src/time/CoalescedTimers.ts"

const endsAfter = (startMillis: number, millis: number, count: number) =>
  Effect.gen(function*() {
    const ends: Array<number> = []
    yield* Effect.sleep(startMillis)
    for (let pause = 0; pause < count; pause++) {
      yield* CoalescedTimers.pause(millis)
      ends.push(yield* Clock.currentTimeMillis)
    }
    return ends
  })

describe("Pauses of 250 ms", () => {
  it.effect("coalesced pauses end at the same instants, and each lasts at least half the period", () =>
    Effect.gen(function*() {
      const begun = [0, 100, 130, 249]
      const all = yield* Effect.forkChild(Effect.forEach(begun, (at) => endsAfter(at, 250, 3), { concurrency: 4 }))
      yield* TestClock.adjust("2 seconds")
      const [first, ...others] = yield* Fiber.join(all)
      assert.deepStrictEqual(first, [250, 500, 750])
      assert.deepStrictEqual(others, [[250, 500, 750], [500, 750, 1000], [500, 750, 1000]])
    }))
})
