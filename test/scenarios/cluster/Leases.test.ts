/**
 * Tests time as clients see it. Leases, waits and lock-delays run in full and end within one more millisecond, by the
 * replicated clock only.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { clusterTest, during, makeCluster, wanted } from "./Cluster.ts"

/** A cluster whose leader answers every request within the same millisecond. */
const led = Effect.gen(function*() {
  const cluster = yield* makeCluster(3)
  return cluster.at(yield* cluster.elect).locks
})

/** Runs a request that takes no time, without advancing the clock. */
const atOnce = Effect.fnUntraced(function*<A, E, R>(effect: Effect.Effect<A, E, R>) {
  const fiber = yield* Effect.forkChild(effect, { startImmediately: true })
  // One adjustment runs a chain of fibers until it suspends. A round trip to a peer takes several chains.
  for (let chain = 0; chain < 20 && !fiber.pollUnsafe(); chain++) yield* TestClock.adjust(0)
  assert.isDefined(fiber.pollUnsafe(), "is answered without time passing")
  return yield* Fiber.join(fiber)
})

describe("A lease", () => {
  clusterTest("a lease ends within a millisecond after its TTL", function*() {
    const locks = yield* led
    yield* atOnce(locks.acquire("door", wanted))
    yield* TestClock.adjust(5000)
    assert.lengthOf((yield* atOnce(locks.get("door", "linearizable"))).holders, 1)
    yield* TestClock.adjust(1)
    assert.lengthOf((yield* atOnce(locks.get("door", "linearizable"))).holders, 0)
  })

  clusterTest("a lease lasts its full TTL, at whatever fraction of a millisecond it began", function*() {
    const locks = yield* led
    // Use fractions that are exact in floating point, or the test clock would never quite reach its sleepers.
    yield* TestClock.adjust(0.875)
    yield* atOnce(locks.acquire("door", wanted))
    for (const passes of [4999.125, 0.75]) {
      yield* TestClock.adjust(passes)
      const refused = yield* atOnce(Effect.flip(locks.acquire("door", wanted)))
      assert.strictEqual(refused._tag, "LockHeld")
    }
    yield* TestClock.adjust(1.125)
    yield* atOnce(locks.acquire("door", wanted))
  })

  clusterTest("a lease restarts with each renewal", function*() {
    const locks = yield* led
    const { session } = yield* atOnce(locks.openSession({ ttlMs: 5000, label: "" }))
    yield* atOnce(locks.acquire("door", { ...wanted, session }))
    yield* TestClock.adjust(4999)
    assert.deepStrictEqual(yield* atOnce(SessionApi.renew(locks, session)), { ttlMs: 5000, expiresInMs: 5000 })
    yield* TestClock.adjust(5000)
    assert.lengthOf((yield* atOnce(locks.get("door", "linearizable"))).holders, 1)
    yield* TestClock.adjust(1)
    assert.strictEqual((yield* atOnce(Effect.flip(SessionApi.renew(locks, session))))._tag, "SessionExpired")
  })

  clusterTest(
    "a renewal on any node can lengthen or shorten a lease, and returns the new length",
    function*() {
      const cluster = yield* makeCluster(3)
      const { locks } = cluster.at(yield* cluster.elect)
      const { session } = yield* during(locks.acquire("door", wanted))
      const other = cluster.ids.find((id) => cluster.at(id).locks !== locks)
      const longer = yield* during(SessionApi.renewAs(cluster.at(other!).locks, { session, ttlMs: 60_000 }))
      assert.deepStrictEqual(longer, { ttlMs: 60_000, expiresInMs: 60_000 })
      yield* TestClock.adjust(50_000)
      const shorter = yield* atOnce(SessionApi.renewAs(locks, { session, ttlMs: 500 }))
      assert.deepStrictEqual(shorter, { ttlMs: 500, expiresInMs: 500 })
      yield* TestClock.adjust(500)
      assert.lengthOf((yield* atOnce(locks.get("door", "linearizable"))).holders, 1)
      yield* TestClock.adjust(1)
      assert.lengthOf((yield* atOnce(locks.get("door", "linearizable"))).holders, 0)
    }
  )

  clusterTest("a burst of 100 renewals succeeds in time and takes few log entries", function*() {
    const cluster = yield* makeCluster(3)
    const { locks, node } = cluster.at(yield* cluster.elect)
    const open = locks.openSession({ ttlMs: 5000, label: "" })
    const opened = yield* during(Effect.replicateEffect(open, 100, { concurrency: "unbounded" }))
    const { lastApplied } = yield* node.status
    const renewals = opened.map(({ session }, at) => Effect.delay(SessionApi.renew(locks, session), at))
    const renewed = yield* during(Effect.all(renewals, { concurrency: "unbounded" }))
    assert.deepStrictEqual(renewed.map(({ expiresInMs }) => expiresInMs), opened.map(() => 5000))
    assert.isAtMost((yield* node.status).lastApplied - lastApplied, 25)
  })

  clusterTest("a lock passes to the waiter when its lease expires, and not before", function*() {
    const locks = yield* led
    yield* atOnce(locks.acquire("door", wanted))
    const waiter = yield* Effect.forkChild(locks.acquire("door", { ...wanted, waitMs: 60_000 }))
    yield* TestClock.adjust(5000)
    assert.isUndefined(waiter.pollUnsafe())
    yield* TestClock.adjust(1)
    const granted = yield* atOnce(Fiber.join(waiter))
    // The TTL of an implicit session starts at the grant.
    assert.strictEqual(granted.expiresInMs, 5000)
  })

  clusterTest("an expired lease blocks new grants for its lock-delay", function*() {
    const locks = yield* led
    yield* atOnce(locks.acquire("door", { ...wanted, lockDelayMs: 2000 }))
    yield* TestClock.adjust(5001)
    // The lock-delay starts with the entry that expires the lease.
    yield* TestClock.adjust(2000)
    const refused = yield* atOnce(Effect.flip(locks.acquire("door", wanted)))
    assert.strictEqual(refused._tag, "LockHeld")
    yield* TestClock.adjust(1)
    yield* atOnce(locks.acquire("door", wanted))
  })

  clusterTest("a grant ends after maxHoldMs despite renewals, and its session survives", function*() {
    const locks = yield* led
    const { session } = yield* atOnce(locks.openSession({ ttlMs: 5000, label: "" }))
    yield* atOnce(locks.acquire("door", { ...wanted, session, maxHoldMs: 6000 }))
    yield* TestClock.adjust(4000)
    yield* atOnce(SessionApi.renew(locks, session))
    yield* TestClock.adjust(2000)
    assert.lengthOf((yield* atOnce(locks.get("door", "linearizable"))).holders, 1)
    yield* TestClock.adjust(1)
    assert.lengthOf((yield* atOnce(locks.get("door", "linearizable"))).holders, 0)
    yield* atOnce(SessionApi.renew(locks, session))
  })
})

