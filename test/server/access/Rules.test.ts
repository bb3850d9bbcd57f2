/** Accounts, keys and logins across changes of keys, of the clock, and of a session's account. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import type { Account } from "../../../src/access/AccessState.ts"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { Logins } from "../../../src/server/access/BrowserLogins.ts"
import { RateLimiter } from "../../../src/server/access/RateLimiter.ts"
import { renew } from "../../../src/server/locks/SessionApi.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { accountWith, as, change, guarded, live, noWait, tagOf, withKey } from "./Accounts.ts"

const alone = { ...noWait, ttlMs: 60_000, label: "" }
const worker = withKey("worker")

describe("An account", () => {
  it.effect("an account counts the waiters of a session that it adopts against its quota", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* accountWith("other", "acquire:*")
      for (const name of ["a", "b", "c"]) yield* as(withKey("other"))(locks.acquire(name, alone))
      const { session } = yield* locks.openSession({ ttlMs: 60_000, label: "" })
      const waitFor = (name: string) => tagOf(locks.acquire(name, { ...noWait, session, waitMs: 5_000 }))
      yield* Effect.forkChild(waitFor("a"))
      yield* TestClock.adjust("10 millis")
      const limits = { waiters: 1 }
      yield* change({ _tag: "MakeKey", account: "worker", may: ["acquire:*"], hash: "worker", endsAt: null, limits })
      yield* as(worker)(renew(locks, session))
      const answerNow = Effect.fnUntraced(function*(name: string) {
        const waiting = yield* Effect.forkChild(as(worker)(waitFor(name)))
        yield* TestClock.adjust("10 millis")
        const exit = waiting.pollUnsafe()
        return exit === undefined ? "waits" : exit._tag === "Success" ? exit.value : "broken"
      })
      assert.strictEqual(yield* answerNow("b"), "Overloaded")
      yield* TestClock.adjust("5 seconds")
      assert.deepStrictEqual([yield* answerNow("b"), yield* answerNow("c")], ["waits", "Overloaded"])
    }).pipe(Effect.provide(live)))

  it.effect("an account loses its locks when one of its keys is revoked with `now`", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* accountWith("worker", "acquire:*")
      yield* change({ _tag: "MakeKey", account: "worker", may: null, hash: "second", endsAt: null })
      const { token } = yield* as(worker)(locks.acquire("a", alone))
      yield* change({ _tag: "Revoke", account: "worker", key: "second" })
      assert.isTrue(yield* as(worker)(locks.check("a", token)))
      yield* change({ _tag: "MakeKey", account: "worker", may: null, hash: "third", endsAt: null })
      yield* change({ _tag: "Revoke", account: "worker", key: "third", now: true })
      assert.isFalse(yield* as(worker)(locks.check("a", token)))
    }).pipe(Effect.provide(live)))

  it("an account is rate-limited for at most one second after the clock is set back", () => {
    const account: Account = { name: "worker", madeAt: 0, may: [], keys: [], limits: { rate: 1 } }
    let now = 3_600_000
    const rates = new RateLimiter(() => now)
    assert.isNull(rates.take(account))
    now = 0
    assert.isNotNull(rates.take(account))
    now = 1_000
    assert.isNull(rates.take(account))
  })
})

describe("An operation in progress", () => {
  it.effect("an operation in progress is denied when its key expires", () =>
    Effect.gen(function*() {
      const guard = yield* Guard
      yield* change({ _tag: "MakeKey", account: "worker", may: ["look:*"], hash: "worker", endsAt: 2_000 })
      const told: Array<string> = []
      guard.watchPermission(worker, "watch", "jobs/*", ({ _tag }) => told.push(_tag))
      yield* TestClock.adjust("1900 millis")
      assert.deepStrictEqual(told, [])
      yield* TestClock.adjust("600 millis")
      assert.deepStrictEqual(told, ["Unauthenticated"])
    }).pipe(Effect.provide(live)))
})

describe("A browser login", () => {
  it.effect("a browser login survives a cluster key rotation until the old key is removed", () => {
    const [old, next] = [newKey([]), newKey([])]
    const hash = "0a1b2c3d4e5f"
    let keys = [old]
    return Effect.gen(function*() {
      const logins = yield* Logins
      yield* accountWith(hash, "see")
      const cookie = yield* logins.begin(hash)
      keys = [next, old]
      assert.strictEqual(yield* logins.keyOf(cookie ?? ""), hash)
      keys = [next]
      assert.isNull(yield* logins.keyOf(cookie ?? ""))
    }).pipe(
      Effect.provide(Layer.provideMerge(Logins.layer, MemoryNode.layer)),
      Effect.provideService(ClusterKeys, Effect.sync(() => keys))
    )
  })
})
