/**
 * The client with nodes that answer pings at once, but complete operations slowly or reject them. It leaves one such
 * node, and dials rarely if all nodes are alike.
 */
import { assert, describe } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { InvalidRequest, OutcomeUnknown, Overloaded } from "../../src/api/Problems.ts"
import type { Problem } from "../../src/api/rpc/StreamProtocol.ts"
import type { LockClient } from "../../src/client/LockClient.ts"
import type { NodeId } from "../../src/raft/Membership.ts"
import { clusterTest, during, makeCluster } from "../scenarios/cluster/Cluster.ts"
import { type Faults, makeClientCluster } from "./ClientCluster.ts"
import { makeHttpClients } from "./HttpCluster.ts"

const pass = (millis: number) => Effect.replicateEffect(TestClock.adjust(25), millis / 25, { discard: true })

const fork = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.forkChild(effect, { startImmediately: true })

/** Acquires and releases a lock ten times a second for a while. Returns the latencies and the longest gap. */
const cycleFor = Effect.fnUntraced(function*(client: LockClient["Service"], millis: number) {
  const latencies: Array<number> = []
  let grantedAt = yield* Clock.currentTimeMillis
  let gap = 0
  const cycle = Effect.scoped(Effect.gen(function*() {
    const startedAt = yield* Clock.currentTimeMillis
    yield* client.acquire("work")
    const now = yield* Clock.currentTimeMillis
    latencies.push(now - startedAt)
    gap = Math.max(gap, now - grantedAt)
    grantedAt = now
  }))
  const worker = yield* fork(Effect.forever(Effect.andThen(cycle, Effect.sleep(100))))
  yield* pass(millis)
  gap = Math.max(gap, (yield* Clock.currentTimeMillis) - grantedAt)
  yield* during(Fiber.interrupt(worker))
  return { gap, latencies, median: latencies.toSorted((a, b) => a - b)[latencies.length >> 1]! }
})

/** The delays end before the clients close, because nothing advances the clock then. */
const slowDown = ({ slowMillis }: Pick<Faults, "slowMillis">, id: NodeId, millis: number) =>
  Effect.acquireRelease(Effect.sync(() => slowMillis.set(id, millis)), () => Effect.sync(() => slowMillis.clear()))

describe("One slow node", () => {
  for (const millis of [300, 60_000]) {
    clusterTest(`a holder with a TTL of 5 s keeps its lock if its node takes ${millis} ms`, function*() {
      const { client, faults } = yield* makeClientCluster()
      const lock = yield* during((yield* client({ ttl: "5 seconds" })).acquire("a"))
      yield* slowDown(faults, faults.active!, millis)
      yield* pass(10_000)
      yield* lock.assertHeld
    })

    clusterTest(`acquires stay fast if the client's node takes ${millis} ms`, function*() {
      const { client, faults } = yield* makeClientCluster()
      const one = yield* client({ keepsSpare: true })
      const healthy = yield* cycleFor(one, 3_000)
      yield* slowDown(faults, faults.active!, millis)
      const { gap, median } = yield* cycleFor(one, 16_000)
      assert.isBelow(gap, 1_000)
      assert.isAtMost(median, 2 * healthy.median)
    })
  }

  clusterTest("an HTTP client leaves a slow node, and its waiter keeps its queue position", function*() {
    const cluster = yield* makeCluster(3)
    yield* cluster.elect
    const { client, faults } = yield* makeHttpClients(cluster)
    const [holder, first, second] = [yield* client(), yield* client({ ttl: "5 seconds" }), yield* client()]
    const lock = yield* during(holder.acquire("a"))
    const waiting = yield* fork(first.acquire("a"))
    yield* pass(200)
    const slow = faults.waits.at(-1)!
    const behind = yield* fork(second.acquire("a"))
    const held = yield* during(first.acquire("b"))
    yield* slowDown(faults, slow, 60_000)
    assert.isBelow((yield* cycleFor(first, 10_000)).gap, 1_500)
    yield* held.assertHeld
    yield* during(lock.release)
    yield* during(Fiber.join(waiting), 1_000)
    assert.isUndefined(behind.pollUnsafe())
  })
})

describe("Nodes that reject requests immediately", () => {
  const overloaded = new Overloaded({})

  /** The faults end before the clients close, because nothing advances the clock for their retries then. */
  const reject = (faults: Faults, ids: ReadonlyArray<NodeId>, problem: Problem) =>
    Effect.acquireRelease(
      Effect.sync(() => ids.forEach((id) => faults.rejecting.set(id, problem))),
      () => Effect.sync(() => [faults.rejecting, faults.slowMillis].forEach((map) => map.clear()))
    )

  for (const problem of [overloaded, new OutcomeUnknown({}), new InvalidRequest({ field: "body", detail: "proxy" })]) {
    clusterTest(`a holder keeps its lock if only its node responds with ${problem._tag}`, function*() {
      const { client, cluster, faults, linkedTo } = yield* makeClientCluster()
      const lock = yield* during((yield* client({ ttl: "5 seconds" })).acquire("a"))
      const rejecting = faults.active!
      yield* reject(faults, [rejecting], problem)
      // A resend then takes longer than the interval between two retries.
      for (const id of cluster.others(rejecting)) yield* slowDown(faults, id, 300)
      yield* pass(3_500)
      faults.slowMillis.clear()
      assert.lengthOf(linkedTo(), 1)
      assert.notInclude(linkedTo(), rejecting)
      yield* pass(5_000)
      yield* lock.assertHeld
    })
  }

  clusterTest("an acquire moves to another node long before the session's next renewal", function*() {
    const { client, faults } = yield* makeClientCluster()
    const one = yield* client({ ttl: "60 seconds" })
    yield* during(one.acquire("a"))
    yield* pass(100)
    yield* reject(faults, [faults.active!], overloaded)
    const acquiring = yield* fork(one.acquire("b"))
    yield* pass(3_500)
    assert.strictEqual(acquiring.pollUnsafe()?._tag, "Success")
  })
})

describe("Healthy or equally slow nodes", () => {
  clusterTest("a long wait on a healthy node causes no dial", function*() {
    const { client, faults } = yield* makeClientCluster()
    yield* during((yield* client()).acquire("a"))
    yield* fork((yield* client()).acquire("a"))
    yield* pass(200)
    const { connections } = faults
    yield* pass(10_000)
    assert.strictEqual(faults.connections, connections)
  })

  clusterTest("if all nodes are slow, a client makes progress and dials rarely", function*() {
    const { client, cluster, faults } = yield* makeClientCluster()
    const one = yield* client()
    const lock = yield* during(one.acquire("a"))
    for (const id of cluster.ids) yield* slowDown(faults, id, 600)
    yield* cycleFor(one, 5_000)
    const { connections } = faults
    const { latencies } = yield* cycleFor(one, 30_000)
    assert.isAbove(latencies.length, 20)
    // One switch, and one move to the leader, for each time that the timeout halves.
    assert.isAtMost(faults.connections - connections, 7)
    faults.slowMillis.clear()
    yield* pass(1_000)
    yield* lock.assertHeld
  })
})
