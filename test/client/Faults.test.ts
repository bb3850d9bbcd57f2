/**
 * The client under node crashes, unresponsive nodes, lost responses, clock jumps and cancellations. Mutual exclusion
 * holds, and canceled acquires leave nothing behind.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Exit, Fiber, Logger, Scope } from "effect"
import { TestClock } from "effect/testing"
import type { LockClient } from "../../src/client/LockClient.ts"
import * as SessionApi from "../../src/server/locks/SessionApi.ts"
import { clusterTest, during } from "../scenarios/cluster/Cluster.ts"
import { makeClientCluster } from "./ClientCluster.ts"

type Client = LockClient["Service"]

/** Advances time in steps that are short compared with every lease here. */
const pass = (millis: number) => Effect.replicateEffect(TestClock.adjust(10), millis / 10, { discard: true })

const fork = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.forkChild(effect, { startImmediately: true })

const tag = <A, E extends { readonly _tag: string }, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.flip(effect), (error) => error._tag)

/** Acquires and releases a lock, and returns its fencing token. */
const once = (client: Client, name: string) => Effect.scoped(Effect.flatMap(client.acquire(name), ({ token }) => token))

describe("A client", () => {
  clusterTest("a client keeps its locks and continues when its node crashes", function*() {
    const { client, crash, linkedTo } = yield* makeClientCluster()
    const one = yield* client({ ttl: "5 seconds" })
    const lock = yield* during(one.acquire("a"))
    const [node] = linkedTo()
    const waiting = yield* fork(once(yield* client(), "a"))
    yield* pass(100)
    yield* crash(node!)
    yield* pass(12_000)
    yield* lock.assertHeld
    assert.isUndefined(waiting.pollUnsafe())
    const token = yield* lock.token
    yield* during(lock.release)
    assert.isAbove(yield* during(Fiber.join(waiting)), token)
  })

  clusterTest("a client switches nodes when its node accepts connections but never responds", function*() {
    const { client, cluster, faults, linkedTo } = yield* makeClientCluster()
    const leader = yield* cluster.leader
    faults.silent.add(leader!)
    const one = yield* client()
    const lock = yield* during(one.acquire("b"), 1000)
    const [follower] = linkedTo()
    assert.notStrictEqual(follower, leader)
    faults.silent.clear()
    faults.silent.add(follower!)
    const acquiring = yield* fork(once(one, "c"))
    yield* pass(500)
    assert.isUndefined(acquiring.pollUnsafe())
    yield* pass(1000)
    yield* during(Fiber.join(acquiring))
    yield* lock.assertHeld
  })

  clusterTest("a client keeps its locks, even those with a short TTL, when its node stops responding", function*() {
    const { client, faults, linkedTo } = yield* makeClientCluster()
    const one = yield* client({ ttl: "2 seconds" })
    const lock = yield* during(one.acquire("a"))
    yield* pass(100)
    for (const id of linkedTo()) faults.silent.add(id)
    yield* pass(3000)
    yield* lock.assertHeld
  })

  clusterTest("a client retries and gets a single grant when its node's responses are lost", function*() {
    const { client, cluster, faults } = yield* makeClientCluster()
    const one = yield* client()
    const before = yield* during(once(one, "a"))
    const leader = (yield* cluster.leader)!
    faults.droppingResponses.add(faults.active!)
    const acquiring = yield* fork(one.acquire("a"))
    yield* pass(500)
    const granted = yield* during(cluster.at(leader).locks.get("a", "linearizable"))
    assert.strictEqual(granted.lastToken, before + 1)
    const lock = yield* during(Fiber.join(acquiring))
    assert.strictEqual(yield* lock.token, before + 1)
    yield* during(lock.release)
    assert.lengthOf((yield* during(cluster.at(leader).locks.get("a", "linearizable"))).holders, 0)
  })
})

