/**
 * The stream protocol between the client library and a node. The client sends batches of operations, and the node sends
 * batches of outcomes. Each outcome has the ID of its operation and is sent as soon as it is known, so a waiting
 * acquire delays no other response. Each batch is one frame, on a connection that carries nothing else.
 *
 * Field names are part of the wire format.
 */
import { Schema } from "effect"
import { later } from "../../lock/AcquireParams.ts"
import { LockMode, SessionId } from "../FieldSchemas.ts"
import { LockView } from "../LockEndpoints.ts"
import { LossReport } from "../LossReport.ts"
import {
  AlreadyDone,
  Deadlock,
  Forbidden,
  InvalidRequest,
  LockHeld,
  ModeConflict,
  NodeTooOld,
  NoLeader,
  NotHolder,
  OutcomeUnknown,
  Overloaded,
  RequestStale,
  SessionExpired,
  Unauthenticated,
  WaitTimeout
} from "../Problems.ts"

/** The fields of an acquire that an older node may not support. */
export { newerParamNames } from "../../lock/AcquireParams.ts"

/** The ID of an operation, chosen by the client and unique within the stream. */
const id = Schema.Natural

/** The acquires that wait inside the client, and those that have failed there since its previous report. */
export const BacklogReport = Schema.Struct({
  heldBack: Schema.optionalKey(Schema.Natural),
  failed: Schema.optionalKey(Schema.Natural)
})
export type BacklogReport = typeof BacklogReport.Type

export const Operation = Schema.TaggedUnion({
  /**
   * A liveness check. The node responds immediately. A ping can also identify the client, in the format of the
   * `Holdfast-Client` header, and carry reports: an older node skips unknown fields, but rejects unknown operations.
   */
  Ping: {
    id,
    client: Schema.optionalKey(Schema.String),
    losses: Schema.optionalKey(Schema.Array(LossReport)),
    ...BacklogReport.fields
  },
  /** Opens a session. The `notices` flag declares that the client handles revocation notices. */
  OpenSession: { id, ttlMs: Schema.Int, label: Schema.String, notices: Schema.optionalKey(Schema.Literal(true)) },
  /**
   * Renews a session. `ttlMs` changes the TTL, but can shorten it only if the session holds a single lock. The `leaves`
   * flag declares that the client has finished, and that its locks stay held until the TTL expires. If `seq` shows that
   * the request is a delayed duplicate, the session is renewed but its TTL is not changed.
   */
  RenewSession: {
    id,
    ttlMs: Schema.optionalKey(Schema.Int),
    leaves: Schema.optionalKey(Schema.Literal(true)),
    seq: Schema.optionalKey(Schema.Natural)
  },
  EndSession: { id },
  /** Acquires a lock. Equivalent to an HTTP acquire with a session. */
  Acquire: {
    id,
    seq: Schema.Natural,
    lock: Schema.String,
    owner: Schema.String,
    waitMs: Schema.Int,
    mode: Schema.optionalKey(LockMode),
    permits: Schema.optionalKey(Schema.Int),
    lockDelayMs: Schema.optionalKey(Schema.Int),
    maxHoldMs: Schema.optionalKey(Schema.Int),
    value: Schema.optionalKey(Schema.String),
    ...later,
    /** The W3C Trace Context of the client's span, if the client has tracing enabled. */
    traceparent: Schema.optionalKey(Schema.String)
  },
  /** Releases a lock. `complete` records the grant's run key as complete. */
  Release: {
    id,
    seq: Schema.Natural,
    lock: Schema.String,
    owner: Schema.String,
    token: Schema.Natural,
    complete: Schema.optionalKey(Schema.Literal(true))
  },
  /** A linearizable read of a lock. */
  Look: { id, lock: Schema.String },
  /** Checks whether the token belongs to a current holder. */
  Check: { id, lock: Schema.String, token: Schema.Natural },
  /** Force-releases a lock. Equivalent to the HTTP `free` endpoint. */
  Free: {
    id,
    lock: Schema.String,
    token: Schema.optionalKey(Schema.Natural),
    withinMs: Schema.Int,
    reason: Schema.optionalKey(Schema.String),
    label: Schema.String,
    scope: Schema.Literals(["lock", "session"])
  }
})
export type Operation = typeof Operation.Type
export type Acquire = typeof Operation.cases.Acquire.Type
export type Free = typeof Operation.cases.Free.Type
export type Release = typeof Operation.cases.Release.Type

