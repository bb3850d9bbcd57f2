/**
 * The scope of the work under `withLock`, `withLocks` or `lead`. It closes before the lock is released, so that the
 * work's finalizers and scoped fibers never overlap with the next holder.
 *
 * A lock that the work acquires is released with that scope. A release aborts no signal, so the client warns if the
 * work returns such a lock.
 */
import { Effect, Predicate, type Scope } from "effect"
import type { Client } from "./engine/Client.ts"

/** The names of the locks that each scope releases, by handle. */
const locksByScope = new WeakMap<Scope.Scope, WeakMap<object, string>>()

const warnedClients = new WeakSet<Client["Service"]>()

/** Records that the current scope releases this lock. */
export const recordInScope = <Lock extends { readonly name: string }>(
  lock: Lock
): Effect.Effect<Lock, never, Scope.Scope> =>
  Effect.map(Effect.scope, (scope) => {
    locksByScope.set(scope, (locksByScope.get(scope) ?? new WeakMap()).set(lock, lock.name))
    return lock
  })

/** Runs the work in its own scope. Warns once per client if the result contains a lock of that scope. */
export const inWorkScope = <A, E, R>(
  client: Client["Service"],
  work: Effect.Effect<A, E, R>
): Effect.Effect<A, E, Exclude<R, Scope.Scope>> =>
  Effect.scoped(Effect.tap(work, (result) =>
    Effect.flatMap(Effect.scope, (scope) => {
      const locks = locksByScope.get(scope)
      const name = locks === undefined || warnedClients.has(client) ? undefined : findLock(result, locks)
      if (name === undefined) return Effect.void
      warnedClients.add(client)
      return Effect.logWarning(returnedLockMessage(name))
    })))

/** Searches a result and its direct members, as returned by `Effect.all` or `Effect.option`. Calls no getter. */
const findLock = (result: unknown, locks: WeakMap<object, string>): string | undefined => {
  if (!Predicate.isObjectKeyword(result) || ArrayBuffer.isView(result)) return undefined
  const members = Array.isArray(result)
    ? result
    : Object.values(Object.getOwnPropertyDescriptors(result)).map(({ value }) => value)
  return locks.get(result) ?? locks.get(members.find((member) => locks.has(member)))
}

const returnedLockMessage = (name: string): string =>
  `the work under a lock returned the lock ${JSON.stringify(name)}, which is released when that work ends; ` +
  "to keep it, acquire it in an outer scope with `Scope.provide`"
