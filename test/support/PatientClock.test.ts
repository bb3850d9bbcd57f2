/** Tests that the clock of `it.effect` waits for the fibers that it wakes, even on a slow machine. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"

it.effect("the test clock waits for a woken fiber even if the process stalls for over a second", () =>
  Effect.gen(function*() {
    let endedAt = 0
    yield* Effect.forkChild(Effect.gen(function*() {
      yield* Effect.sleep(10)
      for (let turn = 0; turn < 20; turn++) {
        yield* Effect.yieldNow
        if (turn === 3) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100)
      }
      yield* Effect.sleep(10)
      endedAt = yield* Clock.currentTimeMillis
    }))
    yield* TestClock.adjust(1_000)
    assert.strictEqual(endedAt, 20)
  }))
