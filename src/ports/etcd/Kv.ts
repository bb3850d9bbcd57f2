/**
 * etcd's KV service. Every request becomes one transaction, which the state machine evaluates against one state.
 *
 * Two additions to etcd's behavior protect clients of the mutex recipe. The response from which a client concludes that
 * it holds the lock has the grant's fencing token as its revision. And a client whose key is gone gets an error where
 * etcd would report that no key is ahead of it.
 */
import { Effect } from "effect"
import { NodeTooOld } from "../../api/Problems.ts"
import type { SessionHash } from "../../lock/Identifiers.ts"
import type { KeyGet, KeyOutcome, KeysDone, KeyTxn, KeyValue } from "../../lock/keys/KeySchema.ts"
import { isWrite } from "../../lock/keys/KeyTxnRules.ts"
import * as LegacyKv from "../../older/ports/etcd/LegacyKv.ts"
import { asClient, type Backend, type Client, perform } from "./Backend.ts"
import { fromProblem, fromRejection, leaseNotFound, validate } from "./Errors.ts"
import type { GrpcError } from "./grpc/GrpcError.ts"
import { queueLockOf } from "./KeyRanges.ts"
import { toKeyTxn, toRange, toResponse } from "./KeyRequests.ts"
import type * as Messages from "./Messages.ts"

/** Reports a key that has to wait, with its lock and create revision. */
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
  if (done === null) return yield* LegacyKv.txn(backend, client, request)
  const { results, succeeded } = done
  const [operations, keyOperations] = succeeded ? [request.success, keyTxn.success] : [request.failure, keyTxn.failure]
  const queued = keyOperations[results.findIndex(({ waits }) => waits)]
  if (queued?._tag === "Put") onQueued?.(Buffer.from(queued.range.start), queued.lease!.lock, BigInt(done.revision))
  // A mutex that is locked again by its holder reads its own key in the branch that does not write.
  const own = !succeeded && !keyOperations.some(isWrite) && operations[0]?.range?.rangeEnd.length === 0
  return {
    header: { revision: BigInt((own ? tokenOf(results[0]!.kvs[0]) : undefined) ?? done.revision) },
    succeeded,
    responses: results.map((result, at) => toResponse(operations[at]!, result))
  }
})

const none = { range: undefined, put: undefined, deleteRange: undefined, txn: undefined }

export const range = Effect.fnUntraced(function*(
  backend: Backend,
  client: Client,
  request: Messages.RangeRequest
): Effect.fn.Return<Messages.RangeResponse, GrpcError> {
  const operation = { ...none, range: request }
  const single = yield* validate(() => toKeyTxn(backend, client, { compare: [], success: [operation], failure: [] }))
  const get = single.success[0] as KeyGet
  const own = ownKeyOf(get)
  const done = LegacyKv.isLegacyRange(request)
    ? null
    : yield* evaluate(backend, client, own === null ? single : { ...single, success: [get, own] })
  if (done === null) return yield* LegacyKv.range(backend, client, request)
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

/** Deletes a queue key unless the lock was granted: its client may know of the grant from a read or a retry. */
export const leaveQueue = Effect.fnUntraced(function*(backend: Backend, client: Client, key: Buffer) {
  const range = yield* validate(() => toRange(backend, client, key, Buffer.alloc(0)))
  const success = [{ _tag: "Delete", range, unlessGranted: true }] as const
  const done = yield* evaluate(backend, client, { compare: [], success, failure: [] })
  if (done === null) yield* LegacyKv.leaveQueue(backend, client, key)
})

/** For the recipes' read of the last key before their own: the read of that own key. Null for any other read. */
const ownKeyOf = (get: KeyGet): KeyGet | null => {
  const { limit, maxCreateRevision = 0, range, sortOrder, sortTarget, ...rest } = get
  const isRecipe = limit === 1 && sortTarget === "createRevision" && sortOrder === "descend" && maxCreateRevision > 0 &&
    Object.keys(rest).length === 1 && queueLockOf(range) !== null
  const own = maxCreateRevision + 1
  return isRecipe ? { _tag: "Get", range, minCreateRevision: own, maxCreateRevision: own } : null
}

/** A response cannot have a revision before the latest change of a key that it shows. */
const tokenOf = (kv: KeyValue | undefined): number | undefined =>
  kv?.token !== undefined && kv.modRevision <= kv.token ? kv.token : undefined

/** Whether it counts against the account's rate of acquires. A proclamation requires the key to exist. */
const createsKey = ({ compare, failure, success }: KeyTxn): boolean => {
  const puts = (branch: KeyTxn["success"]) => branch.filter((one) => one._tag === "Put" && one.lease !== undefined)
  const exists = (key: string) =>
    compare.some(({ operand, range, result, target }) =>
      range.start === key && range.end === undefined && target === "createRevision" && result === "=" && operand !== 0
    )
  return puts(failure).length > 0 || puts(success).some((put) => put._tag === "Put" && !exists(put.range.start))
}

const empty: KeyTxn = { compare: [], success: [], failure: [] }

/** The current revision of the cluster. Null while a member runs an earlier release. */
export const currentRevision = (backend: Backend, client: Client): Effect.Effect<number | null, GrpcError> =>
  Effect.map(evaluate(backend, client, empty), (done) => done?.revision ?? null)

/** Null if the request is for `older/server/etcd/`: a member runs an earlier release, or created the claim. */
const evaluate = (backend: Backend, client: Client, keyTxn: KeyTxn): Effect.Effect<KeysDone | null, GrpcError> => {
  const operations = [...keyTxn.compare, ...keyTxn.success, ...keyTxn.failure]
  const isScan = operations.length > 4 || operations.some((one) => "range" in one && one.range.end !== undefined)
  const outcome = submit(backend, client, keyTxn)
  return Effect.matchEffect(isScan ? backend.scans.withPermits(1)(outcome) : outcome, {
    onFailure: (problem) => problem instanceof NodeTooOld ? Effect.succeed(null) : Effect.fail(fromProblem(problem)),
    onSuccess: (result) => {
      if (result._tag === "Done") return Effect.succeed(result)
      if (result.reason === "legacy-claim") return Effect.succeed(null)
      const refusal = result.reason === "may-not-acquire"
        ? backend.guard?.authorize(client.caller, "Acquire", result.detail)
        : null
      return Effect.fail(refusal ? fromProblem(refusal) : fromRejection(result))
    }
  })
}

/** A key transaction names its own sessions. */
const noSession = "" as SessionHash

const submit = (backend: Backend, client: Client, keyTxn: KeyTxn) => {
  const write = (txn: KeyTxn) =>
    Effect.map(perform<"KeyTxnDone">(backend, client, noSession, { _tag: "KeyTxn", txn }), ({ outcome }) => outcome)
  const branches = [keyTxn.success, keyTxn.failure]
  const canWrite = branches.some((branch) => branch.some(isWrite))
  if (canWrite && !branches.some(readsHistory)) return write(keyTxn)
  // Only a query can read history. It stops at a branch that writes, and the transaction is then sent as a command.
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

const writingBranch = { _tag: "Unsupported", message: "This branch writes: run it as a command." } as const

const readsHistory = (branch: KeyTxn["success"]): boolean =>
  !branch.some(isWrite) && branch.some((one) => one._tag === "Get" && one.revision !== undefined)
