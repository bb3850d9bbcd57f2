/**
 * The service that runs the stream protocol for all clients of a node, over TCP or in memory. When the leader changes,
 * the service sends the new leader's address to every client.
 *
 * Responses are batched. The outcomes of one batch of operations, or of one iteration of the node's main loop, are sent
 * to a client in a single frame.
 */
import { Context, Effect, FiberSet, Layer, Schema, type Scope } from "effect"
import { Limits } from "../../api/Limits.ts"
import * as BatchCodec from "../../api/rpc/BatchCodec.ts"
import type { Outcome } from "../../api/rpc/StreamProtocol.ts"
import type { StreamVersion } from "../../api/rpc/Wire.ts"
import type { SessionHash } from "../../lock/Identifiers.ts"
import { Tracing } from "../../node/tracing/Tracing.ts"
import { type Caller, CurrentCaller, internalCaller, noCredentials } from "../../server/access/Caller.ts"
import { ClusterStatus } from "../../server/cluster/ClusterStatus.ts"
import { Locks } from "../../server/locks/Locks.ts"
import { aroundPerform } from "../../server/ServerSpans.ts"
import * as CoalescedTimers from "../../time/CoalescedTimers.ts"
import { batchDecoder, type CheckedGroup, type DecodeBatch } from "./BatchSchema.ts"
import { ClientStream } from "./ClientStream.ts"

/** The connection that carries a stream. */
export interface StreamConnection {
  /** The authenticated caller. Defaults to a caller without an access key. */
  readonly caller?: Caller
  /** Called with an encoded batch of outcomes. The bytes are valid only during the call. */
  readonly send: (outcomes: Uint8Array) => void
  /** Called when the node shuts down. `send` is not called afterward. */
  readonly ended: () => void
}

/** Starts a batch of operations. Raw bytes are decoded first, and the call throws if they are malformed. */
export type StartBatch = (batch: Uint8Array | ReadonlyArray<CheckedGroup>) => void

export class ClientStreams extends Context.Service<ClientStreams, {
  /** Decodes a batch with a Schema that has this node's request limits. */
  readonly decode: DecodeBatch
  /** Opens a stream, which lasts until the scope closes or the node shuts down. */
  readonly open: (
    connection: StreamConnection,
    version?: StreamVersion
  ) => Effect.Effect<StartBatch, never, Scope.Scope>
  /** Flushes the buffered outcomes and ends all streams. */
  readonly end: Effect.Effect<void>
}>()("server/rpc/ClientStreams") {
  static readonly layer = Layer.effect(ClientStreams, Effect.suspend(() => make))
}

const make = Effect.gen(function*() {
  const locks = traced(yield* Locks, yield* Tracing)
  const limits = yield* Limits
  const decode = batchDecoder(limits)
  const decodeSync = (bytes: Uint8Array) =>
    Effect.runSync(Effect.mapErrorEager(decode(bytes), (issue) => new Schema.SchemaError(issue)))
  const streams = new Map<ClientStream, StreamConnection>()
  const fork = yield* FiberSet.makeRuntime()
  const { flush, scheduleFlush } = yield* makeFlusher(streams, locks)
  const onNotice = (session: SessionHash) => streams.forEach((_, stream) => stream.requestRenewal(session))
  yield* Effect.acquireRelease(Effect.sync(() => locks.onNotice(onNotice)), (unsubscribe) => Effect.sync(unsubscribe))
  const { status } = yield* ClusterStatus
  const leaderSubscribers = new Set<ClientStream>()
  const leaderAddress = yield* watchLeader(status, leaderSubscribers)

  const open = Effect.fnUntraced(function*(connection: StreamConnection, version: StreamVersion = 2) {
    const { caller = noCredentials } = connection
    const { waitMillisMax } = limits
    const onOutcomes = () => scheduleFlush(stream)
    const stream: ClientStream = new ClientStream({ version, caller, locks, waitMillisMax, fork, onOutcomes })
    streams.set(stream, connection)
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        streams.delete(stream)
        leaderSubscribers.delete(stream)
        stream.close()
      })
    )
    // A caller that may not read the cluster status does not get the leader's address either.
    if (yield* Effect.isSuccess(Effect.provideService(status, CurrentCaller, caller))) leaderSubscribers.add(stream)
    stream.send({ _tag: "Leader", address: leaderSubscribers.has(stream) ? leaderAddress() : null })
    flush()
    const start: StartBatch = (batch) => {
      stream.start(batch instanceof Uint8Array ? decodeSync(batch) : batch)
      // Operations that need no consensus have completed already.
      flush()
    }
    return start
  })

  const end = Effect.sync(() => {
    flush()
    for (const { ended } of streams.values()) ended()
    streams.clear()
  })
  return ClientStreams.of({ decode, open, end })
})

