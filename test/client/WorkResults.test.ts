/**
 * The results and errors of work under a lock: lazy results are rejected, and a loss does not hide the work's error.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Logger, Option, Result, Stream } from "effect"
import { TestClock } from "effect/testing"
import { LockClient } from "../../src/index.ts"
import { LockLost } from "../../src/promise.ts"
import { createTestCluster } from "../../src/promise/testing.ts"
import { TestCluster } from "../../src/testing.ts"
import { inCluster } from "../testing/inCluster.ts"

const errorOf = (promise: Promise<unknown>): Promise<unknown> => promise.then(() => null, (error: unknown) => error)

const lazyWork: Readonly<Record<string, () => unknown>> = {
  *generator() {},
  async *asyncGenerator() {},
  effect: async () => Effect.sync(() => {}),
  stream: () => Stream.make(1),
  observable: () => ({ subscribe() {}, pipe() {}, forEach() {} })
}

describe("The result of a callback", () => {
  it.each(Object.entries(lazyWork))("a lazy result (%s) is rejected, and the minimum hold is kept", async (_, work) => {
    await using cluster = createTestCluster()
    const client = await cluster.createClient()
    assert.instanceOf(await errorOf(client.withLock("a", { atLeast: "1 hour" }, work)), TypeError)
    assert.isTrue((await cluster.look("a")).holders[0]?.kept)
  })

  it("a finished value is returned, even if it is iterable or an Effect data type", async () => {
    await using cluster = createTestCluster()
    const client = await cluster.createClient()
    const values = [[1].values(), Exit.void, Option.some(1), Result.succeed(1), LockLost.of("b", 1, "freed")]
    assert.sameOrderedMembers(await Promise.all(values.map((value) => client.withLock("a", () => value))), values)
  })
})

describe("Work that fails after its lock was lost", () => {
  const own = new Error("rollback failed")

  it.each([
    { error: "its own error", make: () => own, cause: own },
    { error: "an error that wraps the loss", make: (cause: unknown) => new Error("aborted", { cause }) }
  ])("the cause of LockLost is $cause if the callback throws $error", async ({ cause, make }) => {
    await using cluster = createTestCluster()
    const client = await cluster.createClient()
    const lost = await errorOf(client.withLock("a", async ({ signal }) => {
      await client.close()
      throw make(signal.reason)
    }))
    assert.instanceOf(lost, LockLost)
    assert.strictEqual(lost.cause, cause)
  })

  const failsOnInterrupt = Effect.ensuring(Effect.never, Effect.die(own))

  inCluster("the error of an effect's finalizer is the cause of LockLost", function*() {
    const locks = yield* LockClient
    const working = yield* Effect.forkChild(Effect.flip(locks.withLock("a", { maxHold: 1_000 })(failsOnInterrupt)))
    yield* TestClock.adjust(1_000)
    assert.strictEqual((yield* Fiber.join(working)).cause, own)
  })

  inCluster("`lead` logs the error before it campaigns again", function*() {
    const logged: Array<unknown> = []
    const logger = Logger.layer([Logger.make(({ message }) => logged.push(message))])
    const { locks } = yield* Effect.provide((yield* TestCluster).client(), logger)
    const terms = [failsOnInterrupt, Effect.void]
    const election = locks.elect("a", { maxHold: 1_000 })
    const leading = yield* Effect.forkChild(election.lead(Effect.suspend(() => terms.shift()!)))
    yield* TestClock.adjust(1_000)
    yield* Fiber.join(leading)
    assert.match(logged.join(), /failed after the lock was lost.*rollback failed/)
  })
})
