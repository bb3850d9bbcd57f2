/**
 * The representation of a lock's holder, shared by reads and errors.
 */
import { Schema } from "effect"
import { expires, kept, LockMode, optionalAccount, optionalRunKey } from "./FieldSchemas.ts"

/** A current holder of a lock. The session ID is omitted because it is a credential. */
export const Holder = Schema.Struct({
  label: Schema.String,
  owner: Schema.String,
  mode: LockMode,
  token: Schema.Natural,
  heldMs: Schema.Natural,
  /** Milliseconds until the session expires or `maxHoldMs` elapses, whichever is sooner. */
  expiresInMs: Schema.Natural,
  expires,
  holdEndsInMs: Schema.optionalKey(Schema.Natural),
  value: Schema.optionalKey(Schema.String),
  take: Schema.optionalKey(Schema.Natural),
  kept,
  /** Milliseconds since the holder last renewed its session. Present only in searches and `explain`. */
  renewedMs: Schema.optionalKey(Schema.Natural),
  account: optionalAccount,
  runKey: optionalRunKey
}).annotate({ identifier: "Holder" })
export type Holder = typeof Holder.Type
