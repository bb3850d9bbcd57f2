/**
 * Accounts, keys and permissions as immutable records. A change replaces a record, so a reader always has a consistent
 * view.
 */
import { Schema } from "effect"

export const Key = Schema.Struct({
  hash: Schema.String,
  madeAt: Schema.Number,
  endsAt: Schema.NullOr(Schema.Number),
  /** The hash of the cluster key that this access key trusts: see `AccessKey.pin`. */
  pin: Schema.optionalKey(Schema.String)
})
export type Key = typeof Key.Type

/** A short key ID for display, long enough to distinguish the keys of one account. */
export const idOf = ({ hash }: Pick<Key, "hash">): string => hash.slice(0, 8)

/** An account's quotas. An absent field means no limit. */
export const AccountLimits = Schema.Struct({
  sessions: Schema.optionalKey(Schema.Number),
  /** The maximum number of locks that the account holds or waits for. */
  locks: Schema.optionalKey(Schema.Number),
  waiters: Schema.optionalKey(Schema.Number),
  /** The maximum number of acquires per second on each node. */
  rate: Schema.optionalKey(Schema.Number)
})
export type AccountLimits = typeof AccountLimits.Type

/**
 * The identity of a workload: the issuer and subject of its identity token. The issuer is spelled as in the
 * `oidcIssuers` setting.
 */
export const Identity = Schema.Struct({ issuer: Schema.String, subject: Schema.String })
export type Identity = typeof Identity.Type

/**
 * Maps one identity to an account or, with `subjectPrefix`, all identities whose subject has that prefix. `subject` is
 * then the prefix followed by `*`, which no exact subject contains, because clients of release 0.2.0 require the field.
 * A prefix requires lock snapshot format 6.
 */
export const IdentityMapping = Schema.Struct({ ...Identity.fields, subjectPrefix: Schema.optionalKey(Schema.String) })
export type IdentityMapping = typeof IdentityMapping.Type

/** A mapping as it is written in a request or an accounts file. */
export type DeclaredIdentity = Identity | { readonly issuer: string; readonly subjectPrefix: string }

export const mappingOf = (declared: DeclaredIdentity): IdentityMapping =>
  "subject" in declared ? declared : { ...declared, subject: `${declared.subjectPrefix}*` }

export const declaredAs = ({ issuer, subject, subjectPrefix }: IdentityMapping): DeclaredIdentity =>
  subjectPrefix === undefined ? { issuer, subject } : { issuer, subjectPrefix }

/** A prefix ends with one of these, so that a prefix for the namespace `billing` cannot match `billing-test`. */
export const subjectSeparators = ":/|"

export const subjectLengthMax = 1_024

/** Returns a unique map key for an identity. A space is a safe separator, because an issuer contains no spaces. */
export const identityKey = ({ issuer, subject }: Identity): string => `${issuer} ${subject}`

const identities = Schema.optionalKey(Schema.Array(IdentityMapping))

export const Account = Schema.Struct({
  name: Schema.String,
  madeAt: Schema.Number,
  may: Schema.Array(Schema.String),
  keys: Schema.Array(Key),
  limits: Schema.optionalKey(AccountLimits),
  /** The workloads that authenticate as this account. Requires lock snapshot format 5. */
  identities
})
export type Account = typeof Account.Type

/** An account as declared in an accounts file. It has all account fields except the access keys. */
export const DeclaredAccount = Schema.Struct({
  account: Schema.String,
  may: Schema.Array(Schema.String),
  limits: Schema.optionalKey(AccountLimits),
  identities
})
export type DeclaredAccount = typeof DeclaredAccount.Type

/** An entry of the access log: one change by an administrator. */
export const AccessLogEntry = Schema.Struct({
  at: Schema.Number,
  by: Schema.String,
  from: Schema.String,
  does: Schema.Literals(["make-key", "set-rights", "revoke", "close", "open"]),
  account: Schema.NullOr(Schema.String),
  may: Schema.NullOr(Schema.Array(Schema.String)),
  /** The hashes of the keys that were created or revoked. */
  keys: Schema.Array(Schema.String),
  /** The account limits that changed. A value of 0 means that the limit was removed. */
  limits: Schema.optionalKey(AccountLimits),
  /** The account's identities after the change. Absent if the account had no identities before or after. */
  identities
})
export type AccessLogEntry = typeof AccessLogEntry.Type

/** A snapshot of the access table. The field names are stored, and are part of the table's digest. */
export const AccessState = Schema.Struct({
  /** Whether authentication is enabled. */
  isClosed: Schema.Boolean,
  /** Whether members accept only peers that have the cluster key. This flag is set before authentication is enabled. */
  needsKey: Schema.Boolean,
  /** The number of commands that have changed the access table. */
  changes: Schema.Number,
  accounts: Schema.Array(Account),
  /** The most recent entries of the access log, oldest first. */
  acts: Schema.Array(AccessLogEntry)
})
export type AccessState = typeof AccessState.Type

export const empty: AccessState = { isClosed: false, needsKey: false, changes: 0, accounts: [], acts: [] }

/** The initial state of a cluster that was bootstrapped with a cluster key. */
export const initialWithAuthentication: AccessState = { ...empty, isClosed: true, needsKey: true }

/** The name of the account that applies to clients without an access key. */
export const anonymous = "anonymous"

export const accountsMax = 10_000
export const keysMax = 8
export const identitiesMax = 64
export const accessLogEntriesMax = 1_000
