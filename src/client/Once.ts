/**
 * Runs an effect once for each run key. The cluster decides whether the key is complete; the client passes the key with
 * its acquire, and completes it with its release if the work has returned without a stop.
 */
import { Effect, type Scope } from "effect"
import { AlreadyDone } from "../api/Problems.ts"
import type { AcquireError, CompletionUnconfirmed, LockLost } from "./ClientErrors.ts"
import { EnclosingLocks, whileHolding } from "./EnclosingLocks.ts"
import type { AcquireRequest } from "./engine/AcquireRequestParams.ts"
import type { Client } from "./engine/Client.ts"
import type { HeldLock } from "./engine/HeldLock.ts"
import { acquireBlock, acquireHeld, CurrentLock, lockOf, runWork } from "./Lock.ts"
import { type OnceOptions, requestOf } from "./LockOptionsValidation.ts"
import { type OnceResult, skipped } from "./OnceResult.ts"

export type Once = (name: string, key: string, options?: OnceOptions) => <A, E, R>(
  effect: Effect.Effect<A, E, R>
) => Effect.Effect<
  OnceResult<A>,
  E | AcquireError | CompletionUnconfirmed | LockLost,
  Exclude<Exclude<R, CurrentLock>, Scope.Scope>
>

/** `AcquireError` omits `AlreadyDone`, which only a request with a run key can get. */
const unlessDone = <A, E, R>(acquire: Effect.Effect<A, E, R>): Effect.Effect<A | AlreadyDone, E, R> =>
  acquire.pipe(Effect.catch((error) => error instanceof AlreadyDone ? Effect.succeed(error) : Effect.fail(error)))

/** Like `acquireHeld`, for a request that may have a run key. */
export const acquireUnlessDone = (
  client: Client["Service"],
  request: AcquireRequest
): Effect.Effect<HeldLock | AlreadyDone, AcquireError, Scope.Scope> => unlessDone(acquireHeld(client, request))

export const onceOf = (client: Client["Service"]): Once => (name, key, options = {}) => (effect) =>
  Effect.scoped(Effect.gen(function*() {
    const { ttlMillis } = client
    // A missing key must be rejected; the default would run the work every time.
    const defaults = { ttlMillis, waits: true, heldLocks: yield* EnclosingLocks, isForWork: true, runKey: key ?? "" }
    const block = yield* unlessDone(acquireBlock(client, yield* requestOf(name, options, defaults)))
    if (block instanceof AlreadyDone) return skipped(block)
    const { held } = block
    let hasReturned = false
    const work = effect.pipe(
      Effect.provideService(CurrentLock, lockOf(client, held, block)),
      Effect.tap(() => Effect.sync(() => (hasReturned = true)))
    )
    const value = yield* Effect.mapError(
      whileHolding([block], runWork(client, [block], work)),
      // After its return, the work fails only because of a loss.
      (error) => hasReturned ? held.unconfirmed(error) : error
    )
    yield* client.complete(held)
    return { ran: true, value } as const
  }))
