/**
 * Tests what clients see through a node that has stopped applying entries, while the fault lasts.
 */
import { assert, describe } from "@effect/vitest"
import { Duration, Effect, Fiber, Layer, Stream } from "effect"
import { TestClock } from "effect/testing"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { allowed, failWhenDenied } from "../../../src/server/access/AuthorizationGuard.ts"
import { ClusterAdmin } from "../../../src/server/cluster/ClusterAdmin.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"
import { eventsIn, makeEvents } from "../../../src/server/events/Events.ts"
import type { Locks } from "../../../src/server/locks/Locks.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { accountWith, as, change, noWait, tagOf, withKey } from "../../server/access/Accounts.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { clusterTest, during, makeCluster, wanted } from "./Cluster.ts"
import { portsOf } from "./GuardedNode.ts"

const [worker, former] = [withKey("worker"), withKey("former")]
const session = { ttlMs: 60_000, label: "" }

const advance = (millis: number) => Effect.replicateEffect(TestClock.adjust(25), millis / 25, { discard: true })

/** A cluster with two accounts and a held lock. `faulty` is the first leader, and `healthy` is another node. */
const setUp = Effect.gen(function*() {
  const cluster = yield* makeCluster(3)
  const id = yield* cluster.elect
  const [faulty, healthy] = [cluster.at(id), cluster.at(cluster.others(id)[0]!)]
  const administer = <A, E>(effect: Effect.Effect<A, E, RaftNode>) =>
    during(Effect.provideService(effect, RaftNode, healthy.node))
  for (const account of ["worker", "former"]) yield* administer(accountWith(account, "admin"))
  const held = yield* during(healthy.locks.acquire("job", { ...wanted, ...session }))
  const ports = yield* portsOf(faulty)
  yield* during(ports.guard.catchUpFor(worker))
  const fail = Effect.fnUntraced(function*(fault: "full" | "hangs" | "partition") {
    if (fault !== "partition") cluster.disk(id).trouble(fault)
    else for (const other of cluster.others(id)) yield* cluster.network.partition(id, other)
    yield* during(faulty.node.freshness.untilStale)
    yield* advance(100)
  })
  const revoke = administer(change({ _tag: "Revoke", account: "former", key: null }))
  return { ...ports, administer, cluster, fail, faulty, healthy, held, id, revoke }
})

const renewalAt = Effect.fnUntraced(function*(locks: Locks["Service"], caller: typeof worker) {
  const opened = yield* during(as(caller)(locks.openSession(session)))
  return (at = locks) =>
    during(as(caller)(tagOf(at.execute({ _tag: "RenewSession" }, at.sessionOf(opened.session, caller)))))
})

describe.each(["full", "hangs", "partition"] as const)("a node with the fault %s", (fault) => {
  clusterTest("a wait ends with a retryable error, and its retry on another node gets the grant", function*() {
    const { fail, faulty, healthy, held } = yield* setUp
    const request = { ...noWait, waitMs: 60_000, session: (yield* during(faulty.locks.openSession(session))).session }
    const waiter = yield* Effect.forkChild(tagOf(faulty.locks.acquire("job", request)))
    yield* advance(100)
    const later = yield* Effect.forkChild(healthy.locks.acquire("job", { ...wanted, ...session, waitMs: 60_000 }))
    yield* fail(fault)
    assert.strictEqual(yield* during(Fiber.join(waiter), 10), "OutcomeUnknown")
    yield* during(SessionApi.release(healthy.locks, "job", held))
    assert.isAbove((yield* during(healthy.locks.acquire("job", request), 100)).token, held.token)
    assert.isUndefined(later.pollUnsafe())
  })

  clusterTest("a waiter that does not know its session does not block the lock", function*() {
    const { fail, faulty, healthy, held } = yield* setUp
    yield* Effect.forkChild(tagOf(faulty.locks.acquire("job", { ...wanted, waitMs: 60_000 })))
    yield* advance(100)
    yield* fail(fault)
    yield* during(SessionApi.release(healthy.locks, "job", held))
    yield* advance(wanted.ttlMs)
    assert.isEmpty((yield* during(healthy.locks.get("job", "linearizable"))).holders)
  })

  clusterTest("event streams end, while stale reads continue and report their age", function*() {
    const { fail, faulty, locks } = yield* setUp
    const batches = yield* (yield* makeEvents(faulty.node.events)).watch({ prefix: "" })
    const events = yield* Effect.forkChild(Stream.runCollect(eventsIn(batches)))
    yield* fail(fault)
    assert.strictEqual((yield* during(Fiber.join(events), 10)).at(-1)!.event, "cut-off")
    const { ageMillis } = yield* faulty.node.status
    yield* advance(2_000)
    assert.strictEqual((yield* faulty.node.status).ageMillis, ageMillis + 2_000)
    assert.lengthOf((yield* as(worker)(locks.get("job", "stale"))).holders, 1)
  })

  clusterTest("a backup is rejected only if a leader has newer entries", function*() {
    const { fail, faulty } = yield* setUp
    yield* fail(fault)
    const node = Layer.succeed(RaftNode, faulty.node)
    const layer = ClusterAdmin.layer.pipe(Layer.provide(ClusterStatus.layer), Layer.provide([node, serverDefaults]))
    const { downloadSnapshot } = yield* Effect.provide(ClusterAdmin, layer)
    assert.strictEqual(yield* during(tagOf(downloadSnapshot)), fault === "partition" ? "done" : "SnapshotFailed")
  })

  clusterTest("a revoked key can neither acquire, read nor administer", function*() {
    const { fail, guard, locks, revoke } = yield* setUp
    yield* fail(fault)
    yield* revoke
    const results = Effect.all([
      tagOf(locks.acquire("free", wanted)),
      tagOf(locks.get("job", "linearizable")),
      tagOf(allowed(guard, "makeKey", undefined, Effect.void))
    ], { concurrency: "unbounded" })
    const expected = fault === "partition" ? "NoLeader" : "Unauthenticated"
    assert.deepStrictEqual(yield* during(as(former)(results)), [expected, expected, expected])
  })
})

