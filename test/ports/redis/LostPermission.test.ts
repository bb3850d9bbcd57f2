/**
 * A Redis client can learn of its grant through another node, so losing the permission must not withdraw the grant.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import { Forbidden, NodeTooOld, type NotAllowed, Overloaded } from "../../../src/api/Problems.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import * as GuardedLocks from "../../../src/server/access/GuardedLocks.ts"
import { RateLimiter } from "../../../src/server/access/RateLimiter.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import * as FakeGuard from "../../server/access/FakeGuard.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { cluster, connect } from "./support/MemoryPort.ts"

/** A connection behind a guard. `revoke` denies its pending acquires. */
const connectGuarded = Effect.fnUntraced(
  function*(overrides: Partial<Locks["Service"]> = {}, rules: Partial<Guard["Service"]> = {}) {
    const pending = new Set<(denial: NotAllowed) => void>()
    const guard: Guard["Service"] = {
      ...Context.get(yield* Layer.build(FakeGuard.layer()), Guard),
      isExempt: () => false,
      watchPermission: (_caller, _operation, _name, onDenied) => {
        pending.add(onDenied)
        return () => void pending.delete(onDenied)
      },
      ...rules
    }
    const guarded = yield* GuardedLocks.make.pipe(
      Effect.provide(serverDefaults),
      Effect.provideService(Guard, guard),
      Effect.provideService(Locks, { ...yield* Locks, ...overrides })
    )
    const revoke = Effect.sync(() => pending.forEach((deny) => deny(new Forbidden({ detail: "revoked" }))))
    return { ...yield* connect({ locks: () => guarded }), revoke: Effect.andThen(revoke, TestClock.adjust(1)) }
  }
)

describe("An acquire that loses its permission", () => {
  it.effect.each([["has no waiter", false], ["still shows the waiter", true]] as const)(
    "an acquire that loses its permission keeps a committed grant if the node's copy of the queue %s",
    ([, isWaiting]) =>
      Effect.gen(function*() {
        const { perform } = yield* Locks
        let requests = 0
        const client = yield* connectGuarded({
          // The reply to the first request never arrives.
          perform: (operation, inSession, settle) =>
            perform(operation, inSession, requests++ === 0 ? () => {} : settle),
          isWaiting: () => Effect.succeed(isWaiting)
        })
        const other = yield* connect()
        yield* client.send("SET a v NX PX 5000")
        assert.strictEqual(yield* other.ask("GET a"), "v")
        yield* client.revoke
        assert.match(String(yield* client.receive(1)), /^-NOPERM/)
        assert.deepStrictEqual(yield* other.pipeline("SETNX a w", "GET a"), [0, "v"])
      }).pipe(Effect.provide(cluster))
  )

  it.effect("a waiting acquire that loses its permission fails with NOPERM and leaves the queue", () =>
    Effect.gen(function*() {
      const [holder, waiter] = [yield* connect(), yield* connectGuarded()]
      yield* holder.ask("SETNX a v")
      yield* waiter.send("SET a w NX PX 5000")
      yield* waiter.revoke
      assert.match(String(yield* waiter.receive(1)), /^-NOPERM/)
      assert.deepStrictEqual(yield* holder.pipeline("DEL a", "GET a"), [1, null])
    }).pipe(Effect.provide(cluster)))
})

describe("A batch behind a guard", () => {
  const codesOf = (replies: ReadonlyArray<unknown>) => replies.map((reply) => String(reply).split(" ")[0])

  it.effect("an acquire without permission fails with NOPERM, and the other commands succeed", () =>
    Effect.gen(function*() {
      const forbidden = new Forbidden({ detail: "" })
      const { ask, pipeline } = yield* connectGuarded(
        {},
        { authorize: (_, operation, name) => operation === "Acquire" && name === "secret" ? forbidden : null }
      )
      const replies = yield* pipeline("SETNX secret v", "SETNX a v", "SETNX b v", "SETNX secret v", "SETNX c v")
      assert.deepStrictEqual(codesOf(replies), ["-NOPERM", "1", "1", "-NOPERM", "1"])
      assert.strictEqual(yield* ask("EXISTS secret"), 0)
    }).pipe(Effect.provide(cluster)))

  it.effect("the acquires within the account's rate limit succeed, and later releases still run", () =>
    Effect.gen(function*() {
      let allowed = 3
      const { pipeline } = yield* connectGuarded({}, { checkRate: () => allowed-- > 0 ? null : new Overloaded({}) })
      const replies = yield* pipeline(..."abcde".split("").map((key) => `SETNX ${key} v`), "DEL a")
      assert.deepStrictEqual(codesOf(replies), ["1", "1", "1", "-REJECTED", "-REJECTED", "1"])
    }).pipe(Effect.provide(cluster)))

  it.effect.each(
    [
      ["is rejected", new NodeTooOld({ node: "n2", detail: "" })],
      ["ends after its first step", { _tag: "BatchTransacted", steps: [[1]] }]
    ] as const
  )("if a batch %s, each acquire counts once against the rate limit", ([, result]) =>
    Effect.gen(function*() {
      const { perform } = yield* Locks
      const limiter = new RateLimiter(() => 0)
      const account = { name: "a", madeAt: 0, may: [], keys: [], limits: { rate: 4 } }
      const { pipeline } = yield* connectGuarded(
        {
          perform: (operation, inSession, settle) =>
            operation._tag === "TransactBatch" ? (settle(result), () => {}) : perform(operation, inSession, settle)
        },
        { checkRate: () => limiter.take(account), refundRate: (_, count) => limiter.refund(account, count) }
      )
      const replies = yield* pipeline(..."abcde".split("").map((key) => `SETNX ${key} v`))
      assert.deepStrictEqual(codesOf(replies), ["1", "1", "1", "1", "-REJECTED"])
    }).pipe(Effect.provide(cluster)))
})
