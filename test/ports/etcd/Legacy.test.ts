/**
 * Claims that are created while a member runs release 5a4fc2e, and their clients after the upgrade. The lock table is
 * real; until `upgrade` is called, the new commands fail as they do in a mixed cluster.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { NoLeader } from "../../../src/api/Problems.ts"
import type { Problem } from "../../../src/api/rpc/StreamProtocol.ts"
import type { GrpcError } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import * as Kv from "../../../src/ports/etcd/Kv.ts"
import { queueKey } from "../../../src/ports/etcd/LeaseIds.ts"
import * as Recipes from "../../../src/ports/etcd/LockAndElectionServices.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { openWatch } from "../../../src/ports/etcd/Watch.ts"
import { nodeTooOld } from "../../../src/server/locks/ErrorMapping.ts"
import { Locks, makeLocks } from "../../../src/server/locks/Locks.ts"
import { client, memoryCluster, memoryPort } from "./support/MemoryPort.ts"
import { aheadRequest, enqueueRequest, queueOf } from "./support/Mutex.ts"

/** A cluster in which key transactions fail with `problem` until `upgrade` is called. */
const clusterFailingWith = Effect.fnUntraced(function*(problem: Problem) {
  const real = yield* Locks
  let isMixed = true
  const locks = makeLocks({
    ...real,
    perform: (operation, inSession, settle) => {
      if (!isMixed || operation._tag !== "KeyTxn") return real.perform(operation, inSession, settle)
      settle(problem)
      return () => {}
    }
  })
  return {
    ...yield* Effect.provideService(memoryPort, Locks, locks),
    upgrade: () => isMixed = false,
    view: Effect.map(real.get("l", "stale"), ({ holders, queueLength }) => ({ ...holders[0], queueLength }))
  }
})

const mixedCluster = clusterFailingWith(nodeTooOld({ node: "old" }))

const { compareTargets } = Messages

