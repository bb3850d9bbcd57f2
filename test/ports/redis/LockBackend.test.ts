/**
 * The life of a Redis client's lock in the lock table: TTLs, the short wait, revocation and sessions.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Queue } from "effect"
import { TestClock } from "effect/testing"
import { Forbidden } from "../../../src/api/Problems.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import type { Outcome } from "../../../src/node/requests/PendingRequests.ts"
import { makeFlush } from "../../../src/ports/redis/FlushDb.ts"
import { LocalNode } from "../../../src/server/LocalNodeState.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import { problemOf, unavailable } from "../../../src/server/locks/ErrorMapping.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import * as FakeGuard from "../../server/access/FakeGuard.ts"
import { cluster, connect, release } from "./support/MemoryPort.ts"

const acquire = "SET a v NX PX 5000"

/** One client holds the lock, and the other waits in its queue. */
const holderAndWaiter = Effect.gen(function*() {
  const [holder, waiter] = [yield* connect(), yield* connect()]
  yield* holder.ask(acquire)
  yield* waiter.send("SET a w NX PX 5000")
  assert.strictEqual(yield* queueLength, 1)
  return { holder, waiter }
})

const queueLength = Effect.flatMap(Locks, (locks) => Effect.map(locks.get("a", "stale"), (lock) => lock.queueLength))

const sessions = Effect.flatMap(Locks, (locks) => locks.sessions({ limit: 9, consistency: "stale" }))

describe("A Redis lock", () => {
  it.effect("a Redis lock expires exactly at its TTL, which another connection can change", () =>
    Effect.gen(function*() {
      const [one, other] = [yield* connect(), yield* connect()]
      yield* one.ask(acquire)
      yield* TestClock.adjust(3_000)
      assert.deepStrictEqual(yield* other.pipeline("PTTL a", "PEXPIRE a 1500"), [2_000, 1])
      yield* TestClock.adjust(1_500)
      assert.strictEqual(yield* one.ask("EXISTS a"), 1)
      yield* TestClock.adjust(1)
      assert.strictEqual(yield* one.ask("EXISTS a"), 0)
    }).pipe(Effect.provide(cluster)))

  it.effect("a Redis lock is not reentrant: a second SET NX with the same value fails", () =>
    Effect.gen(function*() {
      const { pipeline } = yield* connect()
      assert.deepStrictEqual(yield* pipeline(acquire, acquire, "PING"), ["OK", null, "PONG"])
    }).pipe(Effect.provide(cluster)))

  it.effect("PEXPIRE returns 0 if the lock was deleted concurrently", () =>
    Effect.gen(function*() {
      const [client, other] = [yield* connect(), yield* connect()]
      yield* client.ask(acquire)
      yield* client.pause
      yield* client.send("PEXPIRE a 9000")
      yield* other.ask("DEL a")
      yield* client.resume
      assert.deepStrictEqual(yield* client.receive(1), [0])
    }).pipe(Effect.provide(cluster)))

  it.effect("a Redis lock cannot be extended beyond its TTL while it is being revoked", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect()
      yield* ask("SET a v NX PX 10000")
      yield* (yield* Locks).free("a", { withinMs: 5_000, label: "", scope: "lock" })
      assert.strictEqual(yield* ask("PEXPIRE a 10000"), 1)
      for (const line of ["PEXPIRE a 30000", "PERSIST a"]) assert.match(String(yield* ask(line)), /^-ERR .* revoking/)
      yield* TestClock.adjust(6_000)
      assert.match(String(yield* ask("PEXPIRE a 10000")), /^-ERR .* revoking/)
      yield* TestClock.adjust(4_500)
      assert.strictEqual(yield* ask("SET a w NX PX 10000"), "OK")
    }).pipe(Effect.provide(cluster)))

  it.effect("a committed SET NX keeps its lock even if the client receives UNCERTAIN", () =>
    Effect.gen(function*() {
      const node = yield* RaftNode
      const pending: Array<(outcome: Outcome) => void> = []
      const propose: typeof node.propose = (commandOf, waitMillis, settle) => {
        pending.push(settle)
        return node.propose(commandOf, waitMillis, () => {})
      }
      const unsure = yield* Effect.provideService(Layer.build(Layer.fresh(ClusterLocks.layer)), RaftNode, {
        ...node,
        propose
      })
      const { receive, send } = yield* Effect.provide(connect(), unsure)
      yield* send(acquire)
      pending[0]!({ failure: "outcome-unknown" })
      assert.match(String(yield* receive(1)), /^-UNCERTAIN The request may or may not/)
      yield* TestClock.adjust(2_000)
      assert.strictEqual(yield* (yield* connect()).ask("GET a"), "v")
    }).pipe(Effect.provide(cluster)))

  it.effect("only a client with the acquire permission can change a Redis lock that has no account", () =>
    Effect.gen(function*() {
      yield* (yield* connect()).pipeline(acquire, "SETNX b v")
      const { ask, pipeline } = yield* connect({ mayAcquire: (_, name) => name === "b" })
      for (const line of ["DEL a", "PEXPIRE a 1000", "SET a w XX", "DEL a b"]) {
        assert.match(String(yield* ask(line)), /^-ERR "a" is held by/)
      }
      assert.deepStrictEqual(yield* pipeline("GET a", "PTTL a", "DEL b"), ["v", 5_000, 1])
    }).pipe(Effect.provide(cluster)))

  it.effect("a released Redis lock leaves no session in the lock table", () =>
    Effect.gen(function*() {
      const { holder, waiter } = yield* holderAndWaiter
      yield* waiter.send("PING")
      assert.isNotEmpty((yield* sessions).sessions)
      yield* holder.pipeline("DEL a", "SETNX a v", "DEL a", "MSETNX a 1 b 1", "SET a 2 XX EX 9", "DEL a b")
      assert.deepStrictEqual((yield* sessions).sessions, [])
    }).pipe(Effect.provide(cluster)))

  it.effect("deleting another client's lock without comparing its value is reported for auditing", () =>
    Effect.gen(function*() {
      const reported: Array<string> = []
      const onForeignRelease = (_: unknown, { name }: { readonly name: string }) => void reported.push(name)
      const [one, other] = [
        yield* connect({ onForeignRelease }),
        yield* connect({ onForeignRelease, from: "10.0.0.8" })
      ]
      yield* one.pipeline("MSETNX own v compared v foreign v", "DEL own")
      yield* other.pipeline(["EVAL", release, 1, "compared", "v"], "DEL foreign")
      assert.deepStrictEqual(reported, ["foreign"])
    }).pipe(Effect.provide(cluster)))

  it.effect("SET NX and MSETNX fail with REJECTED while a restored cluster withholds grants", () =>
    Effect.gen(function*() {
      const [node, other] = [yield* LocalNode, yield* connect()]
      const held = { _tag: "Conflict" } as const
      const { ask, rejections } = yield* connect({
        locks: (locks) => ({
          perform: (operation, inSession, settle) =>
            operation._tag === "Transact" ? (settle(held), () => {}) : locks.perform(operation, inSession, settle)
        })
      }).pipe(Effect.provideService(LocalNode, { ...node, restoreDelayMillis: () => 60_000 }))
      yield* other.ask(acquire)
      for (const line of [acquire, "MSETNX b 1 c 1"]) assert.match(String(yield* ask(line)), /^-REJECTED .* backup/)
      assert.deepStrictEqual(rejections, ["SET restore", "MSETNX restore"])
    }).pipe(Effect.provide(cluster)))
})

