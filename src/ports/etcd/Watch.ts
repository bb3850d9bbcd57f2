/**
 * Implements etcd's Watch service. One gRPC stream carries many watches, each with its own ID and fiber. A watch never
 * skips an event: it either delivers every event from its start revision on, or is canceled.
 */
import { Deferred, Effect, Fiber, Schedule, type Scope, Stream } from "effect"
import type { KeyEvent, KeyRange } from "../../lock/keys/EtcdTxnSchemas.ts"
import { type Backend, type Client, localHeader, queryLocal } from "./Backend.ts"
import { compacted, invalid, validate } from "./Errors.ts"
import { GrpcError } from "./grpc/GrpcError.ts"
import type { Send } from "./grpc/Method.ts"
import type { Decoded } from "./grpc/Protobuf.ts"
import { currentRevision } from "./Kv.ts"
import { toKeyValue, toRange } from "./KvRequestTranslation.ts"
import * as Messages from "./Messages.ts"
import { modRevisionMin, unstoredKey } from "./UnstoredKeys.ts"
import { Compacted, Watcher, type WatchHub } from "./WatchHub.ts"

export interface WatchContext extends Backend {
  readonly hub: WatchHub
}

type Deliver<E> = (events: ReadonlyArray<Messages.Event>, revision: bigint) => Effect.Effect<void, E>

export interface Watch {
  /** The revision at which the watch was created. */
  readonly revision: bigint
  readonly run: <E>(deliver: Deliver<E>) => Effect.Effect<never, E | Compacted | GrpcError>
  /** Returns the revision up to which all events have been delivered. */
  readonly deliveredThrough: () => number
}

const eventTypesOf = ({ filters }: Messages.WatchCreateRequest): ReadonlyArray<number> =>
  Object.values(Messages.eventTypes).filter((type) => !filters.includes(type))

const zeroByte = Buffer.from([0])

/** Creates a watch and determines its start revision. Events that occur before `run` is called are not lost. */
export const openWatch = Effect.fnUntraced(function*(
  context: WatchContext,
  client: Client,
  request: Messages.WatchCreateRequest
): Effect.fn.Return<Watch, GrpcError> {
  const { prevKv, rangeEnd, startRevision } = request
  const key = request.key.length === 0 ? zeroByte : request.key
  const range = yield* validate(() => toRange(context, client, key, rangeEnd))
  if (rangeEnd.length > 0 && !rangeEnd.equals(zeroByte) && key.compare(rangeEnd) >= 0) {
    return yield* Effect.fail(invalid("mvcc: watcher range is empty"))
  }
  if (startRevision < 0n) return yield* Effect.fail(invalid("The start revision is negative."))
  if (startRevision >= modRevisionMin) return yield* Effect.fail(unstoredKey())
  const revision = yield* revisionFor(context, client, range, request)
  // The list of filters can be as long as the message, so the watch does not keep it.
  const types: ReadonlyArray<number> = eventTypesOf(request)
  const filtered = <E>(deliver: Deliver<E>): Deliver<E> => (all, revision) => {
    const events = all.filter(({ type = 0 }) => types.includes(type))
    return events.length === 0 ? Effect.void : deliver(events, revision)
  }
  const watcher = new Watcher(startRevision === 0n ? revision + 1 : Number(startRevision))
  return {
    revision: BigInt(revision),
    run: (deliver) =>
      context.hub.follow(
        client,
        range,
        watcher,
        (events, through) => filtered(deliver)(events.map((event) => toEvent(event, prevKv)), BigInt(through))
      ),
    deliveredThrough: () => context.hub.deliveredThrough(watcher)
  }
})

/**
 * Returns the creation revision of a watch. A watch without a start revision uses the leader's revision, so it reports
 * no earlier events. If there is no leader, it uses the local one, like etcd. A node that has neither waits.
 */
const revisionFor = Effect.fnUntraced(
  function*(
    backend: Backend,
    client: Client,
    range: KeyRange,
    { startRevision }: Messages.WatchCreateRequest
  ): Effect.fn.Return<number, GrpcError> {
    const success = range.session === undefined ? [] : [{ _tag: "Get", range } as const]
    const { outcome } = yield* queryLocal(backend, { _tag: "KeyRead", txn: { compare: [], success, failure: [] } })
    if (outcome._tag === "Rejected" && outcome.reason === "legacy-claim") return yield* Effect.fail(unstoredKey())
    if (outcome._tag !== "Done") return yield* currentRevision(backend, client)
    if (startRevision > 0n) return outcome.revision
    return yield* Effect.catchIf(
      currentRevision(backend, client),
      isUnavailable,
      () => Effect.succeed(outcome.revision)
    )
  },
  Effect.retry({ while: (error) => isUnavailable(error), schedule: Schedule.spaced("100 millis") })
)

const isUnavailable = ({ status }: GrpcError): boolean => status === "unavailable"

const toEvent = ({ key, kv, previous, revision }: KeyEvent, withPrevious: boolean): Messages.Event => ({
  type: kv === undefined ? Messages.eventTypes.delete : Messages.eventTypes.put,
  // Clients resume after the `modRevision` of the last event.
  kv: { ...(kv === undefined ? { key: Buffer.from(key) } : toKeyValue(kv)), modRevision: BigInt(revision) },
  prevKv: withPrevious && previous !== undefined ? toKeyValue(previous) : undefined
})

/** The watch ID for responses that do not belong to a particular watch. */
const noWatchId = -1n

const progressNotifyMillis = 30_000

