/**
 * Validates etcd KV requests, translates them into key transactions (`lock/keys/`), and translates the results back.
 * Validation throws a `GrpcError`.
 *
 * An operation that etcd would also reject fails the whole request. An operation that only Holdfast does not support
 * fails the request only if the transaction takes the branch that contains it.
 */
import type { Mutable } from "../../data/EmbeddedSchemaCodec.ts"
import type { LockName } from "../../lock/Identifiers.ts"
import type {
  KeyCompare,
  KeyGet,
  KeyOperation,
  KeyRange,
  KeyResult,
  KeyTxn,
  KeyValue
} from "../../lock/keys/EtcdTxnSchemas.ts"
import { contains } from "../../lock/keys/LocksAsEtcdKeys.ts"
import { decodeValue, encodeValue } from "../../server/locks/BinaryValueEncoding.ts"
import { type Backend, type Client, leaseSession } from "./Backend.ts"
import { invalid, unsupported } from "./Errors.ts"
import { authorizeRange, mayAcquire } from "./KeyPermissions.ts"
import { rangeOf, splitKey } from "./KeyRanges.ts"
import { ownerOf, parseLease, plainOwnerOf } from "./LeaseIds.ts"
import type * as Messages from "./Messages.ts"

/** etcd's default for `--max-txn-ops`. */
const operationsMax = 128

/** The maximum length of the `/LEASE` suffix that a queue key adds to the lock name. */
const suffixBytesMax = 32

export const toKeyTxn = (backend: Backend, client: Client, request: Messages.TxnRequest): KeyTxn => {
  if (Math.max(request.compare.length, request.success.length, request.failure.length) > operationsMax) {
    throw invalid("etcdserver: too many operations in txn request")
  }
  const compare = request.compare.map((one) => toCompare(backend, client, one))
  const [success, failure] = [request.success, request.failure].map((branch) =>
    branch.map((operation) => toOperation(backend, client, operation))
  )
  checkDuplicates(request.success)
  checkDuplicates(request.failure)
  return { compare, success: success!, failure: failure! }
}

export const toRange = (backend: Backend, client: Client, key: Buffer, rangeEnd: Buffer): KeyRange => {
  const { nameBytesMax } = backend.limits
  if (key.length === 0) throw invalid("etcdserver: key is not provided")
  if (Math.max(key.length, rangeEnd.length) > nameBytesMax + suffixBytesMax) throw invalidName(nameBytesMax)
  const range = rangeOf(key, rangeEnd)
  // A waiter of release 5a4fc2e knows the key `NAME/before-LEASE`, and would take its absence for a grant.
  const segment = range.end === undefined ? splitKey(range.start)?.[1].replace(/^before-/, "") : undefined
  const lease = segment === undefined ? null : parseLease(segment)
  return authorizeRange(
    backend,
    client,
    lease === null ? range : { start: range.start, session: leaseSession(backend, client, lease) }
  )
}

const invalidName = (bytesMax: number) =>
  invalid(
    `A lock name must have 1 to ${bytesMax} bytes (setting nameBytesMax) and no control characters, and cannot be ` +
      "\".\" or \"..\"."
  )

const targets = ["version", "createRevision", "modRevision", "value", "lease"] as const
const results = ["=", ">", "<", "!="] as const

const toCompare = (backend: Backend, client: Client, compare: Messages.Compare): KeyCompare => {
  const range = toRange(backend, client, compare.key, compare.rangeEnd)
  const [target, result] = [targets[compare.target], results[compare.result]]
  if (target === undefined || result === undefined) throw invalid("The comparison has an unknown target or result.")
  const operand = target === "value"
    ? encodeValue(compare.value)
    : target === "lease"
    ? String(compare.lease)
    : Number(compare[target])
  return { range, target, result, operand }
}

const toOperation = (backend: Backend, client: Client, operation: Messages.RequestOp): KeyOperation => {
  const { deleteRange, put, range, txn } = operation
  if (range !== undefined) return toGet(backend, client, range)
  if (put !== undefined) return toPut(backend, client, put)
  if (deleteRange !== undefined) {
    return { _tag: "Delete", range: toRange(backend, client, deleteRange.key, deleteRange.rangeEnd) }
  }
  if (txn !== undefined) {
    return { _tag: "Unsupported", message: "Nested transactions are not supported: use separate requests." }
  }
  throw invalid("etcdserver: key not found")
}

const sortTargets = [undefined, "version", "createRevision", "modRevision", "value"] as const
const sortOrders = [undefined, "ascend", "descend"] as const
const filters = ["minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"] as const

