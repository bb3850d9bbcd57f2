/** An account that loses a permission keeps its locks, but loses its waiters and streams. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { TestClock } from "effect/testing"
import { allowed, allowedStream, Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { accountWith, as, change, guarded, live, noWait, operator, tagOf, withKey } from "./Accounts.ts"

const worker = withKey("worker")
const session = { ttlMs: 10_000, label: "" }

const hold = Effect.gen(function*() {
  const locks = yield* guarded
  yield* accountWith("worker", "acquire:jobs/*")
  const { session: id } = yield* as(worker)(locks.openSession(session))
  const acquire = (name: string) => as(worker)(locks.acquire(name, { ...noWait, session: id }))
  const { token } = yield* acquire("jobs/a")
  return { locks, id, token, acquire }
})

const lose = change({ _tag: "SetRights", account: "worker", may: ["look:*"] })

describe("An account that loses its permission", () => {
  it.effect("an account that loses its permission keeps its locks, but cannot acquire more", () =>
    Effect.gen(function*() {
      const { acquire, id, locks, token } = yield* hold
      yield* lose
      yield* TestClock.adjust("8 seconds")
      assert.strictEqual(yield* as(worker)(tagOf(SessionApi.renew(locks, id))), "done")
      yield* TestClock.adjust("8 seconds")
      assert.isTrue(yield* as(worker)(locks.check("jobs/a", token)))
      for (const name of ["jobs/a", "jobs/b"]) assert.strictEqual(yield* tagOf(acquire(name)), "Forbidden")
      assert.strictEqual(yield* as(worker)(tagOf(SessionApi.release(locks, "jobs/a", { session: id, token }))), "done")
      assert.strictEqual(yield* as(worker)(tagOf(SessionApi.end(locks, id))), "done")
    }).pipe(Effect.provide(live)))

  it.effect.each([true, false])(
    "an account that loses its permission loses its waiter over client RPC (still connected: %s)",
    (isThere) =>
      Effect.gen(function*() {
        const { id, locks } = yield* hold
        yield* locks.acquire("jobs/b", { ...noWait, ...session, ttlMs: 60_000 })
        const answers: Array<string> = []
        const inSession = { ...locks.sessionOf(id, worker), caller: worker, seqDone: undefined }
        const waits = { _tag: "Acquire", lock: "jobs/b", ...noWait, waitMs: 60_000 } as const
        const cancel = locks.perform(waits, inSession, ({ _tag }) => answers.push(_tag))
        if (!isThere) cancel("detached")
        yield* TestClock.adjust("1 second")
        assert.strictEqual((yield* locks.get("jobs/b", "linearizable")).queueLength, 1)
        yield* lose
        yield* TestClock.adjust("1 second")
        assert.deepStrictEqual(answers, isThere ? ["Forbidden"] : [])
        assert.strictEqual((yield* locks.get("jobs/b", "linearizable")).queueLength, 0)
      }).pipe(Effect.provide(live))
  )

  it.effect("a waiter without a key leaves the queue when `anonymous` loses its permission", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* change({ _tag: "Close" })
      yield* change({ _tag: "SetRights", account: "anonymous", may: ["acquire:*"] })
      yield* as(operator)(locks.acquire("jobs/a", { ...noWait, ...session, ttlMs: 60_000 }))
      const { session: id } = yield* locks.openSession(session)
      const answers: Array<string> = []
      const inSession = { ...locks.sessionOf(id, noCredentials), caller: noCredentials, seqDone: undefined }
      const waits = { _tag: "Acquire", lock: "jobs/a", ...noWait, waitMs: 60_000 } as const
      locks.perform(waits, inSession, ({ _tag }) => answers.push(_tag))
      yield* change({ _tag: "SetRights", account: "anonymous", may: ["look:*"] })
      yield* TestClock.adjust("1 second")
      assert.deepStrictEqual(answers, ["Unauthenticated"])
    }).pipe(Effect.provide(live)))

  it.effect("an account that loses its permission loses its open streams", () =>
    Effect.gen(function*() {
      yield* accountWith("worker", "admin")
      const opened = Effect.succeed(Stream.concat(Stream.make(1), Stream.never))
      const stream = yield* as(worker)(allowedStream(yield* Guard, "downloadSnapshot", undefined, opened))
      const read = yield* Effect.forkChild(tagOf(Stream.runDrain(stream)))
      yield* TestClock.adjust("1 second")
      assert.isUndefined(read.pollUnsafe())
      yield* lose
      yield* TestClock.adjust("1 second")
      assert.strictEqual(yield* Fiber.join(read), "Forbidden")
    }).pipe(Effect.provide(live)))

  it.effect("a caller that revokes its own permission still gets the response", () =>
    Effect.gen(function*() {
      const guard = yield* Guard
      for (const millis of [0, 200, 399, 400]) {
        yield* accountWith("worker", "admin")
        const revoke = change({ _tag: "Revoke", account: "worker", key: null })
        const slowly = Effect.sleep(millis).pipe(Effect.andThen(revoke), Effect.andThen(Effect.sleep(50)))
        const done = yield* Effect.forkChild(as(worker)(tagOf(allowed(guard, "revoke", undefined, slowly))))
        yield* TestClock.adjust("1 second")
        assert.strictEqual(yield* Fiber.join(done), "done", `after ${millis} ms`)
      }
    }).pipe(Effect.provide(live)))
})
