/**
 * The client with an in-process cluster on the test clock: holding, waiting for, releasing and losing a lock.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Exit, Fiber, Scope } from "effect"
import { TestClock } from "effect/testing"
import { CurrentLock } from "../../src/client/Lock.ts"
import { clusterTest, during } from "../scenarios/cluster/Cluster.ts"
import { makeClientCluster } from "./ClientCluster.ts"

/** Advances time in steps that are short compared with every lease here. */
const pass = (millis: number) => Effect.replicateEffect(TestClock.adjust(10), millis / 10, { discard: true })

describe("A lock from LockClient", () => {
  clusterTest("a lock has one holder, and passes to the next waiter when its scope closes", function*() {
    const { client } = yield* makeClientCluster()
    const [one, two] = [yield* client({ label: "one" }), yield* client({ label: "two" })]
    const scope = yield* Scope.make()
    const lock = yield* during(one.acquire("a").pipe(Scope.provide(scope)))
    const token = yield* lock.token
    const rejected = yield* during(Effect.flip(Effect.scoped(two.tryAcquire("a"))))
    assert.strictEqual(rejected._tag, "LockHeld")
    if (rejected._tag === "LockHeld") assert.deepStrictEqual(rejected.holders.map(({ label }) => label), ["one"])
    const waiting = yield* Effect.forkChild(two.withLock("a")(Effect.flatMap(CurrentLock, (held) => held.token)))
    yield* pass(1000)
    assert.isUndefined(waiting.pollUnsafe())
    yield* during(Scope.close(scope, Exit.void))
    assert.isAbove(yield* during(Fiber.join(waiting)), token)
    assert.strictEqual((yield* Effect.flip(lock.assertHeld))._tag, "LockLost")
  })

  clusterTest("a lock stays held for many TTLs while its client renews the session", function*() {
    const { client } = yield* makeClientCluster()
    const one = yield* client({ ttl: "2 seconds" })
    const lock = yield* during(one.acquire("a"))
    yield* pass(10_000)
    yield* lock.assertHeld
    assert.strictEqual(yield* lock.state, "held")
  })

  clusterTest("acquire fails with WaitTimeout when `wait` has elapsed", function*() {
    const { client } = yield* makeClientCluster()
    const [one, two] = [yield* client(), yield* client()]
    yield* during(one.acquire("a"))
    const waiting = yield* Effect.forkChild(Effect.flip(Effect.scoped(two.acquire("a", { wait: "2 seconds" }))))
    yield* pass(1990)
    assert.isUndefined(waiting.pollUnsafe())
    yield* pass(300)
    assert.strictEqual((yield* Fiber.join(waiting))._tag, "WaitTimeout")
  })

  clusterTest("withLock interrupts its work at 90% of the TTL if no node responds", function*() {
    const { client, cluster, faults } = yield* makeClientCluster()
    const one = yield* client({ ttl: "10 seconds" })
    let interrupted = false
    const work = Effect.onInterrupt(Effect.never, () => Effect.sync(() => (interrupted = true)))
    const started = yield* Effect.forkChild(Effect.flip(one.withLock("a")(work)))
    yield* pass(100)
    for (const id of cluster.ids) faults.silent.add(id)
    yield* pass(8850)
    assert.isFalse(interrupted)
    yield* pass(200)
    assert.isTrue(interrupted)
    const error = yield* during(Fiber.join(started))
    assert.strictEqual(error._tag, "LockLost")
    if (error._tag === "LockLost") assert.strictEqual(error.reason, "expired")
  })
})
