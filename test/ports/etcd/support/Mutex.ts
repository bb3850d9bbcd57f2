/** The requests of etcd's mutex recipe, one at a time, for a client with a lease of its own. */
import { Effect } from "effect"
import { queueKey } from "../../../../src/ports/etcd/LeaseIds.ts"
import * as Messages from "../../../../src/ports/etcd/Messages.ts"
import type { Metadata } from "./GrpcClient.ts"
import { open } from "./RawEtcd.ts"

const { compareTargets, sortOrders, sortTargets } = Messages

export const queueOf = (lock: string) => ({ key: Buffer.from(`${lock}/`), rangeEnd: Buffer.from(`${lock}0`) })

export const enqueueRequest = (lock: string, lease: bigint, value = "") => {
  const key = queueKey(lock, lease)
  const first = { range: { ...queueOf(lock), limit: 1, sortTarget: sortTargets.create, sortOrder: sortOrders.ascend } }
  return Messages.TxnRequest.make({
    compare: [{ key, target: compareTargets.create }],
    success: [{ put: { key, lease, value: Buffer.from(value) } }, first],
    failure: [{ range: { key } }, first]
  })
}

export const aheadRequest = (lock: string, revision: bigint) =>
  Messages.RangeRequest.make({
    ...queueOf(lock),
    limit: 1,
    sortTarget: sortTargets.create,
    sortOrder: sortOrders.descend,
    maxCreateRevision: revision - 1n
  })

export const mutexClient = Effect.fnUntraced(function*(address: string, metadata: Metadata = {}) {
  const { call, client } = yield* open(address)
  const grant = yield* call(
    "Lease/LeaseGrant",
    Messages.LeaseGrantRequest,
    { ttl: 300 },
    Messages.LeaseGrantResponse,
    metadata
  )
  const lease = grant.answer!.id
  const range = (request: Parameters<typeof Messages.RangeRequest.encode>[0]) =>
    call("KV/Range", Messages.RangeRequest, request, Messages.RangeResponse, metadata)
  const txn = (request: Parameters<typeof Messages.TxnRequest.encode>[0]) =>
    call("KV/Txn", Messages.TxnRequest, request, Messages.TxnResponse, metadata)
  return {
    call,
    client,
    lease,
    range,
    txn,
    /** Returns the response's revision. */
    enqueue: (lock: string) => Effect.map(txn(enqueueRequest(lock, lease)), ({ answer }) => answer!.header!.revision),
    ahead: (lock: string, revision: bigint) => range(aheadRequest(lock, revision)),
    unlock: (lock: string) =>
      call(
        "KV/DeleteRange",
        Messages.DeleteRangeRequest,
        { key: queueKey(lock, lease) },
        Messages.DeleteRangeResponse,
        metadata
      ),
    lock: (name: string, more: Metadata = {}) =>
      call("/v3lockpb.Lock/Lock", Messages.LockRequest, { name: Buffer.from(name), lease }, Messages.LockResponse, {
        ...metadata,
        ...more
      })
  }
})
