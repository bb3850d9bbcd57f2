/**
 * Serves etcd KV requests as release 5a4fc2e did, using only log commands that this older release supports (see
 * `LegacyKeyMapping.ts`). Only the requests of etcd's lock recipes work. Other requests are rejected until every member
 * is upgraded.
 */
import { Effect } from "effect"
import { LockHeld, NotHolder } from "../../../api/Problems.ts"
import { isOwnAccount } from "../../../lock/keys/LocksAsEtcdKeys.ts"
import { asClient, type Backend, type Client, leaseSession, perform } from "../../../ports/etcd/Backend.ts"
import { fromProblem, fromRejection, leaseNotFound, unsupported } from "../../../ports/etcd/Errors.ts"
import { GrpcError } from "../../../ports/etcd/grpc/GrpcError.ts"
import { mayAcquire } from "../../../ports/etcd/KeyPermissions.ts"
import { queueLockOf, rangeOf } from "../../../ports/etcd/KeyRanges.ts"
import { leaseMin } from "../../../ports/etcd/LeaseIds.ts"
import * as Messages from "../../../ports/etcd/Messages.ts"
import { encodeValue } from "../../../server/locks/BinaryValueEncoding.ts"
import {
  awaitGrant,
  beforeKey,
  type Claim,
  claimOf,
  holderKey,
  isPlainOwner,
  type KeyValue,
  keyValue,
  ofHolder,
  parseKey,
  pollOnEvents,
  readClaim,
  readHolders,
  readKey
} from "./LegacyKeyMapping.ts"

export const needsUpgrade = (): GrpcError =>
  unsupported("This request needs every member to be upgraded, and a lock that was acquired after that.")

/** Whether the range request comes from a legacy waiter, which uses its lease ID as its create revision. */
export const isLegacyRange = ({ maxCreateRevision, ...request }: Messages.RangeRequest): boolean =>
  maxCreateRevision >= leaseMin - 1n && maxCreateRevision < (1n << 63n) - 1n && lockOf(request) !== null

export const lockOf = ({ key, rangeEnd }: { readonly key: Buffer; readonly rangeEnd: Buffer }): string | null =>
  rangeEnd.length === 0 ? null : queueLockOf(rangeOf(key, rangeEnd))

const found = (revision: bigint, kvs: ReadonlyArray<Messages.KeyValue>): Messages.RangeResponse => ({
  header: { revision },
  kvs,
  count: kvs.length
})

const foundKey = (kv: KeyValue | null): Messages.RangeResponse =>
  kv === null ? found(1n, []) : found(kv.createRevision, [kv])

const placeholder = (lock: string, lease: bigint): Messages.KeyValue => ({
  key: beforeKey(lock, lease),
  createRevision: 1n,
  version: 1
})

/** The maximum duration of a long poll. Many proxies end a call after 60 seconds without data. */
const longPollMillisMax = 20_000

export const range = Effect.fnUntraced(function*(
  backend: Backend,
  client: Client,
  request: Messages.RangeRequest
): Effect.fn.Return<Messages.RangeResponse, GrpcError> {
  const { key, limit, maxCreateRevision, maxModRevision, minCreateRevision, minModRevision, revision } = request
  if (revision + maxModRevision + minCreateRevision + minModRevision !== 0n) return yield* Effect.fail(needsUpgrade())
  if (request.rangeEnd.length === 0) return foundKey(yield* readKey(backend, client, key))
  const lock = lockOf(request)
  if (lock === null) return yield* Effect.fail(needsUpgrade())
  const own = maxCreateRevision + 1n
  if (own >= leaseMin) {
    // An empty result tells the client that it holds the lock, so wait for the grant. On timeout, return a placeholder
    // key for the client to watch.
    const duration = Math.min(longPollMillisMax, client.timeoutMillis / 2)
    const granted = Effect.map(awaitGrant(backend, client, claimOf(backend, client, lock, own)), BigInt)
    return yield* Effect.timeoutOrElse(Effect.map(granted, (token) => found(token, [])), {
      duration,
      orElse: () => Effect.succeed(found(own, [placeholder(lock, own)]))
    })
  }
  const holders = yield* readHolders(backend, client, lock)
  if (maxCreateRevision > 0n) {
    return holders.some(({ token }) => BigInt(token) === own) ? found(own, []) : yield* Effect.fail(leaseNotFound())
  }
  yield* rejectNestedLocks(backend, client, lock)
  const kvs = holders.slice(0, limit > 0 ? limit : undefined).map((one) => ofHolder(holderKey(lock, one.token), one))
  return found(kvs[0]?.modRevision ?? 1n, kvs)
})

