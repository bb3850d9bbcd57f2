/**
 * The engine behind the Effect and promise clients. It assembles the pending calls, the driver and the session pool,
 * which stop after the scope has closed (see `Shutdown`).
 */
import { Clock, Context, Effect, FiberSet, Latch, Layer, Random, Scope, type Stream, Tracer } from "effect"
import type { WatchEvent } from "../../api/Events.ts"
import type { LockView } from "../../api/LockEndpoints.ts"
import type { InvalidRequest, NotAllowed } from "../../api/Problems.ts"
import type { Operation, Outcome, Problem } from "../../api/rpc/StreamProtocol.ts"
import { backgroundClockOf } from "../BackgroundClock.ts"
import { type ConnectionOptions, connectionOptions } from "../BooleanOption.ts"
import type { AcquireError, AskError, CompletionUnconfirmed, LockLost, NoNodeAnswers } from "../ClientErrors.ts"
import type { Freed, FreeError, FreeRequest } from "../ForceRelease.ts"
import { LeaseClock } from "../LeaseClock.ts"
import {
  type DurationInput,
  invalidField,
  invalidName,
  isName,
  isSendableString,
  isToken,
  millisOf,
  ttlMillisDefault
} from "../LockOptionsValidation.ts"
import type { RoutedTransport } from "../thread/Routes.ts"
import { ClientTransport } from "../transport/ClientTransport.ts"
import type { AcquireRequest } from "./AcquireRequestParams.ts"
import { type AcquireListener, Acquisition } from "./Acquisition.ts"
import type { Block } from "./Block.ts"
import { closedError, overloadedError, rejectedMessage, unavailableError } from "./CallErrors.ts"
import type { Fork } from "./ClientSession.ts"
import { Driver } from "./Driver.ts"
import type { HeldLock } from "./HeldLock.ts"
import { Outbox } from "./Outbox.ts"
import type { CallResult } from "./PendingCall.ts"
import { PendingCalls, requestTimeoutMillis } from "./PendingCalls.ts"
import { SessionPool } from "./SessionPool.ts"
import { Shutdown } from "./Shutdown.ts"

/** Restores the caller's interruptibility, as in `Effect.uninterruptibleMask`. */
type Restore = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>

/** The part of `ClientOptions` that concerns no transport. */
interface Options {
  readonly label?: string | undefined
  readonly spare?: boolean | undefined
  readonly nodesOrdered?: boolean | undefined
  readonly ttl?: DurationInput | undefined
}

interface Cancelable {
  /** Whether the client's node has sent nothing since the acquire began. */
  readonly isNodeSilent?: boolean
  readonly cancel: (done: () => void) => void
}

