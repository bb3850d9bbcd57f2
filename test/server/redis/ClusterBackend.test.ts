/**
 * The locks of Redis clients in a real lock table, whose time only the test moves.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { TestClock } from "effect/testing"
import { defaults, Limits } from "../../../src/api/Limits.ts"
import type { HolderInside } from "../../../src/lock/LockView.ts"
import { nobody } from "../../../src/server/access/Caller.ts"
import { Locks } from "../../../src/server/Locks.ts"
import * as LocksCluster from "../../../src/server/LocksCluster.ts"
import type { Client } from "../../../src/server/redis/Client.ts"
import * as ClusterGround from "../../../src/server/redis/ClusterBackend.ts"
import { planOf } from "../../../src/server/redis/Plan.ts"
import type { RedisError, Reply } from "../../../src/server/redis/Reply.ts"
import { Scripts } from "../../../src/server/redis/Scripts.ts"
import { transact } from "../../../src/server/redis/Transaction.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { anyClient } from "./support/AnyClient.ts"

const ground = LocksCluster.layer.pipe(
  Layer.provideMerge(MemoryNode.layer),
  Layer.provideMerge(SecureRandom.layerWebCrypto),
  Layer.provideMerge(Layer.succeed(Limits, defaults))
)

/** All look before one of them releases, and their releases come into the log before the session ends. */
const together = Layer.effect(
  Locks,
  Effect.map(Locks, (locks) => ({
    ...locks,
    holders: (...asked) => Effect.tap(locks.holders(...asked), Effect.yieldNow),
    perform: (operation, ...others) => operation._tag === "EndSession" ? () => {} : locks.perform(operation, ...others)
  } satisfies Locks["Service"]))
)

const makeClient = (id: number): Client => anyClient({ id, caller: { ...nobody, from: `10.0.0.${id}` } })

/** Two clients with connections to nodes that share nothing but the cluster. */
const clients = Effect.gen(function*() {
  const makeGround = yield* ClusterGround.make
  return [1, 2].map((id) => {
    const client = makeClient(id)
    const asked = { client, scripts: new Scripts(), nowMillis: () => 0 }
    const run = (...command: ReadonlyArray<string>): Effect.Effect<Reply, RedisError> =>
      Effect.suspend(() => transact(makeGround(client), planOf(asked, command).program))
    return { client, run }
  }) as [One, One]
})

interface One {
  readonly client: Client
  readonly run: (...command: ReadonlyArray<string>) => Effect.Effect<Reply, RedisError>
}

const take = ["SET", "a", "v", "NX", "PX", "5000"]
const ok = { text: "OK" }

/** One client takes the lock for a while, and the other waits for it, without an end. */
const oneWaits = Effect.fnUntraced(function*(one: One, other: One) {
  yield* one.run(...take)
  const waiting = yield* Effect.forkChild(other.run("SETNX", "a", "w"))
  yield* TestClock.adjust(1)
  return waiting
})

