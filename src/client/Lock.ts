/**
 * The lock handle of the Effect client, and combinators that run effects while locks are held.
 */
import { Cause, Context, Deferred, Effect, type Scope } from "effect"
import type { AcquireError, LockLost } from "./ClientErrors.ts"
import { addWork } from "./EnclosingLocks.ts"
import type { AcquireRequest } from "./engine/AcquireRequestParams.ts"
import { type Client, EnclosingWork } from "./engine/Client.ts"
import type { HeldLock, LockState } from "./engine/HeldLock.ts"
import { gettersFor } from "./LockHandleGetters.ts"

/**
 * A lock that is held until it is released or lost.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { type Lock, LockClient } from "holdfast"
 *
 * const write = Effect.fn(function*(lock: Lock, text: string) {
 *   yield* Effect.log(`writing ${text} with token ${yield* lock.token}`) // fails with LockLost once it is lost
 * })
 *
 * const program = Effect.gen(function*() {
 *   const lock = yield* (yield* LockClient).acquire("report", { wait: "10 seconds" })
 *   yield* write(lock, "the first half")
 *   yield* write(lock, "the second half")
 * }).pipe(Effect.scoped)
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export interface Lock {
  /** The name of the lock. */
  readonly name: string
  /**
   * The fencing token, to be sent with every request to the protected resource. Later grants have higher tokens. The
   * effect fails once the lock is lost, but still succeeds after a release.
   */
  readonly token: Effect.Effect<number, LockLost>
  /**
   * The state of the lock. In `"jeopardy"`, a renewal is overdue: the lock is still held, but will be lost unless a
   * node responds soon.
   */
  readonly state: Effect.Effect<LockState>
  /** Milliseconds until the lock is lost if no further renewal succeeds. */
  readonly leftMillis: Effect.Effect<number>
  /** A signal that aborts with `LockLost` when the lock is lost. Releasing the lock does not abort the signal. */
  readonly signal: AbortSignal
  /**
   * Reports that the work is making progress. Run it at least once per `progress` interval. Has no effect unless the
   * `progress` option is set.
   */
  readonly beat: Effect.Effect<void>
  /**
   * A signal that aborts with a `Notice` when an operator or another client force-releases the lock. Release the lock
   * soon. The lock remains held until `signal` aborts.
   */
  readonly notice: AbortSignal
  /** Fails if the lock has been lost or released. */
  readonly assertHeld: Effect.Effect<void, LockLost>
  /** Fails when the lock is lost, and never succeeds. */
  readonly lost: Effect.Effect<never, LockLost>
  /** Releases the lock. Does not fail if the lock has already been released or has expired. */
  readonly release: Effect.Effect<void>
}

/**
 * The lock of the enclosing `withLock` or `lead`.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { CurrentLock, LockClient } from "holdfast"
 *
 * const work = Effect.gen(function*() {
 *   const { token } = yield* CurrentLock
 *   yield* Effect.log(`working with token ${yield* token}`)
 * })
 *
 * const program = Effect.gen(function*() {
 *   yield* (yield* LockClient).withLock("report")(work)
 * })
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export class CurrentLock extends Context.Service<CurrentLock, Lock>()("holdfast/CurrentLock") {}

/**
 * The locks of the enclosing `withLocks`, in the order of its `names` argument.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { CurrentLocks, LockClient } from "holdfast"
 *
 * const transfer = Effect.gen(function*() {
 *   for (const { name, token } of yield* CurrentLocks) yield* Effect.log(`writing ${name} with token ${yield* token}`)
 * })
 *
 * const program = Effect.gen(function*() {
 *   yield* (yield* LockClient).withLocks(["accounts/ann", "accounts/bob"])(transfer)
 * })
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export class CurrentLocks extends Context.Service<CurrentLocks, ReadonlyArray<Lock>>()("holdfast/CurrentLocks") {}

/** Acquires a lock that is held until the scope closes. */
export const acquireHeld = (
  client: Client["Service"],
  request: AcquireRequest
): Effect.Effect<HeldLock, AcquireError, Scope.Scope> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.tap(client.acquire(request, restore), (held) => Effect.addFinalizer(() => client.release(held)))
  )

