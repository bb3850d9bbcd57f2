/**
 * The locks that a program keeps while it waits for another one. With them the cluster can find programs that wait
 * for each other.
 */
import { Context, Effect } from "effect"
import { AsyncLocalStorage } from "node:async_hooks"
import type { GetHeldLocks } from "./engine/AcquireRequest.ts"
import type { HeldLock } from "./engine/HeldLock.ts"

const storage = Symbol.for("holdfast/keeping")

const nothing: GetHeldLocks = () => []

export const EnclosingLocks = Context.Reference<GetHeldLocks>("client/Keeping", { defaultValue: () => nothing })

/** Adds these locks, for as long as they are held and `isOver` does not say that their work has ended. */
export const addLocks = (
  outer: GetHeldLocks,
  locks: ReadonlyArray<HeldLock>,
  isOver: () => boolean = () => false
): GetHeldLocks =>
() => {
  const kept = isOver() ? [] : locks.filter(({ loss }) => loss === null)
  return [...outer(), ...kept.map(({ grant: { name, token } }) => ({ name, token }))]
}

/** Runs an effect as the work of these locks. */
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

// One for the process, which may contain this module several times: by `import`, by `require`, and with the `effect` of
// the program. Made at the first `withLock`, so that other programs do not pay for it.
const shared = globalThis as {
  [storage]?: AsyncLocalStorage<GetHeldLocks & { readonly locks?: ReadonlyArray<HeldLock> }>
}

/** The locks of the promise work around this call, including lost ones. */
export const enclosingWork = (): ReadonlyArray<HeldLock> => shared[storage]?.getStore()?.locks ?? []

/** The locks that are kept by the promise work around this call. */
export const enclosingLocks = (): GetHeldLocks => shared[storage]?.getStore() ?? nothing

/** Runs promise work as the work of these locks. */
export const runWhileHolding = <A>(locks: ReadonlyArray<HeldLock>, work: () => PromiseLike<A> | A): Promise<A> => {
  const around = shared[storage] ??= new AsyncLocalStorage()
  let isOver = false
  const within = Object.assign(addLocks(enclosingLocks(), locks, () => isOver), {
    locks: [...enclosingWork().filter(({ isWorking }) => isWorking), ...locks]
  })
  return around.run(within, () => new Promise<A>((resolve) => resolve(work()))).finally(() => (isOver = true))
}
