/**
 * Runs a worker that divides partitions, with effects as its work.
 */
import { Effect, type Scope } from "effect"
import type { AcquireError } from "../ClientErrors.ts"
import { whileHolding } from "../EnclosingLocks.ts"
import type { Client } from "../engine/Client.ts"
import { acquireBlock, CurrentLock, lockOf, runWork } from "../Lock.ts"
import { type DurationInput, requestOf } from "../LockOptionsValidation.ts"
import { defaultsOf, runWorker } from "./Worker.ts"

export type Partitions = (
  name: string,
  count: number,
  options?: { readonly ttl?: DurationInput | undefined }
) => <E, R>(
  work: (partition: number) => Effect.Effect<unknown, E, R>
) => Effect.Effect<void, AcquireError, Exclude<Exclude<R, CurrentLock>, Scope.Scope>>

export const partitionsOf = (client: Client["Service"]): Partitions => (name, count, { ttl } = {}) => (work) =>
  runWorker(client, {
    name,
    count,
    ttl,
    run: (lock, partition, onStart) =>
      requestOf(lock, { ttl }, defaultsOf(client)).pipe(
        Effect.flatMap((request) => acquireBlock(client, request)),
        Effect.flatMap((block) => {
          const started = Effect.flatMap(Effect.sync(onStart), () => work(partition))
          const provided = Effect.provideService(started, CurrentLock, lockOf(client, block.held, block))
          return whileHolding([block], runWork(client, [block], provided))
        }),
        Effect.scoped
      )
  })
