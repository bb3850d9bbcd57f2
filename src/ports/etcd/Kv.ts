/**
 * Implements etcd's KV service. Each request becomes one transaction, which the state machine evaluates atomically.
 *
 * Two extensions protect users of etcd's mutex recipe. First, the response that confirms a lock acquisition carries
 * the fencing token as its revision. Second, a waiter whose key has been deleted gets an error, whereas etcd would
 * report that the waiter is first in the queue.
 */
import { Effect } from "effect"
import type { SessionHash } from "../../lock/Identifiers.ts"
import { isWrite } from "../../lock/keys/EtcdTxnRules.ts"
import type { KeyGet, KeyOutcome, KeysDone, KeyTxn, KeyValue } from "../../lock/keys/EtcdTxnSchemas.ts"
import { asClient, type Backend, type Client, perform } from "./Backend.ts"
import { fromProblem, fromRejection, leaseNotFound, validate } from "./Errors.ts"
import type { GrpcError } from "./grpc/GrpcError.ts"
import { queueLockOf } from "./KeyRanges.ts"
import { toKeyTxn, toRange, toResponse } from "./KvRequestTranslation.ts"
import type * as Messages from "./Messages.ts"
import { withScanLimits } from "./ScanLimits.ts"
import * as UnstoredKeys from "./UnstoredKeys.ts"

/** Called when a newly created key has to wait in a lock's queue. `revision` is the key's create revision. */
export type OnQueued = (key: Buffer, lock: string, revision: bigint) => void

export const txn = Effect.fnUntraced(function*(
  backend: Backend,
  client: Client,
  request: Messages.TxnRequest,
  onQueued?: OnQueued
): Effect.fn.Return<Messages.TxnResponse, GrpcError> {
  const keyTxn = yield* validate(() => toKeyTxn(backend, client, request))
  const limited = createsKey(keyTxn) ? backend.guard?.checkRate(client.caller) : null
  if (limited) return yield* Effect.fail(fromProblem(limited))
  const done = yield* evaluate(backend, client, keyTxn)
  if (done._tag === "Unstored") return yield* UnstoredKeys.txn(backend, client, done.key, request)
  const { results, succeeded } = done
  const [operations, keyOperations] = succeeded ? [request.success, keyTxn.success] : [request.failure, keyTxn.failure]
  const queued = keyOperations[results.findIndex(({ waits }) => waits)]
  if (queued?._tag === "Put") onQueued?.(Buffer.from(queued.range.start), queued.lease!.lock, BigInt(done.revision))
  // When the holder locks its mutex again, the recipe reads the holder's own key in the read-only failure branch.
  const own = !succeeded && !keyOperations.some(isWrite) && operations[0]?.range?.rangeEnd.length === 0
  return {
    header: { revision: BigInt((own ? tokenOf(results[0]!.kvs[0]) : undefined) ?? done.revision) },
    succeeded,
    responses: results.map((result, at) => toResponse(operations[at]!, result))
  }
})

const none = { range: undefined, put: undefined, deleteRange: undefined, txn: undefined }

/** May replace the result of the mutex recipe's query for a waiter's predecessor with a later result. */
export type OnPredecessorRead = (query: KeyTxn, result: KeysDone) => Effect.Effect<KeysDone>

export const range = Effect.fnUntraced(function*(
  backend: Backend,
  client: Client,
  request: Messages.RangeRequest,
  onPredecessorRead?: OnPredecessorRead
): Effect.fn.Return<Messages.RangeResponse, GrpcError> {
  const operation = { ...none, range: request }
  const single = yield* validate(() => toKeyTxn(backend, client, { compare: [], success: [operation], failure: [] }))
  const get = single.success[0] as KeyGet
  const own = ownKeyOf(get)
  const query = own === null ? single : { ...single, success: [get, own] }
  if (UnstoredKeys.isPredecessorRead(request)) return yield* Effect.fail(UnstoredKeys.unstoredKey())
  const read = yield* evaluate(backend, client, query)
  if (read._tag === "Unstored") return yield* UnstoredKeys.range(backend, client, request)
  const done = own === null || onPredecessorRead === undefined ? read : yield* onPredecessorRead(query, read)
  const result = done.results[0]!
  const isFirst = own !== null && result.kvs.length === 0
  const kv = isFirst ? done.results[1]!.kvs[0] : get.range.end === undefined ? result.kvs[0] : undefined
  if (isFirst && kv === undefined) return yield* Effect.fail(leaseNotFound())
  const token = isFirst ? kv!.token : get.revision === undefined ? tokenOf(kv) : undefined
  return toResponse(operation, { ...result, revision: token ?? result.revision }).range!
})

export const deleteRange = (
  backend: Backend,
  client: Client,
  request: NonNullable<Messages.RequestOp["deleteRange"]>
): Effect.Effect<NonNullable<Messages.ResponseOp["deleteRange"]>, GrpcError> =>
  Effect.map(
    txn(backend, client, { compare: [], success: [{ ...none, deleteRange: request }], failure: [] }),
    ({ responses }) => responses![0]!.deleteRange!
  )

