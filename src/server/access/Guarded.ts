/**
 * The services of a node for callers from outside. All ports get them only from here, so no request bypasses the guard
 * and the audit. `Required.ts` has the right that each operation needs.
 */
import { Context, Effect, Layer } from "effect"
import { RaftNode } from "../../node/RaftNode.ts"
import type { AcquirePrimitives } from "../cluster/Acquiring.ts"
import type { SessionOperation } from "../cluster/Performing.ts"
import { ClusterAdmin } from "../ClusterAdmin.ts"
import { ClusterStatus } from "../ClusterStatus.ts"
import { ClusterView } from "../ClusterView.ts"
import { Events } from "../Events.ts"
import { Locks } from "../Locks.ts"
import { Metrics } from "../Metrics.ts"
import { AccessAdmin } from "./AccessAdmin.ts"
import { audited } from "./Audit.ts"
import { allowed, allowedStream, Guard } from "./Guard.ts"
import { eventsOf } from "./GuardedEvents.ts"
import * as GuardedLocks from "./GuardedLocks.ts"
import { type Operation, required } from "./Required.ts"

/** The methods of a service that callers can request. The others are internal, or go through `perform`. */
type OperationsOf<Service> = Service extends unknown ? Exclude<keyof Service, Unguarded> : never

type Unguarded =
  | keyof AcquirePrimitives
  | "acquire"
  | "age"
  | "checkLimits"
  | "drain"
  | "execute"
  | "onNotice"
  | "onTold"
  | "openSession"
  | "unready"

type Services = (Locks | Events | ClusterAdmin | ClusterStatus | ClusterView | Metrics | AccessAdmin)["Service"]

// A new operation does not compile until it has a required permission.
required satisfies Record<OperationsOf<Services> | SessionOperation["_tag"], unknown>

export const layer = Layer.effectContext(Effect.gen(function*() {
  const guard = yield* Guard
  /** For operations that concern no lock. */
  const only: Only = (operation, effect, about) =>
    allowed(guard, operation, undefined, audited(guard, operation, effect, about))
  return Context.make(Locks, yield* GuardedLocks.make).pipe(
    Context.add(Events, eventsOf(guard, (yield* RaftNode).access, yield* Events)),
    Context.add(ClusterAdmin, adminOf(guard, only, yield* ClusterAdmin)),
    Context.add(ClusterStatus, statusOf(only, yield* ClusterStatus)),
    Context.add(ClusterView, viewOf(only, yield* ClusterView)),
    Context.add(AccessAdmin, accessOf(only, yield* AccessAdmin)),
    Context.add(Metrics, { scrape: only("scrape", (yield* Metrics).scrape) })
  )
}))

type Only = <A, E, R>(
  operation: Operation,
  effect: Effect.Effect<A, E, R>,
  about?: (answer: A | undefined) => Readonly<Record<string, unknown>>
) => Effect.Effect<A, E, R>

const adminOf = (
  guard: Guard["Service"],
  only: Only,
  admin: ClusterAdmin["Service"]
): ClusterAdmin["Service"] => ({
  members: only("members", admin.members),
  addMember: (member) => only("addMember", admin.addMember(member), () => ({ ...member })),
  removeMember: (id) => only("removeMember", admin.removeMember(id), () => ({ nodeId: id })),
  transferLeadership: (transfer) =>
    only("transferLeadership", admin.transferLeadership(transfer), (now) => ({ nodeId: now?.leaderId ?? transfer.to })),
  takeSnapshot: only("takeSnapshot", admin.takeSnapshot),
  downloadSnapshot: allowedStream(
    guard,
    "downloadSnapshot",
    undefined,
    audited(guard, "downloadSnapshot", admin.downloadSnapshot, undefined, "begun")
  )
})

/** `unready` needs no right, because supervisors have no key; nor does `age`, which is a part of other answers. */
const statusOf = (only: Only, status: ClusterStatus["Service"]): ClusterStatus["Service"] => ({
  ...status,
  status: only("status", status.status),
  goesBackTo: only("goesBackTo", status.goesBackTo)
})

const viewOf = (only: Only, view: ClusterView["Service"]): ClusterView["Service"] => ({
  view: only("view", view.view),
  overview: only("overview", view.overview),
  viewPast: only("viewPast", view.viewPast),
  overviewPast: only("overviewPast", view.overviewPast)
})

const accessOf = (only: Only, access: AccessAdmin["Service"]): AccessAdmin["Service"] => ({
  whoAmI: only("whoAmI", access.whoAmI),
  accounts: only("accounts", access.accounts),
  // The answer has the key itself, which belongs into no log.
  makeKey: (key) =>
    only("makeKey", access.makeKey(key), (made) => ({ ...key, ...(made && { id: made.id, endsAt: made.endsAt }) })),
  setRights: (rights) => only("setRights", access.setRights(rights), () => ({ ...rights })),
  revoke: (account, key, now) => only("revoke", access.revoke(account, key, now), () => ({ account, id: key, now })),
  strangers: only("strangers", access.strangers),
  acts: only("acts", access.acts),
  closeAccess: only("closeAccess", access.closeAccess),
  openAccess: only("openAccess", access.openAccess)
})
