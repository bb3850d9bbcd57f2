/**
 * Locks for Effect programs. A lock is acquired for a scope or around an effect, and renewed while it is held. The
 * program learns that a lock is lost before another client can get it.
 *
 * If a node dies, the leader changes or an answer is lost, the client retries until the caller's deadline.
 */
import { Context, Effect, Layer, type Scope, Stream } from "effect"
import type { NotAllowed } from "../api/LaterProblems.ts"
import type { LockView } from "../api/Locks.ts"
import type { InvalidRequest } from "../api/Problems.ts"
import type { AcquireError, AskError, LockLost, NoNodeAnswers } from "./ClientErrors.ts"
import { type ClientOptions, engineOf, type EngineOptions } from "./ClientOptions.ts"
import * as Election from "./Election.ts"
import { EnclosingLocks, whileHolding } from "./EnclosingLocks.ts"
import { Client } from "./engine/Client.ts"
import type { HeldLock } from "./engine/HeldLock.ts"
import { forceRelease, type Freed, type FreeError, type FreeOptions } from "./ForceRelease.ts"
import type { LeaseClock } from "./LeaseClock.ts"
import { acquireHeld, CurrentLock, type Lock, lockOf, runWork, whileHeld } from "./Lock.ts"
import { isOfLocks, type LockEvent } from "./LockEvents.ts"
import {
  inLockOrder,
  type LockOptions,
  type ModeOptions,
  remainingWait,
  requestOf,
  type WorkOptions
} from "./LockOptions.ts"
import type { ClientTransport } from "./transport/ClientTransport.ts"

type Acquired = Effect.Effect<Lock, AcquireError, Scope.Scope>

type While<Given> = <A, E, R>(
  effect: Effect.Effect<A, E, R>
) => Effect.Effect<A, E | AcquireError | LockLost, Exclude<R, Given>>

/**
 * Leadership under one name.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { CurrentLock, type ElectionOf, LockClient } from "holdfast"
 *
 * const work = Effect.gen(function*() {
 *   yield* Effect.log(`leads with token ${yield* (yield* CurrentLock).token}`)
 * })
 *
 * const program = Effect.gen(function*() {
 *   const election: ElectionOf = (yield* LockClient).elect("scheduler", { value: "10.0.0.1:3000" })
 *   yield* election.lead(work)
 * })
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export interface ElectionOf {
  /** Waits to be elected, and leads until the scope closes or the lock is released or lost. */
  readonly campaign: Acquired
  /**
   * Runs an effect while leading. If the leadership is lost, the effect is interrupted, and starts anew with the next
   * term. Ends when the effect ends.
   */
  readonly lead: <A, E, R>(
    effect: Effect.Effect<A, E, R>
  ) => Effect.Effect<A, E | AcquireError, Exclude<R, CurrentLock>>
  /** The present leader, and each later one; null while there is none. */
  readonly observe: Stream.Stream<Election.Leader | null, AskError | NoNodeAnswers>
}

/**
 * Locks of a cluster.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { LockClient } from "holdfast"
 *
 * const program = Effect.gen(function*() {
 *   const locks = yield* LockClient
 *   yield* locks.withLock("nightly-report")(Effect.log("no other client is doing this"))
 * })
 *
 * Effect.runPromise(Effect.provide(program, LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] })))
 * ```
 */
