/**
 * Wraps the node's services with permission checks and audit logging. The ports get their services only from this
 * layer, so every request is checked and audited.
 */
import { Context, Effect, Layer } from "effect"
import type { AccessTable } from "../../access/AccessTable.ts"
import type { Permissions } from "../../access/Permissions.ts"
import type { LossFilter } from "../../api/ClientEndpoints.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { Clients } from "../clients/Clients.ts"
import { ClusterAdmin } from "../cluster/ClusterAdmin.ts"
import { ClusterStatus } from "../cluster/ClusterStatus.ts"
import { DashboardOverview } from "../cluster/DashboardOverview.ts"
import { Events, type WatcherAccess } from "../events/Events.ts"
import type { WatcherQuota } from "../events/WatcherLimits.ts"
import { Locks } from "../locks/Locks.ts"
import type { AcquirePrimitives } from "../locks/RequestScopedAcquire.ts"
import type { SessionOperation } from "../locks/SessionOperations.ts"
import { Metrics } from "../metrics/Metrics.ts"
import { AccessAdmin } from "./AccessAdmin.ts"
import { audited } from "./Audit.ts"
import { allowed, allowedStream, failWhenDenied, Guard } from "./AuthorizationGuard.ts"
import { accountOf, type Caller, CurrentCaller, isOnThisMachine } from "./Caller.ts"
import * as GuardedLocks from "./GuardedLocks.ts"
import { type Operation, required } from "./RequiredPermissions.ts"

/** The service methods that require a permission. The excluded methods are internal, or are checked in `perform`. */
type OperationsOf<Service> = Service extends unknown ? Exclude<keyof Service, Unguarded> : never

type Unguarded =
  | keyof AcquirePrimitives
  | "acquire"
  | "age"
  | "checkLimits"
  | "drain"
  | "execute"
  | "isStale"
  | "isWaiting"
  | "onNotice"
  | "onSettled"
  | "openSession"
  | "hasSession"
  | "hasClaimHere"
  | "unready"

type Services =
  (Locks | Events | ClusterAdmin | ClusterStatus | DashboardOverview | Clients | Metrics | AccessAdmin)["Service"]

// A new operation does not compile until it has a required permission.
required satisfies Record<OperationsOf<Services> | SessionOperation["_tag"], unknown>

export const layer = Layer.effectContext(Effect.gen(function*() {
  const guard = yield* Guard
  /** Adds the permission check and audit logging to an operation that does not involve a lock. */
  const protect: Protect = (operation, effect, targetOf) =>
    allowed(guard, operation, undefined, audited(guard, operation, effect, targetOf))
  return Context.make(Locks, yield* GuardedLocks.make).pipe(
    Context.add(Events, guardEvents(guard, (yield* RaftNode).access, yield* Events)),
    Context.add(ClusterAdmin, guardAdmin(guard, protect, yield* ClusterAdmin)),
    Context.add(ClusterStatus, guardStatus(protect, yield* ClusterStatus)),
    Context.add(DashboardOverview, guardView(protect, yield* DashboardOverview)),
    Context.add(Clients, guardClients(guard, protect, yield* Clients)),
    Context.add(AccessAdmin, guardAccess(protect, yield* AccessAdmin)),
    Context.add(Metrics, { scrape: protect("scrape", (yield* Metrics).scrape) })
  )
}))

type Protect = <A, E, R>(
  operation: Operation,
  effect: Effect.Effect<A, E, R>,
  targetOf?: (result: A | undefined) => Readonly<Record<string, unknown>>
) => Effect.Effect<A, E, R>

const guardAdmin = (
  guard: Guard["Service"],
  protect: Protect,
  admin: ClusterAdmin["Service"]
): ClusterAdmin["Service"] => ({
  members: protect("members", admin.members),
  init: (waitMillis) => protect("init", admin.init(waitMillis), (result) => ({ ...result })),
  addMember: (member) => protect("addMember", admin.addMember(member), () => ({ ...member })),
  removeMember: (id) => protect("removeMember", admin.removeMember(id), () => ({ nodeId: id })),
  transferLeadership: (transfer) =>
    protect(
      "transferLeadership",
      admin.transferLeadership(transfer),
      (now) => ({ nodeId: now?.leaderId ?? transfer.to })
    ),
  takeSnapshot: protect("takeSnapshot", admin.takeSnapshot),
  downloadSnapshot: allowedStream(
    guard,
    "downloadSnapshot",
    undefined,
    audited(guard, "downloadSnapshot", admin.downloadSnapshot, undefined, "begun")
  )
})

