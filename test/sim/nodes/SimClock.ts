/**
 * The clock and the scheduler of one simulated machine. The clock has its own rate, which also applies to sleeps, and
 * can step backward. Its wall time is off by months, which must have no effect. No fiber runs during a pause.
 */
import { Clock, Context, Duration, Effect, Scheduler } from "effect"
import type { Rng } from "../../../src/sim/Rng.ts"
import { drawRate, type Scenario } from "../../../src/sim/Scenario.ts"
import type { VirtualTime } from "./VirtualTime.ts"

export class SimClock {
  /** The services that make a fiber run on this machine. */
  readonly context: Context.Context<never>
  readonly rate: number
  /** The number of sleeps in progress, and of the tasks that pauses have delayed. */
  timers = 0
  delayedTasks = 0
  readonly #time: VirtualTime
  readonly #delayed: Array<() => void> = []
  #backMillis = 0
  #pausedUntil = 0

  constructor(time: VirtualTime, rate = 1, wallOffMillis = 0) {
    this.#time = time
    this.rate = rate
    const wallMillis = () => epochMillis + wallOffMillis + time.now()
    const wallNanos = () => BigInt(wallMillis()) * 1_000_000n
    const nanos = () => BigInt(Math.floor((time.now() * rate - this.#backMillis) * 1000) * 1000)
    const clock: Clock.Clock = {
      currentTimeMillisUnsafe: wallMillis,
      currentTimeMillis: Effect.sync(wallMillis),
      currentTimeNanosUnsafe: wallNanos,
      currentTimeNanos: Effect.sync(wallNanos),
      monotonicTimeNanosUnsafe: nanos,
      monotonicTimeNanos: Effect.sync(nanos),
      sleep: (duration) => this.#sleep(Duration.toMillis(duration))
    }
    // A dispatcher that has been flushed has no tasks left, so its callback need not be canceled.
    const scheduler = new Scheduler.MixedScheduler("async", (task) => (time.post(() => this.whenAwake(task)), ignore))
    this.context = Context.make(Clock.Clock, clock).pipe(Context.add(Scheduler.Scheduler, scheduler))
  }

  /** Draws a rate, and a wall-clock offset of up to a year in either direction. */
  static draw(time: VirtualTime, scenario: Pick<Scenario, "clockSpread">, rng: Rng): SimClock {
    return new SimClock(time, drawRate(scenario, rng), rng.between(-yearMillis, yearMillis))
  }

  get isPaused(): boolean {
    return this.#pausedUntil > 0
  }

  /** Pauses the machine for this much true time. */
  pause(millis: number): void {
    this.#pausedUntil = Math.max(this.#pausedUntil, this.#time.now() + millis)
    this.#time.after(millis, () => this.#time.now() >= this.#pausedUntil && this.resume())
  }

  resume(): void {
    this.#pausedUntil = 0
    for (const task of this.#delayed.splice(0)) task()
  }

  /** Runs a task immediately, or when the pause ends. */
  whenAwake(task: () => void): void {
    if (!this.isPaused) return task()
    this.delayedTasks += 1
    this.#delayed.push(task)
  }

  readonly awake: Effect.Effect<void> = Effect.callback((resume) => this.whenAwake(() => resume(Effect.void)))

  /**
   * Steps the monotonic clock backward. A correct clock never does that, but a faulty one must not compromise safety.
   */
  setBack(millis: number): void {
    this.#backMillis += millis
  }

  /** Sleeps by this machine's clock. Timers have millisecond resolution, and never fire early. */
  #sleep(millis: number): Effect.Effect<void> {
    if (millis <= 0) return Effect.yieldNow
    return Effect.callback((resume) => {
      let isPending = true
      const end = () => {
        if (isPending) this.timers -= 1
        isPending = false
        cancel()
      }
      const cancel = this.#time.after(millis / this.rate, () => {
        end()
        this.whenAwake(() => resume(Effect.void))
      })
      this.timers += 1
      return Effect.sync(end)
    })
  }
}

const yearMillis = 366 * 86_400_000
const epochMillis = 50 * yearMillis

const ignore = (): void => {}
