/**
 * Shell quoting, and the output of `holdfast acquire --shell`. `eval` of an empty string succeeds, so a script would
 * continue without the lock, or with an earlier token. A failed acquire therefore prints shell commands too.
 */
import { Console, Effect, type Exit } from "effect"
import type { Grant } from "../../api/LockEndpoints.ts"
import { lost } from "../ExitCodes.ts"
import { exitStatus } from "../process/ExitHandler.ts"
import { sessionOf } from "../requests/HttpRequests.ts"
import {
  afterFailure,
  encode,
  grantsVariable,
  InFlight,
  type ScriptGrants,
  type Unsettled
} from "../requests/ScriptGrants.ts"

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
const unsetCommand = (code: number, args: ReadonlyArray<string>, acquire: Unsettled | undefined): string => {
  const session = process.env["HOLDFAST_SESSION"] ?? ""
  const unset = "unset HOLDFAST_LOCK HOLDFAST_TOKEN"
  if (session === "" || code === lost) return `${unset} HOLDFAST_SESSION ${grantsVariable}; (exit ${code})`
  const record = afterFailure(sessionOf(session), args, acquire)
  return `${unset}${record === null ? "" : `; export ${assign(record)}`}; (exit ${code})`
}

/** Whether the command is `acquire --shell`. It inspects the raw arguments, so it works even if parsing fails. */
const isShellMode = ([command, ...given]: ReadonlyArray<string>): boolean =>
  command === "acquire" && given.some((flag) => flag === "--shell" || flag === "--shell=true")

/** Wraps a command so that a failed `acquire --shell` prints shell commands that unset the lock's variables. */
export const unsetOnFailure = (args: ReadonlyArray<string>) => <A, E, R>(command: Effect.Effect<A, E, R>) => {
  if (!isShellMode(args)) return command
  const inFlight: typeof InFlight.Service = {}
  return Effect.onExit(Effect.provideService(command, InFlight, inFlight), (exit: Exit.Exit<A, E>) => {
    const { code } = exitStatus(exit)
    return code === 0 ? Effect.void : Console.log(unsetCommand(code, args.slice(1), inFlight.acquire))
  })
}
