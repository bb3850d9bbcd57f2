/**
 * The work under `withLock`, `withLocks` and `lead` has its own scope, which closes before the release.
 */
import { assert, describe, expectTypeOf } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch, Logger, Scope } from "effect"
import { type CurrentLock, LockClient } from "../../src/index.ts"
import { TestClient, TestCluster } from "../../src/testing.ts"
import { inCluster } from "../testing/inCluster.ts"

/** This type compiles only if the combinator removes `Scope` from the requirements. */
type Guard = <A, E>(work: Effect.Effect<A, E, Scope.Scope>) => Effect.Effect<A, E | Error>

const guards: Readonly<Record<string, (locks: LockClient["Service"]) => Guard>> = {
  withLock: (locks) => locks.withLock("a"),
  withLocks: (locks) => locks.withLocks(["a", "b"]),
  lead: (locks) => locks.elect("a").lead
}

const logsOf = <A, E>(effect: Effect.Effect<A, E>) => {
  const logged: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => logged.push(String(message)))])
  return Effect.as(Effect.provide(effect, logger), logged)
}

describe.each(Object.entries(guards))("The scope of %s", (_, guardOf) => {
  const endings = { succeeds: Effect.void, fails: Effect.fail("failed"), "is interrupted": Effect.interrupt }
  for (const [ending, end] of Object.entries(endings)) {
    inCluster(`a finalizer runs under the lock with the work's exit if the work ${ending}`, function*() {
      const { look } = yield* TestCluster
      const seen: Array<unknown> = []
      const addFinalizer = Effect.addFinalizer((exit) =>
        Effect.map(Effect.orDie(look("a")), ({ holders }) => seen.push(holders.length, Exit.isSuccess(exit)))
      )
      yield* Effect.exit(guardOf(yield* LockClient)(Effect.andThen(addFinalizer, end)))
      assert.deepStrictEqual(seen, [1, ending === "succeeds"])
      assert.isEmpty((yield* look("a")).holders)
    })
  }

  inCluster("a scoped fiber of the work is interrupted when the lock is lost", function*() {
    const [started, stopped] = [yield* Latch.make(), yield* Latch.make()]
    const task = started.open.pipe(Effect.andThen(Effect.never), Effect.ensuring(stopped.open))
    const work = Effect.andThen(Effect.forkScoped(task), Effect.never)
    const working = yield* Effect.forkChild(guardOf(yield* LockClient)(work))
    yield* started.await
    assert.isFalse(stopped.isOpen())
    yield* (yield* TestClient).lose("a")
    yield* stopped.await
    yield* Fiber.interrupt(working)
  })

  inCluster("a lock that the work returns, alone or as a member, causes one warning per client", function*() {
    const wrappers: ReadonlyArray<(lock: object) => object> = [
      (lock) => lock,
      (lock) => [1, lock],
      (lock) => ({ lock })
    ]
    for (const wrap of wrappers) {
      const { locks } = yield* (yield* TestCluster).client()
      const guarded = guardOf(locks)(Effect.map(locks.acquire("shard"), wrap))
      const logged = yield* logsOf(Effect.andThen(guarded, guarded))
      assert.lengthOf(logged, 1)
      assert.match(logged[0]!, /returned the lock "shard".*Scope\.provide/)
    }
  })

  inCluster("a lock with an outer scope outlasts the work, and causes no warning", function*() {
    const locks = yield* LockClient
    const work = Effect.andThen(locks.acquire("inner"), Scope.provide(locks.acquire("shard"), yield* Effect.scope))
    assert.isEmpty(yield* logsOf(guardOf(locks)(work)))
    assert.lengthOf((yield* locks.get("shard")).holders, 1)
    assert.isEmpty((yield* locks.get("inner")).holders)
  })
})

inCluster("a generic wrapper with the return type of 0.6.0 compiles", function*() {
  const locks = yield* LockClient
  const guard = <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E | Error, Exclude<R, CurrentLock>> =>
    locks.withLock("a")(work)
  expectTypeOf(yield* guard(Effect.succeed(1))).toBeNumber()
})
