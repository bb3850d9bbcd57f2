/**
 * Users' tests rarely advance their clock, so a wait or retry in the client would hang them. Every operation must
 * complete under a frozen clock, whatever the test has done to the client's key or locks before.
 */
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Effect, Exit, Fiber, type Scope } from "effect"
import type { LockClient } from "../../src/index.ts"
import { createTestCluster, type TestClient as PromiseClient } from "../../src/promise/testing.ts"
import { TestClient, TestCluster } from "../../src/testing.ts"
import { inCluster } from "./inCluster.ts"

/** The permissions that the client is left with. */
const permissions = { "a revoked key": [], "a key for other locks": ["acquire:other"], "a read-only key": ["look:*"] }

type Scenario = (
  locks: LockClient["Service"],
  restrict: Effect.Effect<void>
) => Effect.Effect<unknown, object, Scope.Scope>

const effectScenarios: Readonly<Record<string, Scenario>> = {
  "closing the scope of a lock": (locks, restrict) => Effect.andThen(locks.acquire("a"), restrict),
  "closing the scope of an owned lock": (locks, restrict) =>
    Effect.andThen(locks.acquire("a", { owner: "me" }), restrict),
  withLock: (locks, restrict) => locks.withLock("a")(restrict),
  "withLock with atLeast": (locks, restrict) => locks.withLock("a", { atLeast: "1 hour" })(restrict),
  "withLock with progress": (locks, restrict) => locks.withLock("a", { progress: "1 second" })(restrict),
  withLocks: (locks, restrict) => locks.withLocks(["a", "b"])(restrict),
  lead: (locks, restrict) => locks.elect("a").lead(restrict),
  "interrupting a waiter": (locks, restrict) =>
    Effect.gen(function*() {
      const waiter = yield* Effect.forkChild(locks.acquire("held"))
      yield* Effect.repeat(locks.get("held"), { until: ({ queueLength }) => queueLength === 1 })
      yield* restrict
      yield* Fiber.interrupt(waiter)
    }),
  "new requests": (locks, restrict) =>
    Effect.gen(function*() {
      yield* locks.acquire("a")
      yield* restrict
      yield* Effect.exit(locks.acquire("b"))
      yield* Effect.exit(locks.withLock("b", { atLeast: "1 hour" })(Effect.void))
      yield* Effect.exit(locks.get("a"))
      yield* Effect.exit(locks.free("a"))
    })
}

const promiseScenarios: Readonly<Record<string, (client: PromiseClient, restrict: () => void) => Promise<unknown>>> = {
  release: async (client, restrict) => {
    const lock = await client.acquire("a")
    restrict()
    await lock.release()
  },
  withLock: (client, restrict) => client.withLock("a", restrict),
  "withLock with atLeast": (client, restrict) => client.withLock("a", { atLeast: "1 hour" }, restrict),
  withLocks: (client, restrict) => client.withLocks(["a", "b"], {}, restrict),
  lead: (client, restrict) => client.elect("a").lead(restrict),
  close: async (client, restrict) => {
    await client.acquire("a")
    restrict()
    await client.close()
  }
}

describe.each(Object.entries(permissions))("A client with %s", (_, allowed) => {
  for (const [name, scenario] of Object.entries(effectScenarios)) {
    inCluster(`${name} completes without TestClock advancing`, function*() {
      const other = yield* (yield* TestCluster).client()
      yield* other.locks.acquire("held")
      const { allow, locks } = yield* TestClient
      assert.isTrue(Exit.isSuccess(yield* Effect.exit(Effect.scoped(scenario(locks, allow(...allowed))))))
    })
  }

  afterEach(() => void vi.useRealTimers())

  it.each(Object.entries(promiseScenarios))("%s completes without fake timers advancing", async (_, scenario) => {
    vi.useFakeTimers()
    const start = Date.now()
    await using cluster = createTestCluster()
    const client = await cluster.createClient()
    await scenario(client, () => client.allow(...allowed))
    assert.strictEqual(Date.now(), start)
  })
})
