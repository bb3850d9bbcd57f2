/** The port's handlers over a real lock table in memory, without gRPC, so that tests can use TestClock. */
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { defaults } from "../../../../src/api/Limits.ts"
import * as FairScheduler from "../../../../src/limiters/FairScheduler.ts"
import { type Client, makeBackend } from "../../../../src/ports/etcd/Backend.ts"
import type { Encodable } from "../../../../src/ports/etcd/grpc/Protobuf.ts"
import * as Kv from "../../../../src/ports/etcd/Kv.ts"
import { grantLease } from "../../../../src/ports/etcd/LeaseCalls.ts"
import { DeleteRangeRequest, RangeRequest, TxnRequest } from "../../../../src/ports/etcd/Messages.ts"
import { WatchHub } from "../../../../src/ports/etcd/WatchHub.ts"
import { noCredentials } from "../../../../src/server/access/Caller.ts"
import { LocalNode } from "../../../../src/server/LocalNodeState.ts"
import * as ClusterLocks from "../../../../src/server/locks/ClusterLocks.ts"
import { Locks } from "../../../../src/server/locks/Locks.ts"
import * as MemoryNode from "../../../../src/testing/MemoryNode.ts"
import { serverDefaults } from "../../../support/ServerDefaults.ts"

export const memoryCluster = Layer.merge(ClusterLocks.layer, LocalNode.layer).pipe(
  Layer.provideMerge(serverDefaults),
  Layer.provideMerge(MemoryNode.layer),
  Layer.provideMerge(SecureRandom.layerWebCrypto)
)

export const client: Client = {
  caller: noCredentials,
  label: "",
  timeoutMillis: Infinity,
  isEncrypted: false,
  reserveWatch: () => null,
  onRejected: () => {}
}

export const memoryPort = Effect.gen(function*() {
  const services = { locks: yield* Locks, node: yield* LocalNode, random: yield* SecureRandom.SecureRandom }
  const backend = makeBackend({ ...services, guard: null, limits: defaults })
  return {
    context: { ...backend, hub: new WatchHub(backend, yield* FairScheduler.make) },
    lease: Effect.map(grantLease(backend, client, 600), ({ id }) => id),
    txn: (request: Encodable<typeof TxnRequest>) => Kv.txn(backend, client, TxnRequest.make(request)),
    range: (request: Encodable<typeof RangeRequest>) => Kv.range(backend, client, RangeRequest.make(request)),
    remove: (key: Buffer) => Kv.deleteRange(backend, client, DeleteRangeRequest.make({ key }))
  }
})
