/**
 * Tests implicit sessions, which a node opens for an acquire without a session. No client knows their ids, so the node
 * must end them.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"

const forever = { ...wanted, ttlMs: 86_400_000, waitMs: 3_600_000 }

describe("An implicit session", () => {
  clusterTest("an implicit session ends with its waiter when the caller gets outcome-unknown", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [asked, other] = cluster.others(leader)
    yield* during(cluster.at(leader).locks.acquire("door", { ...wanted, ttlMs: 60_000 }))
    const waiter = yield* Effect.forkChild(Effect.flip(cluster.at(asked!).locks.acquire("door", forever)))
    yield* TestClock.adjust(100)
    yield* cluster.crash(leader)
    yield* cluster.crash(other!)
    yield* TestClock.adjust(3000)
    assert.strictEqual((yield* Fiber.join(waiter))._tag, "OutcomeUnknown")
    yield* cluster.start(other!)
    const { locks } = cluster.at(yield* cluster.elect)
    yield* TestClock.adjust(5000)
    assert.strictEqual((yield* during(locks.get("door", "linearizable"))).queueLength, 0)
    assert.lengthOf((yield* during(locks.sessions({ limit: 10, consistency: "linearizable" }))).sessions, 1)
  })

  clusterTest("an implicit session ends when its caller disconnects at any moment around the grant", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [asked] = cluster.others(leader)
    const { locks } = cluster.at(asked!)
    for (const other of cluster.ids) if (other !== asked) yield* cluster.network.delay(asked!, other, "3 millis")
    for (let millis = 0; millis < 20; millis++) {
      const waiter = yield* Effect.forkChild(locks.acquire("door", forever), { startImmediately: true })
      yield* pass(millis)
      yield* Fiber.interrupt(waiter)
      const isGranted = waiter.pollUnsafe()?._tag === "Success"
      yield* pass(100)
      const { holders } = yield* during(cluster.at(leader).locks.get("door", "linearizable"))
      assert.lengthOf(holders, isGranted ? 1 : 0)
      if (isGranted) return
    }
    assert.fail("no acquire was granted before it was hung up")
  })

  clusterTest("an implicit session ends if its caller disconnects and the leader then crashes", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [asked] = cluster.others(leader)
    yield* cluster.network.hold(leader, asked!)
    const waiter = yield* Effect.forkChild(cluster.at(asked!).locks.acquire("door", forever))
    yield* pass(20)
    yield* Fiber.interrupt(waiter)
    yield* pass(20)
    yield* cluster.crash(leader)
    const next = yield* cluster.elect
    yield* TestClock.adjust(2000)
    const view = yield* during(cluster.at(next).locks.get("door", "linearizable"))
    assert.deepStrictEqual([view.holders.length, view.queueLength], [0, 0])
  })

  clusterTest("an implicit session survives a leader change for as long as its caller waits", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [asked, other] = cluster.others(leader)
    yield* during(cluster.at(leader).locks.acquire("door", { ...wanted, ttlMs: 20_000 }))
    const short = { ...wanted, ttlMs: 1000, waitMs: 60_000 }
    const waiter = yield* Effect.forkChild(cluster.at(asked!).locks.acquire("door", short))
    yield* TestClock.adjust(5000)
    yield* cluster.crash(leader)
    yield* TestClock.adjust(5000)
    assert.isUndefined(waiter.pollUnsafe())
    const { locks } = cluster.at(other!)
    assert.strictEqual((yield* during(locks.get("door", "linearizable"))).queueLength, 1)
    yield* TestClock.adjust(12_000)
    assert.strictEqual((yield* Fiber.join(waiter)).ttlMs, 1000)
  })

  clusterTest("an implicit session without expiry is ended after an unknown outcome and a long outage", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    for (const other of cluster.others(leader)) yield* cluster.crash(other)
    const { locks } = cluster.at(leader)
    const asked = yield* Effect.forkChild(Effect.flip(locks.acquire("door", { ...wanted, ttlMs: Infinity })))
    yield* TestClock.adjust(200_000)
    assert.strictEqual((yield* Fiber.join(asked))._tag, "OutcomeUnknown")
    for (const other of cluster.others(leader)) yield* cluster.start(other)
    yield* cluster.elect
    yield* TestClock.adjust(10_000)
    assert.deepStrictEqual((yield* during(locks.get("door", "linearizable"))).holders, [])
  })
})
