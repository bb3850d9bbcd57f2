/** Calls at a node whose state is stale, which the test decides. */
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Layer, Logger } from "effect"
import type { Staleness } from "../../../src/node/Freshness.ts"
import * as EtcdPort from "../../../src/ports/etcd/EtcdPort.ts"
import { statuses } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { LocalNode } from "../../../src/server/LocalNodeState.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import * as FakeGuard from "../../server/access/FakeGuard.ts"
import { freePorts } from "../../support/FreePorts.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { untilResult } from "../../support/Until.ts"
import { memoryCluster, memoryPort } from "./support/MemoryPort.ts"
import { open } from "./support/RawEtcd.ts"

const withServices = Effect.provide([memoryCluster, FakeGuard.layer(), serverDefaults, Logger.layer([])])

const key = Buffer.from("job")

const setUp = Effect.gen(function*() {
  const [port = 0] = yield* freePorts(1)
  const stale = yield* Deferred.make<Staleness>()
  const freshness = {
    currentSince: null,
    followingSince: null,
    isKnown: true,
    staleness: null as Staleness | null,
    untilStale: Deferred.await(stale)
  }
  const node = { ...yield* LocalNode, freshness }
  yield* Effect.provideService(Layer.build(EtcdPort.layer({ host: "127.0.0.1", port })), LocalNode, node)
  const become = (staleness: Staleness) => Deferred.succeed(stale, freshness.staleness = staleness)
  return { become, connect: open(`127.0.0.1:${port}`), grantLease: (yield* memoryPort).lease }
})

it.live.each(
  [
    ["diverged", "This node's state has diverged. Use another node.", statuses.unavailable],
    ["behind", "This node is behind its cluster. Use another node.", 0],
    ["leaderless", "This node cannot reach a leader. Use another node.", 0]
  ] as const
)(
  "a stale node ends its watches, and rejects other calls only if it has diverged: %j",
  ([staleness, message, ofRead]) =>
    withServices(Effect.gen(function*() {
      const { become, connect } = yield* setUp
      const watch = (yield* connect).client.open("Watch/Watch", Messages.WatchRequest, Messages.WatchResponse)
      assert.isTrue(yield* Effect.promise(() => watch.send({ create: { key } }).until(({ length }) => length > 0)))
      yield* become(staleness)
      assert.deepStrictEqual(yield* Effect.promise(() => watch.ended), { status: statuses.unavailable, message })
      const read = yield* (yield* connect).call("KV/Range", Messages.RangeRequest, { key }, Messages.RangeResponse)
      assert.strictEqual(read.status, ofRead)
    }))
)

it.live("a node that is behind ends a wait with GOAWAY, keeps the waiter queued and still renews its lease", () =>
  withServices(Effect.gen(function*() {
    const { become, connect, grantLease } = yield* setUp
    const { client } = yield* connect
    const lock = (lease: bigint) =>
      client.call("/v3lockpb.Lock/Lock", Messages.LockRequest, { name: key, lease }, Messages.LockResponse)
    const queueLength = Effect.map((yield* Locks).get("job", "linearizable"), (view) => view.queueLength)
    const [holder, waiter] = [yield* grantLease, yield* grantLease]
    const renewals = client.open("Lease/LeaseKeepAlive", Messages.LeaseRequest, Messages.LeaseKeepAliveResponse)
    yield* Effect.promise(() => lock(holder))
    const wait = lock(waiter)
    yield* untilResult(queueLength, (length) => length === 1)
    const goaway = new Promise((resolve) => client.session.once("goaway", resolve))
    yield* become("behind")
    assert.strictEqual((yield* Effect.promise(() => wait)).status, statuses.unavailable)
    yield* Effect.promise(() => goaway)
    assert.isTrue(yield* Effect.promise(() => renewals.send({ id: waiter }).until(([first]) => first?.ttl === 600)))
    assert.strictEqual(yield* queueLength, 1)
  })))
