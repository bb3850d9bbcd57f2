/** Claims that release 5a4fc2e created for etcd clients, on a real lock table. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { leaseSession, perform } from "../../../src/ports/etcd/Backend.ts"
import type { GrpcError } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import * as Kv from "../../../src/ports/etcd/Kv.ts"
import { ownerOf, queueKey } from "../../../src/ports/etcd/LeaseIds.ts"
import * as Recipes from "../../../src/ports/etcd/LockAndElectionServices.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { openWatch } from "../../../src/ports/etcd/Watch.ts"
import { client, memoryCluster, memoryPort } from "./support/MemoryPort.ts"
import { aheadRequest, enqueueRequest, queueOf } from "./support/Mutex.ts"

const { compareTargets } = Messages

const oldPort = Effect.map(memoryPort, (port) => ({
  ...port,
  /** Creates a claim on the lock `l` as that release did, and returns its lease. */
  claim: Effect.fnUntraced(function*(value: string, plainOwner?: string) {
    const lease = yield* port.lease
    const session = leaseSession(port.context, client, lease)
    const acquire = { _tag: "Acquire", lock: "l", owner: plainOwner ?? ownerOf(session), waitMs: 1e9, value } as const
    yield* Effect.forkChild(perform(port.context, client, session, acquire))
    yield* TestClock.adjust("1 second")
    return lease
  }),
  view: Effect.map(port.context.locks.get("l", "stale"), ({ holders, queueLength }) => ({ ...holders[0], queueLength }))
}))

const proclaim = (lease: bigint, createRevision: bigint, value: string) => {
  const key = queueKey("l", lease)
  const compare = [{ key, target: compareTargets.create, createRevision }]
  return { compare, success: [{ put: { key, lease, value: Buffer.from(value) } }] }
}

it.effect("The keys of a holder and a waiter can be read, updated and deleted, and stay ahead of a later client", () =>
  Effect.gen(function*() {
    const { claim, context, lease, range, remove, txn, view } = yield* oldPort
    const [holder, waiter, later] = [yield* claim("first"), yield* claim("second"), yield* lease]
    const last = yield* Effect.forkChild(Recipes.acquire(context, client, { name: Buffer.from("l"), lease: later }))
    for (const [id, createRevision, value] of [[holder, 1n, "first"], [waiter, waiter, "second"]] as const) {
      const { kvs } = yield* range({ key: queueKey("l", id) })
      assert.deepInclude(kvs![0], { createRevision, lease: id, value: Buffer.from(value) })
    }
    assert.isFalse((yield* txn(proclaim(holder, 2n, "wrong revision"))).succeeded)
    assert.isTrue((yield* txn(proclaim(holder, 1n, "one"))).succeeded)
    const update = yield* Effect.forkChild(txn(proclaim(waiter, waiter, "two")))
    yield* TestClock.adjust("1 second")
    assert.deepInclude(yield* view, { token: 1, value: "one", queueLength: 2 })

    assert.strictEqual((yield* remove(queueKey("l", holder))).deleted, 1)
    yield* TestClock.adjust("1 second")
    assert.isTrue((yield* Fiber.join(update)).succeeded)
    assert.deepInclude(yield* view, { value: "two", queueLength: 1 })
    assert.isUndefined(last.pollUnsafe())

    const { compare } = proclaim(waiter, waiter, "")
    assert.isTrue((yield* txn({ compare, success: [{ deleteRange: { key: queueKey("l", waiter) } }] })).succeeded)
    assert.strictEqual((yield* Fiber.join(last)).token, BigInt((yield* view).token!))
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A waiter leaves the queue by deleting its key or canceling its call, but a canceled holder stays", () =>
  Effect.gen(function*() {
    const { claim, context, remove, view } = yield* oldPort
    const [holder, deleted, canceled] = [yield* claim("a"), yield* claim("b"), yield* claim("c")]
    assert.strictEqual((yield* remove(queueKey("l", deleted))).deleted, 1)
    assert.deepInclude(yield* view, { token: 1, queueLength: 1 })
    for (const lease of [canceled, holder]) yield* Kv.leaveQueue(context, client, queueKey("l", lease))
    assert.deepInclude(yield* view, { token: 1, queueLength: 0 })
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A request from which a waiter could conclude that it holds the lock fails with a final error", () =>
  Effect.gen(function*() {
    const { claim, context, range, txn, view } = yield* oldPort
    const [, waiter] = [yield* claim("a"), yield* claim("b")]
    const placeholder = Buffer.from(`l/before-${waiter.toString(16)}`)
    const watch = (request: Parameters<typeof Messages.WatchCreateRequest.make>[0]) =>
      openWatch(context, client, Messages.WatchCreateRequest.make(request))
    const calls: ReadonlyArray<Effect.Effect<unknown, GrpcError>> = [
      range(aheadRequest("l", waiter)),
      range({ key: placeholder }),
      txn(enqueueRequest("l", waiter)),
      watch({ key: placeholder }),
      watch({ key: queueKey("l", waiter) }),
      watch({ ...queueOf("l"), startRevision: 1n << 60n })
    ]
    for (const call of calls) assert.strictEqual((yield* Effect.flip(Effect.asVoid(call))).status, "unimplemented")
    assert.deepInclude(yield* view, { token: 1, queueLength: 1 })
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A plain key excludes other clients, and can be read and deleted", () =>
  Effect.gen(function*() {
    const { claim, txn } = yield* oldPort
    const [key, value, lease] = [Buffer.from("l"), Buffer.from("mine"), yield* claim("mine", "etcd 0123456789ab")]
    const create = txn({ compare: [{ key }], success: [{ put: { key, value, lease } }], failure: [{ range: { key } }] })
    assert.deepStrictEqual((yield* create).responses![0]!.range!.kvs![0]!.value, value)
    const release = txn({
      compare: [{ key, target: compareTargets.value, value }],
      success: [{ deleteRange: { key } }]
    })
    assert.deepStrictEqual([(yield* release).succeeded, (yield* create).succeeded], [true, true])
  }).pipe(Effect.provide(memoryCluster)))