const traced = (locks: Locks["Service"], tracing: Tracing | null): Locks["Service"] =>
  tracing === null ? locks : { ...locks, perform: aroundPerform(tracing, locks.perform) }

/**
 * Creates the functions that flush buffered outcomes. A scheduled flush runs at the end of the current iteration of the
 * node's main loop or in the next microtask, whichever comes first.
 */
const makeFlusher = Effect.fnUntraced(function*(
  streams: ReadonlyMap<ClientStream, StreamConnection>,
  locks: Pick<Locks["Service"], "onSettled">
) {
  const pending: Array<ClientStream> = []
  const flush = () => {
    if (pending.length === 0) return
    for (const stream of pending.splice(0)) {
      const connection = streams.get(stream)
      for (const batch of splitOutcomes(stream.takeOutcomes())) connection?.send(BatchCodec.outcomes.encode(batch))
    }
  }
  const scheduleFlush = (stream: ClientStream) => {
    // An application's tests may have replaced `queueMicrotask` with a fake.
    if (pending.push(stream) === 1) void Promise.resolve().then(flush)
  }
  yield* Effect.acquireRelease(Effect.sync(() => locks.onSettled(flush)), (unsubscribe) => Effect.sync(unsubscribe))
  return { flush, scheduleFlush }
})

/**
 * The size limit of a response batch, counted in typical outcomes of a few dozen bytes each. A batch is at most half a
 * megabyte, plus one large outcome that lists lock holders.
 */
const weightMax = 4_096

/** The estimated size of one lock holder (label, owner and value), counted in typical outcomes. A safe upper bound. */
const holderWeight = 64

/** Splits outcomes into batches that fit into a frame. An empty list yields no batch. */
const splitOutcomes = (outcomes: ReadonlyArray<Outcome>): ReadonlyArray<ReadonlyArray<Outcome>> => {
  const batches: Array<ReadonlyArray<Outcome>> = []
  let from = 0
  let weight = 0
  outcomes.forEach((outcome, at) => {
    weight += weightOf(outcome)
    if (weight <= weightMax || at === from) return
    batches.push(outcomes.slice(from, at))
    from = at
    weight = weightOf(outcome)
  })
  if (from === 0) return outcomes.length === 0 ? [] : [outcomes]
  batches.push(outcomes.slice(from))
  return batches
}

/** Estimates the encoded size of an outcome. Only outcomes that list lock holders can be large. */
const weightOf = (outcome: Outcome): number => {
  if (outcome._tag === "Seen") return 1 + outcome.lock.holders.length * holderWeight
  const isLockHeld = outcome._tag === "Failed" && outcome.problem._tag === "LockHeld"
  return isLockHeld ? 1 + outcome.problem.holders.length * holderWeight : 1
}

const pollMillis = 250

/** Starts one fiber that polls the leader's address for all streams. Returns a getter for the latest address. */
const watchLeader = Effect.fnUntraced(function*(
  status: ClusterStatus["Service"]["status"],
  subscribers: ReadonlySet<ClientStream>
) {
  const readAddress = Effect.map(
    Effect.provideService(status, CurrentCaller, internalCaller),
    ({ leaderId, members }) => members.find(({ nodeId }) => nodeId === leaderId)?.rpc ?? null
  )
  let address = yield* readAddress
  const poll = Effect.map(readAddress, (current) => {
    if (current === address) return
    address = current
    for (const stream of subscribers) stream.send({ _tag: "Leader", address })
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(CoalescedTimers.pause(pollMillis), poll)))
  return () => address
})
