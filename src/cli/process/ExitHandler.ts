/**
 * Runs a command as the main program, and turns its result into an exit code and, on failure, one message on stderr.
 * A stack trace is printed only for a bug.
 */
import { Cause, Exit, Option, Predicate, Runtime } from "effect"
import { CliError } from "effect/cli"
import { ExitWith } from "../CommandErrors.ts"
import { bug, failed, noCluster, notAllowed, usage } from "../ExitCodes.ts"
import * as Stdout from "../output/Stdout.ts"
import { restoreIgnored } from "./SignalsIgnoredAtStart.ts"

interface ExitStatus {
  readonly message: string | null
  readonly code: number
  readonly signal?: string
}

/** Maps a command's result to its exit code and any error message that has not been printed yet. */
export const exitStatus = <A, E>(exit: Exit.Exit<A, E>): ExitStatus => {
  if (Exit.isSuccess(exit)) return { message: null, code: 0 }
  const error = Option.getOrNull(Cause.findErrorOption(exit.cause))
  if (error === null) return { message: `this is a bug: ${Cause.pretty(exit.cause)}`, code: bug }
  // The presenter has already printed the usage error. Requested help is a success.
  if (CliError.isCliError(error)) {
    const isRequested = error._tag === "ShowHelp" && error.errors.length === 0
    return { message: null, code: isRequested ? 0 : usage }
  }
  if (error instanceof ExitWith) {
    const { code, message, signal } = error
    return { message: message === "" ? null : message, code, ...(signal === undefined ? {} : { signal }) }
  }
  return { message: error instanceof Error ? error.message : String(error), code: codeOf(error) }
}

const codeOf = (error: unknown): number =>
  Predicate.hasProperty(error, "_tag") ? codes[String(error._tag)] ?? failed : failed

/** The exit codes for errors that have a more specific code than 1, by error tag. */
const codes: Readonly<Record<string, number>> = {
  UsageError: usage,
  InvalidRequest: usage,
  NoNodeAnswers: noCluster,
  NoLeader: noCluster,
  Unavailable: noCluster,
  Unauthenticated: notAllowed,
  Forbidden: notAllowed
}

const teardown: Runtime.Teardown = (exit, onExit) => {
  const { code, message, signal } = exitStatus(exit)
  const print = (text: string) => process.stderr.write(`holdfast: ${text}\n`)
  if (message !== null) print(message)
  // Set early, because the shutdown timeout may end the process while the output is blocked.
  process.exitCode = code
  Stdout.whenFlushed((error) => {
    if (signal !== undefined) process.kill(process.pid, signal)
    if (error === null || code !== 0) return onExit(code)
    print(`cannot write the output: ${error.message}`)
    Stdout.whenFlushed(() => onExit(failed))
  })
}

/** Runs a command as the main program. Long-running commands install their own signal handlers. */
export const runMain = Runtime.makeRunMain(({ fiber, teardown: end }) => {
  restoreIgnored()
  Stdout.captureErrors()
  fiber.addObserver((exit) => end(exit, process.exit))
})({ disableErrorReporting: true, teardown })
