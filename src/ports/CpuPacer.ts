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

/** Work that waits for a time slice resumes in FIFO order. */
export class Pacer {
  readonly #takeTurn: TakeTurn
  readonly #waiting: Array<() => void> = []
  #spent = 0
  #isScheduled = false

  constructor(takeTurn: TakeTurn) {
    this.#takeTurn = takeTurn
  }

  /** Waits until the current time slice has CPU budget left. */
  readonly admit: Effect.Effect<void> = Effect.suspend(() =>
    this.#spent < sliceSteps ? Effect.void : Effect.callback((resume) => {
      this.#waiting.push(() => resume(Effect.void))
      this.#schedule()
    })
  )

  charge(steps: number): void {
    this.#spent += steps
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0) return
    this.#isScheduled = true
    this.#takeTurn(() => {
      this.#spent = 0
      while (this.#waiting.length > 0 && this.#spent < sliceSteps) this.#waiting.shift()!()
      this.#isScheduled = false
      this.#schedule()
    })
  }
}
