/**
 * Run keys in a cluster: through followers, failovers and snapshots, with an older member, and without memory.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { oldestSupportedRelease } from "../../../src/data/Releases.ts"
import { MemoryLimit } from "../../../src/node/MemoryQuota.ts"
import type { Locks } from "../../../src/server/locks/Locks.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { clusterTest, during, makeCluster, wanted } from "./Cluster.ts"

const monday = { ...wanted, ttlMs: 60_000, runKey: "monday" }

const run = Effect.fnUntraced(function*(locks: Locks["Service"], name: string, runKey: string) {
  const { session, token } = yield* locks.acquire(name, { ...monday, runKey })
  return yield* SessionApi.release(locks, name, { session, token, complete: true })
})

describe("A completed run key", () => {
  clusterTest("answers a waiter at another node, and is remembered after a failover and a snapshot", function*() {
    const small = { snapshots: { entries: 20, bytesMin: 1024 * 1024, retainedEntries: 5 } }
    const cluster = yield* makeCluster(3, undefined, small)
    const leader = yield* cluster.elect
    const [follower, late] = cluster.others(leader)
    yield* cluster.crash(late!)
    const { locks } = cluster.at(follower!)
    const { session, token } = yield* during(locks.acquire("job", { ...monday, label: "ann" }))
    const waiter = yield* Effect.forkChild(cluster.at(leader).locks.acquire("job", { ...monday, waitMs: 30_000 }))
    yield* TestClock.adjust(500)
    const completion = { session, token, complete: true }
    const confirmed = { released: true, completed: true } as const
    assert.deepStrictEqual(yield* during(SessionApi.release(locks, "job", completion)), confirmed)
    const done = { _tag: "AlreadyDone", runKey: "monday", token, label: "ann" }
    assert.deepInclude<object>(yield* during(Effect.flip(Fiber.join(waiter))), done)

    yield* during(SessionApi.end(locks, session))
    for (let count = 0; count < 40; count++) yield* during(locks.openSession({ ttlMs: 5_000, label: "" }))
    yield* cluster.start(late!)
    yield* TestClock.adjust(3_000)
    yield* cluster.crash(leader)
    yield* cluster.elect
    const restored = cluster.at(late!).locks
    assert.deepStrictEqual(yield* during(SessionApi.release(restored, "job", completion)), confirmed)
    assert.deepInclude<object>(yield* during(Effect.flip(restored.acquire("job", monday))), done)
    const { completions, history } = yield* restored.history("job", "stale")
    assert.deepInclude(history[0]!, { runKey: "monday", completed: true })
    assert.lengthOf(completions!, 1)
  })

  clusterTest("runs again after a forget by prefix, also beyond the first batch", function*() {
    const cluster = yield* makeCluster(1)
    const { locks } = cluster.at(yield* cluster.elect)
    const names = Array.from({ length: 1_100 }, (_, at) => `jobs/${at}`)
    yield* during(Effect.forEach([...names, "other"], (name) => run(locks, name, "monday"), { concurrency: 100 }))
    assert.deepStrictEqual(yield* during(locks.forget("jobs/", { byPrefix: true })), { forgotten: names.length })
    assert.isTrue((yield* during(run(locks, "jobs/999", "monday"))).completed)
    assert.strictEqual((yield* during(Effect.flip(run(locks, "other", "monday"))))._tag, "AlreadyDone")
  })
})

clusterTest("without memory for run keys, only acquires with a new key are rejected, until a forget", function*() {
  const cluster = yield* Effect.provideService(makeCluster(3), MemoryLimit, 40_000)
  const { locks } = cluster.at(cluster.others(yield* cluster.elect)[0]!)
  const running = yield* during(locks.acquire("running", monday))
  const { session } = yield* during(locks.openSession({ ttlMs: 60_000, label: "" }))
  const runIn = Effect.fnUntraced(function*(name: string) {
    const { token } = yield* locks.acquire(name, { ...monday, session })
    yield* SessionApi.release(locks, name, { session, token, complete: true })
  })
  const names = Array.from({ length: 30 }, (_, at) => `jobs/${at}`)
  const rejection = yield* during(Effect.flip(Effect.forEach(names, runIn)))
  assert.deepInclude<object>(rejection, { _tag: "Overloaded", limit: "run-keys" })
  yield* during(locks.acquire("plain", wanted))
  const completion = { session: running.session, token: running.token, complete: true }
  assert.isTrue((yield* during(SessionApi.release(locks, "running", completion))).completed)
  yield* during(locks.forget("jobs/", { byPrefix: true }))
  yield* during(runIn("jobs/29"))
})

for (const role of ["follower", "leader"] as const) {
  clusterTest(`an acquire with a run key is rejected until an older ${role} is upgraded`, function*() {
    const cluster = yield* makeCluster(3)
    const [old, current] = cluster.others(yield* cluster.elect)
    yield* cluster.crash(old!)
    yield* cluster.start(old!, { ...ourVersions, newest: oldestSupportedRelease.peerProtocol })
    yield* TestClock.adjust(2_000)
    if (role === "leader") {
      yield* during(cluster.at(yield* cluster.elect).node.administer({ _tag: "Transfer", to: old! }))
    }
    const { locks, lockStore } = cluster.at(current!)
    assert.deepInclude<object>(yield* during(Effect.flip(locks.acquire("job", monday))), {
      _tag: "NodeTooOld",
      node: old
    })
    assert.strictEqual((yield* during(Effect.flip(locks.forget("job", {}))))._tag, "NodeTooOld")
    yield* during(locks.acquire("plain", wanted))
    assert.isAtMost(lockStore.format(), oldestSupportedRelease.lockSnapshot)

    yield* cluster.crash(old!)
    yield* cluster.start(old!)
    yield* TestClock.adjust(3_000)
    assert.isTrue((yield* during(run(locks, "job", "monday"))).completed)
  })
}