/**
 * Fails if there are locks whose names start with `lock/`, because a legacy response would omit those locks. The check
 * is skipped if the caller's account has no permission for that prefix, since the account cannot have created such
 * locks.
 */
export const rejectNestedLocks = (backend: Backend, client: Client, lock: string): Effect.Effect<void, GrpcError> =>
  backend.guard?.permissionsOf(client.caller)?.within("look", `${lock}/`).length === 0
    ? Effect.void
    : asClient(client, backend.locks.list({ prefix: `${lock}/`, limit: 1, consistency: "linearizable" })).pipe(
      Effect.mapError(fromProblem),
      Effect.flatMap(({ locks }) => locks.length === 0 ? Effect.void : Effect.fail(needsUpgrade()))
    )

export const txn = Effect.fnUntraced(function*(
  backend: Backend,
  client: Client,
  request: Messages.TxnRequest
): Effect.fn.Return<Messages.TxnResponse, GrpcError> {
  if (request.compare.some(({ rangeEnd }) => rangeEnd.length > 0)) return yield* Effect.fail(needsUpgrade())
  const view = new View(backend, client)
  let succeeded = true
  for (const compare of request.compare) succeeded &&= holds(compare, yield* view.get(compare.key))
  const operations = succeeded ? request.success : request.failure
  const [write, another] = operations.filter((operation) => operation.range === undefined)
  if (write === undefined) return yield* respond(view, succeeded, operations)
  const { deleteRange, put } = write
  const target = put ?? deleteRange
  const isPlain = target?.prevKv === false && !put?.ignoreValue && !put?.ignoreLease && !deleteRange?.rangeEnd.length
  if (another !== undefined || !isPlain) return yield* Effect.fail(needsUpgrade())
  const kv = yield* view.get(target.key)
  const isGuarded = request.compare.length > 0 && request.compare.every(({ key }) => key.equals(target.key))
  if (kv === null && put !== undefined) {
    const isCreation = succeeded && isGuarded && put.lease !== 0n &&
      operations.every(({ range }) => range === undefined || isAbout(put.key, range))
    if (!isCreation) return yield* Effect.fail(needsUpgrade())
    const isCreated = yield* create(view, put)
    return yield* respond(view, isCreated, isCreated ? operations : request.failure)
  }
  if (operations.length > 1) return yield* Effect.fail(needsUpgrade())
  const isDone = kv !== null && (yield* put === undefined ? remove(view, kv) : update(view, kv, put))
  // The claim has ended since it was read.
  if (kv !== null && !isDone) return yield* txn(backend, client, request)
  const header = { revision: kv?.createRevision ?? 1n }
  return {
    header,
    succeeded,
    responses: [put ? { put: { header } } : { deleteRange: { header, deleted: Number(isDone) } }]
  }
})

/** Caches the keys that one transaction reads, so that its comparisons and reads see the same values. */
class View {
  readonly backend: Backend
  readonly client: Client
  readonly #keys = new Map<string, KeyValue | null>()

  constructor(backend: Backend, client: Client) {
    this.backend = backend
    this.client = client
  }

  get(key: Buffer): Effect.Effect<KeyValue | null, GrpcError> {
    const known = this.#keys.get(key.toString())
    if (known !== undefined) return Effect.succeed(known)
    return Effect.tap(readKey(this.backend, this.client, key), (kv) => Effect.sync(() => this.set(key, kv)))
  }

  set(key: Buffer, kv: KeyValue | null): void {
    this.#keys.set(key.toString(), kv)
  }

