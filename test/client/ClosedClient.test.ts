/**
 * A client that is closed while its program still uses it: requests fail with that reason, elected leaders stop, and
 * nothing remains in the cluster.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Exit, Fiber, Scope } from "effect"
import { TestClock } from "effect/testing"
import { TestCluster } from "../../src/testing.ts"
import { inCluster } from "../testing/inCluster.ts"

const fork = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.forkChild(effect, { startImmediately: true })

/** Returns the effect's error, which must arrive without the clock advancing. */
const errorOf = (fiber: Fiber.Fiber<unknown, { readonly _tag: string; readonly message: string }>) =>
  Effect.match(Fiber.join(fiber), { onSuccess: () => ["success"], onFailure: ({ _tag, message }) => [_tag, message] })

const closedError = ["Unavailable", "the client has been closed"]

/** A client that the test can close while the cluster keeps running. */
const makeClient = Effect.gen(function*() {
  const { client, look } = yield* TestCluster
  const scope = yield* Scope.make()
  const one = yield* client({ label: "one" }).pipe(Scope.provide(scope))
  const close = Effect.gen(function*() {
    const closing = yield* fork(Scope.close(scope, Exit.void))
    yield* TestClock.adjust(1500)
    yield* Fiber.join(closing)
  })
  return { ...one, close, look }
})

describe("A closed client", () => {
  inCluster("closing the client makes `lead` fail instead of campaigning again", function*() {
    const { close, locks, look } = yield* makeClient
    let terms = 0
    const work = Effect.andThen(Effect.sync(() => void (terms += 1)), Effect.never)
    const leading = yield* fork(locks.elect("a").lead(work))
    yield* TestClock.adjust(100)
    assert.strictEqual(terms, 1)
    yield* close
    assert.deepStrictEqual(yield* errorOf(leading), closedError)
    assert.strictEqual(terms, 1)
    assert.deepStrictEqual((yield* look("a")).holders, [])
  })

  inCluster("a closed client rejects all further calls", function*() {
    const { close, locks, look } = yield* makeClient
    yield* close
    const calls = [
      yield* fork(Effect.scoped(locks.acquire("a"))),
      yield* fork(Effect.scoped(locks.tryAcquire("a", { owner: "me" }))),
      yield* fork(locks.get("a")),
      yield* fork(locks.check("a", 1))
    ]
    const errors = yield* Effect.forEach(calls, errorOf)
    assert.deepStrictEqual(errors, calls.map(() => closedError))
    assert.deepStrictEqual((yield* look("a")).holders, [])
  })

  inCluster("closing the client fails all pending calls with Unavailable", function*() {
    const { close, disconnect, locks } = yield* makeClient
    yield* disconnect
    const calls = [
      yield* fork(Effect.scoped(locks.acquire("a"))),
      yield* fork(Effect.scoped(locks.tryAcquire("a"))),
      yield* fork(locks.get("a")),
      yield* fork(locks.check("a", 1))
    ]
    yield* close
    const errors = yield* Effect.forEach(calls, errorOf)
    assert.deepStrictEqual(errors, calls.map(() => closedError))
  })

  inCluster("closing the client does not hang on locks that are lost or still being released", function*() {
    const { close, disconnect, locks } = yield* makeClient
    const [late, later] = [yield* Scope.make(), yield* Scope.make()]
    const over = yield* locks.acquire("a", { maxHold: "2 seconds" }).pipe(Scope.provide(late))
    const released = yield* locks.acquire("b").pipe(Scope.provide(later))
    yield* TestClock.adjust(2000)
    yield* disconnect
    const releasing = yield* fork(Scope.close(later, Exit.void))
    yield* close
    yield* Fiber.join(releasing)
    yield* Scope.close(late, Exit.void)
    assert.deepStrictEqual([yield* over.state, yield* released.state], ["lost", "lost"])
  })
})
