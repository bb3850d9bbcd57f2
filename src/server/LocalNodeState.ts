/**
 * Read-only access to the local node's state for the ports. This service does not check permissions, so a port must
 * call `Guard` before it returns any of this state to a client.
 */
import { Context, Effect, Layer } from "effect"
import { anonymous } from "../access/AccessState.ts"
import type { Unreadable } from "../api/Problems.ts"
import { RaftNode } from "../node/RaftNode.ts"
import { accountOf, type Caller } from "./access/Caller.ts"
import { orUnreadable } from "./locks/ErrorMapping.ts"
import { sessionAccountOf } from "./locks/SessionIds.ts"

export class LocalNode extends Context.Service<
  LocalNode,
  Pick<
    RaftNode["Service"],
    | "admissionWindow"
    | "compatPorts"
    | "events"
    | "freshness"
    | "isDiverged"
    | "queryStale"
    | "restoreDelayMillis"
    | "status"
    | "table"
    | "untilDiverged"
  > & {
    /** The caller's account name, or `operator`; null for a caller without a key. */
    readonly accountOf: (caller: Caller) => string | null
    /** Returns the account to record in a new session of this caller, if any. */
    readonly sessionAccount: (caller: Caller) => { readonly account: string } | undefined
    /** The maximum number of sessions of the caller's account; null if it has no limit. */
    readonly sessionLimit: (caller: Caller) => number | null
    /** The number of changes to accounts and permissions. */
    readonly accessChanges: () => number
    readonly requiresAuthentication: () => boolean
    /** Succeeds after a linearizable round trip to the leader. */
    readonly confirmLeader: Effect.Effect<void, Unreadable>
  }
>()("server/LocalNode") {
  static readonly layer = Layer.effect(LocalNode, Effect.map(RaftNode, (node) => localNodeOf(node)))
}

export const localNodeOf = (node: RaftNode["Service"]): LocalNode["Service"] => ({
  status: node.status,
  admissionWindow: node.admissionWindow,
  compatPorts: node.compatPorts,
  restoreDelayMillis: node.restoreDelayMillis,
  events: node.events,
  freshness: node.freshness,
  isDiverged: node.isDiverged,
  untilDiverged: node.untilDiverged,
  table: node.table,
  queryStale: node.queryStale,
  accountOf: (caller) => accountOf(node.access(), caller),
  sessionAccount: (caller) => sessionAccountOf(node, caller),
  sessionLimit: (caller) =>
    node.access().account(accountOf(node.access(), caller) ?? anonymous)?.limits?.sessions ?? null,
  accessChanges: () => node.access().changes,
  requiresAuthentication: () => node.access().requiresAuthentication,
  confirmLeader: Effect.asVoid(orUnreadable(node.syncAccess))
})
