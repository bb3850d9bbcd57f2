/**
 * A session belongs to the account that opened it: for any other account, its ID matches no session. Reads show the
 * account next to the client's label.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Redacted } from "effect"
import { SecureRandom } from "effect/crypto"
import { TestClock } from "effect/testing"
import type { SessionId } from "../../../src/api/FieldSchemas.ts"
import type { Acquire, Free } from "../../../src/api/LockEndpoints.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { accountWith, as, live, noWait, operator, tagOf, withKey } from "./Accounts.ts"

const [ann, bob] = [withKey("ann"), withKey("bob")]
const makeAccounts = Effect.andThen(accountWith("ann", "free:*"), accountWith("bob", "free:*"))

const inSession = (session: SessionId): Acquire => ({ ...noWait, session })
const free: Free = { withinMs: 1_000, label: "says ann", scope: "lock" }

describe("A session", () => {
  it.effect("a session can be used only by the account that opened it", () =>
    Effect.gen(function*() {
      const locks = yield* Locks
      yield* makeAccounts
      const { session } = yield* as(ann)(locks.openSession({ ttlMs: 10_000, label: "a" }))
      const { token } = yield* as(ann)(locks.acquire("held", inSession(session)))
      const forged = Redacted.make(`ann\0${Redacted.value(session)}`) as SessionId
      const others = [[bob, session], [noCredentials, session], [operator, session], [noCredentials, forged]] as const
      for (const [caller, session] of others) {
        const tags = yield* as(caller)(Effect.all([
          tagOf(SessionApi.renew(locks, session)),
          tagOf(locks.acquire("other", inSession(session))),
          tagOf(SessionApi.release(locks, "held", { session, token })),
          tagOf(SessionApi.end(locks, session))
        ]))
        assert.deepStrictEqual(tags, ["SessionExpired", "SessionExpired", "NotHolder", "done"])
      }
      assert.isTrue(yield* locks.check("held", token))
      assert.strictEqual(yield* as(ann)(tagOf(SessionApi.renew(locks, session))), "done")
      yield* as(ann)(SessionApi.end(locks, session))
      assert.isFalse(yield* locks.check("held", token))
    }).pipe(Effect.provide(live)))

  it.effect("a session opened without a key stays usable after the program gets one", () =>
    Effect.gen(function*() {
      const locks = yield* Locks
      const { session } = yield* locks.openSession({ ttlMs: 10_000, label: "a" })
      const { token } = yield* locks.acquire("held", inSession(session))
      yield* makeAccounts
      assert.notProperty((yield* locks.get("held", "stale")).holders[0], "account")
      yield* as(ann)(SessionApi.renew(locks, session))
      // It now counts as authenticated, so it does not delay enabling authentication.
      assert.propertyVal((yield* locks.get("held", "stale")).holders[0], "account", "ann")
      yield* as(ann)(locks.acquire("more", inSession(session)))
      yield* as(ann)(SessionApi.release(locks, "held", { session, token }))
      yield* as(ann)(SessionApi.end(locks, session))
      assert.strictEqual(yield* tagOf(SessionApi.renew(locks, session)), "SessionExpired")
    }).pipe(Effect.provide(live)))

  it.effect("a session opened without a key stays usable on a node that has not applied it yet", () =>
    Effect.gen(function*() {
      const node = yield* RaftNode
      const behind = Layer.succeed(RaftNode, { ...node, table: () => ({ ...node.table(), hasSession: () => false }) })
      const locks = yield* Effect.provide(Locks, Layer.provide(ClusterLocks.layer, behind), { local: true })
      const { session } = yield* locks.openSession({ ttlMs: 10_000, label: "a" })
      yield* makeAccounts
      yield* as(ann)(SessionApi.renew(locks, session))
      const { token } = yield* as(ann)(locks.acquire("held", inSession(session)))
      yield* as(ann)(SessionApi.release(locks, "held", { session, token }))
      yield* as(ann)(SessionApi.end(locks, session))
      assert.strictEqual(yield* as(ann)(tagOf(SessionApi.renew(locks, session))), "SessionExpired")
    }).pipe(Effect.provide(Layer.provideMerge(live, SecureRandom.layerWebCrypto))))
})

describe("A client's account", () => {
  it.effect("a client's account is shown with its label in all reads and events", () =>
    Effect.gen(function*() {
      const locks = yield* Locks
      yield* makeAccounts
      const label = "says bob"
      yield* as(ann)(locks.acquire("a", { ...noWait, ttlMs: 10_000, label }))
      const waiter = { ...noWait, ttlMs: 10_000, label: "b", waitMs: 60_000 }
      yield* Effect.forkChild(as(bob)(locks.acquire("a", waiter)), { startImmediately: true })
      const account = "ann"
      const { holders, queue } = yield* locks.explain("a", "linearizable")
      assert.deepInclude(holders[0], { label, account })
      assert.deepInclude(queue[0], { label: "b", account: "bob" })
      const { sessions } = yield* locks.sessions({ consistency: "stale", limit: 9 })
      assert.deepStrictEqual(sessions.map(({ account }) => account), ["ann", "bob"])
      assert.deepInclude((yield* locks.history("a", "stale")).history[0], { label, account })
      const { events } = yield* RaftNode
      const told = events.read({ index: 0, n: 0 }, 99).events.map(({ payload }) => payload)
      assert.deepInclude(told[0], { kind: "granted", label, account })
      // The revocation notice names the account that force-releases the lock.
      yield* as(bob)(locks.free("a", free))
      yield* TestClock.adjust("1 second")
      const { notices } = yield* locks.explain("a", "linearizable")
      assert.deepStrictEqual(notices?.map(({ by }) => by), ["bob"])
    }).pipe(Effect.provide(live)))

  it.effect("a client's account is omitted in a cluster without keys", () =>
    Effect.gen(function*() {
      const locks = yield* Locks
      yield* as(operator)(locks.acquire("a", { ...noWait, ttlMs: 10_000, label: "a" }))
      assert.notProperty((yield* locks.get("a", "stale")).holders[0], "account")
      assert.notProperty((yield* locks.sessions({ consistency: "stale", limit: 9 })).sessions[0], "account")
    }).pipe(Effect.provide(live)))
})
