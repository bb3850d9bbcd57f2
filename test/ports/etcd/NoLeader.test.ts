/** The etcd port on a node that has never had a leader, and therefore has no revisions. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { NoLeader } from "../../../src/api/Problems.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { openWatch } from "../../../src/ports/etcd/Watch.ts"
import { Locks, makeLocks } from "../../../src/server/locks/Locks.ts"
import { client, memoryCluster, memoryPort } from "./support/MemoryPort.ts"
import { enqueueRequest, queueOf } from "./support/Mutex.ts"

/** A port whose key transactions fail until `electLeader` is called. */
const leaderlessPort = Effect.gen(function*() {
  const real = yield* Locks
  let hasLeader = false
  const locks = makeLocks({
    ...real,
    perform: (operation, inSession, settle) => {
      if (hasLeader || operation._tag !== "KeyTxn") return real.perform(operation, inSession, settle)
      settle(new NoLeader({}))
      return () => {}
    }
  })
  return { ...yield* Effect.provideService(memoryPort, Locks, locks), electLeader: () => hasLeader = true }
})

it.effect("A watch at a node that has no leader and no revisions waits, and then reports ordered revisions", () =>
  Effect.gen(function*() {
    const { context, lease, txn, electLeader } = yield* leaderlessPort
    const request = Messages.WatchCreateRequest.make(queueOf("l"))
    const opening = yield* Effect.forkChild(openWatch(context, client, request))
    yield* TestClock.adjust("10 seconds")
    assert.isUndefined(opening.pollUnsafe())

    electLeader()
    yield* TestClock.adjust("1 second")
    const watch = yield* Fiber.join(opening)
    yield* txn(enqueueRequest("l", yield* lease))
    const events = yield* Effect.flip(watch.run((all) => Effect.fail(all)))
    assert.nestedPropertyVal(events, "[0].kv.modRevision", watch.revision + 1n)
  }).pipe(Effect.provide(memoryCluster)))
