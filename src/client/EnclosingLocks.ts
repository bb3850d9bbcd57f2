/**
 * Tracks the locks held by the `withLock` and `withLocks` calls that enclose the running code. An acquire reports these
 * locks to the cluster for deadlock detection.
 */
import { Context, Effect } from "effect"
import { AsyncLocalStorage } from "node:async_hooks"
import type { GetHeldLocks } from "./engine/AcquireRequestParams.ts"
import type { HeldLock } from "./engine/HeldLock.ts"

const storage = Symbol.for("holdfast/keeping")

const noLocks: GetHeldLocks = () => []

export const EnclosingLocks = Context.Reference<GetHeldLocks>("client/EnclosingLocks", { defaultValue: () => noLocks })

/** Returns a getter for the outer locks plus `locks`, omitting `locks` that are lost or whose work has ended. */
export const addLocks = (
  outer: GetHeldLocks,
  locks: ReadonlyArray<HeldLock>,
  isOver: () => boolean = () => false
): GetHeldLocks =>
() => {
  const held = isOver() ? [] : locks.filter(({ loss }) => loss === null)
  return [...outer(), ...held.map(({ grant: { name, token } }) => ({ name, token }))]
}

/** Runs an effect with these locks added to the enclosing locks. */
export const whileHolding = <A, E, R>(
  locks: ReadonlyArray<HeldLock>,
  work: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.flatMap(EnclosingLocks, (outer) => {
    let isOver = false
    return work.pipe(
      Effect.provideService(EnclosingLocks, addLocks(outer, locks, () => isOver)),
      Effect.ensuring(Effect.sync(() => (isOver = true)))
    )
  })

// The storage is global because a process may load this module several times: by `import`, by `require`, and with the
// program's own `effect`. The first `withLock` call creates the storage, so programs without one avoid the overhead.
const shared = globalThis as {
  [storage]?: AsyncLocalStorage<GetHeldLocks & { readonly locks?: ReadonlyArray<HeldLock> }>
}

/** The locks of the promise client's enclosing `withLock` calls, including locks that have been lost. */
export const enclosingWork = (): ReadonlyArray<HeldLock> => shared[storage]?.getStore()?.locks ?? []

/** Returns a getter for the locks that the promise client's enclosing `withLock` calls still hold. */
export const enclosingLocks = (): GetHeldLocks => shared[storage]?.getStore() ?? noLocks

/** Runs an async function with these locks added to the enclosing locks. */
export const runWhileHolding = <A>(locks: ReadonlyArray<HeldLock>, work: () => PromiseLike<A> | A): Promise<A> => {
  const around = shared[storage] ??= new AsyncLocalStorage()
  let isOver = false
  const within = Object.assign(addLocks(enclosingLocks(), locks, () => isOver), {
    locks: [...enclosingWork().filter(({ isWorking }) => isWorking), ...locks]
  })
  return around.run(within, () => new Promise<A>((resolve) => resolve(work()))).finally(() => (isOver = true))
}
