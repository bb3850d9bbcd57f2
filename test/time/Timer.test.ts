/**
 * Tests that the resettable timer fires exactly once, at its time and never before.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as Timer from "../../src/time/Timer.ts"

/** A timer, and how many times it has fired. */
const counted = Effect.gen(function*() {
  let firings = 0
  const timer = yield* Timer.make(Effect.sync(() => {
    firings += 1
  }))
  const after = (millis: number) => Effect.map(TestClock.adjust(millis), () => firings)
  return { ...timer, after }
})

describe("A timer", () => {
  it.effect("a timer fires once, at its time and not before", () =>
    Effect.gen(function*() {
      const { after, set } = yield* counted
      set(100)
      assert.strictEqual(yield* after(99), 0)
      assert.strictEqual(yield* after(1), 1)
      assert.strictEqual(yield* after(1000), 1)
    }))

  it.effect("a timer can be moved later or earlier", () =>
    Effect.gen(function*() {
      const { after, set } = yield* counted
      set(100)
      set(200)
      assert.strictEqual(yield* after(199), 0)
      assert.strictEqual(yield* after(1), 1)
      set(1000)
      set(300)
      assert.strictEqual(yield* after(99), 1)
      assert.strictEqual(yield* after(1), 2)
      assert.strictEqual(yield* after(1000), 2)
    }))

  it.effect("a timer does not fire after it is canceled, and can be set again", () =>
    Effect.gen(function*() {
      const { after, set } = yield* counted
      set(100)
      set(null)
      assert.strictEqual(yield* after(500), 0)
      set(600)
      assert.strictEqual(yield* after(99), 0)
      assert.strictEqual(yield* after(1), 1)
    }))

  it.effect("a timer fires immediately for a time in the past", () =>
    Effect.gen(function*() {
      const { after, set } = yield* counted
      assert.strictEqual(yield* after(50), 0)
      set(20)
      assert.strictEqual(yield* after(0), 1)
    }))

  it.effect("a timer fires for a time between two ticks of the clock's resolution", () =>
    Effect.gen(function*() {
      const { after, set } = yield* counted
      // The sum is 3.3000000000000003, and the clock counts whole microseconds.
      set(1.1 + 2.2)
      assert.strictEqual(yield* after(3), 0)
      assert.strictEqual(yield* after(1), 1)
    }))

  it.effect("a timer stops when its scope closes", () =>
    Effect.gen(function*() {
      const { after } = yield* Effect.scoped(Effect.tap(counted, ({ set }) => Effect.sync(() => set(100))))
      assert.strictEqual(yield* after(1000), 0)
    }))
})