export class Client extends Context.Service<Client, {
  /** The default TTL. */
  readonly ttlMillis: number
  /**
   * Acquires a lock, which the caller must release. Only the part wrapped in `restore` is interruptible. An
   * interruption leaves nothing behind: the waiter leaves the queue, or the grant is released.
   */
  readonly acquire: (request: AcquireRequest, restore: Restore) => Effect.Effect<HeldLock, AcquireError>
  /** The callback form of `acquire`. It needs no fiber, and creates no tracing span. */
  readonly begin: (request: AcquireRequest, listener: AcquireListener) => Cancelable
  /**
   * Cancels an acquire, and waits briefly until it has left the queue, because the process may exit next. The
   * withdrawal then continues in the background.
   */
  readonly cancel: (acquisition: Cancelable, done: () => void) => void
  /**
   * Releases a lock and waits for the response. If the cluster is slow or rejects the request, the effect succeeds
   * anyway and the release continues in the background.
   */
  readonly release: (lock: HeldLock | Block) => Effect.Effect<void>
  /** Called when the work under a lock has ended. Releases the lock, or keeps it for the rest of its minimum hold. */
  readonly finish: (lock: HeldLock | Block) => Effect.Effect<void>
  /** Called when the work of a run key has returned. Completes the key unless the work was asked to stop. */
  readonly complete: (lock: HeldLock) => Effect.Effect<void, CompletionUnconfirmed>
  /**
   * Starts a block inside the innermost of these blocks that belongs to this client and covers the request. Returns
   * null if there is none, and `LockLost` if that block no longer has its lock.
   */
  readonly reenter: (enclosing: ReadonlyArray<Block>, request: AcquireRequest) => Block | LockLost | null
  /** Returns the transient error that is causing a request to be retried, or null. */
  readonly problem: () => Problem | null
  /** Reads the current state of a lock. */
  readonly get: (name: string) => Effect.Effect<LockView, AskError>
  /** Whether the token belongs to a current holder. */
  readonly check: (name: string, token: number) => Effect.Effect<boolean, AskError>
  readonly free: (name: string, request: FreeRequest) => Effect.Effect<Freed, FreeError>
  readonly watch: (prefix: string) => Stream.Stream<WatchEvent, NoNodeAnswers | NotAllowed>
  /** The first step of closing: reports all locks as lost, and rejects further acquires. */
  readonly stop: () => void
  /** Whether the client has begun to close. */
  readonly isClosed: () => boolean
  /** Whether any of these blocks belongs to this client, and is running under a lock that has not been released. */
  readonly isWorking: (blocks: ReadonlyArray<Block>) => boolean
  /**
   * Calls `stop`, then waits until all `withLock` work has ended, for at most one TTL. If called from inside that work,
   * it returns immediately, because waiting would deadlock.
   */
  readonly drain: Effect.Effect<void>
  /** Stops a closed client that is still renewing the locks of running work. */
  readonly halt: Effect.Effect<void>
}>()("client/engine/Client") {
  /** Creates the engine from the `ClientTransport` and `LeaseClock` services in the Effect context. */
  static readonly layer = (
    options: Options
  ): Layer.Layer<Client, InvalidRequest, ClientTransport | LeaseClock> => Layer.effect(Client, make(options))
}

/** How long a canceled acquire waits for its withdrawal, and how long if the node has sent nothing since it began. */
const cancelMillisMax = 500
const silentCancelMillisMax = 100

const make = Effect.fnUntraced(function*({ label = "", ttl, ...options }: Options) {
  const ttlMillis = (yield* millisOf("ttl", ttl, 1)) ?? ttlMillisDefault
  if (!isSendableString(label)) return yield* Effect.fail(invalidField("label"))
  const transport = yield* ClientTransport
  const { calls, fork, sessions, shutdown } = yield* Effect.acquireRelease(
    start(transport, label, yield* connectionOptions(options)),
    ({ driver, shutdown }) => Effect.andThen(Effect.sync(() => driver.reportLosses()), shutdown.close)
  )
  const warn = warnOnce(fork)
  const cancel = makeCancel(calls, transport, fork)
  const call = <Tag extends Outcome["_tag"]>(name: string, operation: (id: number) => Operation, tag: Tag) =>
    Effect.suspend(() =>
      shutdown.isComplete ? Effect.fail(closedError()) : callWithoutSession(calls, name, operation, tag)
    )
  return Client.of({
    ttlMillis,
    stop: () => sessions.close(),
    isClosed: () => sessions.isClosed,
    isWorking: (blocks) => shutdown.isWorking(blocks),
    drain: shutdown.drain,
    halt: shutdown.halt,
    acquire: (request, restore) =>
      traced(warn(request), (request) => acquire(calls, sessions, cancel, request, restore)),
    cancel,
    begin: (request, listener) => new Acquisition(calls, sessions, warn(request), listener),
    release: (lock) => Effect.callback((resume) => lock.release(() => resume(Effect.void))),
    finish: (lock) => Effect.callback((resume) => lock.finish(() => resume(Effect.void))),
    complete: (lock) =>
      Effect.callback((resume) => lock.complete((error) => resume(error ? Effect.fail(error) : Effect.void))),
    reenter: (enclosing, request) =>
      enclosing.findLast((block) => isOwn(calls, block) && block.covers(request))?.reenter() ?? null,
    problem: () => calls.problem,
    get: (lock) => Effect.map(call(lock, (id) => ({ _tag: "Look", id, lock }), "Seen"), ({ lock }) => lock),
    check: (lock, token) =>
      isToken(token)
        ? Effect.map(call(lock, (id) => ({ _tag: "Check", id, lock, token }), "Checked"), ({ valid }) => valid)
        : Effect.fail(invalidField("token")),
    free: (lock, request) =>
      Effect.map(
        call(lock, (id) => ({ _tag: "Free", id, lock, label, ...request }), "Freed"),
        ({ alsoEnds, endsInMs }) => ({ endsInMs, alsoEnds })
      ),
    watch: transport.watch
  })
})

