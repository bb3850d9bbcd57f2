/**
 * Graceful shutdown: a closing client never hands a lock to another client while work is still running under it.
 */
import { afterEach, assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber, Scope } from "effect"
import { TestClock } from "effect/testing"
import type { LockClient } from "../../src/index.ts"
import type { Client } from "../../src/promise.ts"
import { createTestCluster, type TestCluster as PromiseCluster } from "../../src/promise/testing.ts"
import { TestCluster } from "../../src/testing.ts"
import { inCluster } from "../testing/inCluster.ts"
import { makeManualEngine } from "./ManualEngine.ts"

type Work = (held: { readonly signal: AbortSignal }) => Promise<void>

const promiseCalls: Readonly<Record<string, (client: Client, work: Work) => Promise<void>>> = {
  withLock: (client, work) => client.withLock("a", work),
  "withLock with progress": (client, work) => client.withLock("a", { progress: "1 hour" }, work),
  withLocks: (client, work) => client.withLocks(["a", "b"], {}, work),
  lead: (client, work) => client.elect("a").lead(work)
}

describe("close() of a promise client, under fake timers", () => {
  let cluster: PromiseCluster
  let client: Client

  beforeEach(async () => {
    vi.useFakeTimers()
    cluster = createTestCluster()
    client = await cluster.createClient({ label: "old", ttl: "10 seconds" })
  })
  afterEach(async () => {
    await cluster.close()
    vi.useRealTimers()
  })

  const holdersOf = async (name: string) => (await cluster.look(name)).holders.map(({ label }) => label)
  const untilFree = (name: string) => cluster.until(name, ({ holders }) => holders.length === 0)

  /** Starts work that ignores its signal until the test calls `end`. */
  const start = async (call: (work: Work) => Promise<void>) => {
    const started = Promise.withResolvers<AbortSignal>()
    const ended = Promise.withResolvers<void>()
    const result = call(({ signal }) => {
      started.resolve(signal)
      return ended.promise
    }).catch((error: Error) => error.name)
    const end = (returns = true) => returns ? ended.resolve() : ended.reject(new Error("stopped"))
    return { signal: await started.promise, end, result }
  }

  it.each(Object.entries(promiseCalls))("close() keeps the lock of %s until its work ends", async (_, call) => {
    const { end, signal } = await start((work) => call(client, work))
    const next = (await cluster.createClient({ label: "new" })).acquire("a")
    let isClosed = false
    const closing = client.close().then(() => (isClosed = true))
    assert.strictEqual(signal.reason.reason, "closed")
    await vi.advanceTimersByTimeAsync(1_000)
    assert.deepStrictEqual([await holdersOf("a"), isClosed], [["old"], false])
    end()
    await Promise.all([closing, next])
    assert.deepStrictEqual([await holdersOf("a"), await holdersOf("b")], [["new"], []])
  })

  it("close() releases each lock as its work ends, and withdraws all waiters", async () => {
    await (await cluster.createClient({ label: "other" })).acquire("contended")
    await client.acquire("idle")
    const waiting = client.acquire("contended").catch((error: Error) => error.name)
    const quick = await start((work) => client.withLock("quick", work))
    const slow = await start((work) => client.withLock("slow", work))
    const closing = client.close()
    await untilFree("idle")
    await cluster.until("contended", ({ queue }) => queue.length === 0)
    quick.end()
    await untilFree("quick")
    assert.deepStrictEqual([await quick.result, await waiting], ["LockLost", "Unavailable"])
    assert.deepStrictEqual(await holdersOf("slow"), ["old"])
    slow.end()
    await closing
    assert.deepStrictEqual(await holdersOf("slow"), [])
  })

  it("close() keeps a grant that running work shares with an idle handle of the same owner", async () => {
    await client.acquire("a", { owner: "me" })
    await start((work) => client.withLock("a", { owner: "me" }, work))
    void client.close()
    await vi.advanceTimersByTimeAsync(1_000)
    assert.deepStrictEqual(await holdersOf("a"), ["old"])
  })

  it.each(Object.entries(promiseCalls))("close() returns after one TTL, and %s keeps its lock", async (_, call) => {
    const { end, result } = await start((work) => call(client, work))
    let isClosed = false
    const closing = client.close().then(() => (isClosed = true))
    await vi.advanceTimersByTimeAsync(9_900)
    assert.isFalse(isClosed)
    await vi.advanceTimersByTimeAsync(100)
    await closing
    await vi.advanceTimersByTimeAsync(60_000)
    assert.deepStrictEqual(await holdersOf("a"), ["old"])
    end(false)
    await result
    assert.deepStrictEqual(await holdersOf("a"), [])
  })

  it.each([true, false])("after close(), work keeps its minimum hold only if it returns: %s", async (returns) => {
    const { end, result } = await start((work) => client.withLock("a", { atLeast: "1 hour" }, work))
    void client.close()
    await vi.advanceTimersByTimeAsync(30_000)
    end(returns)
    await result
    await vi.advanceTimersByTimeAsync(30_000)
    assert.deepStrictEqual(await holdersOf("a"), returns ? ["old"] : [])
  })

  it.each([{ maxHold: "20 seconds" }, { progress: "15 seconds" }] as const)(
    "after close(), %j still ends the lock of hung work",
    async (options) => {
      await start((work) => client.withLock("a", options, work))
      void client.close()
      await vi.advanceTimersByTimeAsync(15_000)
      assert.deepStrictEqual(await holdersOf("a"), ["old"])
      await vi.advanceTimersByTimeAsync(11_000)
      assert.deepStrictEqual(await holdersOf("a"), [])
    }
  )

  it("closing the test cluster stops the renewals for running work", async () => {
    await start((work) => client.withLock("a", work))
    void client.close()
    await vi.advanceTimersByTimeAsync(30_000)
    assert.isAbove(vi.getTimerCount(), 0)
    await cluster.close()
    assert.strictEqual(vi.getTimerCount(), 0)
  })

  it("close() does not end an expiring session while its work is still running", async () => {
    const partitioned = await cluster.createClient({ label: "old", ttl: "100 seconds" })
    await start((work) => partitioned.withLock("a", work))
    partitioned.disconnect()
    await vi.advanceTimersByTimeAsync(91_000)
    partitioned.reconnect()
    await vi.advanceTimersByTimeAsync(2_000)
    void partitioned.close()
    await vi.advanceTimersByTimeAsync(2_000)
    assert.deepStrictEqual(await holdersOf("a"), ["old"])
  })

  it.each(Object.entries(promiseCalls))("close() does not deadlock when awaited inside %s", async (_, call) => {
    let holders: ReadonlyArray<string> = []
    await call(client, async () => {
      await client.close()
      await client.close()
      holders = await holdersOf("a")
    }).catch(() => {})
    assert.deepStrictEqual([holders, await holdersOf("a")], [["old"], []])
  })

  it("disposing of the client with `using` keeps the lock until the work ends, like close()", async () => {
    const { end } = await start((work) => client.withLock("a", work))
    const disposing = client[Symbol.asyncDispose]()
    await vi.advanceTimersByTimeAsync(1_000)
    assert.deepStrictEqual(await holdersOf("a"), ["old"])
    end()
    await disposing
    assert.deepStrictEqual(await holdersOf("a"), [])
  })
})

