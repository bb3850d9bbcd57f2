/**
 * The HTTP endpoints for accounts, keys and permissions. A key appears only in the response that creates it.
 */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"
import {
  AccessLogEntry,
  AccountLimits,
  DeclaredAccount,
  identitiesMax,
  IdentityMapping
} from "../access/AccessState.ts"
import { permissionsMax } from "../access/Permissions.ts"
import type { Fields } from "./FieldSchemas.ts"
import { openEnum } from "./OpenEnum.ts"
import {
  AccessRefused,
  bodyErrors,
  InvalidRequest,
  NodeTooOld,
  NotFound,
  unavailable,
  writeErrors
} from "./Problems.ts"

const identities = Schema.optionalKey(Schema.Array(IdentityMapping))

const KeyView = Schema.Struct({
  id: Schema.String,
  madeAt: Schema.NullOr(Schema.String),
  endsAt: Schema.NullOr(Schema.String),
  pin: Schema.NullOr(Schema.String),
  /** When the key was last used on this node, or null if unused since the node started. */
  lastUsedAt: Schema.optionalKey(Schema.NullOr(Schema.String))
}).annotate({ identifier: "Key" })

const AccountView = Schema.Struct({
  account: Schema.String,
  may: Schema.Array(Schema.String),
  keys: Schema.Array(KeyView),
  limits: Schema.optionalKey(AccountLimits),
  identities
}).annotate({ identifier: "Account" })
export type AccountView = typeof AccountView.Type

export const Accounts = Schema.Struct({ accounts: Schema.Array(AccountView) }).annotate({ identifier: "Accounts" })
export type Accounts = typeof Accounts.Type

export const WhoAmI = Schema.Struct({
  account: Schema.NullOr(Schema.String),
  may: Schema.Array(Schema.String),
  id: Schema.NullOr(Schema.String),
  endsAt: Schema.NullOr(Schema.String),
  limits: Schema.optionalKey(AccountLimits),
  issuer: Schema.optionalKey(Schema.String),
  subject: Schema.optionalKey(Schema.String)
}).annotate({ identifier: "WhoAmI" })
export type WhoAmI = typeof WhoAmI.Type

const makeNewKey = (fields: Fields) =>
  Schema.Struct({
    account: fields.account,
    may: Schema.optionalKey(fields.may),
    expiresInMs: Schema.optionalKey(fields.expiresInMs),
    limits: Schema.optionalKey(fields.limits)
  }).annotate({ identifier: "NewKey" })
export type NewKey = ReturnType<typeof makeNewKey>["Type"]

export const KeyMade = Schema.Struct({
  account: Schema.String,
  id: Schema.String,
  key: Schema.String,
  endsAt: Schema.NullOr(Schema.String)
}).annotate({ identifier: "KeyMade" })
export type KeyMade = typeof KeyMade.Type

export const RightsSet = Schema.Struct({
  account: Schema.String,
  may: Schema.Array(Schema.String),
  limits: Schema.optionalKey(AccountLimits)
}).annotate({ identifier: "RightsSet" })
export type RightsSet = typeof RightsSet.Type

const makeDeclaredIdentity = ({ issuer, subject, subjectPrefix }: Fields) =>
  Schema.Union([Schema.Struct({ issuer, subject }), Schema.Struct({ issuer, subjectPrefix })])

const makeApplyAccounts = (fields: Fields) =>
  Schema.Struct({
    accounts: Schema.Array(Schema.Struct({
      account: fields.account,
      // An account without permissions keeps its keys, unlike a removed one.
      may: Schema.Array(fields.may.value).check(Schema.isMaxLength(permissionsMax)),
      limits: Schema.optionalKey(fields.limits),
      identities: Schema.optionalKey(
        Schema.Array(makeDeclaredIdentity(fields)).check(Schema.isMaxLength(identitiesMax))
      )
    })),
    prune: Schema.optionalKey(Schema.Boolean),
    dryRun: Schema.optionalKey(Schema.Boolean)
  }).annotate({ identifier: "ApplyAccounts" })
export type ApplyAccounts = ReturnType<typeof makeApplyAccounts>["Type"]

const declared = Schema.NullOr(DeclaredAccount.annotate({ identifier: "DeclaredAccount" }))

export const AccountsApplied = Schema.Struct({
  dryRun: Schema.Boolean,
  changes: Schema.Array(
    Schema.Struct({ account: Schema.String, before: declared, after: declared, revokedKeys: Schema.Int })
      .annotate({ identifier: "AccountChange" })
  ),
  unlisted: Schema.Array(Schema.String),
  unknownIssuers: Schema.Array(Schema.String)
}).annotate({ identifier: "AccountsApplied" })
export type AccountsApplied = typeof AccountsApplied.Type

const LoggedOut = Schema.Struct({ loggedOut: Schema.Literal(true) }).annotate({ identifier: "LoggedOut" })

const Revoked = Schema.Struct({ revoked: Schema.Literal(true) }).annotate({ identifier: "Revoked" })

const UnauthenticatedCaller = Schema.Struct({
  from: Schema.String,
  may: Schema.Array(Schema.String),
  lastAt: Schema.NullOr(Schema.String)
}).annotate({ identifier: "Stranger" })

