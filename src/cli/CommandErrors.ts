/**
 * Errors that determine how a command exits. `runMain` turns them into a message and an exit code.
 */
import { Schema } from "effect"

/** An error that makes the command exit with a specific code. */
export class ExitWith extends Schema.TaggedError<ExitWith>()("ExitWith", {
  code: Schema.Int,
  /** The message to print on stderr, or an empty string to print nothing. */
  message: Schema.String,
  /** A signal that the process re-raises on exit, so that a calling shell aborts its script. */
  signal: Schema.optionalKey(Schema.String),
  /** Whether the lock was held by another client or the wait timed out. `run -E` then overrides the exit code. */
  isConflict: Schema.optionalKey(Schema.Boolean)
}) {}

/** A usage error that the flag parser cannot detect, such as an invalid environment variable. */
export class UsageError extends Schema.TaggedError<UsageError>()("UsageError", { message: Schema.String }) {}
