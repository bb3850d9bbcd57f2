/**
 * Divides the work of a port into time slices, so that its clients together cannot delay heartbeats. Work is counted in
 * CPU steps, each about a fifth of a microsecond.
 */
import { Effect } from "effect"
import type { TakeTurn } from "../net/FairScheduler.ts"

/** The cost of parsing and answering a small request. */
export const requestSteps = 200

/** The cost of parsing input in the worst case, in which every byte or two is a line or a field. */
export const parseSteps = (bytes: number): number => bytes / 4

/** The CPU steps in a time slice. Once they are used up, all clients of the port wait for the next event-loop turn. */
const sliceSteps = 50_000

type Waiters = Array<() => void>

/** Work that waits for a time slice resumes in FIFO order, except that bulk work yields to other work. */
export class Pacer {
  readonly #takeTurn: TakeTurn
  readonly #waiting: Waiters = []
  readonly #waitingBulk: Waiters = []
  #spent = 0
  #isScheduled = false

  constructor(takeTurn: TakeTurn) {
    this.#takeTurn = takeTurn
  }

  /** Waits until the current time slice has CPU budget left. */
  readonly admit: Effect.Effect<void> = this.#waitIn(this.#waiting)

  /** Like `admit`, but with a lower priority. Each time slice resumes at least one such waiter, so none can starve. */
  readonly admitBulk: Effect.Effect<void> = this.#waitIn(this.#waitingBulk)

  charge(steps: number): void {
    this.#spent += steps
  }

  #waitIn(waiters: Waiters): Effect.Effect<void> {
    return Effect.suspend(() =>
      this.#spent < sliceSteps ? Effect.void : Effect.callback((resume) => {
        waiters.push(() => resume(Effect.void))
        this.#schedule()
      })
    )
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length + this.#waitingBulk.length === 0) return
    this.#isScheduled = true
    this.#takeTurn(() => {
      this.#spent = 0
      this.#resume(this.#waiting)
      this.#waitingBulk.shift()?.()
      this.#resume(this.#waitingBulk)
      this.#isScheduled = false
      this.#schedule()
    })
  }

  #resume(waiters: Waiters): void {
    while (waiters.length > 0 && this.#spent < sliceSteps) waiters.shift()!()
  }
}
