/** Account quotas, and what happens to an account's locks when its keys are revoked. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { RateLimiter } from "../../../src/server/access/RateLimiter.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { accountWith, as, change, guarded, live, noWait, tagOf, withKey } from "./Accounts.ts"

const worker = withKey("worker")
const session = { ttlMs: 10_000, label: "" }
const rights = { _tag: "SetRights", account: "worker", may: ["free:*"] } as const

const detailOf = <A, E extends { readonly _tag: string }, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.match(effect, {
    onSuccess: () => "done",
    onFailure: (error) => "detail" in error ? String(error.detail).split(". ")[0] : error._tag
  })

describe("An account's quota", () => {
  it.effect("an account's quota limits its own sessions, locks and waiters, and no other account's", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* accountWith("worker", "free:*")
      yield* change({ ...rights, limits: { sessions: 2, locks: 3, waiters: 1 } })
      yield* locks.acquire("held", { ...noWait, ...session })
      const { session: id } = yield* as(worker)(locks.openSession(session))
      const acquire = (name: string, waitMs = 0) => as(worker)(locks.acquire(name, { ...noWait, session: id, waitMs }))
      const { token } = yield* acquire("a")
      const waiting = yield* Effect.forkChild(acquire("held", 5_000), { startImmediately: true })
      assert.strictEqual(yield* detailOf(acquire("held2", 5_000)), "done")
      assert.strictEqual(yield* detailOf(acquire("c")), "worker has reached its limit of locks: 3")
      // Acquiring a lock that it already holds does not count.
      assert.strictEqual(yield* detailOf(acquire("a")), "done")
      yield* as(worker)(SessionApi.release(locks, "a", { session: id, token }))
      yield* locks.acquire("other", { ...noWait, ...session })
      assert.strictEqual(yield* detailOf(acquire("other", 5_000)), "worker has reached its limit of waiters: 1")
      assert.strictEqual(yield* detailOf(acquire("c")), "done")

      yield* as(worker)(locks.openSession(session))
      const tooMany = "worker has reached its limit of sessions: 2"
      assert.strictEqual(yield* as(worker)(detailOf(locks.openSession(session))), tooMany)
      assert.strictEqual(yield* as(worker)(detailOf(locks.acquire("d", { ...noWait, ...session }))), tooMany)
      assert.strictEqual(yield* detailOf(locks.openSession(session)), "done")
      yield* as(worker)(SessionApi.renew(locks, id))
      yield* as(worker)(SessionApi.end(locks, id))
      assert.strictEqual(yield* as(worker)(detailOf(locks.openSession(session))), "done")
      yield* Fiber.interrupt(waiting)
      yield* change({ ...rights, limits: { sessions: 0 } })
      assert.strictEqual(yield* as(worker)(detailOf(locks.openSession(session))), "done")
    }).pipe(Effect.provide(live)))

  it.effect("an account's quota limits its acquires per second", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* accountWith("worker", "free:*")
      yield* change({ ...rights, limits: { rate: 2 } })
      const acquire = detailOf(as(worker)(locks.acquire("a", { ...noWait, ...session })))
      const checkRate = "worker has reached its rate limit of 2 acquires per second on each node"
      const answers = yield* Effect.all([acquire, acquire, acquire])
      assert.deepStrictEqual(answers.map((answer) => answer === checkRate), [false, false, true])
      yield* TestClock.adjust("500 millis")
      assert.notStrictEqual(yield* acquire, checkRate)
      assert.strictEqual(yield* acquire, checkRate)
    }).pipe(Effect.provide(live)))

  it("a rate limit allows a burst of at most one second's worth of acquires", () => {
    let now = 0
    const rates = new RateLimiter(() => now)
    const account = { name: "a", madeAt: 0, may: [], keys: [], limits: { rate: 3 } }
    const taken = () => Array.from({ length: 9 }, () => rates.take(account)).filter((one) => one === null).length
    assert.strictEqual(taken(), 3)
    now = 60_000
    assert.strictEqual(taken(), 3)
    now = 0
    assert.strictEqual(taken(), 0)
  })
})

describe("A revoked account", () => {
  const hold = Effect.gen(function*() {
    const locks = yield* guarded
    yield* accountWith("worker", "free:*")
    yield* accountWith("other", "free:*")
    const { token } = yield* as(worker)(locks.acquire("a", { ...noWait, ...session }))
    const { token: kept } = yield* as(withKey("other"))(locks.acquire("b", { ...noWait, ...session }))
    const waiter = as(worker)(tagOf(locks.acquire("b", { ...noWait, ...session, waitMs: 60_000 })))
    const waiting = yield* Effect.forkChild(waiter, { startImmediately: true })
    return { locks, token, kept, waiting }
  })

  it.effect("a revoked account loses its waiters, and keeps its locks until their TTL expires", () =>
    Effect.gen(function*() {
      const { kept, locks, token, waiting } = yield* hold
      yield* TestClock.adjust("2 seconds")
      yield* change({ _tag: "Revoke", account: "worker", key: null })
      assert.strictEqual(yield* Fiber.join(waiting), "SessionExpired")
      assert.strictEqual((yield* locks.get("b", "linearizable")).queueLength, 0)
      yield* TestClock.adjust("7900 millis")
      assert.deepStrictEqual([yield* locks.check("a", token), yield* locks.check("b", kept)], [true, true])
      yield* TestClock.adjust("200 millis")
      assert.isFalse(yield* locks.check("a", token))
    }).pipe(Effect.provide(live)))

  it.effect("a revoked account loses its locks immediately with `now`, and other accounts keep theirs", () =>
    Effect.gen(function*() {
      const { kept, locks, token, waiting } = yield* hold
      yield* change({ _tag: "Revoke", account: "worker", key: null, now: true })
      assert.strictEqual(yield* Fiber.join(waiting), "SessionExpired")
      assert.deepStrictEqual([yield* locks.check("a", token), yield* locks.check("b", kept)], [false, true])
    }).pipe(Effect.provide(live)))

  it.effect("a revoked account keeps its sessions as long as it has another key", () =>
    Effect.gen(function*() {
      const { locks, token } = yield* hold
      yield* change({ _tag: "MakeKey", account: "worker", may: null, hash: "ffffffff", endsAt: null })
      const { session: id } = yield* as(withKey("ffffffff"))(locks.openSession(session))
      yield* change({ _tag: "Revoke", account: "worker", key: "worker" })
      yield* as(withKey("ffffffff"))(SessionApi.renew(locks, id))
      yield* change({ _tag: "Revoke", account: "worker", key: "ffffffff", now: true })
      assert.isFalse(yield* locks.check("a", token))
    }).pipe(Effect.provide(live)))
})
