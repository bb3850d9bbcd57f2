/**
 * Collects the calls of one event-loop iteration, so that they are sent in one batch.
 *
 * A busy client waits here once per batch. A `Queue` would do the same job, but creates several effects for each wait.
 */
import { Effect, type Scheduler } from "effect"
import type { Call } from "./PendingCall.ts"

export class Outbox {
  readonly #scheduler: Scheduler.SchedulerDispatcher
  readonly #calls: Array<Call> = []
  /** Resumes the fiber that waits for `ready`. Has no effect if that fiber was interrupted. */
  #resume: ((effect: Effect.Effect<void>) => void) | null = null
  #isWoken = false

  constructor(scheduler: Scheduler.SchedulerDispatcher) {
    this.#scheduler = scheduler
  }

  /** Adds a call, unless it is already in the outbox. */
  add(call: Call): void {
    if (call.isInOutbox) return
    call.isInOutbox = true
    this.#calls.push(call)
    this.wake()
  }

  /** Removes and returns all calls, in the order in which they were added. */
  takeAll(): ReadonlyArray<Call> {
    this.#isWoken = false
    // Emptying the array lets the calls be collected young, even if the array is in the old generation.
    const calls = this.#calls.splice(0)
    for (const call of calls) call.isInOutbox = false
    return calls
  }

  /** Waits until the outbox has a call and the current iteration has ended. A second waiter wakes the first. */
  readonly ready: Effect.Effect<void> = Effect.callback((resume) => {
    if (this.#resume !== null) this.#resumeSender()
    this.#resume = resume
    if (this.#isWoken) this.wake()
  })

  /** Makes the outbox ready even if it is empty, because the sender has other work. */
  wake(): void {
    this.#isWoken = true
    this.#resumeSender()
  }

  #resumeSender(): void {
    const resume = this.#resume
    this.#resume = null
    if (resume !== null) this.#scheduler.scheduleTask(() => resume(Effect.void), 0)
  }
}
