/**
 * Reads, updates and deletes the queue keys that release 5a4fc2e created. That release stored a claim without its key.
 * No migration can add the key: it contains the lease ID, and only a hash of that ID was stored. A request supplies it.
 *
 * Such a key has no place in the order of revisions. Its create revision is the fencing token for a holder, and the
 * lease ID for a waiter. Its mod revision is a hash. Ranges and watches that depend on them fail with a final error.
 */
import { Effect, Schedule } from "effect"
import { hash } from "node:crypto"
import { LockHeld, NotHolder } from "../../api/Problems.ts"
import type { SessionHash } from "../../lock/Identifiers.ts"
import { decodeValue, encodeValue } from "../../server/locks/BinaryValueEncoding.ts"
import { asClient, type Backend, type Client, leaseSession, perform } from "./Backend.ts"
import { fromProblem, leaseNotFound, unsupported } from "./Errors.ts"
import type { GrpcError } from "./grpc/GrpcError.ts"
import { queueLockOf, rangeOf, splitKey } from "./KeyRanges.ts"
import { leaseMin, ownerOf, parseLease } from "./LeaseIds.ts"
import type * as Messages from "./Messages.ts"

export const unstoredKey = (): GrpcError =>
  unsupported(
    "This request depends on a key that release 0.1.0 created. Such a key can only be read, updated or deleted by " +
      "itself. Release the lock and acquire it again."
  )

/** The smallest mod revision of such a key. It exceeds every real revision, and is less than every lease ID. */
export const modRevisionMin = 1n << 60n

/** Whether a waiter with such a key looks for its predecessor. An empty result would tell it that it holds the lock. */
export const isPredecessorRead = ({ key, maxCreateRevision, rangeEnd }: Messages.RangeRequest): boolean =>
  maxCreateRevision >= leaseMin - 1n && maxCreateRevision < (1n << 63n) - 1n && rangeEnd.length > 0 &&
  queueLockOf(rangeOf(key, rangeEnd)) !== null

/** The claim that a key names, and the caller that sent the key. */
interface Claim {
  readonly backend: Backend
  readonly client: Client
  readonly key: Buffer
  readonly lock: string
  readonly lease: bigint
  readonly session: SessionHash
  readonly owner: string
}

type KeyValue = { readonly [Field in keyof Messages.KeyValue]-?: NonNullable<Messages.KeyValue[Field]> }

const claimOf = (backend: Backend, client: Client, key: Buffer): Effect.Effect<Claim, GrpcError> => {
  const [lock = "", segment = ""] = splitKey(key.toString()) ?? []
  const lease = parseLease(segment)
  if (lease === null) return Effect.fail(unstoredKey())
  const session = leaseSession(backend, client, lease)
  return Effect.succeed({ backend, client, key, lock, lease, session, owner: ownerOf(session) })
}

const read = Effect.fnUntraced(function*(claim: Claim): Effect.fn.Return<KeyValue | null, GrpcError> {
  const { backend: { locks }, client, key, lease, lock, owner, session } = claim
  const own = yield* Effect.mapError(asClient(client, locks.claim(lock, session, owner, "linearizable")), fromProblem)
  if (own === null) return null
  const [createRevision, value] = [BigInt(own.token ?? lease), decodeValue(own.value ?? "")]
  const digest = hash("sha256", Buffer.concat([Buffer.from(`${createRevision} `), value]), "hex")
  const modRevision = modRevisionMin + BigInt(`0x${digest.slice(0, 15)}`)
  return { key, createRevision, modRevision, version: 1, value, lease }
})

const isWaiter = (kv: KeyValue | null): boolean => kv !== null && kv.createRevision >= leaseMin

const headerOf = (kv: KeyValue | null) => ({ revision: kv?.createRevision ?? 1n })

const found = (kv: KeyValue | null): Messages.RangeResponse => ({
  header: headerOf(kv),
  kvs: kv === null ? [] : [kv],
  count: kv === null ? 0 : 1
})

const isUnfiltered = (request: Messages.RangeRequest): boolean => {
  const { maxCreateRevision, maxModRevision, minCreateRevision, minModRevision, rangeEnd, revision } = request
  const filters = [revision, maxCreateRevision, maxModRevision, minCreateRevision, minModRevision]
  return rangeEnd.length === 0 && filters.every((filter) => filter === 0n)
}

export const range = (
  backend: Backend,
  client: Client,
  request: Messages.RangeRequest
): Effect.Effect<Messages.RangeResponse, GrpcError> =>
  isUnfiltered(request)
    ? claimOf(backend, client, request.key).pipe(Effect.flatMap(read), Effect.map(found))
    : Effect.fail(unstoredKey())

