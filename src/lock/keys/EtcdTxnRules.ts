/**
 * Atomically evaluates an etcd transaction: comparisons, reads and at most one write.
 *
 * All checks happen before the write, so a rejected transaction changes nothing.
 */
import { compareUtf8 } from "../../data/Utf8Order.ts"
import { checkClaimLimits } from "../AccountRules.ts"
import { acquireParamsOf } from "../AcquireParams.ts"
import type { Claim } from "../Claim.ts"
import type { RequestId } from "../Identifiers.ts"
import type { Acquire, KeyTxnCommand } from "../LockCommand.ts"
import type { LockReply } from "../LockReply.ts"
import type { LockState } from "../LockState.ts"
import { EtcdRangeScan, Rejection } from "./EtcdRangeScan.ts"
import type {
  KeyCompare,
  KeyDelete,
  KeyGet,
  KeyOperation,
  KeyOutcome,
  KeyPut,
  KeyRange,
  KeyResult,
  KeyTxn,
  KeyValue
} from "./EtcdTxnSchemas.ts"
import { isInScopes, isOwnAccount } from "./LocksAsEtcdKeys.ts"

/**
 * Response size limits. A transaction that writes is limited by its number of keys, and a read-only transaction by its
 * number of characters.
 */
const keysWithWriteMax = 256
const responseTextMax = 1024 * 1024

/** The wait timeout for etcd clients. It is effectively infinite, so a waiter stays queued until its lease ends. */
const waitMs = 3_650 * 86_400_000

interface Context {
  readonly state: LockState
  readonly scan: EtcdRangeScan
  readonly account: string | undefined
}

/** A write that has been validated and can no longer fail. */
interface Write {
  readonly previous: KeyValue | undefined
  readonly waits?: boolean
  readonly apply: () => void
}

/** Thrown when a transaction would exceed an account limit. Carries the reply that an acquire would get. */
class LimitReached {
  readonly reply: LockReply

  constructor(reply: LockReply) {
    this.reply = reply
  }
}

/** Applies an etcd transaction. The first such command enables revisions, even if its transaction is empty. */
export const applyKeyTxn = (state: LockState, { request, txn }: KeyTxnCommand): void => {
  state.revisions.turnOn()
  try {
    state.reply(request, { _tag: "KeyTxnDone", outcome: evaluate(state, txn, request) })
  } catch (error) {
    if (!(error instanceof LimitReached)) throw error
    state.reply(request, error.reply)
  }
}

export const readKeys = (state: LockState, txn: KeyTxn): KeyOutcome =>
  state.revisions.isOn ? evaluate(state, txn, null) : new Rejection("revisions-off").outcome

/** Evaluates an etcd transaction. `request` is null for a query, which cannot write but may read the revision log. */
const evaluate = (state: LockState, txn: KeyTxn, request: RequestId | null): KeyOutcome => {
  const { account } = txn
  const context = { state, account, scan: new EtcdRangeScan(state, account, request === null ? "read" : "write") }
  try {
    const succeeded = txn.compare.every((compare) => holds(context, compare))
    const operations = succeeded ? txn.success : txn.failure
    checkSupport(operations, request !== null)
    const results = request !== null && operations.some(isWrite)
      ? writeAndRead(context, operations, request)
      : readAll(context, operations as ReadonlyArray<KeyGet>)
    return { _tag: "Done", succeeded, revision: state.lastToken, results }
  } catch (error) {
    if (error instanceof Rejection) return error.outcome
    throw error
  }
}

export const isWrite = (operation: KeyOperation): operation is KeyPut | KeyDelete =>
  operation._tag === "Put" || operation._tag === "Delete"

const checkSupport = (operations: ReadonlyArray<KeyOperation>, isCommand: boolean): void => {
  const writes = operations.filter(isWrite).length
  if (writes > (isCommand ? 1 : 0)) throw new Rejection("several-keys")
  for (const operation of operations) {
    if (operation._tag === "Unsupported") throw new Rejection("unsupported", operation.message)
    if (operation._tag !== "Get" || !isCommand) continue
    if (operation.revision !== undefined) {
      throw new Rejection("unsupported", "A transaction that can write cannot read at an earlier revision.")
    }
    if (operation.sortTarget === "value" && operation.range.end !== undefined && writes > 0) {
      throw new Rejection("unsupported", "A transaction that writes cannot sort by value.")
    }
  }
}

const absent: KeyValue = { key: "", createRevision: 0, modRevision: 0, version: 0, value: "", lease: "0" }

