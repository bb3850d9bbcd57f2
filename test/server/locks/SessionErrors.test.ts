/** Error details for a live session that rejects an operation, and for force-releasing a lock without a holder. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { SessionExpired } from "../../../src/api/Problems.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { guarded, live, noWait } from "../access/Accounts.ts"

const detailOf = (effect: Effect.Effect<unknown, { readonly _tag: string }>) =>
  Effect.map(Effect.flip(Effect.asVoid(effect)), (error) => error instanceof SessionExpired ? error.detail : error)

describe("`SessionExpired` for a live session", () => {
  it.effect("SessionExpired explains that an implicit session is valid for one lock only", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      const { session, token } = yield* locks.acquire("a", { ...noWait, ttlMs: 60_000, label: "" })
      const detail = yield* detailOf(locks.acquire("b", { ...noWait, session }))
      assert.match(String(detail), /^This session was opened implicitly by an acquire.* It is still alive/)
      assert.isTrue(yield* locks.check("a", token))
    }).pipe(Effect.provide(live)))

  it.effect("SessionExpired explains that the session was revoked, until the session expires", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      const { session } = yield* locks.openSession({ ttlMs: 60_000, label: "" })
      const { token } = yield* locks.acquire("a", { ...noWait, session })
      yield* locks.free("a", { label: "", withinMs: 1_000, scope: "session" })
      yield* TestClock.adjust("2 seconds")
      for (const rejected of [SessionApi.renew(locks, session), locks.acquire("b", { ...noWait, session })]) {
        assert.match(String(yield* detailOf(rejected)), /^This session has been revoked/)
      }
      assert.isTrue(yield* locks.check("a", token))
      yield* TestClock.adjust("60 seconds")
      assert.strictEqual(yield* detailOf(SessionApi.renew(locks, session)), new SessionExpired({}).detail)
    }).pipe(Effect.provide(live)))
})

describe("Force-releasing a lock without a holder", () => {
  it.effect("force-releasing a free lock fails with a NotHolder that does not mention a session", () =>
    Effect.gen(function*() {
      const rejection = yield* Effect.flip((yield* guarded).free("a", { label: "", withinMs: 1_000, scope: "lock" }))
      assert.deepInclude(rejection, {
        _tag: "NotHolder",
        detail: "The lock has no holder, or none with this token. Nothing was released."
      })
    }).pipe(Effect.provide(live)))
})
