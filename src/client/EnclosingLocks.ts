/**
 * Tracks the locks held by the `withLock` and `withLocks` calls that enclose the running code. An acquire reports these
 * locks to the cluster for deadlock detection.
 *
 * Timers and fibers inherit the list and may outlive the work, as in a job that schedules its next run. Each call
 * therefore copies only the locks whose work is still running, and keeps no reference to the outer list.
 */
import { Context, Effect } from "effect"
import { AsyncLocalStorage } from "node:async_hooks"
import { type GetHeldLocks, heldLocksMax, type LockRef } from "./engine/AcquireRequestParams.ts"
import type { HeldLock } from "./engine/HeldLock.ts"

const storage = Symbol.for("holdfast/keeping")

/** Other releases in the same process read and write this shape. */
type Enclosing = GetHeldLocks & { readonly locks?: ReadonlyArray<HeldLock> }

const noLocks: Enclosing = () => []

export const EnclosingLocks = Context.Reference<Enclosing>("client/EnclosingLocks", { defaultValue: () => noLocks })

/** Returns the outer locks whose work is still running, followed by `locks`. */
export const addWork = (outer: ReadonlyArray<HeldLock>, locks: ReadonlyArray<HeldLock>): ReadonlyArray<HeldLock> =>
  outer.length === 0 ? locks : [...outer.filter(({ isWorking }) => isWorking), ...locks]

/** Returns a getter for the outer locks plus those that a `withLocks` call has added to `acquired` so far. */
export const addAcquired = (outer: GetHeldLocks, acquired: ReadonlyArray<HeldLock>): GetHeldLocks => () =>
  outer().concat(acquired.slice(0, heldLocksMax).map(refOf))

const enclosingOf = (locks: ReadonlyArray<HeldLock>): Enclosing => {
  const getHeld = () => {
    const held: Array<LockRef> = []
    for (const lock of locks) {
      if (lock.isWorking && lock.loss === null) held.push(refOf(lock))
      if (held.length === heldLocksMax) break
    }
    return held
  }
  return Object.assign(getHeld, { locks })
}

const refOf = ({ grant: { name, token } }: HeldLock): LockRef => ({ name, token })

/** Runs an effect with these locks added to the enclosing locks. */
export const whileHolding = <A, E, R>(
  locks: ReadonlyArray<HeldLock>,
  work: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.flatMap(
    EnclosingLocks,
    (outer) => Effect.provideService(work, EnclosingLocks, enclosingOf(addWork(outer.locks ?? [], locks)))
  )

// The storage is global because a process may load this module several times: by `import`, by `require`, and with the
// program's own `effect`. The first `withLock` call creates the storage, so programs without one avoid the overhead.
const shared = globalThis as { [storage]?: AsyncLocalStorage<Enclosing> }

/** The locks of the promise client's enclosing `withLock` calls, including locks that have been lost. */
export const enclosingWork = (): ReadonlyArray<HeldLock> => shared[storage]?.getStore()?.locks ?? []

/** Returns a getter for the locks that the promise client's enclosing `withLock` calls still hold. */
export const enclosingLocks = (): GetHeldLocks => shared[storage]?.getStore() ?? noLocks

/** Runs an async function with these locks added to the enclosing locks. */
export const runWhileHolding = <A>(locks: ReadonlyArray<HeldLock>, work: () => PromiseLike<A> | A): Promise<A> => {
  const around = shared[storage] ??= new AsyncLocalStorage()
  return around.run(enclosingOf(addWork(enclosingWork(), locks)), () => new Promise<A>((resolve) => resolve(work())))
}
