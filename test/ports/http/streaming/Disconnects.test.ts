/** The limits on deferring the cleanup of idle connections. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { pauseMillisMax } from "../../../../src/limiters/TimeShare.ts"
import {
  deferralMillisMax,
  Disconnects,
  disconnectsPerBatch
} from "../../../../src/ports/http/streaming/Disconnects.ts"
import { makeBusyClock } from "../../../support/BusyClock.ts"

/** Closes the connections at once. The result counts those that have been cleaned up. */
const close = Effect.fnUntraced(function*(disconnects: Disconnects, count: number, hasOperations: boolean) {
  const start = Effect.forkChild(disconnects.admit(hasOperations), { startImmediately: true })
  const fibers = yield* Effect.replicateEffect(start, count)
  return () => fibers.filter((fiber) => fiber.pollUnsafe() !== undefined).length
})

it.effect("A connection with operations is cleaned up before a backlog of idle connections", () =>
  Effect.gen(function*() {
    const disconnects = new Disconnects({ hasHeadroom: true })
    const idle = yield* close(disconnects, 49, false)
    const busy = yield* close(disconnects, 1, true)
    assert.deepStrictEqual([idle(), busy()], [1, 1])
  }))

it.effect("A port without headroom does not defer idle connections", () =>
  Effect.gen(function*() {
    const idle = yield* close(new Disconnects({ hasHeadroom: false }), 50, false)
    assert.strictEqual(idle(), disconnectsPerBatch)
  }))

it.effect("Idle connections and connections with operations share one batch", () =>
  Effect.gen(function*() {
    const disconnects = new Disconnects({ hasHeadroom: false })
    const busy = yield* close(disconnects, 20, true)
    const idle = yield* close(disconnects, 20, false)
    assert.deepStrictEqual([busy(), idle()], [20, disconnectsPerBatch - 20])
  }))

it.effect.each([
  { millis: deferralMillisMax - 1_000, batch: 1 },
  { millis: deferralMillisMax, batch: disconnectsPerBatch }
])(
  "After a backlog of $millis ms, idle connections are cleaned up in batches of $batch",
  ({ batch, millis }) =>
    Effect.gen(function*() {
      const { provide, work } = yield* makeBusyClock
      const disconnects = new Disconnects({ hasHeadroom: true })
      let count = 0
      const cleanUp = Effect.map(disconnects.admit(false), () => work(++count === 1 ? millis : 100))
      yield* Effect.replicateEffect(Effect.forkChild(provide(cleanUp), { startImmediately: true }), 50)
      yield* TestClock.adjust(pauseMillisMax)
      assert.strictEqual(count, 1 + batch)
    })
)
