/**
 * The representation of a lock's holder, shared by reads and errors.
 */
import { Schema } from "effect"
import { expires, kept, LockMode, optionalAccount } from "./Fields.ts"

/** A current grant of a lock, without its session ID. */
export const Holder = Schema.Struct({
  label: Schema.String,
  owner: Schema.String,
  mode: LockMode,
  token: Schema.Natural,
  heldMs: Schema.Natural,
  /** Until the session or the hold ends, whichever is sooner. */
  expiresInMs: Schema.Natural,
  expires,
  holdEndsInMs: Schema.optionalKey(Schema.Natural),
  value: Schema.optionalKey(Schema.String),
  take: Schema.optionalKey(Schema.Natural),
  kept,
  /** Present only in searches and `explain`. */
  renewedMs: Schema.optionalKey(Schema.Natural),
  account: optionalAccount
}).annotate({ identifier: "Holder" })
export type Holder = typeof Holder.Type