/** The options of an acquire. Missing fields have the node's defaults. */
export type AcquireFields = Omit<Acquire, "_tag" | "id" | "seq" | "lock" | "owner" | "waitMs" | "traceparent">

/** An ordered list of one session's operations. Operations that need no session are in a group without `session`. */
export const Group = Schema.Struct({
  session: Schema.optionalKey(SessionId),
  /** The client has received the outcomes of all requests up to this `seq`. */
  seqDone: Schema.optionalKey(Schema.Natural),
  operations: Schema.Array(Operation)
})
export type Group = typeof Group.Type

/** A group as read from the wire, with its session ID in plain text. */
export type EncodedGroup = typeof Group.Encoded

/** The errors that a node can return for an operation. */
export const Problem = Schema.Union([
  InvalidRequest,
  LockHeld,
  ModeConflict,
  NoLeader,
  NotHolder,
  OutcomeUnknown,
  Overloaded,
  RequestStale,
  SessionExpired,
  WaitTimeout,
  Deadlock,
  NodeTooOld,
  Unauthenticated,
  Forbidden,
  AlreadyDone
])
export type Problem = typeof Problem.Type

/** A revocation notice for one of the session's locks. */
export const Notice = Schema.Struct({
  lock: Schema.String,
  token: Schema.Natural,
  /** Milliseconds until the grant is revoked. Renewals do not extend this time. */
  endsInMs: Schema.Natural,
  /** The caller that revokes the lock. */
  by: Schema.String,
  reason: Schema.optionalKey(Schema.String)
})
export type Notice = typeof Notice.Type

export const Outcome = Schema.TaggedUnion({
  /** `queued` is the connection's backlog at the node (`docs/reference/streaming.md`). It is omitted if it is 0. */
  Pong: { id, queued: Schema.optionalKey(Schema.Natural) },
  SessionOpened: { id, session: SessionId },
  /** The response to a renewal. `ttlMs` is the effective TTL if the renewal requested a TTL. */
  SessionRenewed: {
    id,
    notices: Schema.optionalKey(Schema.Array(Notice)),
    ttlMs: Schema.optionalKey(Schema.Natural)
  },
  SessionEnded: { id },
  /** The lock was granted. `expiresInMs` is 0 if the request was a retry and its grant has already ended. */
  Granted: {
    id,
    token: Schema.Natural,
    expiresInMs: Schema.Natural,
    holdEndsInMs: Schema.optionalKey(Schema.Natural)
  },
  /** The response to a completion has `completed`, which is true if the lock has a record with the token. */
  Released: { id, completed: Schema.optionalKey(Schema.Boolean) },
  Seen: { id, lock: LockView },
  Checked: { id, valid: Schema.Boolean },
  Freed: { id, endsInMs: Schema.Natural, alsoEnds: Schema.Array(Schema.NullOr(Schema.String)) },
  Failed: { id, problem: Problem },
  /** Unsolicited: the RPC address of the current leader, as far as the node knows, and the node's own state. */
  Leader: {
    address: Schema.NullOr(Schema.String),
    isDraining: Schema.optionalKey(Schema.Literal(true)),
    clusterId: Schema.optionalKey(Schema.String),
    /** The node accepts a `BacklogReport` in a ping. */
    backlogReports: Schema.optionalKey(Schema.Literal(true)),
    /** The node's API version, as in the `Holdfast-Api` header. A node that omits it does not support run keys. */
    api: Schema.optionalKey(Schema.Natural)
  },
  /** Unsolicited: the next renewal will return a revocation notice, so the client should renew now. */
  RenewNow: {}
})
export type Outcome = typeof Outcome.Type
