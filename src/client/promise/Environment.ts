/**
 * What the promise client takes from Node, independently of the program around it: timers and warnings.
 *
 * It uses the timers that were there when this file was loaded. Tests often replace them by fake ones later, and a
 * client of a real cluster has to renew its locks all the same.
 */
import { Clock, Context, Duration, Effect, Logger, Scheduler } from "effect"
import { emitWarning } from "node:process"
import * as timers from "node:timers"

const { clearImmediate, clearTimeout, setImmediate, setTimeout } = timers

const scheduler = new Scheduler.MixedScheduler("async", (task) => {
  const immediate = setImmediate(task)
  return () => clearImmediate(immediate)
})

/** A timer with a longer delay would fire at once. */
const timerMillisMax = 2 ** 31 - 1

type Timers = Pick<typeof globalThis, "clearTimeout" | "setTimeout">

/** No time needs no timer, which would wait where a test has fake ones. */
export const sleepWith =
  ({ clearTimeout, setTimeout }: Timers) => (duration: Duration.Duration): Effect.Effect<void> => {
    const millis = Math.min(Duration.toMillis(duration), timerMillisMax)
    if (millis <= 0) return Effect.yieldNow
    return Effect.callback((resume) => {
      const timer = setTimeout(() => resume(Effect.void), millis)
      return Effect.sync(() => clearTimeout(timer))
    })
  }

const clock: Clock.Clock = Object.assign(Object.create(Effect.runSync(Clock.Clock)), {
  sleep: sleepWith({ clearTimeout, setTimeout })
})

/** A warning of the process, which goes to stderr unless the program listens to `process.on("warning")`. */
export const warn = (text: string): void => emitWarning(text, { type: "HoldfastWarning" })

const logger = Logger.make<unknown, void>(({ message }) => warn([message].flat().join(" ")))

export type Environment = Context.Context<never>

export const defaultEnvironment: Environment = Context.make(Scheduler.Scheduler, scheduler).pipe(
  Context.add(Clock.Clock, clock),
  Context.add(Logger.CurrentLoggers, new Set([logger]))
)
