/**
 * `withLocks`. If one lock is lost while the client waits for the others, the work never starts and the wait ends.
 */
import { afterEach, assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { HeldLock } from "../../src/client/engine/HeldLock.ts"
import { CurrentLocks, LockClient } from "../../src/index.ts"
import { LockLost } from "../../src/promise.ts"
import { createTestCluster } from "../../src/promise/testing.ts"
import { TestClient, TestCluster } from "../../src/testing.ts"
import { inCluster } from "../testing/inCluster.ts"

describe("withLocks", () => {
  inCluster("the work of withLocks can read each lock, in the order of the names", function*() {
    const locks = yield* LockClient
    const seen = yield* locks.withLocks(["b", "a", "b"])(CurrentLocks.use(
      Effect.forEach(({ name, token }) => Effect.map(token, (value) => `${name} ${value}`))
    ))
    assert.deepStrictEqual(seen, ["b 2", "a 1", "b 2"])
  })

  inCluster("withLocks fails immediately if one lock is lost while it waits for another", function*() {
    const { client, look } = yield* TestCluster
    const { lose } = yield* TestClient
    const locks = yield* LockClient
    const { locks: others } = yield* client()
    yield* others.acquire("b")
    let begun = 0
    const work = Effect.sync(() => void (begun += 1))
    const working = yield* Effect.forkChild(Effect.flip(locks.withLocks(["a", "b"])(work)), { startImmediately: true })
    while ((yield* look("b")).queueLength === 0) yield* Effect.yieldNow
    yield* lose("a")
    yield* TestClock.adjust(1000)
    const error = yield* Fiber.join(working)
    assert.strictEqual(error._tag === "LockLost" && error.lock, "a")
    assert.strictEqual(begun, 0)
    assert.strictEqual((yield* look("b")).queueLength, 0)
  })
})

describe("withLocks with a short wait", () => {
  /** Every response takes 200 ms, so no acquire completes within the wait. */
  const slowly = Effect.fnUntraced(function*<A, E>(effect: Effect.Effect<A, E>) {
    const { pause } = yield* TestClient
    const fiber = yield* Effect.forkChild(effect, { startImmediately: true })
    while (fiber.pollUnsafe() === undefined) {
      const pausing = yield* Effect.forkChild(pause("200 millis"), { startImmediately: true })
      yield* TestClock.adjust("200 millis")
      yield* Fiber.join(pausing)
      yield* Effect.yieldNow
    }
    return yield* Fiber.join(fiber)
  })

  for (const wait of [0, 100]) {
    inCluster(`withLocks acquires free locks even if its wait of ${wait} ms elapses meanwhile`, function*() {
      const locks = yield* LockClient
      yield* locks.get("connected")
      const work = locks.withLocks(["a", "b", "c"], { wait, atLeast: "1 minute" })(Effect.succeed("done"))
      assert.strictEqual(yield* slowly(work), "done")
    })
  }

  inCluster("withLocks fails with LockHeld for wait 0 if one lock is held, and releases the others", function*() {
    const { client, look } = yield* TestCluster
    yield* (yield* client()).locks.acquire("b")
    const error = yield* Effect.flip((yield* LockClient).withLocks(["a", "b"], { wait: 0 })(Effect.void))
    assert.deepStrictEqual([error._tag, (yield* look("a")).holders], ["LockHeld", []])
  })
})

describe("withLocks of the promise client", () => {
  beforeEach(() => void vi.useFakeTimers())
  afterEach(() => void vi.useRealTimers())

  it("withLocks fails immediately if one lock is lost while it waits for another", async () => {
    await using cluster = createTestCluster()
    const client = await cluster.createClient()
    await client.acquire("b")
    let runs = 0
    const result = client.withLocks(["a", "b"], { maxHold: 1000, wait: 5000 }, () => void (runs += 1))
      .catch((error: unknown) => error)
    await cluster.until("b", ({ queueLength }) => queueLength === 1)
    await vi.advanceTimersByTimeAsync(901)
    const error = await result
    assert.instanceOf(error, LockLost)
    assert.deepStrictEqual([error.lock, error.reason, runs], ["a", "max-hold", 0])
    const [a, b] = await Promise.all([client.get("a"), client.get("b")])
    assert.deepStrictEqual([a.holders.length, b.holders.length, b.queueLength], [0, 1, 0])
  })
})

describe("The cost of withLocks", () => {
  afterEach(() => void vi.restoreAllMocks())

  /** Counts how often the client inspects a lock. Unlike CPU time, that count is deterministic. */
  const assertLinear = Effect.fnUntraced(function*(run: (names: Array<string>) => Effect.Effect<void, Error>) {
    const spies = (["loss", "signal"] as const).map((key) => vi.spyOn(HeldLock.prototype, key, "get"))
    const readsFor = (length: number) =>
      Effect.map(
        run(Array.from({ length }, (_, at) => `lock-${at}`)),
        () => spies.reduce((sum, { mock }) => sum + mock.calls.splice(0).length, 0)
      )
    const few = yield* readsFor(20)
    assert.isBelow(yield* readsFor(200), 11 * few)
  })

  inCluster("the Effect client needs ten times the work for ten times the locks", function*() {
    const locks = yield* LockClient
    yield* assertLinear((names) => locks.withLocks(names)(Effect.void))
  })

  it("the promise client needs ten times the work for ten times the locks", async () => {
    await using cluster = createTestCluster()
    const client = await cluster.createClient()
    await Effect.runPromise(assertLinear((names) => Effect.promise(() => client.withLocks(names, {}, () => {}))))
  })
})