describe("a node that is behind a reachable leader", () => {
  clusterTest("a revocation ends connections and renewals within a second, but only those of its key", function*() {
    const { fail, guard, locks, revoke } = yield* setUp
    const [valid, revoked] = [yield* renewalAt(locks, worker), yield* renewalAt(locks, former)]
    const connection = yield* Effect.forkChild(tagOf(failWhenDenied(guard, former, "whoAmI")))
    yield* fail("full")
    assert.strictEqual(yield* revoked(), "done")
    yield* revoke
    assert.strictEqual(yield* during(Fiber.join(connection), 1_000), "Unauthenticated")
    assert.deepStrictEqual([yield* valid(), yield* revoked()], ["done", "Unauthenticated"])
  })

  clusterTest("a key that was created during the fault obtains a free lock, and a new wait ends", function*() {
    const { administer, fail, guard, locks } = yield* setUp
    yield* fail("full")
    yield* administer(accountWith("new", "acquire:*"))
    yield* during(guard.catchUpFor(withKey("new")), 200)
    const acquire = (name: string) => as(withKey("new"))(tagOf(locks.acquire(name, { ...wanted, waitMs: 60_000 })))
    assert.strictEqual(yield* during(acquire("free"), 100), "done")
    assert.strictEqual(yield* during(acquire("job"), 1_300), "OutcomeUnknown")
  })

  clusterTest("a request that was built from permissions that have changed must be retried", function*() {
    const { administer, fail, locks } = yield* setUp
    yield* fail("full")
    yield* administer(change({ _tag: "SetRights", account: "worker", may: ["look:*"] }))
    const list = during(as(worker)(tagOf(locks.list({ limit: 10, consistency: "linearizable" }))))
    assert.deepStrictEqual([yield* list, yield* list], ["NoLeader", "done"])
  })

  clusterTest("if a node cannot obtain the leader's access table, only renewals are forwarded", function*() {
    const { fail, faulty, healthy, locks, revoke } = yield* setUp
    const renew = yield* renewalAt(locks, worker)
    yield* fail("full")
    yield* revoke
    const countOnly = yield* portsOf({ ...faulty, node: { ...faulty.node, syncAccess: healthy.node.syncAccess } })
    assert.strictEqual(yield* renew(countOnly.locks), "done")
    assert.strictEqual(yield* during(as(former)(tagOf(countOnly.locks.acquire("free", wanted)))), "NoLeader")
  })

  clusterTest("a read of many keys needs one confirmation, even if the leader responds slowly", function*() {
    const { fail, faulty } = yield* setUp
    yield* fail("full")
    const syncAccess = Effect.delay(faulty.node.syncAccess, 600)
    const { locks } = yield* portsOf({ ...faulty, node: { ...faulty.node, syncAccess } })
    assert.lengthOf((yield* during(as(worker)(locks.keys(["a", "b", "c"], "linearizable")), 700)).keys, 3)
  })

  clusterTest("a client that disconnects during the confirmation releases its lock, but acquires none", function*() {
    const { fail, healthy, locks } = yield* setUp
    const { session: id } = yield* during(as(worker)(locks.openSession(session)))
    const { token } = yield* during(as(worker)(locks.acquire("own/a", { ...noWait, session: id })))
    yield* fail("full")
    const context = { ...locks.sessionOf(id, worker), caller: worker, seqDone: undefined }
    locks.perform({ _tag: "Release", lock: "own/a", token }, context, () => {})("detached")
    locks.perform({ _tag: "Acquire", lock: "own/b", ...noWait }, context, () => {})("disconnected")
    yield* advance(200)
    assert.isEmpty((yield* during(healthy.locks.list({ prefix: "own/", limit: 9, consistency: "linearizable" }))).locks)
  })

  clusterTest("more waits than one batch all end, and waits last again after the disk recovers", function*() {
    const { cluster, fail, faulty, id } = yield* setUp
    const wait = tagOf(faulty.locks.acquire("job", { ...wanted, ...session, waitMs: 5_000 }))
    const waiters = yield* Effect.forkChild(Effect.replicateEffect(wait, 600, { concurrency: "unbounded" }))
    yield* advance(100)
    yield* fail("full")
    assert.deepStrictEqual(new Set(yield* during(Fiber.join(waiters), 50)), new Set(["OutcomeUnknown"]))
    cluster.disk(id).trouble(null)
    yield* advance(3_000)
    assert.strictEqual(yield* during(wait), "WaitTimeout")
  })
})

