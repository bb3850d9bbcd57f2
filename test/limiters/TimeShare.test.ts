/** The batches, pauses and order of low-priority work. */
import { assert, describe, it } from "@effect/vitest"
import { Array, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { delayMillisTarget, pauseMillisMax, TimeShare } from "../../src/limiters/TimeShare.ts"
import { makeBusyClock } from "../support/BusyClock.ts"

const settle = Effect.replicateEffect(Effect.yieldNow, 10)

/** Submits six tasks to a share with batches of two. Each batch occupies the event loop for `batchMillis`. */
const sixTasks = Effect.fnUntraced(function*(batchMillis: number) {
  const { provide, work } = yield* makeBusyClock
  const share = new TimeShare(2)
  const started: Array<number> = []
  const submit = (id: number) =>
    share.admit().pipe(
      Effect.map(() => {
        started.push(id)
        work(batchMillis / 2)
      }),
      provide,
      Effect.forkChild({ startImmediately: true })
    )
  return { started, submit, fibers: yield* Effect.forEach(Array.range(0, 5), submit) }
})

describe("TimeShare", () => {
  it.effect("a responsive event loop starts one batch per iteration, from both ends of the backlog", () =>
    Effect.gen(function*() {
      const { started, submit } = yield* sixTasks(delayMillisTarget)
      assert.deepStrictEqual(started, [0, 1])
      yield* Effect.yieldNow
      assert.deepStrictEqual(started, [0, 1, 2, 5])
      yield* settle
      yield* submit(6)
      assert.deepStrictEqual(started, [0, 1, 2, 5, 3, 4, 6])
    }))

  it.effect.each([[delayMillisTarget + 20, 20], [5_000, pauseMillisMax]] as const)(
    "a slow iteration delays the next batch by its excess, up to the maximum: %j",
    ([batchMillis, pauseMillis]) =>
      Effect.gen(function*() {
        const { started } = yield* sixTasks(batchMillis)
        for (const count of [2, 4]) {
          yield* Effect.andThen(settle, TestClock.adjust(pauseMillis - 1))
          assert.lengthOf(started, count)
          yield* TestClock.adjust(1)
          assert.lengthOf(started, count + 2)
        }
      })
  )

  it.effect("interrupted waiters use no part of a batch, and work that arrives during a pause waits", () =>
    Effect.gen(function*() {
      const { fibers, started, submit } = yield* sixTasks(5_000)
      yield* Effect.andThen(settle, Fiber.interruptAll(fibers))
      yield* Effect.forEach([6, 7], submit)
      assert.deepStrictEqual(started, [0, 1])
      yield* TestClock.adjust(pauseMillisMax)
      assert.deepStrictEqual(started, [0, 1, 6, 7])
    }))
})
