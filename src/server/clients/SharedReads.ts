/**
 * Lets concurrent callers share an expensive read, without giving any of them a result that predates its call. Callers
 * that arrive during a read share the next one, so each key has at most one running read and one pending read.
 */
import { Effect, Fiber, FiberSet } from "effect"

/** Reads with equal keys must be interchangeable. A read continues if its callers are interrupted. */
export const makeSharedReads = Effect.fnUntraced(function*<A>() {
  const fork = yield* FiberSet.makeRuntime()
  const running = new Map<string, Fiber.Fiber<A>>()
  const pending = new Map<string, Fiber.Fiber<A>>()

  const runNext = Effect.fnUntraced(function*(key: string, read: Effect.Effect<A>) {
    // Lets the caller register this fiber.
    yield* Effect.yieldNow
    if (running.has(key)) yield* Fiber.await(running.get(key)!)
    running.set(key, pending.get(key)!)
    pending.delete(key)
    return yield* Effect.ensuring(read, Effect.sync(() => running.delete(key)))
  })

  return (key: string, read: Effect.Effect<A>): Effect.Effect<A> =>
    Effect.suspend(() => {
      if (!pending.has(key)) pending.set(key, fork(runNext(key, read)))
      return Fiber.join(pending.get(key)!)
    })
})