export const AccessView = Schema.Struct({
  closed: Schema.Boolean,
  nodeId: Schema.String,
  since: Schema.NullOr(Schema.String),
  callers: Schema.Array(UnauthenticatedCaller),
  /** The public key hashes of this node's cluster keys, starting with the current key. */
  pins: Schema.optionalKey(Schema.Array(Schema.String)),
  issuers: Schema.optionalKey(Schema.Array(Schema.Struct({ issuer: Schema.String, hasKeys: Schema.Boolean })))
}).annotate({ identifier: "Access" })
export type AccessView = typeof AccessView.Type

const ActView = Schema.Struct({
  at: Schema.NullOr(Schema.String),
  by: Schema.String,
  from: Schema.String,
  does: openEnum([...AccessLogEntry.fields.does.literals, "restore"]),
  account: Schema.NullOr(Schema.String),
  may: Schema.NullOr(Schema.Array(Schema.String)),
  keys: Schema.Array(Schema.String),
  /** The account limits that changed. A value of 0 means that the limit was removed. */
  limits: Schema.optionalKey(AccountLimits),
  identities
}).annotate({ identifier: "Act" })
export type ActView = typeof ActView.Type

export const ActsView = Schema.Struct({ acts: Schema.Array(ActView) }).annotate({ identifier: "Acts" })
export type ActsView = typeof ActsView.Type

const Closed = Schema.Struct({ closed: Schema.Boolean }).annotate({ identifier: "Closed" })

export const makeAccessGroup = (fields: Fields) => {
  const params = { account: fields.account }
  return HttpApiGroup.make("access")
    .annotate(OpenApi.Description, "Accounts, keys and permissions.")
    .add(
      HttpApiEndpoint.get("whoAmI", "/access/whoami", { success: WhoAmI, error: InvalidRequest })
        .annotate(OpenApi.Summary, "Show the caller's account and permissions"),
      HttpApiEndpoint.post("logIn", "/access/login", { success: WhoAmI, error: [InvalidRequest, ...writeErrors] })
        .annotate(OpenApi.Summary, "Exchange the key for a login cookie that is valid for twelve hours"),
      HttpApiEndpoint.post("logOut", "/access/logout", {
        success: LoggedOut,
        error: [InvalidRequest, ...writeErrors]
      })
        .annotate(OpenApi.Summary, "Log a browser out"),
      HttpApiEndpoint.get("accounts", "/access/accounts", { success: Accounts, error: InvalidRequest })
        .annotate(OpenApi.Summary, "List accounts with their permissions and keys"),
      HttpApiEndpoint.put("applyAccounts", "/access/accounts", {
        payload: makeApplyAccounts(fields),
        success: AccountsApplied,
        error: [AccessRefused, NodeTooOld, ...unavailable, ...bodyErrors]
      }).annotate(OpenApi.Summary, "Create, update and remove accounts atomically, to match a declaration"),
      HttpApiEndpoint.post("makeKey", "/access/keys", {
        payload: makeNewKey(fields),
        success: KeyMade.pipe(HttpApiSchema.status(201)),
        error: [AccessRefused, NodeTooOld, ...unavailable, ...bodyErrors]
      }).annotate(OpenApi.Summary, "Create a key, and its account if that is new"),
      HttpApiEndpoint.put("setRights", "/access/accounts/:account/rights", {
        params,
        payload: Schema.Struct({ may: fields.may, limits: Schema.optionalKey(fields.limits) }).annotate({
          identifier: "Rights"
        }),
        success: RightsSet,
        error: [AccessRefused, NodeTooOld, NotFound, ...unavailable, ...bodyErrors]
      }).annotate(OpenApi.Summary, "Replace an account's permissions"),
      HttpApiEndpoint.delete("revoke", "/access/accounts/:account", {
        params,
        query: { now: Schema.optionalKey(fields.now) },
        success: Revoked,
        error: [NodeTooOld, NotFound, ...unavailable, ...writeErrors]
      }).annotate(OpenApi.Summary, "Revoke an account and all its keys"),
      HttpApiEndpoint.delete("revokeKey", "/access/accounts/:account/keys/:key", {
        params: { ...params, key: fields.key },
        query: { now: Schema.optionalKey(fields.now) },
        success: Revoked,
        error: [NodeTooOld, NotFound, ...unavailable, ...writeErrors]
      }).annotate(OpenApi.Summary, "Revoke one key of an account"),
      HttpApiEndpoint.get("strangers", "/access", { success: AccessView, error: InvalidRequest })
        .annotate(OpenApi.Summary, "Show the authentication status and this node's unauthenticated clients"),
      HttpApiEndpoint.get("acts", "/access/log", { success: ActsView, error: InvalidRequest })
        .annotate(OpenApi.Summary, "List the last 1,000 access changes, oldest first"),
      HttpApiEndpoint.post("close", "/access/close", {
        success: Closed,
        error: [AccessRefused, NodeTooOld, ...unavailable, ...writeErrors]
      }).annotate(OpenApi.Summary, "Enable authentication: reject requests without a key"),
      HttpApiEndpoint.post("open", "/access/open", {
        success: Closed,
        error: [AccessRefused, NodeTooOld, ...unavailable, ...writeErrors]
      }).annotate(OpenApi.Summary, "Disable authentication: accept requests without a key")
    )
}
