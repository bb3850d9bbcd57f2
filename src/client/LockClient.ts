/**
 * The lock client for Effect programs. A lock is acquired for a scope or around an effect, and is renewed while it is
 * held. The holder is notified of a loss before another client can acquire the lock.
 *
 * If a node fails, the leader changes or a response is lost, the client retries until the caller's deadline.
 */
import { Config, Context, Effect, Layer, type Scope, type Stream } from "effect"
import type { LockView } from "../api/LockEndpoints.ts"
import type { InvalidRequest, NotAllowed } from "../api/Problems.ts"
import type { AcquireError, AskError, LockLost, NoNodeAnswers } from "./ClientErrors.ts"
import { type ClientOptions, engineOf, type EngineOptions } from "./ClientOptions.ts"
import * as Election from "./Election.ts"
import { addAcquired, EnclosingLocks, whileHolding } from "./EnclosingLocks.ts"
import type { Block } from "./engine/Block.ts"
import { Client } from "./engine/Client.ts"
import { forceRelease, type Freed, type FreeError, type FreeOptions } from "./ForceRelease.ts"
import type { LeaseClock } from "./LeaseClock.ts"
import { acquireAll, acquireBlock, acquireHeld, CurrentLock, CurrentLocks, type Lock, lockOf, runWork } from "./Lock.ts"
import { type LockEvent, lockEvents } from "./LockEvents.ts"
import {
  inLockOrder,
  type LockOptions,
  type ModeOptions,
  type OnceOptions,
  remainingWait,
  requestOf,
  type WorkOptions
} from "./LockOptionsValidation.ts"
import { type Once, onceOf } from "./Once.ts"
import { type Partitions, partitionsOf } from "./partitions/EffectPartitions.ts"
import type { ClientTransport } from "./transport/ClientTransport.ts"
import { untilEnclosingLoss } from "./WorkFiber.ts"
import { recordInScope } from "./WorkScope.ts"

type Acquired = Effect.Effect<Lock, AcquireError, Scope.Scope>

// With two steps, generic callers can still declare their requirements as `Exclude<R, CurrentLock>`.
type WithLock<Provided> = <A, E, R>(
  effect: Effect.Effect<A, E, R>
) => Effect.Effect<A, E | AcquireError | LockLost, Exclude<Exclude<R, Provided>, Scope.Scope>>

/**
 * A leader election, identified by a lock name.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { CurrentLock, type ElectionOf, LockClient } from "holdfast"
 *
 * const work = Effect.gen(function*() {
 *   yield* Effect.log(`leading with token ${yield* (yield* CurrentLock).token}`)
 * })
 *
 * const program = Effect.gen(function*() {
 *   const election: ElectionOf = (yield* LockClient).elect("elections/scheduler", { value: "10.0.0.1:3000" })
 *   yield* election.lead(work)
 * })
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export interface ElectionOf {
  /** Waits to be elected. Leadership lasts until the scope closes or the lock is released or lost. */
  readonly campaign: Acquired
  /**
   * Runs an effect as the leader. If leadership is lost, the effect is interrupted, and is restarted when this client
   * is elected again. Completes when the effect completes. Each run has its own scope, as in `withLock`.
   */
  readonly lead: <A, E, R>(
    effect: Effect.Effect<A, E, R>
  ) => Effect.Effect<A, E | AcquireError, Exclude<Exclude<R, CurrentLock>, Scope.Scope>>
  /** Emits the current leader and every change of leader. Emits null when there is no leader. */
  readonly observe: Stream.Stream<Election.Leader | null, AskError | NoNodeAnswers>
}

/**
 * A client of a Holdfast cluster.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { LockClient } from "holdfast"
 *
 * const program = Effect.gen(function*() {
 *   const locks = yield* LockClient
 *   yield* locks.withLock("nightly-report")(Effect.log("no other client is running this"))
 * })
 *
 * Effect.runPromise(Effect.provide(program, LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] })))
 * ```
 */
