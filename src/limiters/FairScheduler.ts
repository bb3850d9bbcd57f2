/**
 * Fair scheduling for clients that pipeline many requests. A client that has used up its share waits in a queue, and
 * its remaining requests stay in its socket. One waiting client resumes in each iteration of the event loop, which
 * leaves the node time for heartbeats and for other clients.
 */
import { Effect, FiberSet, type Scope } from "effect"

/** Queues a client, and calls `resume` when the scheduler selects that client. */
export type TakeTurn = (resume: () => void) => void

/** Creates a scheduler, which all clients of a port share. */
export const make: Effect.Effect<TakeTurn, never, Scope.Scope> = Effect.gen(function*() {
  const fork = yield* FiberSet.makeRuntime()
  const waiting: Array<() => void> = []
  let isRunning = false

  const run: Effect.Effect<void> = Effect.andThen(
    Effect.yieldNow,
    Effect.suspend(() => {
      waiting.shift()?.()
      isRunning = waiting.length > 0
      return isRunning ? run : Effect.void
    })
  )

  return (resume) => {
    waiting.push(resume)
    if (isRunning) return
    isRunning = true
    fork(run)
  }
})

/** Suspends the fiber until the scheduler selects it. */
export const turn = (takeTurn: TakeTurn): Effect.Effect<void> =>
  Effect.callback((resume) => takeTurn(() => resume(Effect.void)))

/**
 * Creates a scheduler for one source of callbacks that cannot be paused. Its first `perTurn` callbacks run immediately.
 * After that, up to `perTurn` run each time the shared scheduler selects the source.
 */
export const perClient = (takeTurn: TakeTurn, perTurn: number): TakeTurn => {
  const waiting: Array<() => void> = []
  let started = 0
  const startNext = () => {
    const batch = waiting.splice(0, perTurn)
    started = batch.length
    for (const start of batch) start()
    if (waiting.length > 0) takeTurn(startNext)
  }
  return (start) => {
    started += 1
    if (started <= perTurn) return start()
    if (waiting.push(start) === 1) takeTurn(startNext)
  }
}