/**
 * Adds permission checks to `ClusterStatus`. Two methods are not checked: `unready`, because health probes have no key,
 * and `age`, because its value appears only inside other responses.
 */
const guardStatus = (protect: Protect, status: ClusterStatus["Service"]): ClusterStatus["Service"] => ({
  ...status,
  status: protect("status", status.status),
  downgradeTarget: protect("downgradeTarget", status.downgradeTarget)
})

const guardView = (protect: Protect, view: DashboardOverview["Service"]): DashboardOverview["Service"] => ({
  view: protect("view", view.view),
  overview: protect("overview", view.overview),
  viewPast: protect("viewPast", view.viewPast),
  overviewPast: protect("overviewPast", view.overviewPast)
})

const guardClients = (guard: Guard["Service"], protect: Protect, clients: Clients["Service"]): Clients["Service"] => ({
  clients: (query) => protect("clients", clients.clients(query)),
  viewConnections: (cursor) => protect("viewConnections", clients.viewConnections(cursor)),
  losses: (query) => allowed(guard, "losses", scopeOf(query), clients.losses(query)),
  viewLosses: (filter) => allowed(guard, "viewLosses", scopeOf(filter), clients.viewLosses(filter)),
  reportLosses: (losses) => protect("reportLosses", clients.reportLosses(losses))
})

const scopeOf = ({ name, prefix = "" }: LossFilter): string => name ?? `${prefix}*`

const guardAccess = (protect: Protect, access: AccessAdmin["Service"]): AccessAdmin["Service"] => ({
  whoAmI: protect("whoAmI", access.whoAmI),
  accounts: protect("accounts", access.accounts),
  applyAccounts: (request) =>
    protect("applyAccounts", access.applyAccounts(request), (applied) => ({
      dryRun: request.dryRun ?? false,
      prune: request.prune ?? false,
      ...(applied && { changes: applied.changes })
    })),
  // The response contains the key itself, which must not be logged.
  makeKey: (key) =>
    protect("makeKey", access.makeKey(key), (made) => ({ ...key, ...(made && { id: made.id, endsAt: made.endsAt }) })),
  setRights: (permissions) => protect("setRights", access.setRights(permissions), () => ({ ...permissions })),
  revoke: (account, key, now) => protect("revoke", access.revoke(account, key, now), () => ({ account, id: key, now })),
  authenticationStatus: protect("authenticationStatus", access.authenticationStatus),
  accessLog: protect("accessLog", access.accessLog),
  closeAccess: protect("closeAccess", access.closeAccess),
  openAccess: protect("openAccess", access.openAccess)
})

/** Adds permission checks to `Events`, so that each watcher receives events only for the locks that it may read. */
export const guardEvents = (
  guard: Guard["Service"],
  access: () => AccessTable,
  events: Events["Service"]
): Events["Service"] => ({
  ...events,
  watch: (options) =>
    Effect.flatMap(CurrentCaller, (caller) => {
      const scopes = scopesOf(guard, caller, options.prefix)
      const [first = `${options.prefix}*`] = scopes()
      // Every endpoint declares these errors.
      const untilDenied = failWhenDenied(guard, caller, "watch", first) as Effect.Effect<never>
      const audience: WatcherAccess = { scopes, untilDenied, quota: quotaOf(access(), caller) }
      return allowed(guard, "watch", first, events.watch(options, audience))
    })
})

/**
 * Returns a function that yields the lock names and prefixes that the caller may currently watch. Permissions can
 * change while a stream is open.
 */
const scopesOf = (guard: Guard["Service"], caller: Caller, prefix: string): WatcherAccess["scopes"] => {
  const scopesBy = (permissions: Permissions | null) => permissions?.within("look", prefix) ?? [`${prefix}*`]
  let permissions = guard.permissionsOf(caller)
  let scopes = scopesBy(permissions)
  return () => {
    const current = guard.permissionsOf(caller)
    if (current !== permissions) scopes = scopesBy(permissions = current)
    return scopes
  }
}

/**
 * Determines which watcher limits apply to a caller.
 *
 * While authentication is disabled, an unauthenticated caller has no per-account limit, and may use the reserved slots
 * only from the local machine. A per-address limit is not an option, because many programs share the address of a proxy
 * or container host.
 */
const quotaOf = (access: AccessTable, caller: Caller): WatcherQuota => {
  const name = accountOf(access, caller)
  if (name === null && !access.requiresAuthentication) {
    return { account: null, mayUseReserve: isOnThisMachine(caller.from) }
  }
  const account = access.account(name ?? "anonymous")
  return {
    account: name ?? "anonymous",
    mayUseReserve: caller.isOperator || (account !== undefined && access.permissionsOf(account).has("see"))
  }
}
