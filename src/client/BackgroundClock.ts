/**
 * The engine's clock, whose timers can stop keeping the process alive. A closed client still renews the locks of
 * running work, and must not prevent an exit. Effect's `Clock` has no such timers.
 */
import { Clock, Duration, Effect } from "effect"

interface Timers {
  readonly setTimeout: (callback: () => void, millis: number) => NodeJS.Timeout
  readonly clearTimeout: (timer: NodeJS.Timeout) => void
}

/** The longest delay that `setTimeout` supports. Node.js fires a timer with a longer delay immediately. */
const timerMillisMax = 2 ** 31 - 1

/** Builds a sleep function on the given timers. A zero duration only yields, since a fake timer would never fire. */
export const sleepWith =
  ({ clearTimeout, setTimeout }: Timers) => (duration: Duration.Duration): Effect.Effect<void> => {
    const millis = Math.min(Duration.toMillis(duration), timerMillisMax)
    if (millis <= 0) return Effect.yieldNow
    return Effect.callback((resume) => {
      const timer = setTimeout(() => resume(Effect.void), millis)
      return Effect.sync(() => clearTimeout(timer))
    })
  }

const systemClock = Effect.runSync(Clock.Clock)

/** The timers of the clocks that run in real time. Any other clock, such as a test's, is used as it is. */
const timersByClock = new WeakMap<Clock.Clock, Timers>([[systemClock, {
  setTimeout: (callback, millis) => globalThis.setTimeout(callback, millis),
  clearTimeout: (timer) => globalThis.clearTimeout(timer)
}]])

/** Returns the system clock on these timers. */
export const clockWith = (timers: Timers): Clock.Clock => {
  const clock: Clock.Clock = Object.assign(Object.create(systemClock), { sleep: sleepWith(timers) })
  timersByClock.set(clock, timers)
  return clock
}

export interface BackgroundClock {
  readonly clock: Clock.Clock
  readonly isRealTime: boolean
  /** From now on, no timer of `clock` keeps the process alive. */
  readonly unref: () => void
  /** Keeps the process alive until it is interrupted. */
  readonly keepAlive: Effect.Effect<void>
}

export const backgroundClockOf = (clock: Clock.Clock): BackgroundClock => {
  const timers = timersByClock.get(clock)
  if (timers === undefined) return { clock, isRealTime: false, unref: () => {}, keepAlive: Effect.void }
  const pending = new Set<NodeJS.Timeout>()
  let isUnrefed = false
  // In some runtimes, a timer is a number.
  const unref = (timer: NodeJS.Timeout) => timer.unref?.()
  const { clearTimeout, setTimeout } = timers
  return {
    clock: clockWith({
      setTimeout: (callback, millis) => {
        const timer = setTimeout(() => {
          pending.delete(timer)
          callback()
        }, millis)
        if (isUnrefed) unref(timer)
        else pending.add(timer)
        return timer
      },
      clearTimeout: (timer) => {
        pending.delete(timer)
        clearTimeout(timer)
      }
    }),
    isRealTime: true,
    unref: () => {
      isUnrefed = true
      pending.forEach(unref)
    },
    keepAlive: clock.sleep(Duration.millis(timerMillisMax))
  }
}
