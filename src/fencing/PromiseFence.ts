/**
 * A promise interface to `Fence`, for programs without Effect and for frameworks that the middlewares do not support.
 */
import { Effect } from "effect"
import type { Fence } from "./InProcessFence.ts"

/**
 * Runs `work` inside a fence. Work with a higher token starts only after the promise returned by `work` has settled. If
 * a higher token has already been used, the call rejects with `StaleToken` and `work` does not run.
 *
 * The call waits for running work with a lower token until `signal` aborts. The signal has no effect once `work` has
 * started.
 *
 * @example
 * ```ts
 * import { makeFence, StaleToken, withFence } from "holdfast/fencing"
 *
 * const fence = makeFence()
 * const save = (token: number, text: string) =>
 *   withFence(fence, "report", token, () => console.log(`saving ${text}`), { signal: AbortSignal.timeout(5_000) })
 *
 * await save(34, "the new text")
 * await save(33, "the old text").catch((error: unknown) => {
 *   if (!(error instanceof StaleToken)) throw error
 *   console.log(error.message) // token 33 of report is out of date: 34 has been seen
 * })
 * ```
 */
export const withFence = <A>(
  fence: Fence,
  resource: string,
  token: number,
  work: () => A | PromiseLike<A>,
  { signal }: {
    /** Cancels the wait for work with a lower token. Default: no limit. */
    readonly signal?: AbortSignal
  } = {}
): Promise<A> =>
  Effect.runPromise(
    Effect.scoped(
      Effect.andThen(
        Effect.raceFirst(signal === undefined ? Effect.never : abortOf(signal), fence.enter(resource, token)),
        Effect.promise(() => Promise.resolve(work()))
      )
    )
  )

/** Dies with the signal's reason, which can be any value. `runPromise` rejects with that value unchanged. */
const abortOf = (signal: AbortSignal): Effect.Effect<never> =>
  Effect.callback((resume) => {
    const abort = () => resume(Effect.die(signal.reason))
    if (signal.aborted) return abort()
    signal.addEventListener("abort", abort, { once: true })
    return Effect.sync(() => signal.removeEventListener("abort", abort))
  })