/** Deletes a waiter's key. A granted key is kept, because the client may have seen the grant in a read or a retry. */
export const leaveQueue = Effect.fnUntraced(function*(backend: Backend, client: Client, key: Buffer) {
  const range = yield* validate(() => toRange(backend, client, key, Buffer.alloc(0)))
  const success = [{ _tag: "Delete", range, unlessGranted: true }] as const
  const done = yield* evaluate(backend, client, { compare: [], success, failure: [] })
  if (done._tag === "Unstored") yield* UnstoredKeys.leaveQueue(backend, client, key)
})

/** If `get` is the mutex recipe's query for a waiter's predecessor, returns a query for the waiter's key; else null. */
const ownKeyOf = (get: KeyGet): KeyGet | null => {
  const { limit, maxCreateRevision = 0, range, sortOrder, sortTarget, ...rest } = get
  const isRecipe = limit === 1 && sortTarget === "createRevision" && sortOrder === "descend" && maxCreateRevision > 0 &&
    Object.keys(rest).length === 1 && queueLockOf(range) !== null
  const own = maxCreateRevision + 1
  return isRecipe ? { _tag: "Get", range, minCreateRevision: own, maxCreateRevision: own } : null
}

/** Returns a key's fencing token for use as the response revision, unless the key was modified after the grant. */
const tokenOf = (kv: KeyValue | undefined): number | undefined =>
  kv?.token !== undefined && kv.modRevision <= kv.token ? kv.token : undefined

/** Whether a transaction may create a key, and so counts toward the acquire rate limit. `Proclaim` only updates one. */
const createsKey = ({ compare, failure, success }: KeyTxn): boolean => {
  const puts = (branch: KeyTxn["success"]) => branch.filter((one) => one._tag === "Put" && one.lease !== undefined)
  const exists = (key: string) =>
    compare.some(({ operand, range, result, target }) =>
      range.start === key && range.end === undefined && target === "createRevision" && result === "=" && operand !== 0
    )
  return puts(failure).length > 0 || puts(success).some((put) => put._tag === "Put" && !exists(put.range.start))
}

const empty: KeyTxn = { compare: [], success: [], failure: [] }

/** Returns the cluster's current revision. The empty transaction names no key, so it is never `Unstored`. */
export const currentRevision = (backend: Backend, client: Client): Effect.Effect<number, GrpcError> =>
  Effect.map(evaluate(backend, client, empty), (done) => (done as KeysDone).revision)

/** A transaction has had no effect, because it names a key that the state machine does not store. */
interface Unstored {
  readonly _tag: "Unstored"
  readonly key: Buffer
}

const evaluate = (backend: Backend, client: Client, keyTxn: KeyTxn): Effect.Effect<KeysDone | Unstored, GrpcError> =>
  Effect.matchEffect(withScanLimits(backend, client, keyTxn, submit(backend, client, keyTxn)), {
    onFailure: (problem) => Effect.fail(fromProblem(problem)),
    onSuccess: (result): Effect.Effect<KeysDone | Unstored, GrpcError> => {
      if (result._tag === "Done") return Effect.succeed(result)
      if (result.reason === "legacy-claim") return Effect.succeed({ _tag: "Unstored", key: Buffer.from(result.detail) })
      const denial = result.reason === "may-not-acquire"
        ? backend.guard?.authorize(client.caller, "Acquire", result.detail)
        : null
      return Effect.fail(denial ? fromProblem(denial) : fromRejection(result))
    }
  })

/** A placeholder session for key transactions, whose operations each specify their own session. */
const noSession = "" as SessionHash

const submit = (backend: Backend, client: Client, keyTxn: KeyTxn) => {
  const write = (txn: KeyTxn) =>
    Effect.map(perform(backend, client, noSession, { _tag: "KeyTxn", txn }), ({ outcome }) => outcome)
  const branches = [keyTxn.success, keyTxn.failure]
  const canWrite = branches.some((branch) => branch.some(isWrite))
  if (canWrite && !branches.some(readsHistory)) return write(keyTxn)
  // Only a query can read history. If the query reaches a writing branch, the transaction is resent as a command.
  const [success, failure] = branches.map((branch) => branch.some(isWrite) ? [writingBranch] : branch)
  const query = { ...keyTxn, success: success!, failure: failure!, ...backend.node.sessionAccount(client.caller) }
  const read = asClient(client, backend.locks.readKeys(query))
  const enabled = Effect.flatMap(read, (outcome): ReturnType<typeof write> => {
    const isOff = outcome._tag === "Rejected" && outcome.reason === "revisions-off"
    return isOff ? Effect.andThen(write(empty), read) : Effect.succeed<KeyOutcome>(outcome)
  })
  return Effect.flatMap(enabled, (outcome): ReturnType<typeof write> => {
    const writes = outcome._tag === "Rejected" && outcome.detail === writingBranch.message
    return writes ? write(keyTxn) : Effect.succeed<KeyOutcome>(outcome)
  })
}

const writingBranch = {
  _tag: "Unsupported",
  message: "This transaction contains a write: run it through the log."
} as const

const readsHistory = (branch: KeyTxn["success"]): boolean =>
  !branch.some(isWrite) && branch.some((one) => one._tag === "Get" && one.revision !== undefined)