const makeCancel =
  (calls: PendingCalls, { isRemote }: ClientTransport["Service"], fork: Fork): Client["Service"]["cancel"] =>
  (acquisition, done) => {
    const withdrawn = Latch.makeUnsafe()
    acquisition.cancel(() => withdrawn.openUnsafe())
    if (isRemote !== true || !calls.isResponsive || calls.isClosed || withdrawn.isOpen()) return done()
    const timeout = Effect.flatMap(
      Effect.sleep(silentCancelMillisMax),
      () => acquisition.isNodeSilent ? Effect.void : Effect.sleep(cancelMillisMax - silentCancelMillisMax)
    )
    return void fork(Effect.ensuring(Effect.raceFirst(withdrawn.await, timeout), Effect.sync(done)))
  }

interface Engine {
  readonly calls: PendingCalls
  readonly driver: Driver
  readonly sessions: SessionPool
  readonly shutdown: Shutdown
  readonly fork: Fork
}

/** The minimum interval between two warnings about rejected background requests. */
const warningIntervalMillis = 60_000

/** Wires the engine's components together, and starts to connect. */
const start = Effect.fnUntraced(
  function*(
    transport: RoutedTransport,
    label: string,
    options: ConnectionOptions
  ): Effect.fn.Return<Engine, never, LeaseClock> {
    let warnAt = -Infinity
    const random = yield* Random.Random
    const calls: PendingCalls = new PendingCalls({
      clock: yield* LeaseClock,
      random: () => random.nextDoubleUnsafe(),
      outbox: yield* Effect.withFiber((fiber) => Effect.succeed(new Outbox(fiber.currentDispatcher))),
      onBusy: () => driver.wake(),
      onRenewNow: (session) => sessions.renewNow(session),
      onKeyRejected: (isKeyKnown) => driver.keyRejected(isKeyKnown),
      onOverloaded: (problem) => sessions.window.rejected(problem),
      onSurplusSession: (session) => sessions.endSurplus(session),
      onRepeatedRejection: (problem) => {
        if (calls.now < warnAt) return
        warnAt = calls.now + warningIntervalMillis
        fork(Effect.logWarning(rejectedMessage(problem)))
      }
    })
    const scope = yield* Scope.make()
    const background = backgroundClockOf(yield* Clock.Clock)
    const runFork = yield* FiberSet.makeRuntime().pipe(
      Effect.provideService(Clock.Clock, background.clock),
      Scope.provide(scope)
    )
    const fork: Fork = (effect) => {
      const fiber = runFork(effect)
      return () => fiber.interruptUnsafe()
    }
    const keepProcessAlive = () => fork(background.keepAlive)
    const makeThread = background.isRealTime ? transport.makeThread : undefined
    const thread = makeThread && (yield* Scope.provide(makeThread(calls, fork), scope))
    const sessions: SessionPool = new SessionPool({ calls, fork, label, keepProcessAlive, thread })
    const driver: Driver = new Driver(calls, sessions, transport, fork, options)
    driver.wake()
    return { calls, driver, sessions, fork, shutdown: new Shutdown(calls, sessions, background, scope) }
  }
)

