/** The order, the accounting and the cost of the semaphore. */
import { assert, describe, it, vi } from "@effect/vitest"
import { Array, Effect, Fiber } from "effect"
import { FifoSemaphore } from "../../src/limiters/FifoSemaphore.ts"
import { WaitQueue } from "../../src/limiters/WaitQueue.ts"

const settle = Effect.replicateEffect(Effect.yieldNow, 3)

/** Forks one fiber for each number of permits. A fiber holds its permits until `stop` interrupts the fiber. */
const holdersOf = Effect.fnUntraced(function*(capacity: number, permits: ReadonlyArray<number>) {
  const semaphore = new FifoSemaphore(capacity)
  const started: Array<number> = []
  const hold = (at: number) => Effect.andThen(Effect.sync(() => started.push(at)), Effect.never)
  const fibers = yield* Effect.forEach(permits, (count, at) => Effect.forkChild(semaphore.withPermits(count, hold(at))))
  yield* settle
  return { started, stop: (at: number) => Effect.andThen(Fiber.interrupt(fibers[at]!), settle) }
})

describe("FifoSemaphore", () => {
  it.effect("a request beyond the capacity runs alone, and no smaller request overtakes it", () =>
    Effect.gen(function*() {
      const { started, stop } = yield* holdersOf(2, [1, 5, 1, 1, 1])
      assert.deepStrictEqual(started, [0])
      yield* stop(0)
      assert.deepStrictEqual(started, [0, 1])
      yield* stop(1)
      assert.deepStrictEqual(started, [0, 1, 2, 3])
    }))

  it.effect("an interrupted waiter unblocks the next waiter, and returns no permits", () =>
    Effect.gen(function*() {
      const { started, stop } = yield* holdersOf(2, [1, 2, 1, 1])
      yield* stop(1)
      assert.deepStrictEqual(started, [0, 2])
    }))

  it.effect("a queue of synchronous effects runs one capacity at a time, with other fibers in between", () =>
    Effect.gen(function*() {
      const semaphore = new FifoSemaphore(2)
      let completed = 0
      const start = (effect: Effect.Effect<unknown>) => Effect.forkChild(effect, { startImmediately: true })
      yield* semaphore.withPermits(
        2,
        Effect.replicateEffect(start(semaphore.withPermit(Effect.sync(() => completed++))), 6)
      )
      const counts = yield* Effect.replicateEffect(Effect.map(Effect.yieldNow, () => completed), 3)
      assert.deepStrictEqual(counts, [2, 4, 6])
    }))

  it.effect("3,000 waiters need at most two attempts each to take their permits", () =>
    Effect.gen(function*() {
      let attempts = 0
      const { waitUnless } = WaitQueue.prototype
      const spy = vi.spyOn(WaitQueue.prototype, "waitUnless")
      yield* Effect.addFinalizer(() => Effect.sync(() => spy.mockRestore()))
      spy.mockImplementation(function(this: WaitQueue<unknown>, tryProceed, tryTake) {
        return waitUnless.call(this, tryProceed, () => (attempts++, tryTake()))
      })
      const task = new FifoSemaphore(32).withPermit(Effect.yieldNow)
      yield* Effect.all(Array.replicate(task, 3_000), { concurrency: "unbounded", discard: true })
      assert.isAtLeast(attempts, 3_000 - 32)
      assert.isAtMost(attempts, 2 * 3_000)
    }))
})