describe("A wait", () => {
  clusterTest("a wait ends within a millisecond after waitMs", function*() {
    const locks = yield* led
    yield* atOnce(locks.acquire("door", { ...wanted, ttlMs: 60_000 }))
    const waiter = yield* Effect.forkChild(Effect.flip(locks.acquire("door", { ...wanted, waitMs: 3000 })))
    yield* TestClock.adjust(3000)
    assert.isUndefined(waiter.pollUnsafe())
    yield* TestClock.adjust(1)
    assert.strictEqual((yield* atOnce(Fiber.join(waiter)))._tag, "WaitTimeout")
    assert.strictEqual((yield* atOnce(locks.get("door", "linearizable"))).queueLength, 0)
  })

  clusterTest(
    "a wait of any length ends with WaitTimeout, not OutcomeUnknown, even on slow links",
    function*() {
      const cluster = yield* makeCluster(3)
      const leader = yield* cluster.elect
      const { locks } = cluster.at(leader)
      yield* during(locks.acquire("door", { ...wanted, ttlMs: 60_000 }))
      for (const other of cluster.others(leader)) yield* cluster.network.delay(leader, other, "100 millis")
      const waits = [3_000, 9_900, 10_100, 11_900, 12_100].map((waitMs) =>
        Effect.flip(locks.acquire("door", { ...wanted, waitMs }))
      )
      const refused = yield* during(Effect.all(waits, { concurrency: "unbounded" }), 13_000)
      assert.deepStrictEqual(refused.map(({ _tag }) => _tag), waits.map(() => "WaitTimeout"))
    }
  )

  clusterTest("a wait outlives the TTL of its implicit session", function*() {
    const locks = yield* led
    yield* atOnce(locks.acquire("door", { ...wanted, ttlMs: 10_000 }))
    const waiter = yield* Effect.forkChild(locks.acquire("door", { ...wanted, ttlMs: 1000, waitMs: 3_600_000 }))
    yield* TestClock.adjust(9000)
    assert.strictEqual((yield* atOnce(locks.get("door", "linearizable"))).queueLength, 1)
    yield* TestClock.adjust(1001)
    yield* atOnce(Fiber.join(waiter))
  })

  clusterTest("a wait is withdrawn with its implicit session when its caller disconnects", function*() {
    const locks = yield* led
    yield* atOnce(locks.acquire("door", { ...wanted, ttlMs: 60_000 }))
    const waiter = yield* Effect.forkChild(locks.acquire("door", { ...wanted, waitMs: 3_600_000 }))
    yield* TestClock.adjust(100)
    assert.strictEqual((yield* atOnce(locks.get("door", "linearizable"))).queueLength, 1)
    yield* Fiber.interrupt(waiter)
    yield* TestClock.adjust(0)
    assert.strictEqual((yield* atOnce(locks.get("door", "linearizable"))).queueLength, 0)
    const page = yield* atOnce(locks.sessions({ limit: 10, consistency: "linearizable" }))
    assert.lengthOf(page.sessions, 1)
  })
})

describe("A cluster without a leader", () => {
  clusterTest("leases are paused only for as long as the cluster has no leader", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [one, two] = cluster.others(leader)
    yield* during(cluster.at(leader).locks.acquire("door", wanted))
    yield* cluster.crash(one!)
    yield* cluster.crash(two!)
    yield* TestClock.adjust(20_000)
    yield* cluster.start(one!)
    const next = yield* cluster.elect
    const { expiresInMs } = (yield* during(cluster.at(next).locks.get("door", "linearizable"))).holders[0]!
    // Each election loses at most one tick. The time during which the old leader remained leader counts.
    assert.isAbove(expiresInMs, 3000)
    yield* TestClock.adjust(expiresInMs + 1)
    assert.lengthOf((yield* during(cluster.at(next).locks.get("door", "linearizable"))).holders, 0)
  })

  clusterTest("a request fails with NoLeader after leaderWaitMillis, and not before", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [one, two] = cluster.others(leader)
    yield* cluster.crash(leader)
    yield* cluster.crash(one!)
    yield* TestClock.adjust(5000)
    const request = yield* Effect.forkChild(Effect.flip(cluster.at(two!).locks.acquire("door", wanted)))
    yield* TestClock.adjust(1990)
    assert.isUndefined(request.pollUnsafe())
    yield* TestClock.adjust(120)
    assert.strictEqual((yield* Fiber.join(request))._tag, "NoLeader")
  })
})
