/**
 * Implements etcd's Lock and Election services. As in etcd, the server runs the client-side recipes on top of the KV
 * and Watch services. Clients of these services and clients that run the recipes themselves therefore share one queue.
 */
import { Effect, Exit, Schedule } from "effect"
import { failWhenDenied } from "../../server/access/AuthorizationGuard.ts"
import type { Client } from "./Backend.ts"
import { fromProblem, leaseNotFound, validate } from "./Errors.ts"
import { GrpcError } from "./grpc/GrpcError.ts"
import type { Send } from "./grpc/Method.ts"
import type { Encodable } from "./grpc/Protobuf.ts"
import { holdUntilFirst } from "./HeldPredecessorRead.ts"
import { keyText } from "./KeyRanges.ts"
import * as Kv from "./Kv.ts"
import { grantLease } from "./LeaseCalls.ts"
import { leaseMin, queueKey } from "./LeaseIds.ts"
import * as Messages from "./Messages.ts"
import { openWatch, type WatchContext } from "./Watch.ts"

const { compareTargets, eventTypes, sortOrders, sortTargets } = Messages

/** The TTL of the lease that is created when a request specifies no lease. That lease is never renewed. */
const defaultTtlSeconds = 60

const queueOf = (name: Buffer) => ({
  key: Buffer.concat([name, Buffer.from("/")]),
  rangeEnd: Buffer.concat([name, Buffer.from("0")])
})

const byCreation = (name: Buffer, sortOrder: number) => ({
  ...queueOf(name),
  limit: 1,
  sortTarget: sortTargets.create,
  sortOrder
})

interface Acquired {
  readonly key: Buffer
  readonly lease: bigint
  readonly createRevision: bigint
  readonly token: bigint
}

/** Waits for a lock, for `Lock` and `Campaign`. A campaign's `value` replaces the candidate's previous value. */
export const acquire = Effect.fnUntraced(function*(
  context: WatchContext,
  client: Client,
  request: { readonly name: Buffer; readonly lease: bigint; readonly value?: Buffer }
): Effect.fn.Return<Acquired, GrpcError> {
  const { name, value } = request
  const lock = yield* validate(() => keyText(name))
  const lease = request.lease || (yield* grantLease(context, client, defaultTtlSeconds)).id
  // Holdfast never grants such a small lease ID, and the resulting key would not be recognized as a queue key.
  if (lease < leaseMin) return yield* Effect.fail(leaseNotFound())
  const key = queueKey(lock, lease)
  const wait = Effect.gen(function*() {
    const { createRevision, token } = yield* enqueue(context, client, name, { key, lease, value })
    if (token !== undefined) return { key, lease, createRevision, token }
    const granted = yield* whileAllowed(
      context,
      client,
      lock,
      awaitFirstInQueue(context, client, name, key, createRevision)
    )
    return { key, lease, createRevision, token: granted }
  })
  // A stale node ends the call itself. A client that knows its lease resumes the wait on another node.
  const canResume = () => request.lease !== 0n && context.node.freshness.staleness !== null
  return yield* Effect.onExit(
    wait,
    (exit) =>
      Exit.isSuccess(exit) || (Exit.hasInterrupts(exit) && canResume())
        ? Effect.void
        : Effect.ignore(Kv.leaveQueue(context, client, key))
  )
})

/** Creates the client's key in the lock's queue unless it exists. The result has a `token` if the lock was free. */
const enqueue = Effect.fnUntraced(function*(
  context: WatchContext,
  client: Client,
  name: Buffer,
  put: { readonly key: Buffer; readonly lease: bigint; readonly value: Buffer | undefined }
) {
  const { key, lease, value } = put
  const request = Messages.TxnRequest.make({
    compare: [{ key, target: compareTargets.create }],
    success: [{ put }, { range: byCreation(name, sortOrders.ascend) }],
    failure: [{ range: { key } }]
  })
  const { header, responses = [], succeeded } = yield* Kv.txn(context, client, request)
  if (succeeded) {
    const createRevision = header!.revision!
    const isFirst = responses[1]!.range!.kvs![0]!.createRevision === createRevision
    return { createRevision, token: isFirst ? createRevision : undefined }
  }
  const own = responses[0]!.range!.kvs![0]!
  const createRevision = own.createRevision!
  if (value !== undefined && !value.equals(own.value!)) {
    yield* proclaim(context, client, { name, key, lease, rev: createRevision }, value)
  }
  return { createRevision, token: undefined }
})

/** Waits until all older keys have left the queue, and returns the fencing token. Fails if `key` is deleted first. */
const awaitFirstInQueue = Effect.fnUntraced(function*(
  context: WatchContext,
  client: Client,
  name: Buffer,
  key: Buffer,
  createRevision: bigint
) {
  const request = Messages.RangeRequest.make({
    ...byCreation(name, sortOrders.descend),
    maxCreateRevision: createRevision - 1n
  })
  const granted = Effect.gen(function*() {
    while (true) {
      const { header, kvs: [ahead] = [] } = yield* Kv.range(context, client, request, holdUntilFirst(context, client))
      if (ahead === undefined) return header!.revision!
      yield* awaitDeletion(context, client, ahead.key!, header!.revision!)
    }
  })
  const lost = Effect.gen(function*() {
    for (let revision = createRevision;;) {
      yield* awaitDeletion(context, client, key, revision)
      const { header, kvs: [own] = [] } = yield* Kv.range(context, client, Messages.RangeRequest.make({ key }))
      if (own === undefined) return yield* Effect.fail(leaseNotFound())
      revision = header!.revision! + 1n
    }
  })
  return yield* Effect.raceFirst(granted, lost)
})