describe("A client that can reach no node", () => {
  clusterTest("a client that can reach no node logs one warning after a few seconds and keeps retrying", function*() {
    const { client, cluster, faults } = yield* makeClientCluster()
    const logged: Array<string> = []
    const logger = Logger.make(({ message }) => void logged.push(String(message)))
    for (const id of cluster.ids) faults.unreachable.add(id)
    const one = yield* client().pipe(Effect.provide(Logger.layer([logger])))
    const waiting = yield* fork(once(one, "a"))
    yield* pass(2900)
    assert.deepStrictEqual(logged, [])
    yield* pass(10_000)
    assert.lengthOf(logged, 1)
    assert.match(
      logged[0]!,
      /^no Holdfast node is reachable at .*127\.0\.0\.1:7081 \(connection refused\).* keeps retrying$/
    )
    faults.unreachable.clear()
    yield* during(Fiber.join(waiting))
  })

  clusterTest("calls fail with Unavailable at their deadline if no node is reachable", function*() {
    const { client, cluster, faults } = yield* makeClientCluster()
    for (const id of cluster.ids) faults.unreachable.add(id)
    const one = yield* client()
    const waiting = yield* fork(tag(Effect.scoped(one.acquire("a", { wait: "4 seconds" }))))
    const trying = yield* fork(tag(Effect.scoped(one.tryAcquire("a"))))
    const reading = yield* fork(tag(one.get("a")))
    yield* pass(3900)
    assert.isUndefined(waiting.pollUnsafe())
    yield* pass(200)
    assert.strictEqual(yield* Fiber.join(waiting), "Unavailable")
    yield* pass(5800)
    assert.isUndefined(trying.pollUnsafe())
    yield* pass(200)
    assert.strictEqual(yield* Fiber.join(trying), "Unavailable")
    assert.strictEqual(yield* Fiber.join(reading), "Unavailable")
    faults.unreachable.clear()
    yield* during(once(one, "a"))
  })

  clusterTest("a client withdraws its timed-out acquire as soon as a node responds again", function*() {
    const { client, cluster, faults } = yield* makeClientCluster()
    const [one, two] = [yield* client(), yield* client()]
    const lock = yield* during(one.acquire("a"))
    const waiting = yield* fork(tag(Effect.scoped(two.acquire("a", { wait: "2 seconds" }))))
    yield* pass(100)
    for (const id of cluster.ids) faults.silent.add(id)
    yield* pass(3100)
    assert.strictEqual(yield* Fiber.join(waiting), "Unavailable")
    faults.silent.clear()
    yield* pass(9000)
    yield* during(lock.release)
    const seen = yield* during(two.get("a"))
    assert.deepStrictEqual([seen.holders.length, seen.queueLength], [0, 0])
  })
})

