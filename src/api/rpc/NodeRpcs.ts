/**
 * The `effect/rpc` requests that a node serves on its RPC port: administration, reads and watches. Each has the same
 * responses and errors as its HTTP counterpart. Lock operations use the stream protocol instead.
 */
import { Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Address } from "../Address.ts"
import { ClientFilter, ClientPage, Losses } from "../ClientEndpoints.ts"
import { Leadership, Members, SnapshotTaken, Status } from "../ClusterEndpoints.ts"
import { WatchEvent } from "../Events.ts"
import { Explanation, History } from "../ExplainAndHistorySchemas.ts"
import { Consistency, EventId, NodeId } from "../FieldSchemas.ts"
import { Forgotten, LockPage } from "../LockEndpoints.ts"
import {
  ChangeInProgress,
  ChangeRefused,
  Forbidden,
  InvalidRequest,
  NodeTooOld,
  NoLeader,
  NotFound,
  OutcomeUnknown,
  Overloaded,
  SnapshotFailed,
  Unauthenticated
} from "../Problems.ts"
import { SessionPage } from "../SessionEndpoints.ts"

const changeErrors = [ChangeInProgress, ChangeRefused, NoLeader, OutcomeUnknown, Overloaded] as const

const RpcStatus = Schema.Struct({
  ...Status.fields,
  /** Selects the notices of `holdfast status`. */
  hints: Schema.optionalKey(Schema.Struct({
    wasUpgraded: Schema.Boolean,
    isAuthenticationDisabled: Schema.Boolean,
    /** The used fraction of each limit on clients. `what` is a plural noun. */
    usage: Schema.optionalKey(Schema.Array(Schema.Struct({ what: Schema.String, share: Schema.Finite })))
  }))
})
export type RpcStatus = typeof RpcStatus.Type

/** `refused` is final. After `waiting`, which means that a node is missing, the request can be repeated. */
const InitResult = Schema.Union([
  Schema.Struct({ outcome: Schema.Literal("created"), clusterId: Schema.String }),
  Schema.Struct({ outcome: Schema.Literal("exists"), clusterId: Schema.String }),
  Schema.Struct({ outcome: Schema.Literal("refused"), reason: Schema.String }),
  Schema.Struct({ outcome: Schema.Literal("waiting"), reason: Schema.String })
])
export type InitResult = typeof InitResult.Type

/** The cluster administration RPCs. Most are equivalent to an HTTP endpoint under `/cluster`. */
export class AdminRpcs extends RpcGroup.make(
  Rpc.make("status", { success: RpcStatus }),
  // The oldest release to which the cluster can be downgraded, or null.
  Rpc.make("goesBackTo", { success: Schema.NullOr(Schema.String) }),
  Rpc.make("init", {
    payload: { waitMs: Schema.Natural },
    success: InitResult,
    error: Schema.Union([NoLeader, Overloaded])
  }),
  Rpc.make("members", { success: Members }),
  Rpc.make("addMember", {
    payload: { nodeId: NodeId, raft: Address },
    error: Schema.Union(changeErrors)
  }),
  Rpc.make("removeMember", {
    payload: { nodeId: NodeId },
    error: Schema.Union([NotFound, ...changeErrors])
  }),
  Rpc.make("transferLeadership", {
    payload: { to: Schema.optionalKey(NodeId) },
    success: Leadership,
    error: Schema.Union([NotFound, ...changeErrors])
  }),
  Rpc.make("forget", {
    payload: {
      name: Schema.String,
      runKey: Schema.optionalKey(Schema.String),
      byPrefix: Schema.optionalKey(Schema.Boolean)
    },
    success: Forgotten,
    error: Schema.Union([InvalidRequest, NodeTooOld, NoLeader, OutcomeUnknown, Overloaded])
  }),
  Rpc.make("takeSnapshot", { success: SnapshotTaken, error: SnapshotFailed }),
  // Takes a snapshot and streams its file.
  Rpc.make("downloadSnapshot", { success: Schema.Uint8Array, error: SnapshotFailed, stream: true })
) {}

const error = Schema.Union([NoLeader, Overloaded])
const oneLock = { name: Schema.String, consistency: Consistency }
/** The page size of a list request. A node may reduce it to the node's own limit. */
const limit = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 10_000 }))
const periodMs = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER }))

/** The read RPCs, equivalent to the HTTP GET endpoints for locks, sessions and clients. */
export class ReadRpcs extends RpcGroup.make(
  Rpc.make("explainLock", { payload: oneLock, success: Explanation, error }),
  Rpc.make("lockHistory", { payload: oneLock, success: History, error }),
  Rpc.make("listLocks", {
    payload: { prefix: Schema.String, limit, cursor: Schema.optionalKey(Schema.String), consistency: Consistency },
    success: LockPage,
    error
  }),
  Rpc.make("listSessions", {
    payload: { limit, cursor: Schema.optionalKey(Schema.Natural), consistency: Consistency },
    success: SessionPage,
    error
  }),
  Rpc.make("listClients", {
    payload: { ...ClientFilter.fields, limit, cursor: Schema.optionalKey(Schema.String) },
    success: ClientPage
  }),
  Rpc.make("lockLosses", { payload: { name: Schema.String }, success: Losses }),
  Rpc.make("listLosses", { payload: { prefix: Schema.String, periodMs, limit }, success: Losses })
) {}

/** The watch RPC, equivalent to `GET /v1/events`. After a disconnect, a watcher can resume on any node. */
export class WatchRpcs extends RpcGroup.make(
  Rpc.make("watch", {
    payload: { prefix: Schema.String, after: Schema.optionalKey(EventId) },
    success: WatchEvent,
    error: Overloaded,
    stream: true
  })
) {}

/** Middleware that authenticates each RPC request, so any request can fail with `Unauthenticated` or `Forbidden`. */
export class RpcAuthentication extends RpcMiddleware.Service<RpcAuthentication>()("api/rpc/RpcAuthentication", {
  error: Schema.Union([Unauthenticated, Forbidden])
}) {}

export const NodeRpcs = AdminRpcs.merge(ReadRpcs, WatchRpcs).middleware(RpcAuthentication)
