/** Unauthenticated etcd clients near the connection limit. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { Unauthenticated } from "../../../src/api/Problems.ts"
import * as EtcdPort from "../../../src/ports/etcd/EtcdPort.ts"
import { statuses } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import * as GuardedLocks from "../../../src/server/access/GuardedLocks.ts"
import { LocalNode } from "../../../src/server/LocalNodeState.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import * as FakeGuard from "../../server/access/FakeGuard.ts"
import { freePorts } from "../../support/FreePorts.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { open } from "./support/RawEtcd.ts"

it.live("Connections of unauthenticated clients are evicted near the connection limit", () =>
  Effect.gen(function*() {
    const [port = 0] = yield* freePorts(1)
    const ports = EtcdPort.layer({ host: "127.0.0.1", port, connectionsMax: 10 })
    yield* Layer.build(ports.pipe(
      Layer.provide(Layer.effect(Locks, GuardedLocks.make)),
      Layer.provide(ClusterLocks.layer),
      Layer.provide(FakeGuard.layer(new Unauthenticated({ detail: "no key" }))),
      Layer.provide(LocalNode.layer),
      Layer.provide(MemoryNode.layer),
      Layer.provide([SecureRandom.layerWebCrypto, serverDefaults])
    ))
    const ask = Effect.flatMap(
      open(`127.0.0.1:${port}`),
      ({ call }) =>
        call("/etcdserverpb.Lease/LeaseGrant", Messages.LeaseGrantRequest, { ttl: 5 }, Messages.LeaseGrantResponse)
    )
    for (let count = 0; count < 25; count++) {
      assert.strictEqual((yield* ask).status, statuses.unauthenticated)
    }
  }))