describe("A lock of a Redis client", () => {
  it.effect("is given back by one of those who do that at once", () =>
    Effect.gen(function*() {
      const [one, other] = yield* clients
      yield* one.run(...take)
      const deleted = yield* Effect.all([one.run("DEL", "a"), other.run("DEL", "a")], { concurrency: 2 })
      assert.deepStrictEqual(deleted.toSorted(), [0, 1])
    }).pipe(Effect.provide(Layer.provideMerge(together, ground))))

  it.effect("lasts as long as it was asked for, and not longer", () =>
    Effect.gen(function*() {
      const [one, other] = yield* clients
      assert.deepInclude(yield* one.run(...take), ok)
      yield* TestClock.adjust(3_000)
      assert.strictEqual(yield* other.run("PTTL", "a"), 2_000)
      assert.strictEqual(yield* other.run("PEXPIRE", "a", "1500"), 1)
      yield* TestClock.adjust(1_500)
      assert.strictEqual(yield* one.run("EXISTS", "a"), 1)
      yield* TestClock.adjust(1)
      assert.strictEqual(yield* one.run("EXISTS", "a"), 0)
    }).pipe(Effect.provide(ground)))

  it.effect("is not taken a second time with the same value", () =>
    Effect.gen(function*() {
      const [one, other] = yield* clients
      assert.deepInclude(yield* one.run(...take), ok)
      for (const client of [one, other]) {
        const again = yield* Effect.forkChild(client.run(...take))
        yield* TestClock.adjust(51)
        assert.strictEqual(yield* Fiber.join(again), null)
      }
    }).pipe(Effect.provide(ground)))

  it.effect("goes to the client that waits for a moment, and no longer", () =>
    Effect.gen(function*() {
      const [one, other] = yield* clients
      yield* one.run(...take)
      const late = yield* Effect.forkChild(other.run(...take))
      yield* TestClock.adjust(50)
      assert.isUndefined(late.pollUnsafe())
      yield* TestClock.adjust(1)
      assert.strictEqual(yield* Fiber.join(late), null)
      const next = yield* Effect.forkChild(other.run(...take))
      yield* TestClock.adjust(40)
      yield* one.run("DEL", "a")
      assert.deepInclude(yield* Fiber.join(next), ok)
      // The wait is no part of its time.
      assert.strictEqual(yield* one.run("PTTL", "a"), 5_000)
    }).pipe(Effect.provide(ground)))

  it.effect("is not waited for when the next command has come", () =>
    Effect.gen(function*() {
      const [one, other] = yield* clients
      yield* one.run(...take)
      const waiting = yield* Effect.forkChild(other.run(...take))
      yield* TestClock.adjust(1)
      for (const end of other.client.waits) end()
      assert.strictEqual(yield* Fiber.join(waiting), null)
      assert.strictEqual((yield* (yield* Locks).get("a", "stale")).queueLength, 0)
    }).pipe(Effect.provide(ground)))

  it.effect("is held if and only if its client is told so, also if the wait ends in the moment of the grant", () =>
    Effect.gen(function*() {
      const [one, other] = yield* clients
      const locks = yield* Locks
      yield* one.run(...take)
      const waiting = yield* Effect.forkChild(other.run(...take))
      yield* TestClock.adjust(1)
      const [{ session, token }] = yield* locks.holders("a", "stale") as Effect.Effect<readonly [HolderInside]>
      // The grant is on its way to the client when its next command comes.
      locks.perform({ _tag: "Release", lock: "a", token }, { session, seqDone: undefined }, () => {})
      for (const end of other.client.waits) end()
      const isTold = (yield* Fiber.join(waiting)) !== null
      assert.strictEqual(yield* one.run("EXISTS", "a"), Number(isTold))
    }).pipe(Effect.provide(ground)))

  it.effect("that is taken back is not extended, and its client hears why", () =>
    Effect.gen(function*() {
      const [one, other] = yield* clients
      yield* one.run("SET", "a", "v", "NX", "PX", "60000")
      yield* (yield* Locks).free("a", { withinMs: 1_000, label: "", scope: "lock" })
      yield* TestClock.adjust(2_000)
      const refusal = yield* Effect.flip(other.run("PEXPIRE", "a", "60000"))
      assert.match(refusal.message, /^ERR This session has been revoked/)
    }).pipe(Effect.provide(ground)))

  it.effect("that is taken back lasts for no longer than its client is told", () =>
    Effect.gen(function*() {
      const [one, other] = yield* clients
      yield* one.run("SET", "a", "v", "NX", "PX", "10000")
      yield* (yield* Locks).free("a", { withinMs: 60_000, label: "", scope: "lock" })
      assert.strictEqual(yield* one.run("PEXPIRE", "a", "10000"), 1)
      for (const longer of [["PEXPIRE", "a", "30000"], ["PERSIST", "a"]]) {
        assert.match((yield* Effect.flip(one.run(...longer))).message, /^ERR .* taken back/)
      }
      yield* TestClock.adjust(10_500)
      assert.deepInclude(yield* other.run("SET", "a", "w", "NX", "PX", "10000"), ok)
    }).pipe(Effect.provide(ground)))

  it.effect("does not go to a client that has hung up while it waited", () =>
    Effect.gen(function*() {
      const [one, other] = yield* clients
      const waiting = yield* oneWaits(one, other)
      assert.strictEqual((yield* (yield* Locks).get("a", "stale")).queueLength, 1)
      yield* Fiber.interrupt(waiting)
      yield* one.run("DEL", "a")
      yield* TestClock.adjust(1)
      assert.strictEqual(yield* one.run("EXISTS", "a"), 0)
    }).pipe(Effect.provide(ground)))

  it.effect("has an end until its client can hear of it, so that none stays for ever if the node falls meanwhile", () =>
    Effect.gen(function*() {
      const locks = yield* Locks
      const [one, other] = yield* clients.pipe(Effect.provideService(Locks, {
        ...locks,
        // The node falls while the client waits.
        perform: (operation, inSession, settle) =>
          locks.perform(operation, inSession, "waitMs" in operation && operation.waitMs > 0 ? () => {} : settle)
      }))
      yield* oneWaits(one, other)
      yield* one.run("DEL", "a")
      assert.strictEqual(yield* one.run("GET", "a"), "w")
      yield* TestClock.adjust(60_000)
      assert.strictEqual(yield* one.run("EXISTS", "a"), 0)
    }).pipe(Effect.provide(ground)))

  it.effect("has no end once its client has it, if none was asked for", () =>
    Effect.gen(function*() {
      const [one, other] = yield* clients
      const late = yield* oneWaits(one, other)
      yield* one.run("DEL", "a")
      assert.strictEqual(yield* Fiber.join(late), 1)
      assert.strictEqual(yield* one.run("PTTL", "a"), -1)
    }).pipe(Effect.provide(ground)))

  it.effect("leaves no session behind", () =>
    Effect.gen(function*() {
      const [one] = yield* clients
      for (const command of [["SETNX", "a", "v"], ["DEL", "a"], take, ["DEL", "a"]]) yield* one.run(...command)
      assert.deepStrictEqual((yield* (yield* Locks).sessions({ limit: 9, consistency: "stale" })).sessions, [])
    }).pipe(Effect.provide(ground)))
})
