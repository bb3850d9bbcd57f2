/**
 * A job that starts its next run from inside its work. The next run inherits the context of the previous one, and must
 * not keep that run in memory.
 */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect } from "effect"
import { queryObjects } from "node:v8"
import { HeldLock } from "../../src/client/engine/HeldLock.ts"
import { LockClient } from "../../src/index.ts"
import { createTestCluster } from "../../src/promise/testing.ts"
import { inCluster } from "../testing/inCluster.ts"

const runs = 100

/** Collects garbage, and counts the lock handles that remain. */
const countLocks = () => queryObjects(HeldLock, { format: "count" })

const limits = { maxHold: 3_600_000, progress: 3_600_000 }

describe.each([{}, limits])("A job that reschedules itself, with %o", (options) => {
  it("the promise client frees the locks of finished runs", async () => {
    await using cluster = createTestCluster()
    const client = await cluster.createClient()
    const counted = Promise.withResolvers<number>()
    const job = (run: number): Promise<void> =>
      client.withLock("job", options, () => {
        if (run === runs) counted.resolve(countLocks())
        else setImmediate(() => void job(run + 1).catch(counted.reject))
      })
    await job(1)
    assert.isBelow(await counted.promise, 10)
  })

  inCluster("the Effect client frees the locks of finished runs", function*() {
    const locks = yield* LockClient
    const counted = yield* Deferred.make<number>()
    const job = (run: number): Effect.Effect<void, Error> =>
      locks.withLock("job", options)(Effect.gen(function*() {
        if (run === runs) yield* Deferred.succeed(counted, countLocks())
        else yield* Effect.forkDetach(job(run + 1))
      }))
    yield* job(1)
    assert.isBelow(yield* Deferred.await(counted), 10)
  })
})
