/**
 * Locks with a progress timeout are renewed while their work sends heartbeats, and expire like those of a crashed
 * process when it stops.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { CurrentLock, LockClient } from "../../src/index.ts"
import { TestCluster } from "../../src/testing.ts"
import { inCluster } from "../testing/inCluster.ts"

const options = { progress: "1 minute", ttl: "10 seconds", lockDelay: "5 seconds" } as const

describe("Work with a progress timeout", () => {
  inCluster("work keeps its lock while it sends heartbeats, and loses only that lock when it hangs", function*() {
    const cluster = yield* TestCluster
    const locks = yield* LockClient
    const other = yield* locks.acquire("other", { ttl: options.ttl })
    const work = Effect.gen(function*() {
      const { beat, state } = yield* CurrentLock
      for (let minute = 0; minute < 3; minute++) {
        yield* Effect.sleep("59 seconds")
        yield* beat
      }
      assert.strictEqual(yield* state, "held")
      return yield* Effect.never
    })
    const working = yield* Effect.forkChild(Effect.flip(locks.withLock("report", options)(work)))
    yield* TestClock.adjust(3 * 59_000 + 59_000)
    assert.isUndefined(working.pollUnsafe())
    yield* TestClock.adjust("11 seconds")
    const error = yield* Fiber.join(working)
    assert.strictEqual(error._tag === "LockLost" ? error.reason : error._tag, "no-progress")
    yield* TestClock.adjust("5 seconds")
    assert.deepStrictEqual((yield* cluster.look("report")).holders, [])
    assert.strictEqual(yield* other.state, "held")
  })

  inCluster("a lock enters jeopardy when heartbeats stop, and is held again if they resume in time", function*() {
    const lock = yield* (yield* LockClient).acquire("report", options)
    yield* TestClock.adjust("1 minute")
    while ((yield* lock.state) === "held") yield* TestClock.adjust("250 millis")
    assert.strictEqual(yield* lock.state, "jeopardy")
    yield* lock.beat
    yield* TestClock.adjust("1 second")
    assert.strictEqual(yield* lock.state, "held")
  })

  inCluster("the progress timeout does not run while the acquire waits for the lock", function*() {
    const cluster = yield* TestCluster
    const locks = yield* LockClient
    const { locks: others } = yield* cluster.client()
    const first = yield* others.acquire("report")
    const waiting = yield* Effect.forkChild(locks.withLock("report", options)(Effect.succeed("done")))
    yield* TestClock.adjust("3 minutes")
    yield* first.release
    yield* TestClock.adjust("1 second")
    assert.strictEqual(yield* Fiber.join(waiting), "done")
  })

  inCluster("withLocks rejects the `progress` option, because a heartbeat would be ambiguous", function*() {
    const rejected = yield* Effect.flip((yield* LockClient).withLocks(["a", "b"], options)(Effect.void))
    assert.strictEqual(rejected._tag === "InvalidRequest" ? rejected.field : rejected._tag, "progress")
  })
})