interface Running {
  readonly watch: Watch
  fiber?: Fiber.Fiber<void>
}

/** Serves one Watch stream. The watches keep running after the client half-closes the stream. */
export const serveWatches = (
  context: WatchContext,
  client: Client,
  requests: Stream.Stream<Decoded<typeof Messages.WatchRequest>, GrpcError>,
  send: Send<Messages.WatchResponse>
): Effect.Effect<never, GrpcError, Scope.Scope> => {
  const watches = new WatchStream(context, client, send)
  return Stream.runForEach(requests, ({ cancel, create, progress }) => {
    if (create !== undefined) return watches.create(create)
    if (cancel !== undefined) return watches.cancel(cancel.watchId)
    return progress === undefined ? Effect.void : watches.reportProgress()
  }).pipe(Effect.andThen(Effect.never), Effect.raceFirst(Deferred.await(watches.failure)))
}

class WatchStream {
  /** Fails, ending the whole stream, if a watch can send neither its events nor its cancellation. */
  readonly failure = Deferred.makeUnsafe<never, GrpcError>()
  readonly #context: WatchContext
  readonly #client: Client
  readonly #send: Send<Messages.WatchResponse>
  readonly #running = new Map<bigint, Running>()
  #nextId = 0n

  constructor(context: WatchContext, client: Client, send: Send<Messages.WatchResponse>) {
    this.#context = context
    this.#client = client
    this.#send = send
  }

  create(request: Messages.WatchCreateRequest): Effect.Effect<void, GrpcError, Scope.Scope> {
    const release = this.#client.reserveWatch()
    if (release === null) {
      return this.#reject(new GrpcError("resourceExhausted", "This connection or node has too many watches."))
    }
    // As on etcd, an invalid range is reported before a duplicate ID.
    const opened = Effect.filterOrFail(
      openWatch(this.#context, this.#client, request),
      () => request.watchId === 0n || !this.#running.has(request.watchId),
      () => invalid("mvcc: duplicate watch ID provided on the WatchStream")
    )
    const started = Effect.matchEffect(opened, {
      onFailure: (error) => Effect.andThen(Effect.sync(release), this.#reject(error)),
      onSuccess: (watch) => this.#start(request, watch, release)
    })
    return Effect.onError(started, () => Effect.sync(release))
  }

  cancel(watchId: bigint): Effect.Effect<void, GrpcError> {
    const fiber = this.#running.get(watchId)?.fiber
    if (fiber === undefined) return Effect.void
    this.#running.delete(watchId)
    return Effect.andThen(Fiber.interrupt(fiber), this.#sendControl({ watchId, canceled: true }))
  }

  /** Sends a progress response once every watch has delivered all events up to the cluster's current revision. */
  reportProgress(): Effect.Effect<void, GrpcError> {
    return Effect.gen({ self: this }, function*() {
      const revision = yield* currentRevision(this.#context, this.#client)
      const positions = Effect.sync(() => Array.from(this.#running.values(), ({ watch }) => watch.deliveredThrough()))
      const isDelivered = (all: ReadonlyArray<number>) => all.every((through) => through >= revision)
      yield* Effect.repeat(positions, { until: isDelivered, schedule: Schedule.spaced("10 millis") })
      yield* this.#send({ header: { revision: BigInt(revision) }, watchId: noWatchId })
    })
  }

  #start(request: Messages.WatchCreateRequest, watch: Watch, release: () => void) {
    while (this.#running.has(this.#nextId)) this.#nextId += 1n
    const watchId = request.watchId === 0n ? this.#nextId++ : request.watchId
    const running: Running = { watch }
    this.#running.set(watchId, running)
    const events = watch.run((events, revision) => this.#send({ header: { revision }, watchId, events }))
    const run = (request.progressNotify ? Effect.raceFirst(events, this.#notifyProgress(watchId, watch)) : events).pipe(
      Effect.catch((error) => this.#abort(watchId, error)),
      Effect.catchCause((cause) => Effect.asVoid(Deferred.failCause(this.failure, cause)))
    )
    return this.#send({ header: { revision: watch.revision }, watchId, created: true }).pipe(
      Effect.andThen(Effect.forkScoped(run, { startImmediately: true })),
      Effect.map((fiber) => {
        running.fiber = fiber
        fiber.addObserver(release)
      })
    )
  }

  #notifyProgress(watchId: bigint, watch: Watch): Effect.Effect<never, GrpcError> {
    const notify = Effect.suspend(() => this.#send({ header: { revision: BigInt(watch.deliveredThrough()) }, watchId }))
    return Effect.forever(Effect.delay(notify, progressNotifyMillis))
  }

  #abort(watchId: bigint, error: Compacted | GrpcError): Effect.Effect<void, GrpcError> {
    this.#running.delete(watchId)
    this.#client.onRejected(error instanceof Compacted ? compacted() : error)
    const why = error instanceof Compacted ? { compactRevision: BigInt(error.oldest) } : { cancelReason: error.message }
    return this.#sendControl({ watchId, canceled: true, ...why })
  }

  #reject(error: GrpcError): Effect.Effect<void, GrpcError> {
    this.#client.onRejected(error)
    return this.#sendControl({ watchId: noWatchId, created: true, canceled: true, cancelReason: error.message })
  }

  #sendControl(response: Messages.WatchResponse): Effect.Effect<void, GrpcError> {
    return Effect.flatMap(localHeader(this.#context), (header) => this.#send({ header, ...response }))
  }
}