/** Acquires locks one at a time. If an acquired lock is lost, stops waiting for the others and fails. */
export const acquireAll = Effect.fnUntraced(function*<E, R>(
  names: ReadonlyArray<string>,
  acquire: (name: string, acquired: ReadonlyArray<HeldLock>) => Effect.Effect<HeldLock, E, R>
): Effect.fn.Return<ReadonlyArray<HeldLock>, E | LockLost, R> {
  const all: Array<HeldLock> = []
  const anyLost = yield* Deferred.make<never, LockLost>()
  const acquireNext = (name: string) =>
    Effect.map(acquire(name, all), (held) => {
      all.push(held)
      held.onLost((loss) => Deferred.doneUnsafe(anyLost, Effect.fail(loss)))
    })
  yield* Effect.raceFirst(Effect.forEach(names, acquireNext, { discard: true }), Deferred.await(anyLost))
  yield* Effect.forEach(all, assertNotLost, { discard: true })
  return all
})

/**
 * Runs an effect while all these locks are held, and fails with the first `LockLost`. The effect does not start if a
 * lock is already lost. The call also fails if a loss is detected just as the effect ends, because part of the work may
 * have run without the lock.
 */
export const whileHeld = <A, E, R>(
  locks: ReadonlyArray<HeldLock>,
  effect: Effect.Effect<A, E, R>
): Effect.Effect<A, E | LockLost, R> => {
  const noneLost = Effect.forEach(locks, assertNotLost, { discard: true })
  return Effect.andThen(noneLost, Effect.raceAllFirst([Effect.tap(effect, () => noneLost), ...locks.map(lost)]))
}

/** If the work fails while it is being interrupted after a loss, its error becomes the cause of the `LockLost`. */
export const recordFailure = <A, E, R>(
  locks: ReadonlyArray<HeldLock>,
  work: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.onError(work, (cause) =>
    Effect.sync(() => {
      if (Cause.hasInterruptsOnly(cause)) return
      // A loss that is detected only now must not replace the error that the caller is about to get.
      for (const lock of locks) if (lock.isKnownLost) lock.workFailed(Cause.squash(cause))
    }))

/** Registers an effect as running under these locks, so that a closing client waits before it releases the locks. */
export const asWorkOf = <A, E, R>(
  locks: ReadonlyArray<HeldLock>,
  work: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.flatMap(EnclosingWork, (outer) => {
    for (const lock of locks) lock.beginWork()
    return Effect.provideService(work, EnclosingWork, addWork(outer, locks))
  })

/**
 * Runs an effect while these locks are held. Whatever the outcome, each lock is then released, or kept for the rest of
 * its minimum hold (`atLeast`).
 */
export const runWork = <A, E, R>(
  client: Client["Service"],
  locks: ReadonlyArray<HeldLock>,
  work: Effect.Effect<A, E, R>
): Effect.Effect<A, E | LockLost, R> =>
  Effect.ensuring(
    asWorkOf(locks, whileHeld(locks, recordFailure(locks, work))),
    Effect.forEach(locks, client.finish, { concurrency: "unbounded", discard: true })
  )

const assertHeld = (held: HeldLock): Effect.Effect<void, LockLost> =>
  Effect.suspend(() => held.loss === null ? Effect.void : Effect.fail(held.loss))

/** Fails if the lock has been lost. A lock that its holder released does not count as lost. */
const assertNotLost = (held: HeldLock): Effect.Effect<void, LockLost> =>
  Effect.suspend(() => held.unexpectedLoss === null ? Effect.void : Effect.fail(held.unexpectedLoss))

const lost = (held: HeldLock): Effect.Effect<never, LockLost> =>
  Effect.callback((resume) => Effect.sync(held.onLost((loss) => resume(Effect.fail(loss)))))

export const lockOf = (client: Client["Service"], held: HeldLock): Lock =>
  withGetters(held, {
    name: held.name,
    token: Effect.as(assertNotLost(held), held.grant.token),
    state: Effect.sync(() => held.state),
    leftMillis: Effect.sync(() => held.leftMillis),
    beat: Effect.sync(() => held.beat()),
    assertHeld: assertHeld(held),
    lost: lost(held),
    release: client.release(held)
  })

const withGetters = gettersFor("signal", "notice")
