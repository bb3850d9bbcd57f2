/**
 * Flags and arguments that name a lock and describe how to hold it, shared by several commands.
 */
import { Effect, Option } from "effect"
import { Argument, Flag } from "effect/cli"
import { runKeyBytesMax } from "../../api/FieldSchemas.ts"
import { warn } from "../output/Print.ts"
import { quoteIfNeeded } from "../output/ShellQuoting.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { durationFlag } from "./DurationFlag.ts"

/** A name from a file with CRLF line endings would silently be another lock. */
export const hasNoLineEnding = (name: string): boolean => !name.endsWith("\r")

export const expectedName = () => "a name that does not end with a carriage return; save the script or file with LF"

export const nameArgument = Argument.String("name").pipe(
  Argument.withDescription("The lock name"),
  Argument.filter(hasNoLineEnding, expectedName)
)

/** A key from a file with CRLF line endings would silently be another run. */
export const isRunKey = (key: string): boolean =>
  key !== "" && Buffer.byteLength(key) <= runKeyBytesMax && hasNoLineEnding(key)

export const expectedRunKey = () =>
  `a run key of 1 to ${runKeyBytesMax} bytes that does not end with a carriage return; is a variable unset?`

export const prefixArgument = Argument.String("prefix").pipe(
  Argument.withDescription("Show only locks whose names start with this prefix"),
  Argument.optional
)

/** Permissions write a prefix as `jobs/*`, but a lock name may contain `*`, so the argument is taken literally. */
export const warnOfWildcard = (prefix: string): Effect.Effect<void> => {
  if (!prefix.includes("*")) return Effect.void
  const start = prefix.slice(0, prefix.indexOf("*"))
  const advice = start === "" ? "Omit the prefix to see all locks" : `Did you mean ${quoteIfNeeded(start)}?`
  return warn(escapeForTerminal(`* is not a wildcard in a prefix. ${advice}`))
}

export const waitFlag = durationFlag("wait").pipe(
  Flag.withDescription("How long to wait for the lock; 0 does not wait (default: wait indefinitely)"),
  Flag.optional
)

export const sharedFlag = Flag.Boolean("shared").pipe(
  Flag.withDescription("Share the lock with other --shared holders"),
  Flag.withDefault(false)
)

/** Defines a flag for a positive count. It rejects 0, which a node would interpret as "not set". */
const countFlag = (name: string) =>
  Flag.Int(name).pipe(Flag.filterMap(Option.liftPredicate((count) => count > 0), () => "a whole number above 0"))

export const permitsFlag = countFlag("permits").pipe(
  Flag.withDescription("Number of concurrent holders; all clients must pass the same number (default 1)"),
  Flag.withDefault(1)
)

export const takeFlag = countFlag("take").pipe(
  Flag.withDescription("Number of permits to take (default 1)"),
  Flag.withDefault(1)
)

export const resizeFlag = Flag.Boolean("resize").pipe(
  Flag.withDescription("Make --permits the new limit of a lock that is in use"),
  Flag.withDefault(false)
)

export const takeBackFlag = durationFlag("take-back").pipe(
  Flag.withDescription("Notify the holders and force-release the lock after this grace period; 0 does so immediately"),
  Flag.optional
)
