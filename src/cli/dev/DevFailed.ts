/**
 * The error that `holdfast dev` reports when it cannot start the local cluster or keep it running.
 */
import { Schema } from "effect"

export class DevFailed extends Schema.TaggedError<DevFailed>()("DevFailed", {
  message: Schema.String
}) {}
