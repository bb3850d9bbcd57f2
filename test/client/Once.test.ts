/** `once` in the promise and Effect clients, against the in-memory cluster. The TTL is 10 s. */
import { afterEach, assert, beforeEach, describe, expect, it, vi } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"
import { CurrentLock, LockClient } from "../../src/index.ts"
import { CompletionUnconfirmed, type Held, type HoldfastClient, LockLost } from "../../src/promise.ts"
import { createTestCluster, type TestClient as PromiseClient } from "../../src/promise/testing.ts"
import { TestClient, TestCluster } from "../../src/testing.ts"
import { inCluster } from "../testing/inCluster.ts"

describe("once of the promise client", () => {
  let cluster: ReturnType<typeof createTestCluster>
  let client: HoldfastClient & PromiseClient
  let other: HoldfastClient

  beforeEach(async () => {
    vi.useFakeTimers()
    cluster = createTestCluster()
    client = await cluster.createClient({ label: "first", ttl: "10 seconds" })
    other = await cluster.createClient({ label: "second" })
  })
  afterEach(async () => {
    await cluster.close()
    vi.useRealTimers()
  })

  /** Starts work that returns when the test calls `end`. */
  const start = async (options: object = {}) => {
    const [started, ended] = [Promise.withResolvers<Held>(), Promise.withResolvers<string>()]
    const result = client.once("job", "key", options, (held) => {
      started.resolve(held)
      return ended.promise
    }).catch((error: unknown) => error)
    return { held: await started.promise, end: () => ended.resolve("done"), fail: ended.reject, result }
  }
  const runsAgain = async () => (await other.once("job", "key", () => {})).ran

  it("runs the work once, and tells a waiter and a later caller which run has completed the key", async () => {
    const { end, held: { token }, result } = await start()
    const work = vi.fn()
    const waiter = other.once("job", "key", work)
    await cluster.until("job", ({ queue }) => queue.length === 1)
    end()
    const skip = { ran: false, token, label: "first", completedAtMs: expect.any(Number) }
    expect([await result, await waiter]).toEqual([{ ran: true, value: "done" }, skip])
    await vi.advanceTimersByTimeAsync(60_000)
    expect([await client.once("job", "key", { wait: 0 }, work), work.mock.calls]).toEqual([skip, []])
    expect(await client.once("job", "next key", () => 1)).toEqual({ ran: true, value: 1 })
  })

  it("rethrows a failure of the work, after which the waiter runs it", async () => {
    const [{ fail, result }, error] = [await start(), new Error("failed")]
    const waiter = runsAgain()
    fail(error)
    expect([await result, await waiter]).toEqual([error, true])
  })

  it("completes nothing if the work returns a generator", async () => {
    await expect(client.once("job", "key", function*() {})).rejects.toThrow(TypeError)
    expect(await runsAgain()).toBe(true)
  })

  type Stop = (held: Held, controller: AbortController) => unknown
  it.each<[string, Stop, RegExp]>([
    ["a loss", () => client.lose("job"), /Lost "job"/],
    ["a close", () => void client.close(), /client was closed/],
    ["the caller's signal", (_, controller) => controller.abort(new Error("shutdown")), /shutdown/],
    ["its own release", ({ lock }) => lock.release(), /it was released/],
    ["a notice", async () => {
      await other.free("job", { within: "1 minute" })
      await vi.advanceTimersByTimeAsync(4_000)
    }, /force-released/],
    ["a lease warning", async ({ lock }) => {
      client.disconnect()
      await vi.advanceTimersByTimeAsync(7_000)
      assert.strictEqual(lock.state, "jeopardy")
      client.reconnect()
      await vi.advanceTimersByTimeAsync(1_900)
    }, /jeopardy/]
  ])("completes nothing if the work returns after %s", async (_, stop, cause) => {
    const controller = new AbortController()
    const { end, held, result } = await start({ signal: controller.signal })
    await stop(held, controller)
    end()
    const error = await result
    assert.instanceOf(error, CompletionUnconfirmed)
    expect(error).toMatchObject({ lock: "job", key: "key", token: held.token, cause: { message: cause } })
    expect([error.message, (error.cause as Error).message]).toEqual(Array(2).fill(expect.stringMatching(cause)))
    expect(await runsAgain()).toBe(true)
  })

  it("completes the key after a late renewal that the work has not seen", async () => {
    const { end, result } = await start()
    client.disconnect()
    await vi.advanceTimersByTimeAsync(7_000)
    end()
    client.reconnect()
    await vi.advanceTimersByTimeAsync(2_000)
    expect([await result, await runsAgain()]).toEqual([{ ran: true, value: "done" }, false])
  })

  it("rejects with LockLost if the work fails after a loss", async () => {
    const { fail, result } = await start()
    client.lose("job")
    fail(new Error("stopped"))
    assert.instanceOf(await result, LockLost)
  })

  it("gives up a completion after 60 s without a response", async () => {
    const [{ end, result }, settled] = [await start(), vi.fn()]
    void result.then(settled)
    client.disconnect()
    end()
    await vi.advanceTimersByTimeAsync(59_900)
    expect(settled).not.toHaveBeenCalled()
    await vi.advanceTimersByTimeAsync(200)
    expect(await result).toMatchObject({ _tag: "CompletionUnconfirmed", cause: { _tag: "Unavailable" } })
  })

  it("cannot be reentered", async () => {
    const inner = () => client.withLock("job", { reentrant: true, wait: 0 }, () => {})
    await expect(client.once("job", "key", inner)).rejects.toMatchObject({ _tag: "LockHeld" })
  })

  it.each<[string, unknown, object]>([
    ["key", "", {}],
    ["key", undefined, {}],
    ["key", 20270108, {}],
    ["key", "é".repeat(65), {}],
    ["key", "\ud800", {}],
    ["mode", "key", { mode: "shared" }],
    ["permits", "key", { permits: 2 }],
    ["atLeast", "key", { atLeast: "1 hour" }],
    ["reentrant", "key", { reentrant: true }],
    ["owner", "key", { owner: "me" }]
  ])("rejects an invalid %s: %j with %j", async (field, key, options) => {
    const call = client.once("job", key as string, options, () => assert.fail("the work has run"))
    await expect(call).rejects.toMatchObject({ _tag: "InvalidRequest", field })
  })

  it("accepts a key of 128 bytes", async () => {
    expect((await client.once("job", "é".repeat(64), () => {})).ran).toBe(true)
  })
})

