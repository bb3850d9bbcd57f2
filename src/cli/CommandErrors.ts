/**
 * Ends the process with an exit code of the command's own, and with a line on stderr if there is a message.
 */
import { Schema } from "effect"

export class ExitWith extends Schema.TaggedError<ExitWith>()("ExitWith", {
  code: Schema.Int,
  /** Empty if everything was printed before. */
  message: Schema.String,
  /** The process ends itself with this signal, as if it had never caught it. Then a shell stops its script. */
  signal: Schema.optionalKey(Schema.String)
}) {}

/**
 * A wrong call that the parser of flags cannot recognise, such as a variable with a wrong value.
 */
export class WrongCall extends Schema.TaggedError<WrongCall>()("WrongCall", { message: Schema.String }) {}