describe("A closing client with running work and an explicit owner", () => {
  const startWork = () => {
    const client = makeManualEngine()
    const working = client.acquire("a", { owner: "me" })
    client.settle()
    working.lock!.beginWork()
    return { client, lock: working.lock! }
  }

  it("closing keeps the running work's grant when it withdraws another acquire by the same owner", () => {
    const { client, lock } = startWork()
    const canceled = client.acquire("a", { owner: "me" })
    client.take().forEach(client.perform)
    canceled.acquisition.cancel()
    client.close()
    client.settle()
    assert.deepStrictEqual(client.holders("a"), [lock.grant.token])
    lock.finish(() => {})
    client.settle()
    assert.deepStrictEqual(client.holders("a"), [])
  })

  it("closing withdraws a waiter even if its owner has work running under another lock", () => {
    const { client, lock } = startWork()
    const holder = client.acquire("b", { ttlMillis: 60_000 })
    client.settle()
    holder.lock!.beginWork()
    client.acquire("b", { owner: "me" })
    client.settle()
    client.close()
    client.settle()
    assert.strictEqual(client.queueLength("b"), 0)
    holder.lock!.finish(() => {})
    client.settle()
    assert.deepStrictEqual([client.holders("a"), client.holders("b")], [[lock.grant.token], []])
  })
})

