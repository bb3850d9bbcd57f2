/**
 * The error for a `holdfast dev` that cannot start or continue.
 */
import { Schema } from "effect"

export class DevFailed extends Schema.TaggedError<DevFailed>()("DevFailed", {
  message: Schema.String
}) {}
