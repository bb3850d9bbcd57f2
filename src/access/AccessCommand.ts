/**
 * The commands that change accounts, keys and permissions. They share the log with lock commands. Their entries also
 * carry the leader's wall clock, for display only.
 */
import { Schema } from "effect"
import { AccessState, AccountLimits, DeclaredAccount } from "./AccessState.ts"

/** Changes only the account limits that are present. A value of 0 removes that limit. */
const limits = Schema.optionalKey(AccountLimits)

/** A flag that adds the changed limits to the access log entry. Log entries of earlier releases lack it. */
const showsLimits = Schema.optionalKey(Schema.Boolean)

/** The request ID, the sender's name (an account, or `operator` for the cluster key) and the sender's address. */
const sender = { request: Schema.String, by: Schema.String, from: Schema.String }

export const AccessCommand = Schema.TaggedUnion({
  /** Adds a key to an account. If the `may` field lists permissions, a missing account is created. */
  MakeKey: {
    ...sender,
    account: Schema.String,
    may: Schema.NullOr(Schema.Array(Schema.String)),
    /** The hash of the key: see `AccessKey.hashOf`. */
    hash: Schema.String,
    /** The wall-clock time at which the key expires, or null if the key never expires. */
    endsAt: Schema.NullOr(Schema.Number),
    /** The hash of the cluster key that this access key trusts: see `AccessKey.pin`. */
    pin: Schema.optionalKey(Schema.String),
    limits,
    showsLimits
  },
  /** Replaces an account's permissions. */
  SetRights: { ...sender, account: Schema.String, may: Schema.Array(Schema.String), limits, showsLimits },
  /** Revokes one key, or an account with all its keys. If the `now` flag is set, the account also loses its locks. */
  Revoke: {
    ...sender,
    account: Schema.String,
    key: Schema.NullOr(Schema.String),
    now: Schema.optionalKey(Schema.Boolean)
  },
  /**
   * Sets whether members accept only peers that have the cluster key. This is the first phase of enabling
   * authentication: once every member has stored the setting, no member can be used to bypass authentication.
   */
  RequireKey: { ...sender, isRequired: Schema.Boolean },
  /**
   * Enables authentication. Clients without a key then get only the permissions that are later given to the `anonymous`
   * account.
   */
  Close: { ...sender },
  /** Disables authentication. Clients without a key are treated as in a cluster without keys. */
  Open: { ...sender },
  /**
   * Creates or replaces the accounts in `put`, and revokes the accounts in `remove`. A replaced account keeps its keys.
   *
   * `ifChanges` is the change count of the access table against which the sender validated the command. The command is
   * rejected if the table has changed since. Requires entry format 8, or 9 with a subject prefix.
   */
  ApplyAccounts: {
    ...sender,
    put: Schema.Array(DeclaredAccount),
    remove: Schema.Array(Schema.String),
    ifChanges: Schema.Number
  }
})
export type AccessCommand = typeof AccessCommand.Type

/** Returns the oldest lock snapshot format that supports every feature used by the command. Accounts need format 3. */
export const accessFormatFor = (command: AccessCommand): 3 | 5 | 6 => {
  if (command._tag !== "ApplyAccounts") return 3
  const mappings = command.put.flatMap(({ identities = [] }) => identities)
  return mappings.some(({ subjectPrefix }) => subjectPrefix !== undefined) ? 6 : 5
}

export const AccessRejectionReason = Schema.Literals([
  "no-such-account",
  "no-such-key",
  "known-key",
  "no-rights",
  "other-rights",
  "too-many-accounts",
  "too-many-keys",
  "too-many-rights",
  "conflict"
])
export type AccessRejectionReason = typeof AccessRejectionReason.Type

export const AccessReply = Schema.TaggedUnion({
  /** The command succeeded. A node has applied the command once its count of access changes reaches `changes`. */
  AccessChanged: { changes: Schema.Number },
  /** The command was rejected and changed nothing. */
  AccessRefused: { reason: AccessRejectionReason }
})
export type AccessReply = typeof AccessReply.Type

/**
 * Queries the leader's count of access changes. A node that has applied that many changes knows every access key.
 * `withState` also requests the table.
 */
export const AccessQuery = Schema.TaggedUnion({ AccessChanges: { withState: Schema.optionalKey(Schema.Boolean) } })
export type AccessQuery = typeof AccessQuery.Type

export const AccessQueryResult = Schema.TaggedUnion({
  AccessChanges: { changes: Schema.Number, state: Schema.optionalKey(AccessState) }
})
export type AccessQueryResult = typeof AccessQueryResult.Type