describe("A lock in lock-delay", () => {
  const delayed = Effect.gen(function*() {
    const request = { ttlMs: 1_000, waitMs: 0, label: "", owner: "", mode: "exclusive", permits: 1 } as const
    yield* (yield* Locks).acquire("a", { ...request, lockDelayMs: 5_000 })
    yield* TestClock.adjust(2_000)
  })

  const acquireIfExists = (
    exists: number
  ) => ["EVAL", `if redis.call('exists', 'a') == ${exists} then return redis.call('setnx', 'b', 'v') end return -1`, 0]

  it.effect("a lock in lock-delay appears as a key whose TTL is the remaining delay, in a single read", () =>
    Effect.gen(function*() {
      yield* delayed
      const { ask } = yield* connect({ locks: () => ({ get: () => Effect.die("unexpected second read") }) })
      assert.strictEqual(yield* ask("GET a"), "holdfast:0")
      assert.approximately(Number(yield* ask("PTTL a")), 4_000, 2)
    }).pipe(Effect.provide(cluster)))

  it.effect.each([["begins", 0], ["ends", 1]] as const)(
    "a script runs again if a lock-delay %s before the script commits",
    ([, exists]) =>
      Effect.gen(function*() {
        const client = yield* connect()
        if (exists === 1) yield* delayed
        yield* Effect.andThen(client.pause, client.send(acquireIfExists(exists)))
        yield* exists === 1 ? TestClock.adjust(5_000) : delayed
        yield* client.resume
        assert.deepStrictEqual([yield* client.receive(1), yield* client.ask("EXISTS b")], [[-1], 0])
      }).pipe(Effect.provide(cluster))
  )
})