describe("LockClient.once", () => {
  const once = LockClient.once("job", "key")
  const runsAgain = Effect.gen(function*() {
    const { locks } = yield* (yield* TestCluster).client()
    return (yield* Effect.provideService(once(Effect.void), LockClient, locks)).ran
  })

  inCluster("runs the work and its finalizers under the lock, and then skips the key", function*() {
    const steps: Array<number> = []
    const { look } = yield* TestCluster
    const finalizer = Effect.map(Effect.orDie(look("job")), ({ holders }) => steps.push(holders.length))
    const work = Effect.andThen(Effect.addFinalizer(() => finalizer), CurrentLock.use(({ token }) => token))
    const first = yield* once(work)
    assert(first.ran)
    assert.include(yield* once(work), { ran: false, token: first.value })
    assert.deepStrictEqual(steps, [1])
  })

  inCluster("completes nothing if the work or one of its finalizers fails", function*() {
    assert.strictEqual(yield* Effect.flip(once(Effect.fail("failed"))), "failed")
    assert.isTrue(Exit.hasDies(yield* Effect.exit(once(Effect.addFinalizer(() => Effect.die("failed"))))))
    assert.isTrue(yield* runsAgain)
  })

  inCluster("completes nothing if the caller is interrupted, even during an uninterruptible last step", function*() {
    const started = yield* Latch.make()
    const work = Effect.uninterruptible(Effect.andThen(started.open, Effect.sleep("1 second")))
    const running = yield* Effect.forkChild(once(work))
    yield* started.await
    yield* Effect.all([Fiber.interrupt(running), TestClock.adjust("1 second")], { concurrency: 2 })
    assert.isTrue(yield* runsAgain)
  })

  inCluster("fails with LockLost if a loss interrupts the work, and as unconfirmed if it has returned", function*() {
    const lose = (yield* TestClient).lose("job")
    assert.strictEqual((yield* Effect.flip(once(Effect.andThen(lose, Effect.never))))._tag, "LockLost")
    const error = yield* Effect.flip(once(Effect.addFinalizer(() => lose)))
    assert.instanceOf(error, CompletionUnconfirmed)
    assert.instanceOf(error.cause, LockLost)
    assert.isTrue(yield* runsAgain)
  })

  inCluster("confirms a completion whose first response was lost", function*() {
    const running = yield* Effect.forkChild(once((yield* TestClient).loseAnswers(1)))
    yield* TestClock.adjust("5 seconds")
    assert.deepStrictEqual([(yield* Fiber.join(running)).ran, yield* runsAgain], [true, false])
  })

  inCluster("dies with a double that lacks the call", function*() {
    const { once: _, ...double } = yield* LockClient
    const exit = yield* Effect.exit(Effect.provideService(once(Effect.void), LockClient, double))
    assert.match(String(exit), /double of LockClient has no `once`/)
  })
})
