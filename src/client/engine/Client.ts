/**
 * A running client: its calls, sessions and link, which all end with the scope. A closing client waits for the work
 * under its locks and then ends its sessions, both for a bounded time, so that other clients need not wait for the TTL.
 */
import { Clock, Context, Effect, FiberSet, Latch, Layer, Queue, Random, type Stream } from "effect"
import type { WatchEvent } from "../../api/Events.ts"
import type { NotAllowed } from "../../api/LaterProblems.ts"
import type { LockView } from "../../api/Locks.ts"
import type { InvalidRequest } from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/Conversation.ts"
import type { AcquireError, AskError, NoNodeAnswers } from "../ClientErrors.ts"
import type { EngineOptions } from "../ClientOptions.ts"
import type { Freed, FreeError, FreeRequest } from "../ForceRelease.ts"
import { LeaseClock } from "../LeaseClock.ts"
import { invalidField, isSendableString, isToken, millisOf, ttlMillisDefault } from "../LockOptions.ts"
import { ClientTransport } from "../transport/ClientTransport.ts"
import type { AcquireRequest } from "./AcquireRequest.ts"
import { Acquisition, type Ground, type Listener } from "./Acquisition.ts"
import type { Call } from "./Call.ts"
import * as Connecting from "./Connector.ts"
import { Engine, tendMillis } from "./Dispatcher.ts"
import type { HeldLock } from "./HeldLock.ts"
import { answerMillis, ask } from "./Question.ts"
import { Sessions } from "./SessionPool.ts"
import { traced } from "./Traced.ts"

/** Makes an effect interruptible if the caller was interruptible. */
type Restore = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>

export class Client extends Context.Service<Client, {
  /** The TTL of locks that are acquired without one. */
  readonly ttlMillis: number
  /**
   * Acquires a lock. Only what `restore` wraps can be interrupted. After an interruption nothing stays behind: the
   * waiter leaves the queue, or the grant is released. If it succeeds, the caller has to release the lock.
   */
  readonly acquire: (request: AcquireRequest, restore: Restore) => Effect.Effect<HeldLock, AcquireError>
  /** The same with callbacks, without a fiber for each acquire, for callers that make very many. */
  readonly begin: (request: AcquireRequest, listener: Listener) => void
  /**
   * Succeeds when the lock is released or has ended. After a while it succeeds anyway, and the release goes on in the
   * background.
   */
  readonly release: (lock: HeldLock) => Effect.Effect<void>
  /** Succeeds as `release` does, when the work has ended that the lock was for: see `atLeast`. */
  readonly finish: (lock: HeldLock) => Effect.Effect<void>
  /** Why a node does not do what it was asked for, if it has said so. The client goes on asking. */
  readonly problem: () => Problem | null
  /** The present state of the lock. */
  readonly look: (name: string) => Effect.Effect<LockView, AskError>
  /** Whether the token belongs to a present holder. */
  readonly check: (name: string, token: number) => Effect.Effect<boolean, AskError>
  readonly free: (name: string, asked: FreeRequest) => Effect.Effect<Freed, FreeError>
  readonly watch: (prefix: string) => Stream.Stream<WatchEvent, NoNodeAnswers | NotAllowed>
  /** The first step of closing: reports all locks as lost, stops renewing them, and rejects further acquires. */
  readonly stop: () => void
  /** Whether work is running under one of these locks, and the lock belongs to this client. */
  readonly isWorking: (locks: ReadonlyArray<HeldLock>) => boolean
  /**
   * Calls `stop`, then waits until the work under all locks has ended or their leases have expired. Inside such work
   * it does not wait, which would deadlock.
   */
  readonly drain: Effect.Effect<void>
}>()("client/engine/Client") {
  /** A client over the transport in the context. */
  static readonly layer = (
    options: EngineOptions
  ): Layer.Layer<Client, InvalidRequest, ClientTransport | LeaseClock> => Layer.effect(Client, make(options))
}

/** The locks of the `withLock`, `withLocks` and `lead` calls around the current effect. */
export const EnclosingWork = Context.Reference<ReadonlyArray<HeldLock>>("client/EnclosingWork", {
  defaultValue: () => []
})