it.effect("A holder and a waiter from before the upgrade keep their order ahead of a later client", () =>
  Effect.gen(function*() {
    const { context, lease, range, remove, txn, upgrade, view } = yield* mixedCluster
    const [holder, waiter, later] = [yield* lease, yield* lease, yield* lease]
    assert.strictEqual((yield* txn(enqueueRequest("l", holder))).header!.revision, 1n)
    assert.strictEqual((yield* txn(enqueueRequest("l", waiter, "one"))).header!.revision, waiter)
    upgrade()
    const last = yield* Effect.forkChild(Recipes.acquire(context, client, { name: Buffer.from("l"), lease: later }))
    const turn = yield* Effect.forkChild(range(aheadRequest("l", waiter)))
    yield* TestClock.adjust("1 second")
    assert.strictEqual((yield* txn(enqueueRequest("l", waiter))).responses![0]!.range!.kvs![0]!.createRevision, waiter)
    assert.strictEqual((yield* remove(queueKey("l", holder))).deleted, 1)
    assert.deepInclude(yield* Fiber.join(turn), { header: { revision: BigInt((yield* view).token!) }, kvs: [] })
    const key = queueKey("l", waiter)
    const compare = [{ key, target: compareTargets.create, createRevision: waiter }]
    assert.isTrue(
      (yield* txn({ compare, success: [{ put: { key, lease: waiter, value: Buffer.from("two") } }] })).succeeded
    )
    assert.deepInclude(yield* view, { value: "two", queueLength: 1 })
    assert.isUndefined(last.pollUnsafe())
    assert.isTrue((yield* txn({ compare, success: [{ deleteRange: { key } }] })).succeeded)
    assert.strictEqual((yield* Fiber.join(last)).token, BigInt((yield* view).token!))
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A waiter that watches its placeholder key across the upgrade is notified of its grant", () =>
  Effect.gen(function*() {
    const { context, lease, range, remove, txn, upgrade } = yield* mixedCluster
    const [holder, waiter] = [yield* lease, yield* lease]
    for (const one of [holder, waiter]) yield* txn(enqueueRequest("l", one))
    const poll = yield* Effect.forkChild(range(aheadRequest("l", waiter)))
    yield* TestClock.adjust("20 seconds")
    const { header, kvs } = yield* Fiber.join(poll)
    upgrade()
    const request = { key: kvs![0]!.key, startRevision: header!.revision, filters: [Messages.eventTypes.put] }
    const watch = yield* openWatch(context, client, Messages.WatchCreateRequest.make(request))
    const events = yield* Effect.forkChild(Effect.flip(watch.run((all) => Effect.fail(all))))
    yield* TestClock.adjust("1 second")
    assert.isUndefined(events.pollUnsafe())
    yield* remove(queueKey("l", holder))
    assert.deepStrictEqual(yield* Fiber.join(events), [{ type: 1, kv: { key: kvs![0]!.key, modRevision: 1n } }])
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A plain key from before the upgrade excludes others and can be deleted after it", () =>
  Effect.gen(function*() {
    const { lease, txn, upgrade } = yield* mixedCluster
    const [key, value, id] = [Buffer.from("l"), Buffer.from("mine"), yield* lease]
    const create = txn({
      compare: [{ key }],
      success: [{ put: { key, value, lease: id } }],
      failure: [{ range: { key } }]
    })
    assert.isTrue((yield* create).succeeded)
    assert.deepStrictEqual((yield* create).responses![0]!.range!.kvs![0]!.value, value)
    upgrade()
    assert.isFalse((yield* create).succeeded)
    const release = txn({
      compare: [{ key, target: compareTargets.value, value }],
      success: [{ deleteRange: { key } }]
    })
    assert.deepStrictEqual([(yield* release).succeeded, (yield* create).succeeded], [true, true])
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A mixed cluster serves the Lock service, and removes a canceled waiter but not a grant", () =>
  Effect.gen(function*() {
    const { context, lease, view } = yield* mixedCluster
    const [holder, waiter] = [yield* lease, yield* lease]
    const lock = (id: bigint) => Recipes.acquire(context, client, { name: Buffer.from("l"), lease: id })
    assert.strictEqual((yield* lock(holder)).token, 1n)
    const waiting = yield* Effect.forkChild(lock(waiter))
    yield* TestClock.adjust("30 seconds")
    assert.strictEqual((yield* view).queueLength, 1)
    yield* Fiber.interrupt(waiting)
    yield* Kv.leaveQueue(context, client, queueKey("l", holder))
    assert.deepInclude(yield* view, { token: 1, queueLength: 0 })
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A mixed cluster rejects a prefix that contains other locks instead of reporting it as empty", () =>
  Effect.gen(function*() {
    const { lease, range, txn } = yield* mixedCluster
    assert.strictEqual((yield* range(queueOf("l"))).count, 0)
    yield* txn(enqueueRequest("l/part", yield* lease))
    assert.strictEqual((yield* Effect.flip(range(queueOf("l")))).status, "unimplemented")
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A member of an unknown release causes an error instead of the legacy behavior", () =>
  Effect.gen(function*() {
    const { context, lease, range, txn, view } = yield* clusterFailingWith(
      nodeTooOld({ node: "n3", versionUnknown: true })
    )
    const calls: ReadonlyArray<Effect.Effect<unknown, GrpcError>> = [
      txn(enqueueRequest("l", yield* lease)),
      range(queueOf("l")),
      openWatch(context, client, Messages.WatchCreateRequest.make({ key: Buffer.from("l") }))
    ]
    for (const call of calls) assert.match((yield* Effect.flip(Effect.asVoid(call))).message, /n3 is not connected/)
    assert.isUndefined((yield* view).token)
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A watch at a node that has no leader and no revisions waits, and then reports ordered revisions", () =>
  Effect.gen(function*() {
    const { context, lease, txn, upgrade: electLeader } = yield* clusterFailingWith(new NoLeader({}))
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