describe("A lock", () => {
  clusterTest(
    "a lock is reported lost on first access after a long system suspend, before any timer fires",
    function*() {
      const { client, faults } = yield* makeClientCluster()
      const one = yield* client({ ttl: "5 seconds" })
      const lock = yield* during(one.acquire("a"))
      const { signal } = lock
      faults.asleepMillis += 3000
      yield* lock.assertHeld
      assert.isFalse(signal.aborted)
      faults.asleepMillis += 3000
      assert.isTrue(signal.aborted)
      assert.strictEqual(yield* tag(lock.token), "LockLost")
      assert.strictEqual(yield* lock.state, "lost")
      yield* during(lock.release)
      yield* lock.release
      yield* during(once(one, "b"))
    }
  )

  clusterTest("withLock interrupts its work soon after a system suspend outlasts the TTL or maxHold", function*() {
    const { client, faults } = yield* makeClientCluster()
    const one = yield* client({ ttl: "1 minute" })
    const two = yield* client({ ttl: "1 hour" })
    const ended: Array<string> = []
    const work = (name: string) => Effect.onInterrupt(Effect.never, () => Effect.sync(() => void ended.push(name)))
    yield* fork(one.withLock("a")(work("ttl")))
    yield* fork(two.withLock("b", { maxHold: "10 minutes" })(work("hold")))
    yield* pass(1000)
    for (const millis of [45_000, 45_000, 52_000]) {
      faults.asleepMillis += millis
      yield* pass(600)
    }
    assert.deepStrictEqual(ended, [])
    faults.asleepMillis += 55_000
    yield* pass(300)
    assert.deepStrictEqual(ended, ["ttl"])
    faults.asleepMillis += 345_000
    yield* pass(300)
    assert.deepStrictEqual(ended, ["ttl", "hold"])
  })

  clusterTest("lead campaigns again if its work fails after a system suspend, before any timer fires", function*() {
    const { client, faults } = yield* makeClientCluster()
    const one = yield* client({ ttl: "5 seconds" })
    const suspend = Effect.map(Effect.sleep(10), () => faults.asleepMillis += 6000)
    const terms = [Effect.andThen(suspend, Effect.fail("stale token")), Effect.succeed("second term")]
    assert.strictEqual(yield* during(one.elect("a").lead(Effect.suspend(() => terms.shift()!))), "second term")
  })

  clusterTest("a lock in jeopardy returns to the held state if a node responds in time", function*() {
    const { client, cluster, endLinks, faults } = yield* makeClientCluster()
    const one = yield* client({ ttl: "9 seconds" })
    const lock = yield* during(one.acquire("a"))
    yield* pass(3000)
    for (const id of cluster.ids) faults.droppingResponses.add(id)
    yield* pass(5900)
    assert.strictEqual(yield* lock.state, "held")
    yield* pass(500)
    assert.strictEqual(yield* lock.state, "jeopardy")
    assert.isFalse(lock.signal.aborted)
    faults.droppingResponses.clear()
    for (const id of cluster.ids) yield* endLinks(id)
    yield* pass(500)
    assert.strictEqual(yield* lock.state, "held")
  })

  clusterTest("withLock interrupts its work and reports `session-ended` when the session is ended", function*() {
    const { client, cluster, faults } = yield* makeClientCluster()
    const one = yield* client({ ttl: "6 seconds" })
    const working = yield* fork(Effect.flip(one.withLock("a")(Effect.never)))
    yield* pass(100)
    const [session] = faults.sessions
    yield* during(SessionApi.end(cluster.at((yield* cluster.leader)!).locks, session!))
    assert.isUndefined(working.pollUnsafe())
    yield* pass(2200)
    const lost = yield* Fiber.join(working)
    assert.strictEqual(lost._tag === "LockLost" && lost.reason, "session-ended")
    yield* during(once(one, "a"))
  })

  clusterTest("a lock is lost after 90% of its maxHold, measured from the grant", function*() {
    const { client } = yield* makeClientCluster()
    const [one, two] = [yield* client(), yield* client()]
    const first = yield* during(one.acquire("a"))
    const waiting = yield* fork(two.acquire("a", { maxHold: "10 seconds" }))
    yield* pass(8000)
    yield* during(first.release)
    const lock = yield* during(Fiber.join(waiting))
    yield* pass(8800)
    assert.isFalse(lock.signal.aborted)
    yield* pass(300)
    assert.strictEqual(lock.signal.reason?.reason, "max-hold")
    yield* during(once(one, "a"))
  })
})

describe("A canceled caller", () => {
  clusterTest("an interrupted acquire leaves the queue without affecting other waiters", function*() {
    const { client } = yield* makeClientCluster()
    const one = yield* client()
    const lock = yield* during(one.acquire("a"))
    const [first, second] = [yield* fork(once(one, "a")), yield* fork(once(one, "a"))]
    yield* pass(100)
    assert.strictEqual((yield* during(one.get("a"))).queueLength, 2)
    yield* Fiber.interrupt(first)
    yield* pass(100)
    assert.strictEqual((yield* during(one.get("a"))).queueLength, 1)
    yield* during(lock.release)
    yield* during(Fiber.join(second))
  })

  clusterTest("an interrupted acquire releases a grant whose response was in transit", function*() {
    const { client, cluster, faults } = yield* makeClientCluster()
    const one = yield* client()
    yield* during(once(one, "a"))
    const leader = (yield* cluster.leader)!
    faults.droppingResponses.add(faults.active!)
    const acquiring = yield* fork(one.acquire("a"))
    yield* pass(200)
    assert.lengthOf((yield* during(cluster.at(leader).locks.get("a", "linearizable"))).holders, 1)
    yield* Fiber.interrupt(acquiring)
    faults.droppingResponses.clear()
    yield* pass(5000)
    assert.lengthOf((yield* during(one.get("a"))).holders, 0)
  })

  clusterTest("a client ends its sessions when its scope closes", function*() {
    const { client, cluster } = yield* makeClientCluster()
    const scope = yield* Scope.make()
    const one = yield* client().pipe(Scope.provide(scope))
    yield* during(one.acquire("a"))
    const waiting = yield* fork(tag(Effect.scoped(one.acquire("a"))))
    yield* pass(100)
    yield* during(Scope.close(scope, Exit.void))
    assert.strictEqual(yield* Fiber.join(waiting), "Unavailable")
    const { locks } = cluster.at((yield* cluster.leader)!)
    const { sessions } = yield* during(locks.sessions({ limit: 10, consistency: "linearizable" }))
    assert.lengthOf(sessions, 0)
  })
})