/** Translates a range request. The `serializable` flag is ignored: every read is linearizable. */
const toGet = (backend: Backend, client: Client, request: Messages.RangeRequest): KeyGet => {
  const { countOnly, key, keysOnly, limit, rangeEnd, revision } = request
  const range = toRange(backend, client, key, rangeEnd)
  if (!(request.sortTarget in sortTargets && request.sortOrder in sortOrders)) {
    throw invalid("The range has an unknown sort target or order.")
  }
  const [sortTarget, sortOrder] = [sortTargets[request.sortTarget], sortOrders[request.sortOrder]]
  const get: Mutable<KeyGet> = { _tag: "Get", range }
  if (limit > 0) get.limit = limit
  if (revision > 0n) get.revision = Number(revision)
  if (sortTarget !== undefined) get.sortTarget = sortTarget
  if (sortOrder !== undefined) get.sortOrder = sortOrder
  if (keysOnly) get.keysOnly = true
  if (countOnly) get.countOnly = true
  for (const name of filters) if (request[name] !== 0n) get[name] = Number(request[name])
  return get
}

const noBytes = Buffer.alloc(0)

const toPut = (backend: Backend, client: Client, put: Messages.PutRequest): KeyOperation => {
  const range = toRange(backend, client, put.key, noBytes)
  if (put.ignoreValue && put.value.length > 0) throw invalid("etcdserver: value is provided")
  if (put.ignoreLease && put.lease !== 0n) throw invalid("etcdserver: lease is provided")
  if (put.lease === 0n && !put.ignoreLease) {
    return { _tag: "Unsupported", message: "Holdfast stores locks, not data: give the key a lease." }
  }
  const value = put.ignoreValue ? undefined : { value: encodeValue(put.value) }
  const [parent, segment = ""] = splitKey(range.start) ?? []
  // A key is a queue key only if it ends in the request's own lease ID. Any other key is itself a lock name.
  const isQueued = put.lease !== 0n && parseLease(segment) === put.lease
  const lock = (isQueued ? parent! : range.start) as LockName
  checkLimits(backend, lock, value?.value)
  if (put.ignoreLease) return { _tag: "Put", range, ...value }
  const session = isQueued ? range.session! : leaseSession(backend, client, put.lease)
  const lease = { id: String(put.lease), session, lock, owner: isQueued ? ownerOf(session) : plainOwnerOf(session) }
  return { _tag: "Put", range, lease, ...value, ...(!mayAcquire(backend, client, lock) && { updateOnly: true }) }
}

const checkLimits = ({ limits, locks }: Backend, lock: string, value: string | undefined): void => {
  const field = locks.checkLimits({ lock, value: value || undefined })?.field
  if (field === "name") throw invalidName(limits.nameBytesMax)
  if (field === undefined) return
  throw unsupported(
    `A value can have at most ${limits.valueBytesMax} bytes (setting valueBytesMax), or three quarters of that if it ` +
      "is not UTF-8."
  )
}

const checkDuplicates = (branch: ReadonlyArray<Messages.RequestOp>): void => {
  const puts = branch.flatMap(({ put }) => put === undefined ? [] : [put.key.toString()])
  if (puts.length === 0) return
  const deletes = branch.flatMap(({ deleteRange: one }) => one === undefined ? [] : [rangeOf(one.key, one.rangeEnd)])
  if (new Set(puts).size < puts.length || puts.some((key) => deletes.some((range) => contains(range, key)))) {
    throw invalid("etcdserver: duplicate key given in txn request")
  }
}

export const toKeyValue = (kv: KeyValue): Messages.KeyValue => ({
  key: Buffer.from(kv.key),
  createRevision: BigInt(kv.createRevision),
  modRevision: BigInt(kv.modRevision),
  version: kv.version,
  value: decodeValue(kv.value),
  lease: BigInt(kv.lease)
})

export const toResponse = ({ deleteRange, put }: Messages.RequestOp, result: KeyResult): Messages.ResponseOp => {
  const { count, more = false } = result
  const header = { revision: BigInt(result.revision) }
  const write = put ?? deleteRange
  const kvs = write === undefined || write.prevKv ? result.kvs.map(toKeyValue) : []
  if (put !== undefined) return { put: { header, prevKv: kvs[0] } }
  if (deleteRange !== undefined) return { deleteRange: { header, deleted: count, prevKvs: kvs } }
  return { range: { header, kvs, more, count } }
}