/** Runs a transaction that compares only `key`, and then does nothing, or reads, updates or deletes that key. */
export const txn = Effect.fnUntraced(function*(
  backend: Backend,
  client: Client,
  key: Buffer,
  request: Messages.TxnRequest
): Effect.fn.Return<Messages.TxnResponse, GrpcError> {
  const isKey = (one: { readonly key: Buffer; readonly rangeEnd?: Buffer }) =>
    one.key.equals(key) && !one.rangeEnd?.length
  if (!request.compare.every(isKey)) return yield* Effect.fail(unstoredKey())
  const claim = yield* claimOf(backend, client, key)
  const kv = yield* read(claim)
  const [header, succeeded] = [headerOf(kv), request.compare.every((compare) => holds(compare, kv))]
  const operations = succeeded ? request.success : request.failure
  if (operations.every((one) => one.range !== undefined && isKey(one.range) && isUnfiltered(one.range))) {
    return { header, succeeded, responses: operations.map(() => ({ range: found(kv) })) }
  }
  const { deleteRange, put } = operations[0]!
  const write = put ?? deleteRange
  const isUpdate = kv !== null && put?.lease === claim.lease && !put.ignoreValue && !put.ignoreLease
  if (operations.length > 1 || write === undefined || !isKey(write) || write.prevKv || (put && !isUpdate)) {
    return yield* Effect.fail(unstoredKey())
  }
  const isDone = kv !== null && (yield* put === undefined ? remove(claim, kv) : update(claim, put.value))
  // The claim has ended since it was read.
  if (kv !== null && !isDone) return yield* txn(backend, client, key, request)
  const response = put ? { put: { header } } : { deleteRange: { header, deleted: Number(isDone) } }
  return { header, succeeded, responses: [response] }
})

const holds = (compare: Messages.Compare, kv: KeyValue | null): boolean => {
  const { createRevision = 0n, lease = 0n, modRevision = 0n, value, version = 0 } = kv ?? {}
  // A client that had to wait keeps comparing with its lease.
  const isOwnLease = kv !== null && compare.createRevision === lease
  const order = [
    version - compare.version,
    isOwnLease ? 0 : createRevision - compare.createRevision,
    modRevision - compare.modRevision,
    value?.compare(compare.value),
    lease - compare.lease
  ][compare.target]
  return order !== undefined && [Number(order) === 0, order > 0, order < 0, Number(order) !== 0][compare.result]!
}

/** Leaves the queue by repeating the acquire with `waitMs` 0. Returns the token if the lock was granted meanwhile. */
const leave = ({ backend, client, lock, owner, session }: Claim): Effect.Effect<number | null, GrpcError> =>
  perform(backend, client, session, { _tag: "Acquire", lock, owner, waitMs: 0 }).pipe(
    Effect.map(({ token }) => token),
    Effect.catch((problem) => problem instanceof LockHeld ? Effect.succeed(null) : Effect.fail(fromProblem(problem)))
  )

export const leaveQueue = Effect.fnUntraced(function*(backend: Backend, client: Client, key: Buffer) {
  const claim = yield* claimOf(backend, client, key)
  if (isWaiter(yield* read(claim))) yield* leave(claim)
})

const orNotHolder = (change: Effect.Effect<boolean, Parameters<typeof fromProblem>[0]>) =>
  change.pipe(
    Effect.catch((problem) => problem instanceof NotHolder ? Effect.succeed(false) : Effect.fail(fromProblem(problem)))
  )

const remove = Effect.fnUntraced(function*(claim: Claim, kv: KeyValue) {
  const { backend, client, lock, owner, session } = claim
  const token = isWaiter(kv) ? yield* leave(claim) : Number(kv.createRevision)
  if (token === null) return true
  const released = perform(backend, client, session, { _tag: "Release", lock, owner, token })
  return yield* orNotHolder(Effect.map(released, ({ ended }) => ended !== false))
})

/** Only a holder's value can change, so a waiter's update blocks until the lock is granted. */
const update = Effect.fnUntraced(function*(claim: Claim, value: Buffer) {
  const { backend, client, lock, session } = claim
  const kv = yield* Effect.repeat(read(claim), { while: isWaiter, schedule: Schedule.spaced("250 millis") })
  if (kv === null) return yield* Effect.fail(leaseNotFound())
  const operation = { _tag: "SetValue", lock, token: Number(kv.createRevision), value: encodeValue(value) } as const
  return yield* orNotHolder(Effect.as(perform(backend, client, session, operation), true))
})
