/**
 * `withFence`, the interface to the in-process fence for programs that use promises.
 */
import { assert, describe, it } from "@effect/vitest"
import { makeFence, StaleToken, withFence } from "../../src/fencing.ts"

const rejection = (promise: Promise<unknown>) =>
  promise.then(() => assert.fail("it resolved"), (error: unknown) => error)

describe("withFence", () => {
  it("withFence runs a new holder's work only after the old holder's work, and rejects the old token", async () => {
    const fence = makeFence()
    const finish = Promise.withResolvers<void>()
    const order: Array<string> = []
    const old = withFence(fence, "a", 1, async () => {
      await finish.promise
      order.push("old")
      return 1
    })
    const later = withFence(fence, "a", 2, () => order.push("new"))
    assert.instanceOf(await rejection(withFence(fence, "a", 1, () => order.push("late"))), StaleToken)
    finish.resolve()
    assert.deepStrictEqual([await old, await later, order], [1, 2, ["old", "new"]])
  })

  it("withFence propagates a failure of the work, and admits the next holder", async () => {
    const fence = makeFence()
    const full = new Error("full")
    assert.strictEqual(await rejection(withFence(fence, "a", 1, () => Promise.reject(full))), full)
    assert.strictEqual(await withFence(fence, "a", 2, () => "done"), "done")
  })

  it("withFence stops waiting when its signal aborts, without running the work", async () => {
    const fence = makeFence()
    const finish = Promise.withResolvers<void>()
    const old = withFence(fence, "a", 1, () => finish.promise)
    const controller = new AbortController()
    const enough = new Error("enough")
    let ran = false
    const later = rejection(withFence(fence, "a", 2, () => ran = true, { signal: controller.signal }))
    controller.abort(enough)
    assert.strictEqual(await later, enough)
    assert.strictEqual(
      await rejection(withFence(fence, "a", 2, () => ran = true, { signal: controller.signal })),
      enough
    )
    finish.resolve()
    await old
    assert.isFalse(ran)
    assert.strictEqual(await withFence(fence, "a", 2, () => "done"), "done")
  })
})
