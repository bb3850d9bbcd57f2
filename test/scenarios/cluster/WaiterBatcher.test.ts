/** The handover of a busy lock: a new waiter shares the log entry of the next release. */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { SecureRandom } from "effect/crypto"
import { releaseGapMillisMax, releasesMin } from "../../../src/node/WaiterBatcher.ts"
import { queueKey } from "../../../src/ports/etcd/LeaseIds.ts"
import { LocalNode, localNodeOf } from "../../../src/server/LocalNodeState.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { memoryPort } from "../../ports/etcd/support/MemoryPort.ts"
import { enqueueRequest } from "../../ports/etcd/support/Mutex.ts"
import { clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"

const heartbeatMillis = 50

const start = Effect.gen(function*() {
  const cluster = yield* makeCluster(3, undefined, { timings: { heartbeatMillis } })
  const leaderId = yield* cluster.elect
  const [leader, follower] = [cluster.at(leaderId), cluster.at(cluster.others(leaderId)[0]!)]
  return { cluster, leaderId, leader, follower, entries: Effect.map(leader.node.status, (one) => one.commitIndex) }
})

/** Starts a request, and lets the cluster process it without advancing the clock. */
const submit = <A, E>(request: Effect.Effect<A, E>) =>
  Effect.tap(Effect.forkChild(request), Effect.replicateEffect(Effect.yieldNow, 50, { discard: true }))

/** Clients queue for one lock. In each handover, the holder releases the lock and immediately requests it again. */
const busyLock = Effect.fnUntraced(function*({ clientCount = 5, handovers = releasesMin, gapMillis = 2 } = {}) {
  const started = yield* start
  const { locks } = started.leader
  const { session } = yield* during(locks.openSession({ ttlMs: 60_000, label: "" }))
  const { label: _, ttlMs: __, ...defaults } = wanted
  const acquire = (owner: string, options = {}, at = locks) =>
    submit(at.acquire("job", { ...defaults, session, owner, waitMs: 30_000, ...options }))
  const queue = yield* Effect.forEach(Array.from({ length: clientCount }, (_, at) => `${at}`), (one) => acquire(one))
  /** Returns the owner that has released the lock. */
  const release = Effect.gen(function*() {
    const { owner, token } = yield* during(Fiber.join(queue.shift()!))
    yield* submit(SessionApi.release(locks, "job", { session, token }))
    return owner
  })
  const handOver = Effect.gen(function*() {
    yield* pass(gapMillis)
    const owner = yield* release
    queue.push(yield* acquire(owner))
    return owner
  })
  yield* Effect.replicateEffect(handOver, handovers)
  const queueLength = Effect.map(locks.get("job", "stale"), (lock) => lock.queueLength)
  return { ...started, acquire, handOver, queue, queueLength, release }
})

describe("A new waiter of a busy lock", () => {
  clusterTest("each handover takes one log entry, and the clients keep their order", function*() {
    const { entries, handOver } = yield* busyLock({ handovers: 10 })
    const before = yield* entries
    const owners = yield* Effect.replicateEffect(handOver, 40)
    assert.strictEqual(owners.join(""), "01234".repeat(8))
    assert.strictEqual((yield* entries) - before, 40)
  })

  clusterTest("waiters at the leader and at a follower keep their order past a retry interval", function*() {
    const { acquire, follower, queue, release } = yield* busyLock()
    queue.push(yield* acquire("forwarded", {}, follower.locks), yield* acquire("local"))
    yield* pass(300)
    const { queue: waiters } = yield* during(follower.locks.explain("job", "linearizable"))
    assert.deepStrictEqual(waiters.slice(-3).map(({ owner }) => owner), ["2", "forwarded", "local"])
    assert.deepStrictEqual((yield* Effect.replicateEffect(release, 7)).slice(-3), ["2", "forwarded", "local"])
  })

  clusterTest("if the holder keeps the lock, the waiter enters the queue by the next heartbeat", function*() {
    const { queueLength } = yield* busyLock()
    yield* pass(releaseGapMillisMax)
    assert.strictEqual(yield* queueLength, 3)
    yield* pass(heartbeatMillis + 1)
    assert.strictEqual(yield* queueLength, 4)
  })

  for (
    const [condition, options, length] of [
      ["the clock stands still", { gapMillis: 0 }, 4],
      ["handovers are slow", { gapMillis: releaseGapMillisMax + 1 }, 4],
      ["there were few handovers", { handovers: releasesMin - 1 }, 4],
      ["the queue is short", { clientCount: 3 }, 2]
    ] as const
  ) {
    clusterTest(`if ${condition}, the waiter enters the queue immediately`, function*() {
      assert.strictEqual(yield* (yield* busyLock(options)).queueLength, length)
    })
  }

  for (
    const [kind, owner, options, length] of [
      ["an acquire with a short wait", "new", { waitMs: 999 }, 5],
      ["an acquire that holds other locks", "new", { holding: [{ name: "other", token: 1 }] }, 5],
      ["a retry of the holder's acquire", "3", {}, 4]
    ] as const
  ) {
    clusterTest(`${kind} is not deferred, and follows the deferred waiter`, function*() {
      const { acquire, queueLength } = yield* busyLock()
      yield* acquire(owner, options)
      assert.strictEqual(yield* queueLength, length)
    })
  }

  clusterTest("a read completes while a waiter is deferred", function*() {
    const { leader } = yield* busyLock()
    const read = yield* submit(leader.locks.get("job", "linearizable"))
    assert.isDefined(read.pollUnsafe())
  })

  clusterTest("a deferred waiter at a follower is queued by the next leader", function*() {
    const { acquire, cluster, follower, leaderId } = yield* busyLock()
    yield* acquire("forwarded", {}, follower.locks)
    yield* Effect.andThen(cluster.crash(leaderId), pass(1_500))
    const { queue } = yield* during(follower.locks.explain("job", "linearizable"))
    assert.strictEqual(queue.at(-1)!.owner, "forwarded")
  })

  clusterTest("a handover of an etcd mutex takes one log entry", function*() {
    const { entries, follower } = yield* start
    const port = yield* memoryPort.pipe(
      Effect.provideService(Locks, follower.locks),
      Effect.provideService(LocalNode, localNodeOf(follower.node)),
      Effect.provide(SecureRandom.layerWebCrypto)
    )
    const leases = yield* during(Effect.replicateEffect(port.lease, 5))
    yield* during(Effect.forEach(leases, (lease) => port.txn(enqueueRequest("job", lease))))
    const handOver = Effect.fnUntraced(function*(lease: bigint) {
      yield* pass(2)
      const unlock = yield* submit(port.remove(queueKey("job", lease)))
      assert.strictEqual((yield* Fiber.join(unlock)).deleted, 1)
      yield* submit(port.txn(enqueueRequest("job", lease)))
    })
    yield* Effect.forEach([...leases, ...leases], handOver)
    const before = yield* entries
    yield* Effect.forEach(leases, handOver)
    assert.strictEqual((yield* entries) - before, leases.length)
  })
})
