/** Calls at a node that has lost its leader or is too slow. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import type { NodeStatus } from "../../../src/node/NodeStatus.ts"
import * as EtcdPort from "../../../src/ports/etcd/EtcdPort.ts"
import { statuses } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { LocalNode } from "../../../src/server/LocalNodeState.ts"
import * as FakeGuard from "../../server/access/FakeGuard.ts"
import { freePorts } from "../../support/FreePorts.ts"
import { tlsDefaults } from "../../support/TlsDefaults.ts"
import { memoryCluster } from "./support/MemoryPort.ts"
import { open } from "./support/RawEtcd.ts"

it.live.each([
  { condition: "has no leader", change: { leaderId: null, leaderlessMillis: 2_000 } },
  { condition: "is too slow", change: { tooSlow: "too slow" } }
])(
  "a node that $condition fails only the calls that require a leader, and is not serving",
  ({ change }) =>
    Effect.gen(function*() {
      const [port = 0] = yield* freePorts(1)
      let status = { leaderId: "other", leaderlessMillis: 0, isCaughtUp: true, tooSlow: null } as NodeStatus
      yield* Layer.build(EtcdPort.layer({ host: "127.0.0.1", port })).pipe(
        Effect.provideService(LocalNode, { ...yield* LocalNode, status: Effect.sync(() => status) })
      )
      const { call, client } = yield* open(`127.0.0.1:${port}`)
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
      const health = yield* call(
        "/grpc.health.v1.Health/Check",
        Messages.HealthCheckRequest,
        {},
        Messages.HealthCheckResponse
      )
      assert.strictEqual(health.answer!.status, Messages.servingStatuses.notServing)
    }).pipe(Effect.provide([memoryCluster, FakeGuard.layer(), tlsDefaults, Logger.layer([])]))
)
