/**
 * Shell quoting, and the output of `holdfast acquire --shell`. `eval` of an empty string succeeds, so a script would
 * continue without the lock, or with an earlier token. A failed acquire therefore prints shell commands too.
 */
import { Console, Effect, type Exit } from "effect"
import type { Grant } from "../../api/Locks.ts"
import { lost } from "../ExitCodes.ts"
import { exitStatus } from "../process/Teardown.ts"

/** Quotes arbitrary text. Inside single quotes, only a single quote is special. */
export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/** Quotes only when necessary, for commands that the user may copy. */
export const quoteIfNeeded = (text: string): string => /^[\w:/.,@%+=-]+$/.test(text) ? text : quoted(text)

export const exportCommand = ({ name, token }: Grant, session: string): string =>
  `export HOLDFAST_LOCK=${quoted(name)} HOLDFAST_TOKEN=${token} HOLDFAST_SESSION=${quoted(session)}`

/**
 * Shell commands that unset the variables and fail with `code`. An existing `HOLDFAST_SESSION` is kept unless the
 * session has ended, because the script may hold other locks in it.
 */
const unsetCommand = (code: number, hasSession: boolean): string => {
  const isSessionLeft = hasSession && code !== lost
  return `unset HOLDFAST_LOCK HOLDFAST_TOKEN${isSessionLeft ? "" : " HOLDFAST_SESSION"}; (exit ${code})`
}

/** Inspects the raw arguments, so that it also works when parsing fails. */
const isShellMode = ([command, ...given]: ReadonlyArray<string>): boolean =>
  command === "acquire" && given.some((flag) => flag === "--shell" || flag === "--shell=true")

/** Prints the unset commands if `acquire --shell` fails. */
export const unsetOnFailure = (args: ReadonlyArray<string>) => <A, E, R>(command: Effect.Effect<A, E, R>) => {
  if (!isShellMode(args)) return command
  return Effect.onExit(command, (exit: Exit.Exit<A, E>) => {
    const { code } = exitStatus(exit)
    return code === 0 ? Effect.void : Console.log(unsetCommand(code, (process.env["HOLDFAST_SESSION"] ?? "") !== ""))
  })
}
