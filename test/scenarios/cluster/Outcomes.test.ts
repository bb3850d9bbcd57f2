/**
 * Tests that outcomes are final. A request reported as not executed never takes effect later, and an outcome never
 * changes once the caller has it.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { WindowSize } from "../../../src/node/admission/Window.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"

/** A single node that has resigned because its disk is full, so that requests wait for a leader. */
const stalled = Effect.gen(function*() {
  const cluster = yield* makeCluster(1)
  const leader = yield* cluster.elect
  const held = yield* during(cluster.at(leader).locks.acquire("held", { ...wanted, ttlMs: 60_000 }))
  cluster.disk(leader).trouble("full")
  yield* pass(700)
  assert.isNull(yield* cluster.leader)
  return { cluster, leader, held, locks: cluster.at(leader).locks }
})

const holdersOf = (cluster: Effect.Success<ReturnType<typeof makeCluster>>, name: string) =>
  Effect.flatMap(cluster.elect, (leader) => during(cluster.at(leader).locks.get(name, "linearizable"))).pipe(
    Effect.map(({ holders }) => holders)
  )

describe("A request that fails with no-leader", () => {
  clusterTest("a request that failed with NoLeader is not executed when its node recovers", function*() {
    const { cluster, leader, locks } = yield* stalled
    const late = yield* Effect.forkChild(Effect.flip(locks.acquire("late", { ...wanted, ttlMs: 60_000 })))
    yield* TestClock.adjust(2500)
    assert.strictEqual((yield* Fiber.join(late))._tag, "NoLeader")
    cluster.disk(leader).trouble(null)
    yield* TestClock.adjust(3000)
    assert.deepStrictEqual(yield* holdersOf(cluster, "late"), [])
  })
})

describe("A request that fails with overloaded", () => {
  clusterTest("a request that failed with Overloaded is not executed later", function*() {
    const cluster = yield* makeCluster(1).pipe(Effect.provideService(WindowSize, { min: 1, initial: 1, max: 1 }))
    const leader = yield* cluster.elect
    const { locks } = cluster.at(leader)
    cluster.disk(leader).syncTakes(100)
    for (let at = 0; at < 110; at++) yield* Effect.forkChild(locks.acquire(`early/${at}`, wanted))
    yield* pass(1)
    const late = locks.acquire("late", { ...wanted, ttlMs: 60_000, waitMs: 500 })
    assert.strictEqual((yield* during(Effect.flip(late), 11_000))._tag, "Overloaded")
    yield* TestClock.adjust(3000)
    assert.deepStrictEqual(yield* holdersOf(cluster, "late"), [])
  })
})

describe("A request that finds the lock held", () => {
  clusterTest("an acquire that got LockHeld is not granted through a duplicate of itself", function*() {
    const { cluster, leader, held, locks } = yield* stalled
    const acquire = yield* Effect.forkChild(Effect.flip(locks.acquire("held", { ...wanted, ttlMs: 60_000 })), {
      startImmediately: true
    })
    const release = yield* Effect.forkChild(SessionApi.release(locks, "held", held), { startImmediately: true })
    // Long enough for the node to check for requests to retry.
    yield* TestClock.adjust(200)
    cluster.disk(leader).trouble(null)
    assert.strictEqual((yield* during(Fiber.join(acquire)))._tag, "LockHeld")
    yield* Fiber.join(release)
    assert.deepStrictEqual(yield* holdersOf(cluster, "held"), [])
  })

  clusterTest("an acquire that got LockHeld is not granted through a retry with the next leader", function*() {
    const cluster = yield* makeCluster(3)
    const first = yield* cluster.elect
    const [asked, next] = cluster.others(first)
    const held = yield* during(cluster.at(first).locks.acquire("door", { ...wanted, ttlMs: 60_000 }))
    yield* cluster.network.hold(first, asked!)
    const acquire = yield* Effect.forkChild(
      Effect.flip(cluster.at(asked!).locks.acquire("door", { ...wanted, ttlMs: 60_000 }))
    )
    // The leader and the third node have the entry, which denies the request. The node that received it does not know
    // that.
    yield* pass(100)
    yield* cluster.network.delay(asked!, next!, "20 millis")
    yield* cluster.crash(first)
    assert.strictEqual(yield* cluster.elect, next)
    const release = yield* Effect.forkChild(SessionApi.release(cluster.at(next!).locks, "door", held))
    yield* pass(500)
    yield* Fiber.join(release)
    assert.strictEqual((yield* Fiber.join(acquire))._tag, "LockHeld")
    assert.deepStrictEqual(yield* holdersOf(cluster, "door"), [])
  })
})