describe("An acquire of a held lock", () => {
  it.effect("SET NX on a held lock waits in the queue for 50 ms before it returns null", () =>
    Effect.gen(function*() {
      const { waiter } = yield* holderAndWaiter
      yield* TestClock.adjust(50)
      assert.strictEqual(yield* Queue.size(waiter.output), 0)
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(yield* waiter.receive(1), [null])
    }).pipe(Effect.provide(cluster)))

  it.effect("a waiting SET NX gets the lock with its full TTL if the holder releases it", () =>
    Effect.gen(function*() {
      const { holder, waiter } = yield* holderAndWaiter
      yield* TestClock.adjust(40)
      yield* holder.ask("DEL a")
      assert.deepStrictEqual([yield* waiter.receive(1), yield* holder.ask("PTTL a")], [["OK"], 5_000])
    }).pipe(Effect.provide(cluster)))

  it.effect("when the next command arrives, a waiting SET NX leaves the queue before it replies", () =>
    Effect.gen(function*() {
      const { waiter } = yield* holderAndWaiter
      yield* waiter.pause
      yield* waiter.send("PING")
      assert.strictEqual(yield* Queue.size(waiter.output), 0)
      yield* waiter.resume
      assert.deepStrictEqual([yield* waiter.receive(2), yield* queueLength], [[null, "PONG"], 0])
    }).pipe(Effect.provide(cluster)))

  it.effect("a SET NX succeeds if the lock is granted while the request is leaving the queue", () =>
    Effect.gen(function*() {
      const { holder, waiter } = yield* holderAndWaiter
      yield* waiter.pause
      yield* waiter.send("PING")
      yield* holder.ask("DEL a")
      yield* waiter.resume
      assert.deepStrictEqual([yield* waiter.receive(2), yield* holder.ask("GET a")], [["OK", "PONG"], "w"])
    }).pipe(Effect.provide(cluster)))

  it.effect("a waiting SET NX leaves the queue when its client disconnects", () =>
    Effect.gen(function*() {
      const { waiter } = yield* holderAndWaiter
      yield* Effect.andThen(waiter.end, waiter.closed)
      assert.strictEqual(yield* queueLength, 0)
    }).pipe(Effect.provide(cluster)))

  it.effect.each(
    [
      ["fails with REJECTED if the node is overloaded", unavailable.overloaded(), /^-REJECTED /],
      [
        "returns null if its account may not have another waiter",
        problemOf({ _tag: "LimitReached", account: "a", limit: "waiters", max: 1 })!,
        /^null$/
      ]
    ] as const
  )("a SET NX that cannot enter the queue %s", ([, problem, reply]) =>
    Effect.gen(function*() {
      const { ask } = yield* connect({
        locks: (locks) => ({
          perform: (operation, inSession, settle) =>
            operation._tag === "Acquire" && operation.waitMs > 0
              ? (settle(problem), () => {})
              : locks.perform(operation, inSession, settle)
        })
      })
      yield* ask(acquire)
      assert.match(String(yield* ask(acquire)), reply)
    }).pipe(Effect.provide(cluster)))

  it.effect("SETNX without a TTL does not wait, because a node failure could orphan the grant", () =>
    Effect.gen(function*() {
      const { ask, operations } = yield* connect()
      assert.deepStrictEqual([yield* ask("SETNX a v"), yield* ask("SETNX a w")], [1, 0])
      assert.deepStrictEqual(operations, ["Acquire", "Acquire"])
    }).pipe(Effect.provide(cluster)))
})

describe("FLUSHDB", () => {
  it.effect("under holdfast dev, FLUSHDB releases the selected database's Redis locks without resetting tokens", () =>
    Effect.gen(function*() {
      const { ask, pipeline } = yield* connect({ flush: yield* Effect.provide(makeFlush, FakeGuard.layer()) })
      const request = { ttlMs: 9_000, waitMs: 0, label: "", owner: "", mode: "exclusive", permits: 1 } as const
      yield* (yield* Locks).acquire("native", { ...request, lockDelayMs: 0 })
      const many = Array.from({ length: 150 }, (_, at) => `SET ${at} v NX EX 60`)
      yield* pipeline(...many, "SELECT 2", "SETNX a v", "SELECT 0")
      assert.deepStrictEqual(yield* pipeline("FLUSHDB", "EXISTS 0 99 149", "EXISTS native db2:a"), ["OK", 0, 2])
      assert.deepStrictEqual(yield* pipeline("FLUSHALL ASYNC", "EXISTS native db2:a", "SETNX a v"), ["OK", 1, 1])
      assert.strictEqual(yield* ask("GET holdfast:token:a"), "153")
      assert.lengthOf((yield* sessions).sessions, 2)
    }).pipe(Effect.provide(cluster)))

  it.effect("FLUSHDB continues after a page that has only the locks of another database", () =>
    Effect.gen(function*() {
      const { pipeline } = yield* connect({ flush: yield* Effect.provide(makeFlush, FakeGuard.layer()) })
      const many = Array.from({ length: 220 }, (_, at) => `SETNX ${at} v`)
      yield* pipeline("SELECT 2", ...many, "SELECT 0", "MSETNX a v z v")
      const replies = yield* pipeline("EXISTS a z", "FLUSHDB", "EXISTS a z", "EXISTS db2:0 db2:219")
      assert.deepStrictEqual(replies, [2, "OK", 0, 2])
    }).pipe(Effect.provide(cluster)))

  it.effect("FLUSHDB fails with NOPERM without the `free` permission", () =>
    Effect.gen(function*() {
      const guard = FakeGuard.layer(new Forbidden({ detail: "free:* is missing" }))
      const { pipeline } = yield* connect({ flush: yield* Effect.provide(makeFlush, guard) })
      assert.deepStrictEqual(yield* pipeline("SETNX a v", "FLUSHDB", "GET a"), [1, "-NOPERM free:* is missing", "v"])
    }).pipe(Effect.provide(cluster)))
})