const acquire = (
  calls: PendingCalls,
  sessions: SessionPool,
  cancel: Client["Service"]["cancel"],
  request: AcquireRequest,
  restore: Restore
): Effect.Effect<HeldLock, AcquireError> =>
  Effect.suspend(() => {
    let pending: Cancelable | undefined
    const decided = Effect.callback<HeldLock, AcquireError>((resume) => {
      const granted = (lock: HeldLock) => {
        // The grant and the interruption may arrive in the same event-loop iteration.
        pending = { cancel: (done) => lock.discard(done) }
        resume(Effect.succeed(lock))
      }
      const rejected = (error: AcquireError) => resume(Effect.fail(error))
      const acquisition = new Acquisition(calls, sessions, request, { granted, rejected })
      pending ??= acquisition
    })
    return Effect.onInterrupt(
      restore(decided),
      () =>
        Effect.callback<void>((resume) => pending ? cancel(pending, () => resume(Effect.void)) : resume(Effect.void))
    )
  })

type OutcomeOf<Tag> = Extract<Outcome, { readonly _tag: Tag }>

/**
 * Sends a request that needs no session, and retries it for a bounded time. Fails with the node's rejection, with the
 * last transient error, or with `Unavailable` if no node responded.
 */
export const callWithoutSession = <Tag extends Outcome["_tag"]>(
  calls: PendingCalls,
  name: string,
  operation: (id: number) => Operation,
  tag: Tag
): Effect.Effect<OutcomeOf<Tag>, AskError> =>
  Effect.callback((resume) => {
    if (!isName(name)) return resume(Effect.fail(invalidName))
    if (calls.isClosed) return resume(Effect.fail(closedError()))
    if (calls.isFull) return resume(Effect.fail(overloadedError()))
    const settle = (result: CallResult) => {
      if (result._tag === tag) return resume(Effect.succeed(result as OutcomeOf<Tag>))
      if (calls.isClosed) return resume(Effect.fail(closedError()))
      const problem = result._tag === "Failed" || result._tag === "TimedOut" ? result.problem : null
      return resume(Effect.fail((problem ?? unavailableError(name, calls.nodeErrors)) as AskError))
    }
    const deadline = calls.now + requestTimeoutMillis
    const kind = tag === "Freed" ? "free" : undefined
    const call = calls.submit({ session: null, operation, deadline, isBlocking: false, kind, settle })
    return Effect.sync(() => calls.drop(call))
  })

/** Wraps an acquire in a tracing span. If no tracer is configured, no span is created and no trace context is sent. */
const traced = <A, E, R>(
  request: AcquireRequest,
  acquire: (request: AcquireRequest) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.contextWith((context: Context.Context<R>) => {
    if (!context.mapUnsafe.has(Tracer.Tracer.key)) return acquire(request)
    const attributes = { "holdfast.lock": request.name }
    return Effect.useSpan("holdfast.acquire", { kind: "client", attributes }, (span) => {
      const propagates = !Context.get(span.annotations, Tracer.DisablePropagation)
      return acquire(propagates ? { ...request, traceparent: traceparentOf(span) } : request)
    })
  })

/**
 * Formats a span as a W3C `traceparent` header, padding 64-bit trace IDs. The header is sent even if the trace is not
 * sampled, because otherwise the node would start its own trace.
 */
const traceparentOf = ({ sampled, spanId, traceId }: Tracer.Span): string =>
  `00-${traceId.padStart(32, "0")}-${spanId}-${sampled ? "01" : "00"}`

/** Returns a pass-through function that logs each distinct warning of the requests once. */
const warnOnce = (fork: Fork): (request: AcquireRequest) => AcquireRequest => {
  const logged = new Set<string>()
  return (request) => {
    if (request.warning === undefined || logged.has(request.warning)) return request
    logged.add(request.warning)
    fork(Effect.logWarning(request.warning))
    return request
  }
}

const isOwn = (calls: PendingCalls, { grant }: Block): boolean => grant.session.calls === calls