describe("a follower whose links slow down gradually", () => {
  const withDelay = Effect.fnUntraced(function*(oneWayMillis: number) {
    const { cluster, faulty: leader, id, revoke } = yield* setUp
    const slow = cluster.others(id)[1]!
    const { node } = cluster.at(slow)
    const { guard, locks } = yield* portsOf(cluster.at(slow))
    yield* advance(100)
    const renew = yield* renewalAt(locks, worker)
    const wait = as(worker)(locks.acquire("job", { ...wanted, ...session, waitMs: 60_000 }))
    const waiter = yield* Effect.forkChild(tagOf(wait))
    for (let millis = 25; millis <= oneWayMillis; millis += 25) {
      for (const other of cluster.others(slow)) yield* cluster.network.delay(slow, other, millis)
      yield* advance(100)
    }
    yield* advance(8_000)
    return { guard, leader, locks, node, renew, revoke, waiter }
  })

  clusterTest("with round trips of 400 ms, no request needs a confirmation", function*() {
    const { guard } = yield* withDelay(200)
    for (let check = 0; check < 40; check++) {
      assert.isTrue(guard.isConfirmed(worker))
      yield* advance(25)
    }
  })

  clusterTest("with round trips of 1 s, waits continue, and a renewal takes only one round trip", function*() {
    const { guard, locks, renew, waiter } = yield* withDelay(500)
    assert.isFalse(guard.isConfirmed(worker))
    assert.strictEqual(yield* during(as(worker)(tagOf(locks.acquire("free", wanted)))), "done")
    const [elapsed, result] = yield* Effect.timed(Effect.andThen(during(guard.catchUpFor(worker)), renew()))
    assert.deepStrictEqual([result, waiter.pollUnsafe()], ["done", undefined])
    assert.isBelow(Duration.toMillis(elapsed), 1_100)
  })

  clusterTest("with round trips of 4 s, a revoked key has no effect, waits end, and renewals work", function*() {
    const { leader, locks, node, renew, revoke, waiter } = yield* withDelay(2_000)
    yield* revoke
    assert.strictEqual(yield* during(as(former)(tagOf(locks.acquire("free", wanted)))), "Unauthenticated")
    assert.isEmpty((yield* during(leader.locks.get("free", "linearizable"))).holders)
    assert.isAtLeast((yield* node.status).ageMillis, 4_000)
    assert.deepStrictEqual([yield* during(Fiber.join(waiter), 10), yield* renew()], ["OutcomeUnknown", "done"])
  })
})

describe("a node without a fault of its own", () => {
  clusterTest("an election, followed by slow storage under all nodes, ends no wait and rejects no key", function*() {
    const { cluster, healthy, id } = yield* setUp
    const { locks } = yield* portsOf(healthy)
    const renew = yield* renewalAt(locks, worker)
    const waiter = yield* Effect.forkChild(as(worker)(locks.acquire("job", { ...wanted, ...session, waitMs: 60_000 })))
    const stale = yield* Effect.forkChild(healthy.node.freshness.untilStale)
    yield* advance(100)
    yield* cluster.crash(id)
    assert.strictEqual(yield* renew(), "done")
    for (const other of cluster.others(id)) cluster.disk(other).syncTakes(2_000)
    for (let count = 0; count < 3; count++) assert.strictEqual(yield* renew(), "done")
    assert.deepStrictEqual([waiter.pollUnsafe(), stale.pollUnsafe()], [undefined, undefined])
  })
})
