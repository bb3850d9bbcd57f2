/**
 * The signals that `holdfast run` gets. While it waits for the lock, a signal that would end a process ends the wait.
 * Once the command runs, all signals go to the command. None is lost in between, and none ends this process by
 * itself.
 */
import { Deferred, Effect, Option } from "effect"
import { constants } from "node:os"
import { ignored } from "../process/IgnoredSignals.ts"

/** They end a process that does not catch them. */
const ending = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"] as const

/** They do not end the wait. */
const others = ["SIGUSR1", "SIGUSR2", "SIGWINCH", "SIGCONT"] as const

export interface Signals {
  /** Waits for the first signal that asks to end. */
  readonly asksToEnd: Effect.Effect<NodeJS.Signals>
  /** Whether one has arrived, for a check in the same turn. */
  readonly hasAsked: () => boolean
  /** Sends all signals there from now on; with null, nowhere. */
  readonly passOn: (to: ((signal: NodeJS.Signals) => void) | null) => void
}

/** Catches signals until the scope closes. If one arrives twice while nothing receives it, it ends the process. */
export const make = Effect.gen(function*() {
  const asked = yield* Deferred.make<NodeJS.Signals>()
  let hasAsked = false
  let target: ((signal: NodeJS.Signals) => void) | null = null
  const onSignal = (signal: NodeJS.Signals) => {
    if (target !== null) return target(signal)
    if (!isEnding(signal) || ignored.has(signal)) return
    if (hasAsked) process.exit(codeOf(signal))
    hasAsked = true
    Deferred.doneUnsafe(asked, Effect.succeed(signal))
  }
  // Ctrl-Z stops the command and then this process, as a shell expects of a job. While it is stopped, the lock is not
  // renewed. The command has a session of its own and would ignore SIGTSTP, so it gets SIGSTOP.
  const onStop = () => {
    target?.("SIGSTOP")
    process.kill(process.pid, "SIGSTOP")
  }
  yield* Effect.acquireRelease(
    Effect.sync(() => {
      for (const signal of [...ending, ...others]) process.on(signal, onSignal)
      process.on("SIGTSTP", onStop)
    }),
    () =>
      Effect.sync(() => {
        for (const signal of [...ending, ...others]) process.off(signal, onSignal)
        process.off("SIGTSTP", onStop)
      })
  )
  return {
    asksToEnd: Deferred.await(asked),
    hasAsked: () => hasAsked,
    passOn: (to) => {
      target = to
    }
  } satisfies Signals as Signals
})

const isEnding = (signal: NodeJS.Signals): boolean => ending.some((each) => each === signal)

/** The exit code that a shell shows for a process that this signal has ended. */
export const codeOf = (signal: string): number =>
  128 + (Object.entries(constants.signals).find(([name]) => name === signal)?.[1] ?? constants.signals.SIGKILL)

/** Accepts `SIGUSR1`, `USR1` and `usr1`. */
export const signalOf = (name: string): Option.Option<NodeJS.Signals> => {
  const whole = `SIG${name.toUpperCase().replace(/^SIG/, "")}`
  return whole in constants.signals ? Option.some(whole as NodeJS.Signals) : Option.none()
}