export class LockClient extends Context.Service<LockClient, {
  /**
   * Waits for the lock, which is released when the scope closes. After an interruption, the client leaves the queue and
   * releases any grant that arrives later. It waits up to half a second for that, and then continues in the background.
   */
  readonly acquire: (name: string, options?: LockOptions) => Acquired
  /** Like `acquire`, but fails with `LockHeld` instead of waiting. */
  readonly tryAcquire: (name: string, options?: LockOptions) => Acquired
  /**
   * Runs an effect while holding the lock. If the lock is lost, the effect is interrupted and the call fails with
   * `LockLost`. The effect has its own scope, which closes before the lock is released.
   */
  readonly withLock: (name: string, options?: WorkOptions) => WithLock<CurrentLock>
  /**
   * Like `withLock`, but for several locks. All callers acquire the locks in the same order, which prevents deadlocks.
   * `wait` limits the total wait for all locks. The effect can read the locks from `CurrentLocks`.
   */
  readonly withLocks: (names: ReadonlyArray<string>, options?: WorkOptions) => WithLock<CurrentLocks>
  /** Acquires one of `permits` permits. All users of the semaphore must specify the same number. */
  readonly semaphore: (name: string, permits: number, options?: ModeOptions) => Acquired
  /** Acquires a shared lock: other readers may hold it at the same time, but no writer. */
  readonly readLock: (name: string, options?: ModeOptions) => Acquired
  /** Acquires an exclusive lock, which excludes readers and other writers. */
  readonly writeLock: (name: string, options?: ModeOptions) => Acquired
  /** Creates a leader election. Observers can read the leader's `value`. */
  readonly elect: (name: string, options?: ModeOptions) => ElectionOf
  /** Called by `LockClient.once`. A test double needs it only if its program uses that. */
  readonly once?: Once
  /** Called by `LockClient.partitions`. A test double needs it only if its program uses that. */
  readonly partitions?: Partitions
  /**
   * Streams future events of all locks whose names start with the prefix. If a node fails, the watch resumes on
   * another node. Missed events are reported as a `gap`. `onStart` runs once, before the first event, when no later
   * change can be missed.
   */
  readonly watch: (
    prefix?: string,
    options?: { readonly onStart?: Effect.Effect<unknown> | undefined }
  ) => Stream.Stream<LockEvent, NoNodeAnswers | NotAllowed>
  /** Reads the current state of a lock. */
  readonly get: (name: string) => Effect.Effect<LockView, AskError>
  /**
   * Force-releases a lock. The holder gets a revocation notice and time to release the lock, and the queue is
   * unaffected. To force-release a lock and also wait for it, use the `takeBack` option of an acquire.
   */
  readonly free: (name: string, options?: FreeOptions) => Effect.Effect<Freed, FreeError>
  /** Checks whether a fencing token belongs to a current holder. Useful for resources that do not compare tokens. */
  readonly check: (name: string, token: number) => Effect.Effect<boolean, AskError>
}>()("holdfast/LockClient") {
  /**
   * Runs an effect like `withLock`, unless the lock has completed the run key. An effect that succeeds completes the
   * key. One that fails or is interrupted does not, so the next caller runs it. Fails with `CompletionUnconfirmed` if
   * the effect succeeds after a loss or a notice, or if the cluster confirms no completion within a minute.
   */
  static readonly once =
    (name: string, key: string, options?: OnceOptions) => <A, E, R>(effect: Effect.Effect<A, E, R>) =>
      Effect.flatMap(member("once"), (once) => once(name, key, options)(effect))

  /**
   * Divides the partitions 0 to `count - 1` among all workers that make this call, and runs `work` under the lock of
   * each partition of this worker. The work is interrupted when its partition moves, and is run again if it ends.
   * Continues through outages, until it is interrupted or the client closes. Fails only if a retry cannot help.
   */
  static readonly partitions =
    (...args: Parameters<Partitions>) => <R>(work: (partition: number) => Effect.Effect<unknown, unknown, R>) =>
      Effect.flatMap(member("partitions"), (partitions) => partitions(...args)(work))

  /**
   * A client that connects over RPC. Fails if an address is malformed. If the cluster is down, calls wait and retry.
   */
  static readonly layerRpc = (options: ClientOptions): Layer.Layer<LockClient, InvalidRequest> =>
    Layer.provide(fromEngine, engineOf(options))

  /**
   * A client that connects to the HTTP port, and uses the streaming API where it is available. `nodes` are base URLs
   * such as `http://host:port`.
   */
  static readonly layerHttp = (options: ClientOptions): Layer.Layer<LockClient, InvalidRequest> =>
    Layer.provide(fromEngine, engineOf(options))

  /**
   * A client whose options come from `Config`. By default, `nodes` is the comma-separated list in `HOLDFAST_NODES`.
   * Fails with `ConfigError` if a value is missing.
   */
  static readonly layerConfig = (
    options: { readonly [Name in keyof ClientOptions]?: Config.Config<ClientOptions[Name]> } = {}
  ): Layer.Layer<LockClient, Config.ConfigError | InvalidRequest> =>
    Layer.unwrap(Effect.gen(function*() {
      const given: Partial<ClientOptions> = yield* Config.all(options as Required<typeof options>)
      const nodes = given.nodes ?? (yield* Config.String("HOLDFAST_NODES")).split(",")
      return Layer.provide(fromEngine, engineOf({ ...given, nodes }))
    }))

  /** A client that uses the `ClientTransport` and `LeaseClock` services from the Effect context. */
  static readonly layer = (
    options: EngineOptions
  ): Layer.Layer<LockClient, InvalidRequest, ClientTransport | LeaseClock> =>
    Layer.provide(fromEngine, Client.layer(options))
}

