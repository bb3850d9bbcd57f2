/**
 * The event loop of a run. Time advances only when no fiber and no promise can make progress, so a run is deterministic
 * and takes no real time. Real I/O must therefore be synchronous. `TestClock` cannot be used, because it does not wait
 * for the promises of `fetch`.
 */
import { setImmediate } from "node:timers/promises"

type Task = () => void

export class VirtualTime {
  #millis = 0
  #ready: Array<Task> = []
  readonly #timers = new Map<number, Set<Task>>()

  /** The true time, unaffected by the clock of any machine. */
  readonly now = (): number => this.#millis

  /** Runs a task without advancing the time. */
  post(task: Task): void {
    this.#ready.push(task)
  }

  /** Runs a task after at least one millisecond. Returns a function that cancels it. */
  after(millis: number, task: Task): () => void {
    const dueAt = this.#millis + Math.max(1, Math.ceil(millis))
    const due = this.#timers.get(dueAt) ?? new Set()
    this.#timers.set(dueAt, due.add(task))
    return () => void due.delete(task)
  }

  /* oxlint-disable no-await-in-loop -- an event loop is sequential */
  async runUntil(isDone: () => boolean): Promise<void> {
    await this.#drain()
    while (!isDone()) {
      if (++this.#millis > millisMax) throw new Error("the run is deadlocked")
      for (const task of this.#timers.get(this.#millis) ?? []) task()
      if (this.#timers.delete(this.#millis)) await this.#drain()
      if (this.#millis % 1_000 === 0) await setImmediate()
    }
  }

  async #drain(): Promise<void> {
    for (let rounds = 0; rounds < roundsMax; rounds++) {
      const tasks = this.#ready
      this.#ready = []
      for (const task of tasks) task()
      if (this.#ready.length > 0) continue
      // Node.js runs this callback when no promise reactions are left.
      await new Promise((resolve) => process.nextTick(resolve))
      if (this.#ready.length === 0) return
    }
    throw new Error("a fiber runs without ever waiting")
  }
}

const millisMax = 600_000
const roundsMax = 100_000
