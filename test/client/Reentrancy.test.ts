/**
 * The option `reentrant`. The conformance scenarios cover the rules that all clients share. These tests cover the
 * Effect client, and inner blocks that run concurrently with the outer one.
 */
import { afterEach, assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"
import { HeldLock } from "../../src/client/engine/HeldLock.ts"
import { CurrentLock, LockClient } from "../../src/index.ts"
import type { Held, WorkOptions } from "../../src/promise.ts"
import { createTestCluster, type TestClient, type TestCluster } from "../../src/promise/testing.ts"
import * as Testing from "../../src/testing.ts"
import { inCluster } from "../testing/inCluster.ts"

const reentrant = { reentrant: true, wait: 0 } as const

describe("A reentrant call of the promise client", () => {
  let cluster: TestCluster
  let client: TestClient

  beforeEach(async () => {
    vi.useFakeTimers()
    cluster = createTestCluster()
    client = await cluster.createClient()
  })
  afterEach(async () => {
    await cluster.close()
    vi.useRealTimers()
  })

  const holders = async () => (await cluster.look("a")).holders
  const errorOf = (call: Promise<unknown>) => call.then(() => assert.fail("the call succeeded"), (error) => error)
  const tokenOf = ({ token }: Held) => token

  /** Starts an inner block that runs until `end` is called. */
  const startInner = () => {
    const { promise, resolve } = Promise.withResolvers<void>()
    const result = client.withLock("a", reentrant, () => promise)
    return {
      end: () => {
        resolve()
        return result
      }
    }
  }

  it("concurrent calls inside one holder all enter, even while the client is disconnected", async () => {
    await client.withLock("a", async ({ token }) => {
      client.disconnect()
      const inner = [startInner(), startInner()]
      assert.strictEqual(await client.withLock("a", reentrant, tokenOf), token)
      await Promise.all(inner.map(({ end }) => end()))
      client.reconnect()
      await vi.advanceTimersByTimeAsync(3_000)
    })
  })

  it("an inner block that outlasts the outer one keeps the lock renewed until it ends", async () => {
    const inner = await client.withLock("a", startInner)
    await vi.advanceTimersByTimeAsync(60_000)
    assert.lengthOf(await holders(), 1)
    await inner.end()
    assert.isEmpty(await holders())
  })

  it("a timer that fires after its block has ended acquires the lock again", async () => {
    const later = Promise.withResolvers<void>()
    const { first, second } = await client.withLock("a", ({ token }) => ({
      first: token,
      second: later.promise.then(() => client.withLock("a", reentrant, tokenOf))
    }))
    later.resolve()
    assert.isAbove(await second, first)
  })

  it("the lock stays held while two blocks run, even if both have released it", async () => {
    await client.withLock("a", async (outer) => {
      await client.withLock("a", reentrant, async (inner) => {
        await Promise.all([outer.lock.release(), inner.lock.release()])
        assert.lengthOf(await holders(), 1)
        assert.propertyVal(await errorOf(client.withLock("a", reentrant, tokenOf)), "reason", "released")
      })
      assert.isEmpty(await holders())
    })
  })

  it("a release through a handle of withLocks takes effect when the inner block has ended", async () => {
    await client.withLocks(["a"], {}, async ({ locks }) => {
      const inner = startInner()
      await locks[0]!.release()
      assert.lengthOf(await holders(), 1)
      await inner.end()
      assert.isEmpty(await holders())
    })
  })

  it("a listener for the revocation notice enters the lock", async () => {
    const inner = Promise.withResolvers<number>()
    const work = client.withLock("a", async ({ lock, token }) => {
      lock.notice.addEventListener("abort", () => inner.resolve(client.withLock("a", reentrant, tokenOf)))
      assert.strictEqual(await inner.promise, token)
    })
    await cluster.until("a", (lock) => lock.holders.length === 1)
    await client.free("a", { within: "1 minute" })
    await work
  })

  it("a call fails in a block that has released the lock, even inside a block of another lock", async () => {
    await client.withLock("a", async ({ lock }) => {
      await lock.release()
      const error = await errorOf(client.withLock("b", () => client.withLock("a", reentrant, tokenOf)))
      assert.deepInclude(error, { _tag: "LockLost", reason: "released" })
    })
  })

  it("the outer minimum hold applies after the last block, unless a block has released the lock", async () => {
    const options = { atLeast: "1 hour" } as const
    await client.withLock("a", options, () => client.withLock("a", reentrant, ({ lock }) => lock.release()))
    assert.isEmpty(await holders())
    await (await client.withLock("a", options, startInner)).end()
    assert.isTrue((await holders())[0]?.kept)
  })

  it("close() keeps the lock until an inner block has ended", async () => {
    const inner = await client.withLock("a", startInner)
    const closing = client.close()
    await vi.advanceTimersByTimeAsync(1_000)
    assert.lengthOf(await holders(), 1)
    assert.propertyVal(await errorOf(inner.end()), "reason", "closed")
    await closing
    assert.isEmpty(await holders())
  })

  it("an aborted signal rejects the call before its work starts", async () => {
    const [signal, work] = [AbortSignal.abort("stop"), vi.fn<() => void>()]
    const call = client.withLock("a", () => client.withLock("a", { ...reentrant, signal }, work))
    assert.strictEqual(await errorOf(call), "stop")
    assert.isEmpty(work.mock.calls)
  })

  it("the option is rejected with lockDelay, and by every call except withLock", async () => {
    const options: WorkOptions = reentrant
    const calls = [
      client.withLock("a", { ...options, lockDelay: 1_000 }, tokenOf),
      client.withLocks(["a"], options, () => {}),
      client.acquire("a", options),
      client.elect("a", options).lead(tokenOf)
    ]
    for (const error of await Promise.all(calls.map(errorOf))) {
      assert.deepInclude(error, { _tag: "InvalidRequest", field: "reentrant" })
    }
  })

  it("a deadlock names the option only if the caller waits for its own lock", async () => {
    const own = errorOf(client.withLock("a", () => client.withLock("a", tokenOf)))
    const crossed = Promise.all(
      ([["b", "c"], ["c", "b"]] as const).map(([first, second]) =>
        client.withLock(first, () => client.withLock(second, () => "").catch(String))
      )
    )
    await vi.advanceTimersByTimeAsync(3_000)
    assert.match(String(await own), /^Deadlock.*`reentrant: true`/)
    assert.match((await crossed).join(""), /^Deadlock(?!.*reentrant)/)
  })
})

describe("A reentrant call of the Effect client", () => {
  const token = Effect.flatMap(CurrentLock, (lock) => lock.token)
  const holders = Effect.flatMap(Testing.TestCluster, ({ look }) => Effect.map(look("a"), (lock) => lock.holders))

  inCluster("the call enters the lock of withLock, withLocks and lead, and does not release it", function*() {
    const locks = yield* LockClient
    const work = Effect.all([locks.withLock("a", reentrant)(token), holders])
    for (const outer of [locks.withLock("a")(work), locks.withLocks(["a", "b"])(work), locks.elect("a").lead(work)]) {
      const [inner, [holder]] = yield* outer
      assert.strictEqual(inner, holder?.token)
      assert.isEmpty(yield* holders)
    }
  })

  inCluster("the call does not enter the lock of another client, or of a plain acquire", function*() {
    const [locks, other] = [yield* LockClient, yield* (yield* Testing.TestCluster).client()]
    const inner = Effect.flip(locks.withLock("a", reentrant)(Effect.void))
    assert.strictEqual((yield* other.locks.withLock("a")(inner))._tag, "LockHeld")
    yield* locks.acquire("a")
    assert.strictEqual((yield* inner)._tag, "LockHeld")
  })

  inCluster("an inner block leaves no loss listener on the outer lock", function*() {
    const locks = yield* LockClient
    let listeners = 0
    const spy = vi.spyOn(HeldLock.prototype, "onLost").mockImplementation(() => {
      listeners += 1
      return () => void (listeners -= 1)
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => spy.mockRestore()))
    const count = Effect.map(Effect.yieldNow, () => listeners)
    const inner = Effect.replicateEffect(locks.withLock("a", reentrant)(count), 3)
    assert.deepStrictEqual(yield* locks.withLock("a")(Effect.all([count, inner, count])), [1, [2, 2, 2], 1])
  })

  inCluster("the scope of the inner work closes when the inner block ends", function*() {
    const [locks, closed] = [yield* LockClient, yield* Latch.make()]
    const inner = locks.withLock("a", reentrant)(Effect.addFinalizer(() => closed.open))
    assert.isTrue(yield* locks.withLock("a")(Effect.map(inner, () => closed.isOpen())))
  })

  for (const ending of ["interruption", "loss"]) {
    inCluster(`a detached inner block keeps the lock until its ${ending}`, function*() {
      const locks = yield* LockClient
      const inner = Effect.flip(locks.withLock("a", reentrant)(Effect.never))
      const fiber = yield* locks.withLock("a")(Effect.forkDetach(inner, { startImmediately: true }))
      yield* TestClock.adjust("1 minute")
      assert.lengthOf(yield* holders, 1)
      if (ending === "interruption") yield* Fiber.interrupt(fiber)
      else {
        yield* (yield* Testing.TestClient).lose("a")
        assert.strictEqual((yield* Fiber.join(fiber))._tag, "LockLost")
      }
      assert.isEmpty(yield* holders)
    })
  }

  inCluster("an inner release waits for the outer block, and a call after an outer release fails", function*() {
    const locks = yield* LockClient
    const release = Effect.flatMap(CurrentLock, (lock) => lock.release)
    yield* locks.withLock("a")(Effect.gen(function*() {
      yield* locks.withLock("a", reentrant)(release)
      assert.lengthOf(yield* holders, 1)
      yield* release
      assert.isEmpty(yield* holders)
      assert.propertyVal(yield* Effect.flip(locks.withLock("a", reentrant)(token)), "reason", "released")
    }))
  })
})
