/** The dashboard's samples: one every 5 seconds, for 15 minutes. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { sample } from "../../../src/server/cluster/DashboardOverview.ts"

it.effect("`sample` takes a value every 5 seconds, and drops those older than 15 minutes", () =>
  Effect.gen(function*() {
    let count = 0
    const samples = yield* sample(Effect.sync(() => ({ look: ++count })))
    yield* TestClock.adjust("4999 millis")
    assert.deepStrictEqual(yield* samples, [])
    yield* TestClock.adjust("1 milli")
    assert.deepStrictEqual(yield* samples, [{ look: 1, agoMs: 0 }])
    yield* TestClock.adjust("5 seconds")
    assert.deepStrictEqual(yield* samples, [{ look: 1, agoMs: 5000 }, { look: 2, agoMs: 0 }])
    yield* TestClock.adjust("1 hour")
    const kept = yield* samples
    assert.deepStrictEqual([kept.length, kept[0]?.agoMs, kept.at(-1)?.agoMs], [180, 895_000, 0])
  }))
