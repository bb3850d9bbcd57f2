/**
 * Shell quoting, and the output of `holdfast acquire --shell`. `eval` of an empty string succeeds, so a script would
 * continue without the lock, or with an earlier token. A failed acquire therefore prints shell commands too.
 */
import { Console, Effect, type Exit, Option } from "effect"
import type { Grant } from "../../api/LockEndpoints.ts"
import { lost } from "../ExitCodes.ts"
import { exitStatus } from "../process/ExitHandler.ts"
import { afterFailure, encode, grantsVariable, type ScriptGrants } from "../requests/ScriptGrants.ts"

/** Quotes arbitrary text for a POSIX shell. Inside single quotes, only a single quote needs escaping. */
export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/** Shell-quotes text only if necessary, for commands that are printed for the user to copy. */
export const quoteIfNeeded = (text: string): string => /^[\w:/.,@%+=-]+$/.test(text) ? text : quoted(text)

export const exportCommand = ({ name, token }: Grant, session: string, record: ScriptGrants): string =>
  `export HOLDFAST_LOCK=${quoted(name)} HOLDFAST_TOKEN=${token} HOLDFAST_SESSION=${quoted(session)} ${assign(record)}`

const assign = (record: ScriptGrants): string => `${grantsVariable}=${quoted(encode(record))}`

/**
 * Returns shell commands that unset the lock's variables and fail with `code`. An existing `HOLDFAST_SESSION` is kept
 * unless the session has ended, because the script may hold other locks in that session.
 */
const unsetCommand = (code: number, args: ReadonlyArray<string>): string => {
  const isSessionLeft = (process.env["HOLDFAST_SESSION"] ?? "") !== "" && code !== lost
  const session = isSessionLeft
    ? Option.match(afterFailure(args), { onNone: () => "", onSome: (record) => `; export ${assign(record)}` })
    : ` HOLDFAST_SESSION ${grantsVariable}`
  return `unset HOLDFAST_LOCK HOLDFAST_TOKEN${session}; (exit ${code})`
}

/** Whether the command is `acquire --shell`. It inspects the raw arguments, so it works even if parsing fails. */
const isShellMode = ([command, ...given]: ReadonlyArray<string>): boolean =>
  command === "acquire" && given.some((flag) => flag === "--shell" || flag === "--shell=true")

/** Wraps a command so that a failed `acquire --shell` prints shell commands that unset the lock's variables. */
export const unsetOnFailure = (args: ReadonlyArray<string>) => <A, E, R>(command: Effect.Effect<A, E, R>) => {
  if (!isShellMode(args)) return command
  return Effect.onExit(command, (exit: Exit.Exit<A, E>) => {
    const { code } = exitStatus(exit)
    return code === 0 ? Effect.void : Console.log(unsetCommand(code, args.slice(1)))
  })
}
