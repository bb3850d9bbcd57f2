/**
 * The flags and arguments for a lock and how to hold it, the same for all commands.
 */
import { Option } from "effect"
import { Argument, Flag } from "effect/cli"
import { spanFlag } from "./DurationFlag.ts"

export const nameArgument = Argument.String("name").pipe(Argument.withDescription("The lock"))

export const prefixArgument = Argument.String("prefix").pipe(
  Argument.withDescription("Show only locks whose names begin with this"),
  Argument.optional
)

export const waitFlag = spanFlag("wait").pipe(
  Flag.withDescription("How long to wait for the lock; 0 does not wait (default: for ever)"),
  Flag.optional
)

export const sharedFlag = Flag.Boolean("shared").pipe(
  Flag.withDescription("Hold the lock together with others that use --shared"),
  Flag.withDefault(false)
)

/** A node would take 0 for a field that is not set. */
const countFlag = (name: string) =>
  Flag.Int(name).pipe(Flag.filterMap(Option.liftPredicate((count) => count > 0), () => "a whole number above 0"))

export const permitsFlag = countFlag("permits").pipe(
  Flag.withDescription("How many can hold the lock at the same time, the same for all callers (default 1)"),
  Flag.withDefault(1)
)

export const takeFlag = countFlag("take").pipe(
  Flag.withDescription("How many of the permits to take (default 1)"),
  Flag.withDefault(1)
)

export const resizeFlag = Flag.Boolean("resize").pipe(
  Flag.withDescription("Make --permits the new limit of a lock that is in use"),
  Flag.withDefault(false)
)

export const takeBackFlag = spanFlag("take-back").pipe(
  Flag.withDescription("Ask the holders to release the lock, and force-release it after this time; 0 does so at once"),
  Flag.optional
)
