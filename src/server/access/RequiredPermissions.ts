/**
 * The permission that each operation requires, and the check against a caller's permissions. `GuardedServices.ts`
 * verifies at compile time that the table lists every operation.
 */
import type { ClusterPermission, LockPermission, Permissions } from "../../access/Permissions.ts"
import type { MissingPermission } from "./DenialMessages.ts"

export type Operation = keyof typeof required

/**
 * What an operation requires of its caller.
 *
 * - A `LockPermission`: that permission for the named lock.
 * - A `ClusterPermission`: that permission for the whole cluster.
 * - `some acquire`: permission to acquire at least one lock.
 * - `known`: any valid access key.
 * - `cluster key`: the cluster key.
 * - `own`: for operations on the caller's own sessions. Any valid key is enough; a caller without a key needs `some
 *   acquire`.
 */
export type Requirement = LockPermission | "some acquire" | ClusterPermission | "known" | "own" | "cluster key"

export const required = {
  OpenSession: "some acquire",
  // An account keeps what it holds until it releases it, even after losing permission for the lock.
  RenewSession: "own",
  EndSession: "own",
  Acquire: "acquire",
  Release: "own",
  SetValue: "own",
  // Each `Take` change also requires the permission for an acquire.
  Transact: "own",
  TransactBatch: "own",
  // The locks of a key range are known only to the state machine: see `etcd/KeyPermissions.ts`.
  KeyTxn: "own",
  readKeys: "known",
  // An acquire that force-releases the lock also needs this permission.
  free: "free",
  forget: "free",
  check: "look",
  get: "look",
  holders: "look",
  keys: "look",
  claim: "own",
  session: "own",
  explain: "look",
  history: "look",
  list: "look",
  search: "look",
  watch: "look",
  sessions: "see",
  status: "known",
  downgradeTarget: "known",
  members: "see",
  view: "see",
  overview: "see",
  viewPast: "see",
  overviewPast: "see",
  scrape: "see",
  clients: "see",
  viewConnections: "see",
  losses: "look",
  viewLosses: "look",
  // A report counts only if the caller may acquire its lock.
  reportLosses: "own",
  // A node without data has no accounts, so only the cluster key gives this permission there.
  init: "operate",
  addMember: "operate",
  removeMember: "operate",
  transferLeadership: "operate",
  takeSnapshot: "operate",
  // A snapshot contains all lock names and values, so it has a permission of its own.
  downloadSnapshot: "backup",
  whoAmI: "known",
  accounts: "admin",
  applyAccounts: "admin",
  makeKey: "admin",
  setRights: "admin",
  revoke: "admin",
  authenticationStatus: "admin",
  accessLog: "admin",
  closeAccess: "admin",
  // Disabling authentication must not be possible with a stolen access key.
  openAccess: "cluster key"
} as const satisfies Record<string, Requirement>

/** Whether the operation administers access. Such an operation requires a key even while authentication is disabled. */
export const isForAdministrators = (operation: Operation): boolean => {
  const right = required[operation]
  return right === "admin" || right === "cluster key"
}

/**
 * Whether the operation reads only this node's own state. Such an operation stays available without a leader, under the
 * last known permissions, which are no older than the state that it reads.
 */
export const isLocalRead = (operation: Operation): boolean => localReads.has(operation)

const localReads: ReadonlySet<Operation> = new Set([
  "watch",
  "status",
  "downgradeTarget",
  "members",
  "view",
  "overview",
  "viewPast",
  "overviewPast",
  "scrape",
  "clients",
  "viewConnections",
  "losses",
  "viewLosses",
  "reportLosses",
  "takeSnapshot",
  "downloadSnapshot",
  "whoAmI",
  "accounts",
  "authenticationStatus",
  "accessLog"
])

/** Returns the permission that the caller lacks for a requirement, or null if the requirement is satisfied. */
export const missingPermission = (
  permissions: Permissions,
  right: Requirement,
  name = ""
): MissingPermission | null => {
  switch (right) {
    case "known":
    case "own":
      return null
    case "cluster key":
      return right
    case "see":
    case "backup":
    case "operate":
    case "admin":
      return permissions.has(right) ? null : right
    case "some acquire":
      return permissions.allowsSome("acquire") ? null : right
    default: {
      const isAllowed = name.endsWith("*")
        ? permissions.allowsAll(right, name.slice(0, -1))
        : permissions.allows(right, name)
      return isAllowed ? null : { kind: right, name }
    }
  }
}
