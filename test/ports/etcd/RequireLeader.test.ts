/** Calls at a node that has lost its leader, lags or is too slow. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import type { NodeStatus } from "../../../src/node/NodeStatus.ts"
import * as EtcdPort from "../../../src/ports/etcd/EtcdPort.ts"
import { statuses } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { LocalNode } from "../../../src/server/LocalNodeState.ts"
import * as FakeGuard from "../../server/access/FakeGuard.ts"
import { freePorts } from "../../support/FreePorts.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { memoryCluster } from "./support/MemoryPort.ts"
import { open } from "./support/RawEtcd.ts"

const healthy = { leaderId: "other", leaderlessMillis: 0, isCaughtUp: true, tooSlow: null } as NodeStatus

const provideNode = Effect.provide([memoryCluster, FakeGuard.layer(), serverDefaults, Logger.layer([])])

const start = Effect.fnUntraced(function*(status: () => NodeStatus) {
  const [port = 0] = yield* freePorts(1)
  yield* Layer.build(EtcdPort.layer({ host: "127.0.0.1", port })).pipe(
    Effect.provideService(LocalNode, { ...yield* LocalNode, status: Effect.sync(status) })
  )
  const { call, client } = yield* open(`127.0.0.1:${port}`)
  const check = call("/grpc.health.v1.Health/Check", Messages.HealthCheckRequest, {}, Messages.HealthCheckResponse)
  return { client, health: Effect.map(check, ({ answer }) => answer!.status) }
})

it.live.each([[true, "serving"], [false, "notServing"]] as const)(
  "a node with a leader is serving only if it has caught up: %j",
  ([isCaughtUp, expected]) =>
    Effect.gen(function*() {
      const { health } = yield* start(() => ({ ...healthy, isCaughtUp }))
      assert.strictEqual(yield* health, Messages.servingStatuses[expected])
    }).pipe(provideNode)
)

it.live.each([
  { condition: "has no leader", change: { leaderId: null, leaderlessMillis: 2_000 } },
  { condition: "is too slow", change: { tooSlow: "too slow" } }
])(
  "a node that $condition fails only the calls that require a leader, and is not serving",
  ({ change }) =>
    Effect.gen(function*() {
      let status = healthy
      const { client, health } = yield* start(() => status)
      const watch = (metadata: Readonly<Record<string, string>>) =>
        client.open("Watch/Watch", Messages.WatchRequest, Messages.WatchResponse, metadata)
          .send({ create: { key: Buffer.from("leader") } })
      const [strict, lenient] = [watch({ hasleader: "true" }), watch({})]
      for (const stream of [strict, lenient]) {
        assert.isTrue(yield* Effect.promise(() => stream.until(({ length }) => length > 0)))
      }
      status = { ...status, ...change }
      const noLeader = { status: statuses.unavailable, message: "etcdserver: no leader" }
      assert.deepStrictEqual(yield* Effect.promise(() => strict.ended), noLeader)
      assert.deepStrictEqual(yield* Effect.promise(() => watch({ hasleader: "true" }).ended), noLeader)
      assert.isFalse(lenient.raw.closed)
      assert.strictEqual(yield* health, Messages.servingStatuses.notServing)
    }).pipe(provideNode)
)
