/**
 * Virtual time for the models of the connection manager. The clients of a fleet share one timeline.
 */
import { never } from "../../../src/client/manager/Constants.ts"
import { absent, DeadlineHeap, type Due } from "../../../src/data/DeadlineHeap.ts"

export interface Timer extends Due {
  readonly run: () => void
}

export class Timeline {
  now = 0
  readonly #timers = new DeadlineHeap<Timer>()
  #created = 0

  after(millis: number, run: () => void): void {
    if (millis >= never) return
    this.#timers.schedule({ deadline: Infinity, order: ++this.#created, slot: absent, run }, this.now + millis)
  }

  /** Creates a reusable timer, which precedes the other timers of the same time. */
  ticker(run: () => void): Timer {
    return { deadline: Infinity, order: -++this.#created, slot: absent, run }
  }

  /** Makes the timer fire within this time, unless it is already due earlier. */
  within(millis: number, timer: Timer): void {
    if (millis < never && this.now + millis < timer.deadline) this.#timers.schedule(timer, this.now + millis)
  }

  cancel(timer: Timer): void {
    this.#timers.cancel(timer)
  }

  /** Advances by this time, or only until the condition holds. */
  run(millis: number, isDone: () => boolean = () => false): void {
    const end = this.now + millis
    while (!isDone()) {
      const timer = this.#timers.first
      if (timer === undefined || timer.deadline > end) {
        this.now = end
        return
      }
      this.now = Math.max(this.now, timer.deadline)
      this.#timers.cancel(timer)
      timer.run()
    }
  }
}