/**
 * Evaluates a transaction's comparison. As in etcd, it must hold for every key in its range. A missing key has zero for
 * its numeric fields, and fails any comparison of its value.
 */
const holds = ({ scan }: Context, { operand, range, result, target }: KeyCompare): boolean => {
  const found = scan.findAll(range).map(({ kv }) => kv)
  if (found.length === 0 && target === "value") return false
  return (found.length === 0 ? [absent] : found).every((kv) => {
    if (result === "=" || result === "!=") return (kv[target] === operand) === (result === "=")
    const order = target === "value"
      ? compareValues(kv.value, operand as string)
      : target === "lease"
      ? Number(BigInt(kv.lease) - BigInt(operand))
      : kv[target] - (operand as number)
    return result === ">" ? order > 0 : order < 0
  })
}

/**
 * Compares two values in byte order. Rejects binary values, because they are stored as base64, which does not preserve
 * byte order.
 */
const compareValues = (left: string, right: string): number => {
  if (left.startsWith("base64:") || right.startsWith("base64:")) throw new Rejection("binary-order")
  return compareUtf8(left, right)
}

const readAll = (context: Context, gets: ReadonlyArray<KeyGet>): ReadonlyArray<KeyResult> => {
  let text = 0
  return gets.map((get) => {
    const result = read(context, get)
    for (const { key, value } of result.kvs) text += key.length + value.length
    if (text > responseTextMax) throw new Rejection("too-large")
    return result
  })
}

/** Runs a range read. As in etcd, the result's `count` ignores the filters and the limit. */
const read = ({ scan, state: { lastToken: revision } }: Context, get: KeyGet): KeyResult => {
  if (get.revision !== undefined && get.revision > revision) throw new Rejection("future-revision")
  const all = get.revision === undefined
    ? scan.findAll(get.range).map(({ kv }) => kv)
    : scan.findAt(get.range, get.revision)
  if (get.countOnly) return { revision, count: all.length, kvs: [] }
  const { limit = Infinity } = get
  const selected = select(all, get)
  const kvs = selected.slice(0, limit).map((kv) => get.keysOnly ? { ...kv, value: "" } : kv)
  return { revision, count: all.length, kvs, ...(selected.length > limit && { more: true }) }
}

const byKey = (left: KeyValue, right: KeyValue): number => compareUtf8(left.key, right.key)

const select = (all: ReadonlyArray<KeyValue>, get: KeyGet): ReadonlyArray<KeyValue> => {
  const { limit, maxCreateRevision, maxModRevision, minCreateRevision, minModRevision, sortOrder, sortTarget } = get
  const isFiltered = (maxCreateRevision ?? maxModRevision ?? minCreateRevision ?? minModRevision) !== undefined
  // Without a sort order or a filter, etcd applies the limit first, and then sorts one key more than it returns.
  const candidates = limit !== undefined && sortOrder === undefined && !isFiltered
    ? all.toSorted(byKey).slice(0, limit + 1)
    : all.filter(({ createRevision: created, modRevision: modified }) =>
      created <= (maxCreateRevision ?? Infinity) && created >= (minCreateRevision ?? 0) &&
      modified <= (maxModRevision ?? Infinity) && modified >= (minModRevision ?? 0)
    )
  const sign = sortOrder === "descend" ? -1 : 1
  return candidates.toSorted((left, right) => {
    if (sortTarget === undefined) return sign * byKey(left, right)
    const order = sortTarget === "value" ? compareValues(left.value, right.value) : left[sortTarget] - right[sortTarget]
    return sign * order || byKey(left, right)
  })
}

const writeAndRead = (
  context: Context,
  operations: ReadonlyArray<KeyOperation>,
  request: RequestId
): ReadonlyArray<KeyResult> => {
  const { scan, state } = context
  const operation = operations.find(isWrite)!
  const write = operation._tag === "Put" ? preparePut(context, operation, request) : prepareDelete(context, operation)
  let keys = 0
  for (const get of operations) {
    if (get._tag === "Get") keys += Math.min(scan.reserve(get.range), get.countOnly ? 0 : get.limit ?? Infinity)
  }
  if (keys > keysWithWriteMax) throw new Rejection("too-large")
  scan.endBudget()
  return operations.map((one) => {
    if (one._tag !== "Get") {
      write.apply()
      const kvs = write.previous === undefined ? [] : [write.previous]
      return {
        revision: state.lastToken,
        count: kvs.length,
        kvs,
        ...(write.waits === true && { waits: true as const })
      }
    }
    // `reserve` has checked the permissions, and a caller may see the key that it has just written.
    const { visible: _, ...range } = one.range
    return read(context, { ...one, range })
  })
}

