/** What one account can do to the keys of another, and what happens to its own when it loses a permission. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { defaults } from "../../../src/api/Limits.ts"
import * as FairScheduler from "../../../src/limiters/FairScheduler.ts"
import { makeBackend } from "../../../src/ports/etcd/Backend.ts"
import type { Encodable } from "../../../src/ports/etcd/grpc/Protobuf.ts"
import * as Kv from "../../../src/ports/etcd/Kv.ts"
import { grantLease } from "../../../src/ports/etcd/LeaseCalls.ts"
import { queueKey } from "../../../src/ports/etcd/LeaseIds.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { openWatch } from "../../../src/ports/etcd/Watch.ts"
import { WatchHub } from "../../../src/ports/etcd/WatchHub.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import { LocalNode } from "../../../src/server/LocalNodeState.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { accountWith, change, guarded, live, withKey } from "../../server/access/Accounts.ts"
import { client as keylessClient } from "./support/MemoryPort.ts"
import { enqueueRequest, queueOf } from "./support/Mutex.ts"

const cluster = Layer.merge(LocalNode.layer, SecureRandom.layerWebCrypto).pipe(Layer.provideMerge(live))

const port = Effect.fnUntraced(function*() {
  yield* change({ _tag: "Close" })
  yield* change({ _tag: "SetRights", account: "anonymous", may: ["acquire:jobs/*"] })
  yield* accountWith("reader", "look:*")
  yield* accountWith("worker", "acquire:jobs/*")
  const real = yield* Locks
  const backend = makeBackend({
    locks: yield* guarded,
    node: yield* LocalNode,
    random: yield* SecureRandom.SecureRandom,
    guard: yield* Guard,
    limits: defaults
  })
  const context = { ...backend, hub: new WatchHub(backend, yield* FairScheduler.make) }
  const clientOf = (caller: Caller) => {
    const client = { ...keylessClient, caller }
    const txn = (request: Encodable<typeof Messages.TxnRequest>) =>
      Kv.txn(backend, client, Messages.TxnRequest.make(request))
    return {
      txn,
      lease: Effect.map(grantLease(backend, client, 600), ({ id }) => id),
      range: (request: Encodable<typeof Messages.RangeRequest>) =>
        Kv.range(backend, client, Messages.RangeRequest.make(request)),
      remove: (key: Buffer) => Kv.deleteRange(backend, client, Messages.DeleteRangeRequest.make({ key })),
      createPlain: (key: Buffer, lease: bigint) => txn({ compare: [{ key }], success: [{ put: { key, lease } }] }),
      firstEvents: (request: Encodable<typeof Messages.WatchCreateRequest>) =>
        Effect.flatMap(
          openWatch(context, client, Messages.WatchCreateRequest.make(request)),
          (watch) => Effect.flip(watch.run((events) => Effect.fail(events)))
        ) as Effect.Effect<ReadonlyArray<Messages.Event>>
    }
  }
  return {
    clientOf,
    keyless: clientOf(noCredentials),
    reader: clientOf(withKey("reader")),
    worker: clientOf(withKey("worker")),
    view: real.get("jobs/a", "linearizable")
  }
})

const plainKey = Buffer.from("jobs/a")

describe("etcd keys of anonymous clients", () => {
  it.effect("an anonymous client's key name and lease are visible only to accounts that may acquire the lock", () =>
    Effect.gen(function*() {
      const { keyless, reader, worker } = yield* port()
      const lease = yield* keyless.lease
      const revision = (yield* keyless.txn(enqueueRequest("jobs/a", lease))).header!.revision!
      const own = [queueKey("jobs/a", lease).toString(), lease]
      const alias = [`jobs/a/holder-${revision}`, -1n]
      for (const [client, expected] of [[keyless, own], [worker, own], [reader, alias]] as const) {
        const { kvs } = yield* client.range(queueOf("jobs/a"))
        const [event] = yield* client.firstEvents({ ...queueOf("jobs/a"), startRevision: revision })
        for (const kv of [kvs![0]!, event!.kv!]) assert.deepStrictEqual([kv.key!.toString(), kv.lease], expected)
      }
    }).pipe(Effect.provide(cluster)))

  it.effect("only accounts that may acquire the lock can change an anonymous client's queue key", () =>
    Effect.gen(function*() {
      const { keyless, reader, view, worker } = yield* port()
      const lease = yield* keyless.lease
      const key = queueKey("jobs/a", lease)
      yield* keyless.txn(enqueueRequest("jobs/a", lease, "mine"))
      yield* Effect.flip(reader.remove(key))
      yield* Effect.flip(reader.txn({ success: [{ put: { key, value: Buffer.from("other"), ignoreLease: true } }] }))
      assert.strictEqual((yield* view).holders[0]!.value, "mine")
      assert.strictEqual((yield* worker.remove(key)).deleted, 1)
    }).pipe(Effect.provide(cluster)))

  it.effect("a read-only account cannot delete an anonymous client's plain key", () =>
    Effect.gen(function*() {
      const { keyless, reader, worker } = yield* port()
      yield* keyless.createPlain(plainKey, yield* keyless.lease)
      assert.match((yield* Effect.flip(reader.remove(plainKey))).message, /holdfast free/)
      assert.strictEqual((yield* worker.remove(plainKey)).deleted, 1)
    }).pipe(Effect.provide(cluster)))

  it.effect("an anonymous client can delete its queue key after losing the acquire permission", () =>
    Effect.gen(function*() {
      const { keyless } = yield* port()
      const lease = yield* keyless.lease
      yield* keyless.txn(enqueueRequest("jobs/a", lease))
      yield* change({ _tag: "SetRights", account: "anonymous", may: ["acquire:other"] })
      assert.strictEqual((yield* keyless.remove(queueKey("jobs/a", lease))).deleted, 1)
    }).pipe(Effect.provide(cluster)))
})

it.effect("The permission to see a lock covers its queue keys, but not the locks under its name", () =>
  Effect.gen(function*() {
    const { clientOf, worker } = yield* port()
    yield* accountWith("narrow", "look:jobs/a")
    const { range } = clientOf(withKey("narrow"))
    const { header } = yield* worker.txn(enqueueRequest("jobs/a", yield* worker.lease))
    assert.strictEqual((yield* range({ key: Buffer.from(`jobs/a/holder-${header!.revision}`) })).count, 1)
    assert.strictEqual((yield* Effect.flip(range({ key: Buffer.from("jobs/a/secret") }))).status, "permissionDenied")
  }).pipe(Effect.provide(cluster)))
