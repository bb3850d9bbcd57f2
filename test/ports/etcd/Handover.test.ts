/** The handover of a mutex to a waiter at a follower. No heartbeat is due while these tests wait. */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { SecureRandom } from "effect/crypto"
import { holdMillisMax, holdUntilFirst, progressMillis } from "../../../src/ports/etcd/HeldPredecessorRead.ts"
import * as Kv from "../../../src/ports/etcd/Kv.ts"
import { queueKey } from "../../../src/ports/etcd/LeaseIds.ts"
import { Watcher } from "../../../src/ports/etcd/WatchHub.ts"
import { LocalNode, localNodeOf } from "../../../src/server/LocalNodeState.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { clusterTest, during, makeCluster, pass, type Running } from "../../scenarios/cluster/Cluster.ts"
import { client, memoryPort } from "./support/MemoryPort.ts"
import { aheadRequest, enqueueRequest } from "./support/Mutex.ts"

const portAt = ({ locks, node }: Running) =>
  memoryPort.pipe(
    Effect.provideService(Locks, locks),
    Effect.provideService(LocalNode, localNodeOf(node)),
    Effect.provide(SecureRandom.layerWebCrypto)
  )

/** One client holds the mutex through the leader. Another one has entered its queue, behind `othersCount` waiters. */
const queuedBehind = Effect.fnUntraced(function*(othersCount: number) {
  const timings = { heartbeatMillis: 1_000, clockTickMillis: 1_000, electionMillisMin: 3_000, electionMillisMax: 4_000 }
  const cluster = yield* makeCluster(3, undefined, { timings: { ...timings, clockStepMillisMax: 3_000 } })
  const leaderId = yield* cluster.elect
  const [followerId] = cluster.others(leaderId)
  const [leader, follower] = [yield* portAt(cluster.at(leaderId)), yield* portAt(cluster.at(followerId!))]
  const [holder, waiter] = [yield* during(leader.lease), yield* during(leader.lease)]
  const others = yield* during(Effect.replicateEffect(leader.lease, othersCount))
  yield* during(Effect.forEach([holder, ...others], (lease) => leader.txn(enqueueRequest("job", lease))))
  const revision = (yield* during(leader.txn(enqueueRequest("job", waiter)))).header!.revision!
  const read = (timeoutMillis = Infinity, node = follower.context.node) => {
    const hold = holdUntilFirst({ ...follower.context, node }, { ...client, timeoutMillis })
    return Effect.forkChild(Kv.range(follower.context, client, aheadRequest("job", revision), hold))
  }
  const watch = (start: string) =>
    Effect.forkChild(
      Effect.flip(follower.context.hub.follow(client, { start }, new Watcher(Number(revision) + 1), Effect.fail))
    )
  const remove = (lease: bigint) => during(leader.remove(queueKey("job", lease)))
  return { leader, follower, locks: cluster.at(leaderId).locks, holder, others, waiter, read, watch, remove }
})

const contended = queuedBehind(0)

describe("A watch at a follower", () => {
  clusterTest("a watch at a follower gets a deletion before the next heartbeat", function*() {
    const { holder, remove, watch } = yield* contended
    const events = yield* watch(queueKey("job", holder).toString())
    yield* Effect.andThen(remove(holder), pass(10))
    assert.isDefined(events.pollUnsafe())
  })
})

describe("A waiter's read of its predecessor", () => {
  clusterTest("the read returns no key and the fencing token as soon as the holder unlocks", function*() {
    const { holder, locks, read, remove } = yield* contended
    const response = yield* read()
    yield* pass(50)
    assert.isUndefined(response.pollUnsafe())
    yield* Effect.andThen(remove(holder), pass(10))
    assert.isDefined(response.pollUnsafe())
    const { header, kvs } = yield* Fiber.join(response)
    assert.deepStrictEqual([kvs, yield* during(locks.check("job", Number(header!.revision)))], [[], true])
  })

  for (const [timeoutMillis, heldMillis] of [[Infinity, progressMillis], [400, 100]] as const) {
    clusterTest(`with a timeout of ${timeoutMillis}, the read returns the holder after ${heldMillis} ms`, function*() {
      const { holder, read } = yield* contended
      const response = yield* read(timeoutMillis)
      yield* pass(heldMillis - 1)
      assert.isUndefined(response.pollUnsafe())
      yield* pass(20)
      assert.isDefined(response.pollUnsafe())
      assert.deepStrictEqual((yield* Fiber.join(response)).kvs![0]!.key, queueKey("job", holder))
    })
  }

  for (
    const [outcome, othersCount, handovers, heldMillis] of [
      ["until its own grant", 5, 6, 6 * 200],
      ["until the holder stops changing", 5, 3, 4 * progressMillis],
      ["for at most five seconds", 30, 30, holdMillisMax]
    ] as const
  ) {
    clusterTest(`while the queue advances, the read is held ${outcome}`, function*() {
      const { holder, leader, others, read } = yield* queuedBehind(othersCount)
      const unlock = (lease: bigint) => Effect.delay(leader.remove(queueKey("job", lease)), 200)
      yield* Effect.forkChild(Effect.forEach([holder, ...others].slice(0, handovers), unlock))
      const response = yield* read()
      yield* pass(heldMillis - 1)
      assert.isUndefined(response.pollUnsafe())
      yield* pass(20)
      assert.isDefined(response.pollUnsafe())
      assert.lengthOf((yield* Fiber.join(response)).kvs!, outcome === "until its own grant" ? 0 : 1)
    })
  }

  clusterTest("the read ignores a local state from before the holder acquired the lock", function*() {
    const { follower, holder, read } = yield* contended
    const empty = { revision: 1, count: 0, kvs: [] }
    const outcome = { _tag: "Done", succeeded: true, revision: 1, results: [empty, empty] }
    const { node } = follower.context
    const queryStale: typeof node.queryStale = (query) =>
      query._tag === "KeyRead" ? Effect.succeed({ _tag: "KeyRead", outcome } as never) : node.queryStale(query)
    const response = yield* read(Infinity, { ...node, queryStale })
    const { kvs } = yield* during(Effect.orElseSucceed(Fiber.join(response), () => ({ kvs: [] })))
    assert.deepStrictEqual(kvs!.map(({ key }) => key), [queueKey("job", holder)])
  })

  clusterTest("the read fails if the waiter's key is deleted before the holder unlocks", function*() {
    const { holder, leader, read, waiter } = yield* contended
    const response = yield* read()
    yield* pass(50)
    yield* during(
      Effect.forEach([waiter, holder], (lease) => leader.remove(queueKey("job", lease)), { concurrency: 2 })
    )
    assert.include((yield* during(Effect.flip(Fiber.join(response)))).message, "lease not found")
  })
})
