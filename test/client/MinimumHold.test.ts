/**
 * The minimum hold (`atLeast`): a job that several hosts start runs once, because its lock outlasts the work and the
 * program.
 */
import { afterEach, assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { Effect, Exit, Latch } from "effect"
import { Channel } from "../../src/client/engine/Channel.ts"
import { CurrentLock, LockClient } from "../../src/index.ts"
import { InvalidRequest, LockHeld, LockLost, type WorkOptions } from "../../src/promise.ts"
import { createTestCluster, type TestClient, type TestCluster } from "../../src/promise/testing.ts"
import { TestCluster as OfEffect } from "../../src/testing.ts"
import { inCluster } from "../testing/inCluster.ts"
import { makeManualEngine } from "./ManualEngine.ts"

const hour = 3_600_000
const nightly: WorkOptions = { wait: 0, atLeast: "1 hour", ttl: "10 seconds" }

let cluster: TestCluster
let host: TestClient
let late: TestClient

const errorOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then((value) => ({ value }), (error: unknown) => error)
const holders = async () => (await cluster.look("report")).holders

describe("A lock with a minimum hold of one hour", () => {
  beforeEach(async () => {
    vi.useFakeTimers()
    cluster = createTestCluster()
    host = await cluster.createClient({ label: "web1" })
    late = await cluster.createClient({ label: "web2" })
  })
  afterEach(async () => {
    vi.useRealTimers()
    await cluster.close()
  })

  it("a lock stays held for exactly its minimum hold, even after the client has closed", async () => {
    const work = host.withLock("report", nightly, () => new Promise((resolve) => setTimeout(resolve, 60_000, "done")))
    await cluster.until("report", ({ holders }) => holders.length === 1)
    assert.instanceOf(await errorOf(late.withLock("report", nightly, () => "again")), LockHeld)
    await vi.advanceTimersByTimeAsync(60_000)
    assert.strictEqual(await work, "done")
    await host.close()
    const [holder] = await holders()
    assert.deepInclude(holder, { label: "web1", kept: true, heldMs: 60_000, expiresInMs: hour - 60_000 })
    await vi.advanceTimersByTimeAsync(hour - 60_000)
    assert.instanceOf(await errorOf(late.withLock("report", nightly, () => "again")), LockHeld)
    await vi.advanceTimersByTimeAsync(1)
    assert.strictEqual(await late.withLock("report", nightly, () => "the next night"), "the next night")
  })

  it("the minimum hold also applies if the work fails, unless the work released the lock", async () => {
    const failing = () => Promise.reject(new Error("no paper"))
    assert.match(String(await errorOf(host.withLock("report", nightly, failing))), /no paper/)
    assert.strictEqual((await holders()).length, 1)
    await errorOf(host.withLock("other", nightly, ({ lock }) => lock.release().then(failing)))
    assert.strictEqual(await late.withLock("other", nightly, () => "tries again"), "tries again")
  })

  it("the lock is released when the work ends if the work outlasts the minimum hold", async () => {
    const minute = { ...nightly, atLeast: "1 minute" } as const
    const work = host.withLock("report", minute, () => new Promise((resolve) => setTimeout(resolve, 60_001)))
    await cluster.until("report", ({ holders }) => holders.length === 1)
    await vi.advanceTimersByTimeAsync(60_000)
    assert.strictEqual((await holders())[0]?.label, "web1")
    await vi.advanceTimersByTimeAsync(1)
    await work
    assert.deepStrictEqual(await holders(), [])
  })

  it("the lock expires after the TTL, not the minimum hold, if the program crashes during the work", async () => {
    const work = errorOf(
      host.withLock(
        "report",
        nightly,
        ({ signal }) => new Promise((resolve) => signal.addEventListener("abort", resolve))
      )
    )
    await cluster.until("report", ({ holders }) => holders.length === 1)
    host.disconnect()
    await vi.advanceTimersByTimeAsync(10_001)
    assert.instanceOf(await work, LockLost)
    assert.strictEqual(await late.withLock("report", nightly, () => "instead"), "instead")
  })

  it("the minimum hold also applies if the work closes the client", async () => {
    await errorOf(host.withLock("report", nightly, () => host.close()))
    assert.instanceOf(await errorOf(late.withLock("report", nightly, () => "again")), LockHeld)
  })

  it("without `wait`, a late host skips the job, but it waits for a permit of a semaphore", async () => {
    const options = { atLeast: "1 hour" } as const
    await host.withLock("report", options, () => {})
    assert.instanceOf(await errorOf(late.withLock("report", options, () => "again")), LockHeld)
    assert.instanceOf(await errorOf(late.withLocks(["report"], options, () => "again")), LockHeld)
    const permit = () => late.withLock("rate", { ...options, permits: 2 }, () => "permit")
    await Promise.all([permit(), permit()])
    const waiting = [permit(), late.withLock("report", { ...options, wait: Infinity }, () => "explicit")]
    await vi.advanceTimersByTimeAsync(hour + 1_000)
    assert.deepStrictEqual(await Promise.all(waiting), ["permit", "explicit"])
  })

  it("the work succeeds and the lock expires after the TTL if the cluster becomes unreachable", async () => {
    const work = host.withLock("report", nightly, () => {
      host.disconnect()
      return "done"
    })
    await vi.advanceTimersByTimeAsync(11_000)
    assert.strictEqual(await work, "done")
    assert.strictEqual(await late.withLock("report", nightly, () => "once more"), "once more")
  })

  it("the minimum hold does not apply if withLocks acquired only some of its locks", async () => {
    await late.acquire("b")
    const options = { ...nightly, wait: "1 second" } as const
    const work = errorOf(host.withLocks(["a", "b"], options, () => "never"))
    await vi.advanceTimersByTimeAsync(3000)
    assert.strictEqual((await work as Error).name, "WaitTimeout")
    assert.deepStrictEqual((await cluster.look("a")).holders, [])
  })

  it.each([["a permit of a semaphore", { permits: 2 }], ["a place among readers", { mode: "shared" }]] as const)(
    "a minimum hold keeps only %s, and admits other holders",
    async (_, how) => {
      const options = { ...nightly, ...how }
      await host.withLock("report", options, () => {})
      await late.withLock("report", options, () => {})
      assert.deepStrictEqual((await holders()).map(({ label }) => label), ["web1", "web2"])
      assert.instanceOf(await errorOf(late.withLock("report", { ...options, mode: "exclusive" }, () => {})), LockHeld)
    }
  )

  it("a lock with a minimum hold can be force-released during and after the work", async () => {
    await host.withLock("report", nightly, () => late.free("report", { within: "1 minute" }))
    await host.withLock("report", nightly, () => {})
    await late.free("report", { within: 0 })
    assert.strictEqual(await late.withLock("report", nightly, () => "now"), "now")
  })

  it("`atLeast` is rejected if it exceeds one day or maxHold, or is passed to acquire", async () => {
    const fieldOf = async (promise: Promise<unknown>) => {
      const error = await errorOf(promise)
      assert.instanceOf(error, InvalidRequest)
      return `${error.field}: ${error.detail}`
    }
    assert.match(
      await fieldOf(host.withLock("a", { atLeast: "2 days" }, () => {})),
      /^atLeast: `atLeast` must be .*86,?400,?000/
    )
    assert.match(await fieldOf(host.withLock("a", { atLeast: 5000, maxHold: 4000 }, () => {})), /^atLeast: .*maxHold/)
    assert.match(await fieldOf(host.acquire("a", nightly)), /^atLeast: .*`withLock`/)
    assert.deepStrictEqual((await cluster.look("a")).holders, [])
  })
})

describe("A node that ignores the TTL of a renewal", () => {
  it("an acquire with a minimum hold fails with NodeTooOld and is not sent", () => {
    const { acquire, calls, deliver, perform, take } = makeManualEngine()
    const attempt = acquire("report", { atLeastMillis: hour })
    take().forEach(perform)
    deliver()
    const renewal = take()
    assert.deepStrictEqual(renewal.map(({ operation }) => operation._tag), ["RenewSession"])
    calls.receive(renewal.map(({ operation: { id } }) => ({ _tag: "SessionRenewed", id })))
    assert.strictEqual(attempt.error, "NodeTooOld")
    assert.deepStrictEqual(take().map(({ operation }) => operation._tag), ["EndSession"])
  })
})

describe("A minimum hold", () => {
  it("a minimum hold is not shortened by a delayed duplicate of an earlier renewal", () => {
    const { acquire, deliver, holders, pass, perform, settle, take } = makeManualEngine()
    const attempt = acquire("report", { atLeastMillis: hour })
    const renewals = []
    while (attempt.lock === null) {
      const sent = take()
      renewals.push(...sent.filter(({ operation }) => operation._tag === "RenewSession"))
      sent.forEach(perform)
      deliver()
    }
    attempt.lock.finish(() => {})
    settle()
    assert.isNotEmpty(renewals)
    renewals.forEach(perform)
    pass(hour)
    assert.lengthOf(holders("report"), 1)
    pass(1)
    assert.lengthOf(holders("report"), 0)
  })

  it("a minimum hold leaves the session's TTL unchanged until the work ends", () => {
    const { acquire, deliver, holders, pass, perform, take } = makeManualEngine()
    const attempt = acquire("report", { atLeastMillis: hour })
    while (attempt.lock === null) {
      const sent = take()
      for (const { group, operation } of sent) {
        if (operation._tag === "OpenSession") assert.strictEqual(operation.ttlMs, 15_000)
        // This is only the probe: a request whose sequence number is done changes nothing.
        if (operation._tag === "RenewSession") assert.isAtMost(operation.seq!, group.seqDone!)
      }
      sent.forEach(perform)
      deliver()
    }
    pass(15_001)
    assert.lengthOf(holders("report"), 0)
  })

  it("the client keeps a minimum hold in place if the cluster's confirmation is lost", () => {
    const { acquire, calls, holders, live, dropResponses, pass, perform, settle, take } = makeManualEngine()
    const attempt = acquire("report", { atLeastMillis: hour })
    settle()
    let isDone = false
    attempt.lock!.finish(() => (isDone = true))
    take().forEach(perform)
    dropResponses()
    calls.disconnected()
    pass(14_000)
    attempt.lock!.checkExpiry()
    calls.connected(new Channel(false))
    live(1_000)
    assert.isTrue(isDone)
    assert.lengthOf(holders("report"), 1)
  })
})

describe("The Effect client", () => {
  inCluster("withLock of the Effect client honors the minimum hold", function*() {
    const locks = yield* LockClient
    yield* locks.withLock("report", { atLeast: "1 hour" })(Effect.void)
    const { holders } = yield* (yield* OfEffect).look("report")
    assert.strictEqual(holders[0]?.expiresInMs, hour)
  })

  inCluster("interrupted work keeps its minimum hold, unless its finalizer releases the lock", function*() {
    const [locks, { look }] = [yield* LockClient, yield* OfEffect]
    const releaseIfInterrupted = Effect.flatMap(
      CurrentLock,
      ({ release }) => Effect.addFinalizer((exit) => Exit.hasInterrupts(exit) ? release : Effect.void)
    )
    for (const [name, setUp] of [["kept", Effect.void], ["released", releaseIfInterrupted]] as const) {
      const started = yield* Latch.make()
      const work = Effect.all([setUp, started.open, Effect.never])
      yield* Effect.raceFirst(locks.withLock(name, { atLeast: "1 hour" })(work), started.await)
      assert.lengthOf((yield* look(name)).holders, name === "kept" ? 1 : 0)
    }
  })
})
