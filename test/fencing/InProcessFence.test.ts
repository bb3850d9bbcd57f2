/**
 * The in-process fence: which tokens are admitted, which requests wait, and that evicted resources stay protected.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch, Scope } from "effect"
import { type Fence, makeFence, StaleToken } from "../../src/fencing/InProcessFence.ts"

const use = (fence: Fence, resource: string, token: number) => Effect.exit(Effect.scoped(fence.enter(resource, token)))

const staleness = (resource: string, token: number, highest: number, fields = {}) =>
  Exit.fail(new StaleToken({ resource, token, highest, ...fields }))

/** A request that stays inside the fence until the test ends it. */
const inside = Effect.fnUntraced(function*(fence: Fence, token: number) {
  const scope = yield* Scope.make()
  const entered = yield* Effect.forkChild(Scope.provide(fence.enter("a", token), scope))
  yield* Effect.yieldNow
  return { entered, hasEntered: () => entered.pollUnsafe() !== undefined, leave: Scope.close(scope, Exit.void) }
})

describe("A fence", () => {
  it.effect("a fence rejects a token below the highest for its resource", () =>
    Effect.gen(function*() {
      const fence = makeFence()
      for (const token of [33, 33, 34, 34]) assert.deepStrictEqual(yield* use(fence, "a", token), Exit.void)
      assert.deepStrictEqual(yield* use(fence, "a", 33), staleness("a", 33, 34))
      assert.deepStrictEqual(yield* use(fence, "b", 33), Exit.void)
    }))

  it.effect("a fence admits concurrent requests with the same token", () =>
    Effect.gen(function*() {
      const fence = makeFence()
      const [first, second] = [yield* inside(fence, 1), yield* inside(fence, 1)]
      assert.deepStrictEqual([first.hasEntered(), second.hasEntered()], [true, true])
    }))

  it.effect("a fence admits a new holder only after the old holder's last request has ended", () =>
    Effect.gen(function*() {
      const fence = makeFence()
      const [first, second] = [yield* inside(fence, 1), yield* inside(fence, 1)]
      const later = yield* inside(fence, 2)
      assert.isFalse(later.hasEntered())
      assert.deepStrictEqual(yield* use(fence, "a", 1), staleness("a", 1, 2))
      yield* first.leave
      yield* Effect.yieldNow
      assert.isFalse(later.hasEntered())
      yield* second.leave
      yield* Fiber.join(later.entered)
    }))

  it.effect("a fence rejects a waiter if a higher token arrives while it waits", () =>
    Effect.gen(function*() {
      const fence = makeFence()
      const first = yield* inside(fence, 1)
      const second = yield* inside(fence, 2)
      const third = yield* inside(fence, 3)
      yield* first.leave
      assert.deepStrictEqual(yield* Fiber.await(second.entered), staleness("a", 2, 3))
      yield* Fiber.join(third.entered)
    }))

  it.effect("a fence does not delay other requests after a waiter is canceled", () =>
    Effect.gen(function*() {
      const fence = makeFence()
      const first = yield* inside(fence, 1)
      const second = yield* inside(fence, 2)
      yield* Fiber.interrupt(second.entered)
      yield* first.leave
      assert.deepStrictEqual(yield* use(fence, "a", 2), Exit.void)
      assert.deepStrictEqual(yield* use(fence, "a", 3), Exit.void)
    }))

  it.effect("a fence blames eviction only until the resource has a token of its own", () =>
    Effect.gen(function*() {
      const fence = makeFence({ resourcesMax: 1 })
      const rejection = Effect.flip(Effect.scoped(fence.enter("a", 1)))
      yield* Effect.all([use(fence, "a", 1), use(fence, "b", 2), use(fence, "c", 3)])
      for (const { message } of [yield* rejection, yield* rejection]) {
        assert.match(message, /evicted tokens up to 2\. .*acquire it again, or raise resourcesMax/)
      }
      yield* use(fence, "a", 2)
      assert.strictEqual((yield* rejection).message, "token 1 of a is out of date: 2 has been seen")
    }))

  it.effect("a fence rejects old tokens for evicted resources, and never evicts a resource in use", () =>
    Effect.gen(function*() {
      const fence = makeFence({ resourcesMax: 2 })
      yield* use(fence, "a", 7)
      const latch = yield* Latch.make()
      const busy = yield* Effect.forkChild(Effect.scoped(Effect.andThen(fence.enter("b", 9), latch.await)))
      yield* Effect.yieldNow
      yield* use(fence, "c", 5)
      // "a" has been evicted, so the fence requires at least token 7 for every unknown resource.
      assert.deepStrictEqual(yield* use(fence, "a", 6), staleness("a", 6, 7, { evicted: true }))
      assert.deepStrictEqual(yield* use(fence, "b", 8), staleness("b", 8, 9))
      assert.deepStrictEqual(yield* use(fence, "d", 7), Exit.void)
      yield* latch.open
      yield* Fiber.join(busy)
    }))
})
