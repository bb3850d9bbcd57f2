/** Isolation between accounts: one account's requests must not affect another's locks. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import { accountWith, as, change, guarded, live, noWait, tagOf, withKey } from "./Accounts.ts"

const own = { ...noWait, ttlMs: 60_000, label: "" }

/**
 * `victim` holds `jobs/shared` and waits for `other/db`. The liar waits for `jobs/shared`, and claims to hold
 * `other/db`.
 */
const victimBeside = (liar: Caller) =>
  Effect.gen(function*() {
    const locks = yield* guarded
    const [victim, other] = [withKey("victim"), withKey("other")]
    const { token } = yield* as(other)(locks.acquire("other/db", own))
    const shared = yield* as(victim)(locks.acquire("jobs/shared", own))
    const lie = { holding: [{ name: "other/db", token }], waitMs: 8_000 }
    yield* Effect.forkChild(as(liar)(Effect.ignore(locks.acquire("jobs/shared", { ...own, ...lie }))))
    yield* TestClock.adjust("10 millis")
    const keeps = { holding: [{ name: "jobs/shared", token: shared.token }], waitMs: 1_000 }
    const waits = yield* Effect.forkChild(tagOf(as(victim)(locks.acquire("other/db", { ...own, ...keeps }))))
    yield* TestClock.adjust("2 seconds")
    return yield* Fiber.join(waits)
  })

describe("The `holding` field", () => {
  it.effect.each(["worker", "no key"])(
    "the `holding` field is ignored for locks of another account: %s",
    (key) =>
      Effect.gen(function*() {
        yield* change({ _tag: "Close" })
        yield* change({ _tag: "SetRights", account: "anonymous", may: ["acquire:jobs/*"] })
        yield* accountWith("worker", "acquire:jobs/*")
        yield* accountWith("victim", "acquire:*")
        yield* accountWith("other", "acquire:other/*")
        assert.strictEqual(yield* victimBeside(key === "no key" ? noCredentials : withKey(key)), "WaitTimeout")
      }).pipe(Effect.provide(live))
  )

  it.effect.each(["closed", "open"])(
    "the `holding` field detects a deadlock between accounts that report it truthfully: %s",
    (how) =>
      Effect.gen(function*() {
        if (how === "closed") yield* change({ _tag: "Close" })
        yield* accountWith("other", "acquire:*")
        yield* accountWith("victim", "acquire:*")
        assert.strictEqual(yield* victimBeside(withKey("other")), "Deadlock")
      }).pipe(Effect.provide(live))
  )
})

describe("The limits of anonymous", () => {
  const limits = { sessions: 3, locks: 2, rate: 4 }

  it.effect("the limits of `anonymous` apply to all callers without a key together", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* change({ _tag: "Close" })
      yield* change({ _tag: "SetRights", account: "anonymous", may: ["acquire:pub/*"], limits })
      const open = tagOf(locks.openSession({ ttlMs: 60_000, label: "" }))
      const { session } = yield* locks.openSession({ ttlMs: 60_000, label: "" })
      assert.deepStrictEqual(yield* Effect.replicateEffect(open, 3), ["done", "done", "Overloaded"])
      const acquire = (name: string) =>
        Effect.match(locks.acquire(`pub/${name}`, { ...noWait, session }), {
          onSuccess: () => "granted",
          onFailure: (problem) => "detail" in problem ? String(problem.detail) : problem._tag
        })
      const answers = yield* Effect.forEach(["a", "b", "c", "d", "e"], acquire)
      assert.deepStrictEqual(answers.slice(0, 2), ["granted", "granted"])
      assert.match(answers[2]!, /^anonymous has reached its limit of locks: 2/)
      assert.match(answers[4]!, /^anonymous has reached its rate limit of 4/)
      // The session remains valid after the limits are removed.
      yield* change({ _tag: "SetRights", account: "anonymous", may: ["acquire:pub/*"], limits: { locks: 0, rate: 0 } })
      assert.strictEqual(yield* acquire("f"), "granted")
      assert.isTrue((yield* RaftNode).table().hasSession(locks.sessionOf(session, noCredentials).session))
    }).pipe(Effect.provide(live)))
})