export const whileAllowed = <A>(
  { guard }: WatchContext,
  { caller }: Client,
  lock: string,
  effect: Effect.Effect<A, GrpcError>
): Effect.Effect<A, GrpcError> =>
  guard === null || guard.isExempt(caller)
    ? effect
    : Effect.raceFirst(effect, Effect.mapError(failWhenDenied(guard, caller, "Acquire", lock), fromProblem))

type WatchRequest = Encodable<typeof Messages.WatchCreateRequest>

/** Passes watch events to `onEvent` until it returns true. Also returns on compaction, so the caller must re-read. */
const watchUntil = Effect.fnUntraced(function*(
  context: WatchContext,
  client: Client,
  request: WatchRequest,
  onEvent: (event: Messages.Event, revision: bigint) => Effect.Effect<boolean, GrpcError>
): Effect.fn.Return<void, GrpcError> {
  const watch = yield* openWatch(context, client, Messages.WatchCreateRequest.make(request))
  const error = yield* Effect.flip(watch.run(Effect.fnUntraced(function*(events, revision) {
    for (const event of events) if (yield* onEvent(event, revision)) return yield* Effect.fail("found")
  })))
  if (error instanceof GrpcError) return yield* Effect.fail(error)
})

export const awaitDeletion = (context: WatchContext, client: Client, key: Buffer, startRevision: bigint) =>
  watchUntil(context, client, { key, startRevision, filters: [eventTypes.put] }, () => Effect.succeed(true))

const missingLeader = (): GrpcError => new GrpcError("unknown", "\"leader\" field must be provided")

/** Runs one operation, provided that the election leader's key still exists with the same create revision. */
const ifLeader = (
  context: WatchContext,
  client: Client,
  leader: Messages.LeaderKey | undefined,
  operation: (leader: Messages.LeaderKey) => Encodable<typeof Messages.RequestOp>
): Effect.Effect<Messages.TxnResponse, GrpcError> => {
  if (leader === undefined) return Effect.fail(missingLeader())
  const compare = [{ key: leader.key, target: compareTargets.create, createRevision: leader.rev }]
  return Kv.txn(context, client, Messages.TxnRequest.make({ compare, success: [operation(leader)] }))
}

export const proclaim = (
  context: WatchContext,
  client: Client,
  leader: Messages.LeaderKey | undefined,
  value: Buffer
) =>
  Effect.filterOrFail(
    ifLeader(context, client, leader, ({ key, lease }) => ({ put: { key, value, lease, ignoreLease: lease === 0n } })),
    ({ succeeded }) => succeeded === true,
    () => new GrpcError("unknown", "election: not leader")
  )

export const resign = (context: WatchContext, client: Client, leader: Messages.LeaderKey | undefined) =>
  ifLeader(context, client, leader, ({ key }) => ({ deleteRange: { key } }))

const firstKey = (context: WatchContext, client: Client, name: Buffer) =>
  Effect.map(
    Kv.range(context, client, Messages.RangeRequest.make(byCreation(name, sortOrders.ascend))),
    ({ header, kvs = [] }): Messages.LeaderResponse => ({ header, kv: kvs[0] })
  )

export const leader = (context: WatchContext, client: Client, name: Buffer) =>
  Effect.filterOrFail(
    firstKey(context, client, name),
    ({ kv }) => kv !== undefined,
    () => new GrpcError("unknown", "election: no leader")
  )

const retryMillis = 500

/** Implements `Observe`: streams the election's leader, its new values and its successors. Survives Raft failovers. */
export const observe = Effect.fnUntraced(function*(
  context: WatchContext,
  client: Client,
  name: Buffer,
  send: Send<Messages.LeaderResponse>
) {
  const read = Effect.retry(firstKey(context, client, name), {
    while: ({ status }) => status === "unavailable",
    schedule: Schedule.spaced(retryMillis)
  })
  while (true) {
    let current = yield* read
    if (current.kv === undefined) {
      const request = { ...queueOf(name), startRevision: current.header!.revision! + 1n, filters: [eventTypes.delete] }
      yield* watchUntil(context, client, request, ({ kv }) => {
        current = { header: { revision: kv!.modRevision }, kv }
        return Effect.succeed(true)
      })
    }
    if (current.kv === undefined) continue
    yield* send(current)
    const request = { key: current.kv.key, startRevision: current.header!.revision! + 1n }
    yield* watchUntil(
      context,
      client,
      request,
      ({ kv, type }, revision) =>
        type === eventTypes.delete ? Effect.succeed(true) : Effect.as(send({ header: { revision }, kv }), false)
    )
  }
})