const preparePut = ({ account, scan, state }: Context, put: KeyPut, request: RequestId): Write => {
  const { lease, range, value } = put
  const found = scan.find(range)
  if (found === undefined && put.updateOnly && lease !== undefined) throw new Rejection("may-not-acquire", lease.lock)
  if (found === undefined && (lease === undefined || value === undefined)) throw new Rejection("key-not-found")
  const session = lease && state.sessions.get(lease.session)
  if (lease !== undefined && (session === undefined || session.hasClientLeft || session.isOver(state.time))) {
    throw new Rejection("lease-not-found")
  }
  if (found === undefined) return prepareCreate(state, put, request)
  const { claim, kv } = found
  if (!isOwn(claim, range, account) || !isCreatedAs(claim, kv.key)) throw new Rejection("other-client", claim.lock.name)
  if (session !== undefined && session !== claim.session) throw new Rejection("other-lease", kv.key)
  return { previous: kv, apply: () => state.setValue(claim, value ?? kv.value) }
}

const prepareCreate = (state: LockState, { lease, range, value }: KeyPut, request: RequestId): Write => {
  const { id, lock: name, owner, session: hash } = lease!
  const [lock, session] = [state.locks.get(name), state.sessions.get(hash)!]
  const isQueued = name !== range.start
  if (state.time < state.grantsAfter) throw new Rejection("held-back", String(state.grantsAfter - state.time))
  // After a restore, the waiters of a free lock are granted over several entries.
  if (lock?.taken === 0) throw new Rejection("held-back", "1")
  if (lock !== undefined && lock.permits !== 1) throw new Rejection("semaphore", name)
  if (lock?.find(session, owner) !== undefined) throw new Rejection("several-keys")
  // The grant's own reply must not settle the transaction's request.
  const attempt = `${request}/key` as RequestId
  const params = acquireParamsOf({ value: value || undefined })
  const acquire: Acquire = { _tag: "Acquire", request: attempt, lock: name, session: hash, owner, params, waitMs }
  const limit = session.use && checkClaimLimits(state, session.use, lock, acquire)
  if (limit !== undefined) throw new LimitReached(limit)
  const apply = (): void => {
    const claim = state.enqueue(session, acquire, 1)
    // A free lock is granted at once, so the key's create revision is the next token.
    const granted = isQueued && lock === undefined ? { queuedAt: state.lastToken + 1 } : undefined
    state.revisions.setKey(claim, { name: range.start, lease: id, ...granted })
    if (lock === undefined) return state.grantWaiters(claim.lock)
    state.revisions.queued(claim)
    state.waitUntil(claim, state.time + waitMs)
  }
  return { previous: undefined, waits: lock !== undefined, apply }
}

const prepareDelete = ({ account, scan, state }: Context, { range, unlessGranted }: KeyDelete): Write => {
  const [found, another] = scan.findAll(range)
  if (another !== undefined) throw new Rejection("several-keys")
  if (found === undefined || (unlessGranted && found.claim.phase !== "waiting")) {
    return { previous: undefined, apply: () => {} }
  }
  const { claim, kv } = found
  if (!isOwn(claim, range, account) || !(isCreatedAs(claim, kv.key) || isLegacyPlainKey(claim, kv.key))) {
    throw new Rejection("other-client", claim.lock.name)
  }
  const apply = (): void =>
    claim.phase === "waiting" ? state.leave(claim, { kind: "LockHeld" }) : state.end(claim, "released")
  return { previous: kv, apply }
}

const isOwn = ({ lock, session }: Claim, { acquirable }: KeyRange, account: string | undefined): boolean =>
  isOwnAccount(session.account, account, isInScopes(acquirable, lock.name))

/** Whether an etcd client created the claim under this exact key. The claim's other keys are read-only aliases. */
const isCreatedAs = ({ key }: Claim, name: string): boolean => key?.name === name

/**
 * Whether an etcd client created this key while the cluster ran release 5a4fc2e. Such keys can be recognized only by
 * their owner ID.
 */
const isLegacyPlainKey = ({ lock, owner, phase }: Claim, name: string): boolean =>
  phase === "held" && name === lock.name && /^etcd [0-9a-f]{12}$/.test(owner)
