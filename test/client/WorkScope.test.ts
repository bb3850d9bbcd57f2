/**
 * The work under `withLock`, `withLocks` and `lead` has its own scope, which closes before the release.
 */
import { assert, describe, expectTypeOf } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch, Logger, Scope } from "effect"
import { TestClock } from "effect/testing"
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

  const slowly = Effect.sleep("1 minute")
  const slowFinalizer = Effect.addFinalizer(() => slowly)
  const slowWork = Effect.andThen(slowFinalizer, Effect.never)
  type Work = (locks: LockClient["Service"], fork: Effect.Effect<unknown>) => Effect.Effect<unknown, Error, Scope.Scope>
  const works: Readonly<Record<string, Work>> = {
    "a slow finalizer": (_locks, fork) => Effect.andThen(fork, slowWork),
    "a slow `ensuring`": (_locks, fork) => Effect.ensuring(Effect.andThen(fork, Effect.never), slowly),
    "a nested acquire": (locks, fork) => Effect.all([locks.acquire("c", { ttl: "1 hour" }), fork, Effect.never]),
    "a nested withLock": (locks, fork) => Effect.andThen(fork, locks.withLock("c", { ttl: "1 hour" })(Effect.never)),
    "a reentered lock": (locks, fork) => Effect.andThen(fork, locks.withLock("a", { reentrant: true })(slowWork)),
    "a child inside two nested locks": (locks, fork) =>
      locks.withLock("c", { ttl: "1 hour" })(Effect.andThen(fork, locks.withLock("d", { ttl: "1 hour" })(slowWork))),
    "a child and a nested lock under a timeout": (locks, fork) =>
      Effect.timeout(Effect.andThen(fork, locks.withLock("c", { ttl: "1 hour" })(slowWork)), "1 day"),
    "a child under a timeout": (_locks, fork) => Effect.timeout(Effect.scoped(Effect.andThen(fork, slowWork)), "1 day"),
    "a child in a race": (_locks, fork) =>
      Effect.raceFirst(Effect.scoped(Effect.andThen(fork, slowWork)), Effect.never),
    "a child in a concurrent `all`": (_locks, fork) =>
      Effect.all([Effect.scoped(Effect.andThen(fork, slowWork)), Effect.never], { concurrency: 2 }),
    "a child and a nested acquire in a concurrent `forEach`": (locks, fork) =>
      Effect.forEach(
        ["c", "d"],
        (name) =>
          Effect.scoped(
            Effect.all([locks.acquire(name, { ttl: "1 hour" }), name === "c" ? fork : Effect.void, Effect.never])
          ),
        { concurrency: 2 }
      ),
    "a scoped fiber before a nested acquire": (locks, fork) =>
      Effect.all([
        Effect.forkScoped(Effect.andThen(fork, Effect.never)),
        locks.acquire("c", { ttl: "1 hour" }),
        Effect.never
      ]),
    "a grandchild": (_locks, fork) =>
      Effect.andThen(Effect.forkChild(Effect.scoped(Effect.andThen(fork, slowWork))), Effect.never)
  }
  for (const [description, workOf] of Object.entries(works)) {
    inCluster(`a loss interrupts a child fiber before the lease ends if the work has ${description}`, function*() {
      const { disconnect, locks } = yield* TestClient
      const [started, stopped] = [yield* Latch.make(), yield* Latch.make()]
      const fork = Effect.forkChild(started.open.pipe(Effect.andThen(Effect.never), Effect.ensuring(stopped.open)))
      const working = yield* Effect.forkChild(guardOf(locks)(workOf(locks, fork)))
      yield* started.await
      yield* TestClock.adjust(1)
      yield* disconnect
      yield* TestClock.adjust(8_900)
      const isEarly = stopped.isOpen()
      yield* TestClock.adjust(1_000)
      const isInTime = stopped.isOpen()
      yield* (yield* TestClient).reconnect
      yield* Effect.all([Fiber.interrupt(working), TestClock.adjust("2 minutes")], { concurrency: 2 })
      assert.deepStrictEqual({ isEarly, isInTime }, { isEarly: false, isInTime: true })
    })
  }

  const writers: Readonly<Record<string, (writer: Effect.Effect<void>) => Effect.Effect<unknown, never, Scope.Scope>>> =
    {
      "while the work runs": (writer) => Effect.andThen(Effect.forkScoped(writer), slowWork),
      "while its finalizers run": (writer) => Effect.andThen(Effect.forkScoped(writer), slowFinalizer),
      "in a child scope": (writer) =>
        Effect.flatMap(Effect.scope, Scope.fork).pipe(
          Effect.flatMap((child) => Effect.forkIn(writer, child)),
          Effect.andThen(slowWork)
        )
    }
  for (const [when, workOf] of Object.entries(writers)) {
    inCluster(`a loss interrupts a scoped fiber ahead of a slow finalizer ${when}`, function*() {
      const stopped = yield* Latch.make()
      const working = yield* Effect.forkChild(
        guardOf(yield* LockClient)(workOf(Effect.ensuring(Effect.never, stopped.open)))
      )
      yield* TestClock.adjust("1 second")
      const isEarly = stopped.isOpen()
      yield* (yield* TestClient).lose("a")
      const isInTime = stopped.isOpen()
      yield* Effect.all([Fiber.interrupt(working), TestClock.adjust("2 minutes")], { concurrency: 2 })
      assert.deepStrictEqual({ isEarly, isInTime }, { isEarly: false, isInTime: true })
    })
  }

  inCluster("the work does not start if Effect's fibers lack a private field", function*() {
    const guarded = guardOf(yield* LockClient)(Effect.sync(() => assert.fail("the work has started")))
    const removeField = Effect.withFiber((fiber) =>
      Effect.sync(() => Reflect.deleteProperty(fiber, "_interruptedCause"))
    )
    const exit = yield* Fiber.await(yield* Effect.forkChild(Effect.andThen(removeField, guarded)))
    assert.match(String(exit), /version of Effect, whose fibers lack `_interruptedCause`/)
    assert.isEmpty((yield* (yield* TestCluster).look("a")).holders)
  })

  inCluster("the finalizers run before the child fibers end, and both end before the release", function*() {
    const { look } = yield* TestCluster
    const steps: Array<string> = []
    const record = (step: string) =>
      Effect.map(Effect.orDie(look("a")), ({ holders }) => steps.push(`${step}: ${holders.length} holder`))
    yield* guardOf(yield* LockClient)(Effect.andThen(
      Effect.forkChild(Effect.ensuring(Effect.never, record("child")), { startImmediately: true }),
      Effect.addFinalizer(() => record("finalizer"))
    ))
    assert.deepStrictEqual(steps, ["finalizer: 1 holder", "child: 1 holder"])
  })

  inCluster("a finalizer can wait until a child fiber has finished its writes", function*() {
    const written: Array<number> = []
    const writer = Effect.forEach([1, 2, 3], (row) => Effect.map(Effect.yieldNow, () => written.push(row)))
    const work = Effect.flatMap(Effect.forkChild(writer), (fiber) => Effect.addFinalizer(() => Fiber.await(fiber)))
    yield* guardOf(yield* LockClient)(work)
    assert.deepStrictEqual(written, [1, 2, 3])
  })

  inCluster("a loss does not interrupt the children of a detached fiber", function*() {
    const [started, stopped] = [yield* Latch.make(), yield* Latch.make()]
    const child = started.open.pipe(Effect.andThen(Effect.never), Effect.ensuring(stopped.open))
    const detached = Effect.forkIn(Effect.andThen(Effect.forkChild(child), Effect.never), yield* Effect.scope)
    const working = yield* Effect.forkChild(guardOf(yield* LockClient)(Effect.andThen(detached, Effect.never)))
    yield* started.await
    yield* (yield* TestClient).lose("a")
    yield* Effect.andThen(TestClock.adjust(1), Fiber.interrupt(working))
    assert.isFalse(stopped.isOpen())
  })

  inCluster("after an interruption without a loss, the work can let a child fiber finish", function*() {
    const [started, finished] = [yield* Latch.make(), yield* Latch.make()]
    const job = started.open.pipe(Effect.andThen(Effect.sleep("1 second")), Effect.andThen(finished.open))
    const work = Effect.acquireUseRelease(Effect.forkChild(job), () => Effect.never, Fiber.await)
    const working = yield* Effect.forkChild(guardOf(yield* LockClient)(work))
    yield* started.await
    yield* Effect.all([Fiber.interrupt(working), TestClock.adjust("1 second")], { concurrency: 2 })
    assert.isTrue(finished.isOpen())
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

inCluster("a generic wrapper whose return type omits only CurrentLock compiles", function*() {
  const locks = yield* LockClient
  const guard = <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E | Error, Exclude<R, CurrentLock>> =>
    locks.withLock("a")(work)
  expectTypeOf(yield* guard(Effect.succeed(1))).toBeNumber()
})