const member = <Name extends "once" | "partitions">(
  name: Name
): Effect.Effect<NonNullable<LockClient["Service"][Name]>, never, LockClient> =>
  LockClient.use((locks) => {
    const call = locks[name]
    return call ? Effect.succeed(call) : Effect.die(new Error(`this double of LockClient has no \`${name}\``))
  })

const make = (client: Client["Service"]): LockClient["Service"] => {
  const { ttlMillis } = client
  const requestFor = (name: string, options: LockOptions, waits: boolean, isForWork = false) =>
    Effect.flatMap(EnclosingLocks, (heldLocks) => requestOf(name, options, { ttlMillis, waits, heldLocks, isForWork }))
  const acquired = (name: string, options: LockOptions, waits = true) =>
    requestFor(name, options, waits).pipe(
      Effect.flatMap((request) => acquireHeld(client, request)),
      Effect.flatMap((held) => recordInScope(lockOf(client, held)))
    )
  const enter = (name: string, options: WorkOptions) =>
    Effect.flatMap(requestFor(name, options, true, true), (request) => acquireBlock(client, request))
  const enterAll = Effect.fnUntraced(function*(names: ReadonlyArray<string>, options: WorkOptions) {
    const remaining = yield* remainingWait(options)
    const outer = yield* EnclosingLocks
    return yield* acquireAll(
      inLockOrder(names),
      (name, earlier) =>
        Effect.flatMap(remaining, (wait) => enter(name, { ...options, wait })).pipe(
          Effect.provideService(EnclosingLocks, addAcquired(outer, earlier))
        )
    )
  })
  const run = <A, E, R>(blocks: ReadonlyArray<Block>, work: Effect.Effect<A, E, R>) =>
    whileHolding(blocks, runWork(client, blocks, work))
  return {
    acquire: (name, options = {}) => acquired(name, options),
    tryAcquire: (name, options = {}) => acquired(name, options, false),
    withLock: (name, options = {}) => (effect) =>
      Effect.scoped(
        Effect.flatMap(
          enter(name, options),
          (block) => run([block], Effect.provideService(effect, CurrentLock, lockOf(client, block.held, block)))
        )
      ),
    withLocks: (names, options = {}) => (effect) =>
      Effect.scoped(Effect.flatMap(enterAll(names, options), (blocks) => {
        const byName = new Map(blocks.map((block) => [block.held.name, lockOf(client, block.held, block)]))
        const work = Effect.provideService(effect, CurrentLocks, names.map((name) => byName.get(name)!))
        // The scope would end the blocks one at a time.
        const finishAll = Effect.forEach(blocks, client.finish, { concurrency: "unbounded" })
        return Effect.ensuring(run(blocks, work), untilEnclosingLoss(finishAll))
      })),
    semaphore: (name, permits, options = {}) => acquired(name, { ...options, permits }),
    readLock: (name, options = {}) => acquired(name, { ...options, mode: "shared" }),
    writeLock: (name, options = {}) => acquired(name, { ...options, mode: "exclusive" }),
    elect: (name, options = {}) => ({
      campaign: acquired(name, options),
      lead: (work) =>
        Effect.flatMap(requestFor(name, options, true), (request) => Election.lead(client, request, work)),
      observe: Election.observe(client, name)
    }),
    once: onceOf(client),
    partitions: partitionsOf(client),
    watch: (prefix = "", options) => lockEvents(client.watch(prefix), options?.onStart),
    get: (name) => client.get(name),
    free: (name, options) => forceRelease(client, name, options),
    check: (name, token) => client.check(name, token)
  }
}

/** A `LockClient` layer for the engine in the context. It is fresh, because each engine needs its own client. */
export const fromEngine = Layer.fresh(Layer.effect(LockClient, Effect.map(Client, make)))
