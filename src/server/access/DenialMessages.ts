/**
 * The messages for denied requests. Each gives the cause and the remedy.
 */
import { type AccessLogEntry, anonymous } from "../../access/AccessState.ts"
import { permissionFor, placeholderPermission, quoted } from "../../access/PermissionHints.ts"
import { type ClusterPermission, includes, type LockPermission } from "../../access/Permissions.ts"
import { wallTime } from "../TimestampFormat.ts"

const newKeyCommand = "holdfast key new NAME --allow 'acquire:jobs/*'"

export const noKey = "the cluster requires a key: set HOLDFAST_KEY or HOLDFAST_KEY_FILE. An operator can create one " +
  `with: ${newKeyCommand}`

/** The error message for an HTTP request without an access key. */
export const noHeader = "the cluster requires a key: send it in the header `Authorization: Bearer KEY`, or set " +
  `HOLDFAST_KEY for Holdfast's own client. An operator can create one with: ${newKeyCommand}`

export const noAdminHeader = "only an administrator may do this, even while authentication is disabled: send a key " +
  "with the admin permission in the header `Authorization: Bearer KEY`"

/** The error message for an etcd client that sent no credentials. */
export const noUser = "the cluster requires a key: set the user and password, as in --user NAME:KEY. An operator can " +
  `create the key with: ${newKeyCommand}`

/** The error message for an HTTP request that has a valid key in a malformed header. */
export const misplacedKey = "the access key of this request is in the wrong format: send it in the header " +
  "`Authorization: Bearer KEY`, without quotes"

export const malformedKey = (fault: string): string => `the access key of this request ${fault}`

export const noAdminKey = "only an administrator may do this, even while authentication is disabled: set " +
  "HOLDFAST_CLUSTER_KEY_FILE, or set HOLDFAST_KEY to a key with the admin permission"

const needsClusterKey = "this requires the cluster key, and no access key is sufficient: set HOLDFAST_CLUSTER_KEY_FILE"

export const sentInPlaintext =
  "this key was sent over an unencrypted connection and must be replaced: create a new one with holdfast key new, " +
  "and revoke this one. If a proxy in front of the node terminates TLS, start the node with --plain-http proxied"

export const tokenInPlaintext = "this identity token was sent over an unencrypted connection: use TLS. If a proxy in " +
  "front of the node terminates TLS, start the node with --plain-http proxied"

export const unknownKey = "the cluster does not know this key. holdfast key list shows the valid keys"

export const revoked = ({ account, at, by }: AccessLogEntry): string =>
  `this key of ${account ?? "nobody"} was revoked on ${dayOf(at)} by ${by}`

export const expired = (account: string, at: number): string =>
  `this key of ${account} expired on ${dayOf(at)}. An operator can create a new one with: holdfast key new ${account}`

const dayOf = (at: number): string => wallTime(at)?.slice(0, 10) ?? "an unknown day"

export const anonymousIsUnrestricted =
  "anonymous stands for all clients without a key. While authentication is disabled, they may do everything except " +
  "administer keys. Enable it first: holdfast auth enable"

export const tooManyAccounts = "The cluster has reached its limit of 10,000 accounts. Revoke an unused one."

/** The reserved names that account lists and the access log show for callers without an account. */
const reservedNames = ["operator", anonymous]

/** Returns the error for a new account whose name differs from a reserved name only in case, or else null. */
export const confusableName = (account: string): string | null => {
  const reserved = reservedNames.find((name) => name !== account && name === account.toLowerCase())
  if (reserved === undefined) return null
  const meaning = reserved === anonymous ? "all clients without a key" : "any holder of the cluster key"
  return `${account} could be mistaken for ${reserved}, which stands for ${meaning}. Choose another name.`
}

const lockActions: Readonly<Record<LockPermission, string>> = {
  look: "read",
  acquire: "acquire",
  free: "force-release"
}
const clusterActions: Readonly<Record<ClusterPermission, string>> = {
  see: "read the cluster state",
  backup: "download a backup",
  operate: "operate the cluster",
  admin: "administer the cluster"
}

/**
 * What a denied caller lacks. One of: a permission for a specific lock or prefix, the acquire permission for any lock,
 * a cluster permission, or the cluster key.
 */
export type MissingPermission =
  | { readonly kind: LockPermission; readonly name: string }
  | "some acquire"
  | ClusterPermission
  | "cluster key"

/**
 * Builds the message of a `Forbidden` error. The message must end with the suggested permission, because released
 * clients rewrite that part (see `forLock`).
 */
export const forbidden = (account: string, may: ReadonlyArray<string>, missing: MissingPermission): string => {
  if (missing === "cluster key") return needsClusterKey
  const [action, permission] = describe(missing)
  const denial = `${account} may not ${action}: it has ${may.length === 0 ? "no permissions" : may.join(" ")}.`
  if (permission === null) return `${denial} No permission matches only this lock, because its name contains a *`
  const kept = may.filter((one) => typeof missing !== "string" || missing === "some acquire" || !includes(missing, one))
  return `${denial} To allow it: holdfast key set-permissions ${account} ${[...kept, permission].map(quoted).join(" ")}`
}

const describe = (
  missing: Exclude<MissingPermission, "cluster key">
): readonly [action: string, permission: string | null] => {
  if (missing === "some acquire") return ["acquire any lock", placeholderPermission]
  if (typeof missing === "string") return [clusterActions[missing], missing]
  const { kind, name } = missing
  return [`${lockActions[kind]} ${JSON.stringify(name)}`, permissionFor(kind, name)]
}
