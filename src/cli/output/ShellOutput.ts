/**
 * What `holdfast acquire --shell` prints for `eval`. An `eval` of an empty output succeeds, and the script would
 * continue without the lock, or with the token of an earlier one. So a failure prints commands as well.
 */
import { Console, Effect, type Exit } from "effect"
import type { Grant } from "../../api/Locks.ts"
import { lost } from "../ExitCodes.ts"
import { ending } from "../process/Teardown.ts"

/** A name may contain anything. In single quotes only a single quote is special. */
export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/** The same for a word of a command that the user may copy: quotes only where a shell needs them. */
export const word = (text: string): string => /^[\w:/.,@%+=-]+$/.test(text) ? text : quoted(text)

export const setting = ({ name, token }: Grant, session: string): string =>
  `export HOLDFAST_LOCK=${quoted(name)} HOLDFAST_TOKEN=${token} HOLDFAST_SESSION=${quoted(session)}`

/**
 * Clears the variables, and fails with this exit code. A session from before stays in its variable unless it has
 * ended, because the script may hold other locks in it.
 */
const clearing = (code: number, hasSession: boolean): string => {
  const isSessionLeft = hasSession && code !== lost
  return `unset HOLDFAST_LOCK HOLDFAST_TOKEN${isSessionLeft ? "" : " HOLDFAST_SESSION"}; (exit ${code})`
}

/** Also true for a call that is wrong in another place and so cannot be parsed. */
const isAskedFor = ([command, ...given]: ReadonlyArray<string>): boolean =>
  command === "acquire" && given.some((flag) => flag === "--shell" || flag === "--shell=true")

/** If the command ends without the lock, prints what clears the variables. */
export const clearedOnFailure = (args: ReadonlyArray<string>) => <A, E, R>(command: Effect.Effect<A, E, R>) => {
  if (!isAskedFor(args)) return command
  return Effect.onExit(command, (exit: Exit.Exit<A, E>) => {
    const { code } = ending(exit)
    return code === 0 ? Effect.void : Console.log(clearing(code, (process.env["HOLDFAST_SESSION"] ?? "") !== ""))
  })
}