export class LockClient extends Context.Service<LockClient, {
  /** Waits for the lock. It is released when the scope closes. */
  readonly acquire: (name: string, options?: LockOptions) => Acquired
  /** As `acquire`, but fails with `LockHeld` at once instead of waiting. */
  readonly tryAcquire: (name: string, options?: LockOptions) => Acquired
  /**
   * Runs an effect while holding the lock. If the lock is lost, the effect is interrupted, and this fails with
   * `LockLost`.
   */
  readonly withLock: (name: string, options?: WorkOptions) => While<CurrentLock>
  /**
   * As `withLock`, with several locks. All callers take them in the same order, so that no two of them wait for each
   * other. `wait` is the limit for all locks together.
   */
  readonly withLocks: (names: ReadonlyArray<string>, options?: WorkOptions) => While<never>
  /** One of `permits` that may be held at once. All programs that use the semaphore must give the same number. */
  readonly semaphore: (name: string, permits: number, options?: ModeOptions) => Acquired
  /** A lock that is held together with other readers, and never beside a writer. */
  readonly readLock: (name: string, options?: ModeOptions) => Acquired
  /** A lock that one writer holds alone. */
  readonly writeLock: (name: string, options?: ModeOptions) => Acquired
  /** Leader election. All others see the leader's `value`. */
  readonly elect: (name: string, options?: ModeOptions) => ElectionOf
  /**
   * Events of all locks whose names begin with the prefix, from now on. If a node is lost, the watch continues at
   * another one. If events are missing, it reports a gap.
   */
  readonly watch: (prefix?: string) => Stream.Stream<LockEvent, NoNodeAnswers | NotAllowed>
  /** The present state of the lock. */
  readonly get: (name: string) => Effect.Effect<LockView, AskError>
  /**
   * Takes a lock back from its holder, who gets a notice and has time to release it. The queue stays as it is. To
   * take a lock back and to wait for it, use `takeBack` in an acquire.
   */
  readonly free: (name: string, options?: FreeOptions) => Effect.Effect<Freed, FreeError>
  /** Whether the token belongs to a present holder, for resources that verify tokens instead of comparing them. */
  readonly check: (name: string, token: number) => Effect.Effect<boolean, AskError>
}>()("holdfast/LockClient") {
  /** A client of these nodes. Fails if an address is malformed. If the cluster is down, calls wait for it. */
  static readonly layerRpc = (options: ClientOptions): Layer.Layer<LockClient, InvalidRequest> =>
    Layer.provide(fromEngine, engineOf(options))

  /** The same over HTTP: the nodes are given by their base URLs, `http://host:port`. */
  static readonly layerHttp = (options: ClientOptions): Layer.Layer<LockClient, InvalidRequest> =>
    Layer.provide(fromEngine, engineOf(options))

  /** A client over the transport and the clock in the context. */
  static readonly layer = (
    options: EngineOptions
  ): Layer.Layer<LockClient, InvalidRequest, ClientTransport | LeaseClock> =>
    Layer.provide(fromEngine, Client.layer(options))
}

const make = (client: Client["Service"]): LockClient["Service"] => {
  const { ttlMillis } = client
  const asked = (name: string, options: LockOptions, waits: boolean, isForWork = false) =>
    Effect.flatMap(EnclosingLocks, (heldLocks) => requestOf(name, options, { ttlMillis, waits, heldLocks, isForWork }))
  const hold = (name: string, options: LockOptions, waits: boolean, isForWork = false) =>
    Effect.flatMap(asked(name, options, waits, isForWork), (request) => acquireHeld(client, request))
  const acquired = (name: string, options: LockOptions, waits = true) =>
    Effect.map(hold(name, options, waits), (held) => lockOf(client, held))
  const holdAll = Effect.fnUntraced(function*(names: ReadonlyArray<string>, options: LockOptions) {
    const left = yield* remainingWait(options)
    const all: Array<HeldLock> = []
    for (const name of inLockOrder(names)) {
      const next = hold(name, { ...options, wait: yield* left }, true, true)
      all.push(yield* whileHeld(all, whileHolding(all, next)))
    }
    return all
  })
  return {
    acquire: (name, options = {}) => acquired(name, options),
    tryAcquire: (name, options = {}) => acquired(name, options, false),
    withLock: (name, options = {}) => (effect) =>
      Effect.scoped(
        Effect.flatMap(hold(name, options, true, true), (held) =>
          runWork(
            client,
            [held],
            whileHolding([held], Effect.provideService(effect, CurrentLock, lockOf(client, held)))
          ))
      ) as never,
    withLocks: (names, options = {}) => (effect) =>
      Effect.scoped(
        Effect.flatMap(holdAll(names, options), (all) => runWork(client, all, whileHolding(all, effect)))
      ) as never,
    semaphore: (name, permits, options = {}) => acquired(name, { ...options, permits }),
    readLock: (name, options = {}) => acquired(name, { ...options, mode: "shared" }),
    writeLock: (name, options = {}) => acquired(name, { ...options, mode: "exclusive" }),
    elect: (name, options = {}) => ({
      campaign: acquired(name, options),
      lead: (effect) =>
        Effect.flatMap(
          asked(name, options, true),
          (request) => Election.lead(client, request, effect)
        ),
      observe: Election.observe(client, name)
    }),
    watch: (prefix = "") => Stream.filter(client.watch(prefix), isOfLocks),
    get: (name) => client.get(name),
    free: (name, options) => forceRelease(client, name, options),
    check: (name, token) => client.check(name, token)
  }
}

/** Over the engine in the context. */
export const fromEngine = Layer.effect(LockClient, Effect.map(Client, make))