const make = Effect.fnUntraced(function*({ label = "", ttl }: EngineOptions) {
  const ttlMillis = (yield* millisOf("ttl", ttl, 1)) ?? ttlMillisDefault
  if (!isSendableString(label)) return yield* Effect.fail(invalidField("label"))
  const transport = yield* ClientTransport
  const clock = yield* LeaseClock
  const random = yield* Random.Random
  const wishes = Connecting.makeWishes()
  const busy = Latch.makeUnsafe(false)
  const engine = new Engine({
    clock,
    random: () => random.nextDoubleUnsafe(),
    outbox: yield* Queue.unbounded<Call>(),
    onBusy: () => busy.openUnsafe(),
    onNoLeader: () => wishes.leave.openUnsafe(),
    onLeader: (address) => {
      wishes.leader = address
      wishes.leaderTold.openUnsafe()
    },
    onRenewNow: () => sessions.renewNow(),
    onKeyRefused: () => wishes.keyRefused.openUnsafe()
  })
  const runFork = yield* FiberSet.makeRuntime()
  const fork = (effect: Effect.Effect<void>) => {
    const fiber = runFork(effect)
    return () => fiber.interruptUnsafe()
  }
  const sessions: Sessions = new Sessions({ engine, label, fork })
  fork(Connecting.run(engine, transport, wishes))
  fork(tend(engine, busy, wishes))
  const shutdown = makeShutdown(engine, sessions, yield* Clock.Clock)
  yield* Effect.addFinalizer(() => close(shutdown.drain, engine, sessions))
  const warn = warnOnce(fork)
  const ground: Ground = { engine, sessions, answerMillis }
  return Client.of({
    ttlMillis,
    ...shutdown,
    acquire: (request, restore) => traced(warn(request), (asked) => acquire(ground, asked, restore)),
    begin: (request, listener) => void new Acquisition(ground, request, listener),
    release,
    finish,
    problem: () => engine.problem,
    look: (name) =>
      Effect.map(ask(engine, name, (id) => ({ _tag: "Look", id, lock: name }), "Seen"), ({ lock }) => lock),
    check: (name, token) =>
      isToken(token)
        ? Effect.map(
          ask(engine, name, (id) => ({ _tag: "Check", id, lock: name, token }), "Checked"),
          ({ valid }) => valid
        )
        : Effect.fail(invalidField("token")),
    free: (name, asked) =>
      Effect.map(
        ask(engine, name, (id) => ({ _tag: "Free", id, lock: name, label, ...asked }), "Freed"),
        ({ alsoEnds, endsInMs }) => ({ endsInMs, alsoEnds })
      ),
    watch: transport.watch
  })
})

const acquire = (ground: Ground, request: AcquireRequest, restore: Restore): Effect.Effect<HeldLock, AcquireError> =>
  Effect.suspend(() => {
    let lock: HeldLock | null = null
    let acquisition: Acquisition | null = null
    const decided = Effect.callback<HeldLock, AcquireError>((resume) => {
      const granted = (held: HeldLock) => {
        lock = held
        resume(Effect.succeed(held))
      }
      const rejected = (refusal: AcquireError) => resume(Effect.fail(refusal))
      acquisition = new Acquisition(ground, request, { granted, rejected })
    })
    // A grant and an interruption may come in one turn.
    const takeBack = Effect.sync(() => lock === null ? acquisition?.cancel() : lock.takeBack())
    return Effect.onInterrupt(restore(decided), () => takeBack)
  })

const release = (lock: HeldLock): Effect.Effect<void> =>
  Effect.callback((resume) => lock.release(() => resume(Effect.void)))

const finish = (lock: HeldLock): Effect.Effect<void> =>
  Effect.callback((resume) => lock.finish(() => resume(Effect.void)))

const tend = (engine: Engine, busy: Latch.Latch, wishes: Connecting.Wishes) =>
  Effect.gen(function*() {
    yield* busy.await
    yield* Effect.sleep(tendMillis)
    if (engine.tend()) wishes.leave.openUnsafe()
    if (engine.isIdle) busy.closeUnsafe()
  }).pipe(Effect.forever)

/** Logs the first warning of a client's requests. */
const warnOnce = (fork: (effect: Effect.Effect<void>) => void) => {
  let isLogged = false
  return (request: AcquireRequest): AcquireRequest => {
    if (request.warning === undefined || isLogged) return request
    isLogged = true
    fork(Effect.logWarning(request.warning))
    return request
  }
}

type Shutdown = Pick<Client["Service"], "stop" | "isWorking" | "drain">

const makeShutdown = (engine: Engine, sessions: Sessions, clock: Clock.Clock): Shutdown => {
  const isWorking = (locks: ReadonlyArray<HeldLock>) =>
    locks.some((lock) => lock.facts.session.options.engine === engine && lock.isWorking)
  const drain = Effect.flatMap(EnclosingWork, (locks) => {
    sessions.close()
    return isWorking(locks) ? Effect.void : Effect.provideService(sessions.drained, Clock.Clock, clock)
  })
  return { stop: () => sessions.close(), isWorking, drain }
}

const close = (drain: Effect.Effect<void>, engine: Engine, { cleanup }: Sessions): Effect.Effect<void> => {
  const ended = Effect.callback<void>((resume) => {
    if (!cleanup.await(() => resume(Effect.void))) resume(Effect.void)
  })
  return drain.pipe(
    Effect.andThen(Effect.timeoutOption(ended, closeMillisMax)),
    Effect.andThen(Effect.sync(() => engine.close()))
  )
}

const closeMillisMax = 1_000
