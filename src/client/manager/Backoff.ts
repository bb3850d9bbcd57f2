/**
 * The exponential backoff of one reason to dial.
 */
import { constants, divide, never } from "./Constants.ts"

const doublingsMax = 10

export class Backoff {
  attempts = 0
  /** When the delay began. */
  since = -never
  /** From 0 to 999. */
  jitter = 0
  #neededAt = -never

  /** Resets the backoff once its reason has been absent for a while, so that a recurring reason keeps backing off. */
  update(now: number, isNeeded: boolean, resetMillis: number): void {
    if (isNeeded) this.#neededAt = now
    else if (now - this.#neededAt >= resetMillis) this.attempts = 0
  }

  /** Like `update`, for a reason that is not urgent: the delay begins when the reason arises. */
  updateDeferred(now: number, isNeeded: boolean): void {
    this.update(now, isNeeded, constants.backoffResetMillis)
    this.since = isNeeded ? Math.min(this.since, now) : never
  }

  record(now: number, jitter: number): void {
    this.attempts += 1
    this.since = now
    this.jitter = jitter
  }

  /** No delay for the first `free` attempts. Then a doubling delay, of which jitter removes up to a third. */
  delay(free: number, firstMillis: number, millisMax: number = constants.backoffMillisMax): number {
    if (this.attempts < free) return 0
    const millis = Math.min(millisMax, firstMillis * 2 ** Math.min(this.attempts - free, doublingsMax))
    return millis - divide(millis * this.jitter, 3_000)
  }
}