type Locks = LockClient["Service"]

const effectCalls: Readonly<Record<string, (locks: Locks, work: Effect.Effect<void>) => Effect.Effect<void, Error>>> = {
  withLock: (locks, work) => locks.withLock("a")(work),
  withLocks: (locks, work) => locks.withLocks(["a", "b"])(work),
  lead: (locks, work) => locks.elect("a").lead(work)
}

const makeClient = Effect.gen(function*() {
  const { client, look } = yield* TestCluster
  const scope = yield* Scope.make()
  const { locks } = yield* client({ label: "old", ttl: "10 seconds" }).pipe(Scope.provide(scope))
  const holders = Effect.map(look("a"), (lock) => lock.holders.map(({ label }) => label))
  return { locks, holders, close: Scope.close(scope, Exit.void) }
})

describe.each(Object.entries(effectCalls))("The end of the client layer during %s", (_, call) => {
  const start = Effect.fnUntraced(function*(locks: Locks, cleanup: Effect.Effect<void>) {
    const started = yield* Deferred.make<void>()
    const work = Deferred.succeed(started, undefined).pipe(Effect.andThen(Effect.never), Effect.ensuring(cleanup))
    yield* Effect.forkChild(Effect.ignore(call(locks, work)))
    yield* Deferred.await(started)
  })

  inCluster("closing the layer interrupts the work and keeps the lock until its finalizers have run", function*() {
    const { close, holders, locks } = yield* makeClient
    yield* start(locks, Effect.sleep("2 seconds"))
    const closing = yield* Effect.forkChild(close)
    yield* TestClock.adjust("1999 millis")
    assert.deepStrictEqual([yield* holders, closing.pollUnsafe()], [["old"], undefined])
    yield* TestClock.adjust("1 milli")
    yield* Fiber.join(closing)
    assert.deepStrictEqual(yield* holders, [])
  })

  inCluster("closing the layer takes one TTL, and a slower finalizer keeps the lock", function*() {
    const { close, holders, locks } = yield* makeClient
    yield* start(locks, Effect.sleep("1 minute"))
    const closing = yield* Effect.forkChild(close)
    yield* TestClock.adjust("10 seconds")
    yield* Fiber.join(closing)
    yield* TestClock.adjust("49 seconds")
    assert.deepStrictEqual(yield* holders, ["old"])
    yield* TestClock.adjust("2 seconds")
    assert.deepStrictEqual(yield* holders, [])
  })

  inCluster("closing the layer releases the lock under a frozen clock if the work stops promptly", function*() {
    const { close, holders, locks } = yield* makeClient
    yield* start(locks, Effect.yieldNow)
    yield* close
    assert.deepStrictEqual(yield* holders, [])
  })

  inCluster("if the work itself closes the layer, its lock is released when the work ends", function*() {
    const { close, holders, locks } = yield* makeClient
    let held: ReadonlyArray<string> = []
    const work = Effect.andThen(close, Effect.map(holders, (labels) => void (held = labels)))
    yield* Effect.exit(call(locks, Effect.uninterruptible(work)))
    assert.deepStrictEqual([held, yield* holders], [["old"], []])
  })
})

describe("The end of the client layer during work with a minimum hold", () => {
  const step = Effect.sleep("2 seconds")
  for (
    const [description, work, kept] of [
      ["interrupted", step, []],
      ["uninterruptible", Effect.uninterruptible(step), [
        "old"
      ]]
    ] as const
  ) {
    inCluster(`${description} work leaves the holders ${JSON.stringify(kept)}`, function*() {
      const { close, holders, locks } = yield* makeClient
      yield* Effect.forkChild(Effect.ignore(locks.withLock("a", { atLeast: "1 hour" })(work)))
      yield* TestClock.adjust("1 second")
      yield* Effect.all([close, TestClock.adjust("1 minute")], { concurrency: 2 })
      assert.deepStrictEqual<ReadonlyArray<string>>(yield* holders, kept)
    })
  }
})
