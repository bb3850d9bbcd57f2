/**
 * Prints a command's result on stdout, as text or JSON, and its warnings on stderr.
 */
import { Console, type Effect } from "effect"
import { terminalSafeJson } from "./TerminalEscape.ts"

export const show = (json: boolean, value: object, text: string): Effect.Effect<void> =>
  Console.log(json ? terminalSafeJson(value, 2) : text)

export const warn = (text: string): Effect.Effect<void> => Console.error(`holdfast: ${text}`)