  /** Returns the client's etcd key in this lock's queue, if the transaction has read or created that key. */
  ownKeyIn(lock: string | null): KeyValue | undefined {
    return [...this.#keys.values()].find((kv): kv is KeyValue => kv !== null && isQueueKeyOf(lock, kv.key))
  }
}

const isQueueKeyOf = (lock: string | null, bytes: Buffer): boolean => {
  const key = parseKey(bytes)
  return key._tag === "Claim" && key.lock === lock
}

const isAbout = (key: Buffer, request: Messages.RangeRequest): boolean =>
  request.rangeEnd.length === 0 ? request.key.equals(key) : isQueueKeyOf(lockOf(request), key)

const holds = (compare: Messages.Compare, kv: KeyValue | null): boolean => {
  const { createRevision = 0n, key, lease = 0n, modRevision = 0n, value, version = 0 } = kv ?? {}
  // A client that had to wait keeps comparing with its lease.
  const isOwnLease = key !== undefined && lease !== 0n && compare.createRevision === lease
  const order = [
    version - compare.version,
    isOwnLease ? 0 : createRevision - compare.createRevision,
    modRevision - compare.modRevision,
    value?.compare(compare.value),
    lease - compare.lease
  ][compare.target]
  return order !== undefined && [Number(order) === 0, order > 0, order < 0, Number(order) !== 0][compare.result]!
}

const respond = Effect.fnUntraced(
  function*(view: View, succeeded: boolean, operations: Messages.TxnRequest["success"]) {
    const responses: Array<Messages.ResponseOp> = []
    for (const { put, range: request } of operations) {
      if (request !== undefined) responses.push({ range: yield* read(view, request) })
      else if (put !== undefined && succeeded) {
        responses.push({ put: { header: foundKey(yield* view.get(put.key)).header } })
      } else return yield* Effect.fail(needsUpgrade())
    }
    const header = (responses.find(({ put }) => put)?.put ?? responses[0]?.range)?.header ?? { revision: 1n }
    return { header, succeeded, responses }
  }
)

/** Runs a range read in a transaction. The client's own key is listed first only if the client holds the lock. */
const read = (view: View, request: Messages.RangeRequest): Effect.Effect<Messages.RangeResponse, GrpcError> => {
  if (request.rangeEnd.length === 0) return Effect.map(view.get(request.key), foundKey)
  const lock = lockOf(request)
  const own = view.ownKeyIn(lock)
  if (own === undefined) return range(view.backend, view.client, request)
  return Effect.succeed(
    found(own.createRevision, [own.createRevision < leaseMin ? own : placeholder(lock!, own.lease)])
  )
}

/** An effectively unlimited wait (ten years): an etcd waiter stays in the queue until its lease ends. */
const waitMs = 3_650 * 86_400_000

const acquire = (backend: Backend, client: Client, { lock, owner, session }: Claim, waitMs: number, value?: Buffer) => {
  const operation = {
    _tag: "Acquire",
    lock,
    owner,
    waitMs,
    ...(value?.length ? { value: encodeValue(value) } : {})
  } as const
  return Effect.map(perform(backend, client, session, operation), ({ token }) => BigInt(token))
}

/**
 * Creates a key by acquiring its lock, and caches the resulting key in `view`. Returns false if the key is a plain key
 * whose lock is held by another client.
 */
const create = Effect.fnUntraced(function*(view: View, { key: bytes, lease, value }: Messages.PutRequest) {
  const { backend, client } = view
  const key = parseKey(bytes)
  if (key._tag === "Claim" && key.lease === lease) {
    const claim = claimOf(backend, client, key.lock, lease)
    const granted = Effect.mapError(acquire(backend, client, claim, waitMs, value), fromProblem)
    const queued = Effect.as(awaitQueued(backend, client, claim), lease)
    view.set(bytes, keyValue(bytes, yield* Effect.raceFirst(granted, queued), value, lease))
    return true
  }
  // If the lease ID appears elsewhere in the key, release 5a4fc2e would give each client a separate lock.
  const hasLease = [16, 10].some((radix) => bytes.toString().toLowerCase().includes(lease.toString(radix)))
  if (key._tag !== "Lock" || hasLease) return yield* Effect.fail(needsUpgrade())
  // Tasks may share a lease, so each attempt needs its own owner.
  const owner = `etcd ${Buffer.from(yield* backend.random.randomBytes(6)).toString("hex")}`
  const claim = { lock: key.lock, session: leaseSession(backend, client, lease), owner }
  const outcome = yield* Effect.result(acquire(backend, client, claim, 0, value))
  if (outcome._tag === "Success") view.set(bytes, keyValue(bytes, outcome.success, value, lease))
  else if (!(outcome.failure instanceof LockHeld)) return yield* Effect.fail(fromProblem(outcome.failure))
  else view.set(bytes, ofHolder(bytes, outcome.failure.holders[0] ?? { token: 1 }))
  return outcome._tag === "Success"
})

/**
 * Waits until the client is in the lock's queue. The result is confirmed with the leader, because a lagging node may
 * still see an earlier waiter that had the same lease.
 */
const awaitQueued = (backend: Backend, client: Client, claim: Claim): Effect.Effect<true, GrpcError> => {
  const waits = (consistency: "linearizable" | "stale") =>
    Effect.map(readClaim(backend, client, claim, consistency), (own) => own?.token === null || null)
  return pollOnEvents(
    backend,
    claim,
    Effect.flatMap(waits("stale"), (result) => result === null ? Effect.succeed(null) : waits("linearizable"))
  )
}

/** Leaves the queue by repeating the acquire with `waitMs` 0. Returns the token if the lock was granted meanwhile. */
const leave = (backend: Backend, client: Client, claim: Claim): Effect.Effect<bigint | null, GrpcError> =>
  acquire(backend, client, claim, 0).pipe(
    Effect.catch((problem) => problem instanceof LockHeld ? Effect.succeed(null) : Effect.fail(fromProblem(problem)))
  )

export const leaveQueue = Effect.fnUntraced(function*(backend: Backend, client: Client, bytes: Buffer) {
  const key = parseKey(bytes)
  if (key._tag !== "Claim") return
  const claim = claimOf(backend, client, key.lock, key.lease)
  if ((yield* readClaim(backend, client, claim))?.token === null) yield* leave(backend, client, claim)
})

const orNotHolder = (change: Effect.Effect<boolean, Parameters<typeof fromProblem>[0]>) =>
  change.pipe(
    Effect.catch((problem) => problem instanceof NotHolder ? Effect.succeed(false) : Effect.fail(fromProblem(problem)))
  )

const remove = Effect.fnUntraced(function*({ backend, client }: View, kv: KeyValue) {
  const key = parseKey(kv.key)
  const release = ({ owner, session }: Omit<Claim, "lock">, token: bigint) =>
    perform(backend, client, session, { _tag: "Release", lock: key.lock, owner, token: Number(token) })
      .pipe(
        Effect.map(({ ended }) => ended !== false),
        orNotHolder
      )
  if (key._tag === "Before") return yield* Effect.fail(needsUpgrade())
  if (key._tag === "Claim") {
    const claim = claimOf(backend, client, key.lock, key.lease)
    const token = kv.createRevision < leaseMin ? kv.createRevision : yield* leave(backend, client, claim)
    return token === null || (yield* release(claim, token))
  }
  const holder = (yield* readHolders(backend, client, key.lock)).find(({ token }) =>
    BigInt(token) === kv.createRevision
  )
  if (holder === undefined) return false
  const account = backend.node.sessionAccount(client.caller)?.account
  if (isPlainOwner(holder.owner) && isOwnAccount(holder.account, account, mayAcquire(backend, client, key.lock))) {
    return yield* release(holder, kv.createRevision)
  }
  return yield* Effect.fail(fromRejection({ _tag: "Rejected", reason: "other-client", detail: key.lock }))
})

/** Updates a key's value. Only a holder's value can change, so a waiter's update blocks until the lock is granted. */
const update = Effect.fnUntraced(function*({ backend, client }: View, kv: KeyValue, put: Messages.PutRequest) {
  const key = parseKey(kv.key)
  if (key._tag !== "Claim" || put.lease !== key.lease) return yield* Effect.fail(needsUpgrade())
  const claim = claimOf(backend, client, key.lock, key.lease)
  const token = kv.createRevision < leaseMin ? Number(kv.createRevision) : yield* awaitGrant(backend, client, claim)
  const operation = { _tag: "SetValue", lock: key.lock, token, value: encodeValue(put.value) } as const
  return yield* orNotHolder(Effect.as(perform(backend, client, claim.session, operation), true))
})
