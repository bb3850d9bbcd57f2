/**
 * Schedules open-loop cycles as a Poisson process, in ticks of half a millisecond. A separate thread keeps time,
 * because event loop timers can be up to a millisecond late. Each notification carries its scheduled time, even if it
 * is delivered late.
 */
import { Effect } from "effect"
import { Worker } from "node:worker_threads"

export interface Schedule {
  readonly perSecond: number
  /** The end of the schedule, in milliseconds on the monotonic clock. */
  readonly until: number
}

export interface Due {
  readonly dueAt: number
  /** The number of cycles that are due. 0 marks the end of the schedule. */
  readonly count: number
}

/** Runs the schedule in a worker thread. Completes at the end of the schedule, and terminates the thread. */
export const follow = (schedule: Schedule, due: (dueAt: number, count: number) => void): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const worker = new Worker(new URL("pacer/main.ts", import.meta.url), { workerData: schedule })
    worker.on("error", (error) => resume(Effect.die(error)))
    worker.on("message", ({ count, dueAt }: Due) => count === 0 ? resume(Effect.void) : due(dueAt, count))
    return Effect.promise(() => worker.terminate())
  })
