/**
 * The commands that change accounts, keys and permissions. They share the log with lock commands. Their entries also
 * carry the leader's wall clock, for display only.
 */
import { Schema } from "effect"
import { AccountLimits } from "./AccessState.ts"

/** Changes only the limits that are present; 0 removes one. */
const limits = Schema.optionalKey(AccountLimits)

/**
 * Whether the access log shows the limits. Older entries lack this field and older nodes skip it, which is safe because
 * it affects only what is displayed.
 */
const showsLimits = Schema.optionalKey(Schema.Boolean)

/** The sender: an account, or `operator` for the cluster key, and its address. */
const sender = { request: Schema.String, by: Schema.String, from: Schema.String }

export const AccessCommand = Schema.TaggedUnion({
  /** Adds a key to an account. With `may`, creates the account if it does not exist. */
  MakeKey: {
    ...sender,
    account: Schema.String,
    may: Schema.NullOr(Schema.Array(Schema.String)),
    /** The hash of the key: see `AccessKey.hashOf`. */
    hash: Schema.String,
    /** Wall-clock expiry; null means never. */
    endsAt: Schema.NullOr(Schema.Number),
    /** The pinned cluster key: see `AccessKey.pin`. */
    pin: Schema.optionalKey(Schema.String),
    limits,
    showsLimits
  },
  /** Replaces an account's permissions. */
  SetRights: { ...sender, account: Schema.String, may: Schema.Array(Schema.String), limits, showsLimits },
  /** Revokes one key, or the account with all its keys. With `now`, the account's locks end as well. */
  Revoke: {
    ...sender,
    account: Schema.String,
    key: Schema.NullOr(Schema.String),
    now: Schema.optionalKey(Schema.Boolean)
  },
  /**
   * Sets whether members accept only peers with the cluster key. This is the first phase of enabling authentication:
   * once every member has stored it, none is a back door.
   */
  RequireKey: { ...sender, isRequired: Schema.Boolean },
  /** Enables authentication. Clients without a key get only the permissions that `anonymous` is given afterward. */
  Close: { ...sender },
  /** Disables authentication. Clients without a key are treated as in a cluster without keys. */
  Open: { ...sender }
})
export type AccessCommand = typeof AccessCommand.Type

export const AccessRefusal = Schema.Literals([
  "no-such-account",
  "no-such-key",
  "known-key",
  "no-rights",
  "other-rights",
  "too-many-accounts",
  "too-many-keys",
  "too-many-rights"
])
export type AccessRefusal = typeof AccessRefusal.Type

export const AccessReply = Schema.TaggedUnion({
  /** A node whose change count has reached `changes` has applied this change. */
  AccessChanged: { changes: Schema.Number },
  /** Nothing was done. */
  AccessRefused: { reason: AccessRefusal }
})
export type AccessReply = typeof AccessReply.Type

/** The leader's change count. A node that has reached it knows every key. */
export const AccessQuery = Schema.TaggedUnion({ AccessChanges: {} })
export type AccessQuery = typeof AccessQuery.Type

export const AccessAnswer = Schema.TaggedUnion({ AccessChanges: { changes: Schema.Number } })
export type AccessAnswer = typeof AccessAnswer.Type
