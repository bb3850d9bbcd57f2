/**
 * Errors that determine how a command exits. `process/Teardown.ts` turns them into a message and an exit code.
 */
import { Schema } from "effect"

/** Exits with a specific code. */
export class ExitWith extends Schema.TaggedError<ExitWith>()("ExitWith", {
  code: Schema.Int,
  /** Printed on stderr. Empty if there is nothing more to print. */
  message: Schema.String,
  /** The process re-raises this signal, so that a calling shell aborts its script. */
  signal: Schema.optionalKey(Schema.String),
  /** The lock is held by another client, or the wait for it timed out. `run -E` overrides the code in this case. */
  isConflict: Schema.optionalKey(Schema.Boolean)
}) {}

/** A usage error that the flag parser cannot detect, such as an invalid environment variable. */
export class UsageError extends Schema.TaggedError<UsageError>()("UsageError", { message: Schema.String }) {}
