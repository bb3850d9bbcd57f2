/**
 * Routes the signals that `holdfast run` receives. While it waits for the lock, a termination signal cancels the wait.
 * Once the command is running, all signals are forwarded to it. No signal is lost in between, and none terminates this
 * process directly.
 */
import { Deferred, Effect, Option } from "effect"
import { constants } from "node:os"
import { ignored } from "../process/SignalsIgnoredAtStart.ts"

/** Signals that terminate a process by default. */
const terminating = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"] as const

/** Signals that are forwarded to the command, but do not cancel the wait for the lock. */
const others = ["SIGUSR1", "SIGUSR2", "SIGWINCH", "SIGCONT"] as const

export interface Signals {
  /** Waits for the first termination signal. */
  readonly termination: Effect.Effect<NodeJS.Signals>
  /** Checks synchronously whether a termination signal has arrived. */
  readonly isTerminating: () => boolean
  /** Forwards all later signals to `to`, or stops forwarding if it is null. */
  readonly forwardTo: (to: Target | null) => void
  readonly hasForwardedTermination: () => boolean
  /** Whether a forwarded signal explains the command's exit code. */
  readonly causedFailure: (code: number) => boolean
}

type Target = (signal: NodeJS.Signals, isTermination: boolean) => void

/** Catches signals until the scope closes. Unless signals are being forwarded, a second termination signal exits. */
export const make = Effect.gen(function*() {
  const received = yield* Deferred.make<NodeJS.Signals>()
  let isTerminating = false
  let target: Target | null = null
  const forwarded = new Set<NodeJS.Signals>()
  const onSignal = (signal: NodeJS.Signals) => {
    if (target !== null) {
      forwarded.add(signal)
      return target(signal, isTermination(signal))
    }
    if (!isTermination(signal)) return
    if (isTerminating) process.exit(codeOf(signal))
    isTerminating = true
    Deferred.doneUnsafe(received, Effect.succeed(signal))
  }
  // Ctrl-Z suspends the command and then this process, as a shell expects of a job. The lock is not renewed meanwhile.
  // The command runs in its own session and would ignore SIGTSTP, so it gets SIGSTOP.
  const onStop = () => {
    target?.("SIGSTOP", false)
    process.kill(process.pid, "SIGSTOP")
  }
  yield* Effect.acquireRelease(
    Effect.sync(() => {
      for (const signal of [...terminating, ...others]) process.on(signal, onSignal)
      process.on("SIGTSTP", onStop)
    }),
    () =>
      Effect.sync(() => {
        for (const signal of [...terminating, ...others]) process.off(signal, onSignal)
        process.off("SIGTSTP", onStop)
      })
  )
  return {
    termination: Deferred.await(received),
    isTerminating: () => isTerminating,
    forwardTo: (to) => {
      target = to
    },
    hasForwardedTermination: () => [...forwarded].some(isTermination),
    causedFailure: (code) =>
      code !== 0 && [...forwarded].some((signal) => isTermination(signal) || code === codeOf(signal))
  } satisfies Signals as Signals
})

const isTermination = (signal: NodeJS.Signals): boolean =>
  !ignored.has(signal) && terminating.some((each) => each === signal)

/** The exit code that a shell reports for a process killed by this signal. */
export const codeOf = (signal: string): number =>
  128 + (Object.entries(constants.signals).find(([name]) => name === signal)?.[1] ?? constants.signals.SIGKILL)

/** Parses a signal name, such as `SIGUSR1`, `USR1` or `usr1`. */
export const signalOf = (name: string): Option.Option<NodeJS.Signals> => {
  const whole = `SIG${name.toUpperCase().replace(/^SIG/, "")}`
  return whole in constants.signals ? Option.some(whole as NodeJS.Signals) : Option.none()
}
