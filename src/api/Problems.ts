/**
 * The API's errors, as RFC 9457 problems. The services behind the API fail with the same classes.
 *
 * Each error means either that the request had no effect, or that its outcome is unknown. No error contains a session
 * ID.
 *
 * The default `detail` strings of `SessionExpired`, `Overloaded` and `NoLeader` must not change: released clients
 * compare against them to distinguish the general case from specific causes.
 */
import { Effect, Schema } from "effect"
import { HttpApiError, HttpApiSchema } from "effect/http-api"
import { AccessRejectionReason } from "../access/AccessCommand.ts"
import { matchInstanceofByName } from "./ErrorInstanceOf.ts"
import { LockMode } from "./FieldSchemas.ts"
import { Holder } from "./Holder.ts"
import { detail, kind, problems, type Slug } from "./ProblemKinds.ts"

export { Holder, problems, type Slug }

/** One step of a deadlock cycle: a client that holds or waits for the named lock, and is blocked by the next step. */
export const CycleStep = Schema.Struct({
  /** The lock's name. Both `name` and `label` are null if the caller is not permitted to read the lock. */
  name: Schema.NullOr(Schema.String),
  label: Schema.NullOr(Schema.String),
  /** The client's fencing token, or null if the client is only waiting for the lock, ahead of the caller. */
  token: Schema.NullOr(Schema.Natural)
}).annotate({ identifier: "InCircle" })

/**
 * A non-blocking acquire failed, because the lock is held, has waiters, or is in its lock-delay.
 * @example
 * ```ts
 * import { createClient, LockHeld } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.tryAcquire("report").catch((error: unknown) => error)
 * if (failure instanceof LockHeld) console.log("held by", failure.holders.map(({ label, token }) => [label, token]))
 * ```
 */
export class LockHeld extends HttpApiError.Problem<LockHeld>()("LockHeld", kind("lock-held"), {
  detail: detail("The lock is held, has waiters or is in its lock-delay, and the request did not wait."),
  /** The current holders. */
  holders: Schema.Array(Holder),
  /** The number of acquires that are waiting for the lock. */
  queueLength: Schema.Natural,
  /** The remaining lock-delay after a holder's expiry, in milliseconds. */
  lockDelayLeftMs: Schema.Natural
}) {}

/**
 * The lock was not granted within the wait, and the acquire has left the queue.
 * @example
 * ```ts
 * import { createClient, WaitTimeout } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.acquire("report", { wait: "2 seconds" }).catch((error: unknown) => error)
 * if (failure instanceof WaitTimeout) console.log("another client has held it for two seconds")
 * ```
 */
export class WaitTimeout extends HttpApiError.Problem<WaitTimeout>()("WaitTimeout", kind("wait-timeout"), {
  detail: detail("The lock was not granted within `waitMs`, and the request has left the queue."),
  /** The wait-for cycle, if the lock's holders are waiting for locks that the caller holds. */
  circle: Schema.optionalKey(Schema.Array(CycleStep))
}) {}

/**
 * The lock is in use with a different number of permits, or this owner uses the lock in a different mode. `mode` and
 * `permits` are the lock's current values. The request had no effect.
 * @example
 * ```ts
 * import { createClient, ModeConflict } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * await client.semaphore("pool", 3)
 * const failure: unknown = await client.semaphore("pool", 4).catch((error: unknown) => error)
 * if (failure instanceof ModeConflict) console.log(`it is a semaphore of ${failure.permits}`)
 * ```
 */
export class ModeConflict extends HttpApiError.Problem<ModeConflict>()("ModeConflict", kind("mode-conflict"), {
  detail: detail(
    "The lock has a different number of permits, or this owner holds or waits for it in another mode or with " +
      "another run key."
  ),
  /** The current mode. */
  mode: LockMode,
  /** The maximum number of concurrent holders. */
  permits: Schema.Natural
}) {}

/** The lock has completed the acquire's run key. The fields describe the run that completed it. */
export class AlreadyDone extends HttpApiError.Problem<AlreadyDone>()("AlreadyDone", kind("already-done"), {
  detail: detail("The lock has completed this run key, so it was not granted. The request is not in the queue."),
  runKey: Schema.String,
  token: Schema.Natural,
  label: Schema.String,
  /** The time of the completion on the leader's clock, in Unix milliseconds. */
  completedAtMs: Schema.Natural
}) {}

/**
 * The release had no effect, because this session does not hold the lock with this token. The client library ignores
 * this error on release, because the lock may simply have expired first.
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { FetchHttpClient } from "effect/http"
 * import { HttpApiClient } from "effect/http-api"
 * import { Api } from "holdfast"
 *
 * const program = Effect.gen(function*() {
 *   const { locks, sessions } = yield* HttpApiClient.make(Api, { baseUrl: "http://127.0.0.1:8081" })
 *   const { session } = yield* sessions.open({ payload: { ttlMs: 5000, label: "worker" } })
 *   yield* locks.release({ params: { name: "report" }, payload: { session, token: 1 } })
 * }).pipe(Effect.catchTag("NotHolder", ({ detail }) => Effect.log(detail)))
 *
 * await Effect.runPromise(program.pipe(Effect.provide(FetchHttpClient.layer)))
 * ```
 */
export class NotHolder extends HttpApiError.Problem<NotHolder>()("NotHolder", kind("not-holder"), {
  detail: detail("No current grant of this lock has this session, owner and token. Nothing was released.")
}) {}

export class RequestStale extends HttpApiError.Problem<RequestStale>()("RequestStale", kind("request-stale"), {
  detail: detail("The session has acknowledged this `seq`, or used it for another request. Nothing was done.")
}) {}

export class ChangeInProgress
  extends HttpApiError.Problem<ChangeInProgress>()("ChangeInProgress", kind("change-in-progress"), {
    detail: detail("The cluster makes one change at a time, and another one is in progress. Nothing was done.")
  })
{}

/** Why a cluster change is unsafe or impossible. */
export const RefusalReason = Schema.Literals([
  "last-voter",
  "already-member",
  "address-in-use",
  "not-a-voter",
  "unreachable"
])
export type RefusalReason = typeof RefusalReason.Type

export class ChangeRefused extends HttpApiError.Problem<ChangeRefused>()("ChangeRefused", kind("change-refused"), {
  detail: Schema.String,
  reason: RefusalReason
}) {}

/**
 * The session has ended, so its locks were released and its waiting acquires were canceled.
 * @example
 * ```ts
 * import { createClient, SessionExpired } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.acquire("report", { wait: "2 seconds" }).catch((error: unknown) => error)
 * if (failure instanceof SessionExpired) console.log("the session ended while it waited, and there was no time left")
 * ```
 */
export class SessionExpired extends HttpApiError.Problem<SessionExpired>()("SessionExpired", kind("session-expired"), {
  detail: detail("No living session has this id. All that it held or waited for ended with it."),
  /** Who force-released the session and why, if the node remembers that. */
  forceRelease: Schema.optionalKey(Schema.Struct({ by: Schema.String, reason: Schema.optionalKey(Schema.String) })),
  /** Set if the caller's credentials became invalid during the acquire, as when its account was revoked. */
  unauthenticated: Schema.optionalKey(Schema.Literal(true))
}) {}

/**
 * The nodes were overloaded until the request's deadline. Nothing was done.
 * @example
 * ```ts
 * import { createClient, Overloaded } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.tryAcquire("report").catch((error: unknown) => error)
 * if (failure instanceof Overloaded) console.log(`overloaded; retry in ${failure.retryAfterMs} ms`)
 * ```
 */
export class Overloaded extends HttpApiError.Problem<Overloaded>()("Overloaded", kind("overloaded"), {
  detail: detail("There is more to do than the limits allow. Nothing was done."),
  /** The suggested delay before a retry, in milliseconds. */
  retryAfterMs: Schema.Natural.pipe(Schema.withConstructorDefault(Effect.succeed(1000))),
  /** The limit that was reached, such as `load` or `account`. Later releases may add values. */
  limit: Schema.optionalKey(Schema.String)
}) {}

/**
 * No responding node had a leader before the request's deadline. Nothing was done.
 * @example
 * ```ts
 * import { createClient, NoLeader } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.tryAcquire("report").catch((error: unknown) => error)
 * if (failure instanceof NoLeader) console.log(`no quorum; retry in ${failure.retryAfterMs} ms`)
 * ```
 */
export class NoLeader extends HttpApiError.Problem<NoLeader>()("NoLeader", kind("no-leader"), {
  detail: detail("The cluster has had no leader for too long. Nothing was done."),
  /** The suggested delay before a retry, in milliseconds. */
  retryAfterMs: Schema.Natural.pipe(Schema.withConstructorDefault(Effect.succeed(1000)))
}) {}

/**
 * No node could confirm the outcome before the deadline. The client withdraws the request, in case it took effect.
 * @example
 * ```ts
 * import { createClient, OutcomeUnknown } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.tryAcquire("report").catch((error: unknown) => error)
 * if (failure instanceof OutcomeUnknown) console.log("possibly granted; if so, the client releases the lock")
 * ```
 */
export class OutcomeUnknown extends HttpApiError.Problem<OutcomeUnknown>()("OutcomeUnknown", kind("outcome-unknown"), {
  detail: detail("The request may or may not take effect. It can be retried safely with the same `seq`.")
}) {}

/**
 * The request is invalid. `field` names the invalid field or option. Nothing was done.
 * @example
 * ```ts
 * import { createClient, InvalidRequest } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.tryAcquire("report", { ttl: -1 }).catch((error: unknown) => error)
 * if (failure instanceof InvalidRequest) console.log(failure.field, failure.detail)
 * ```
 */
export class InvalidRequest extends HttpApiError.Problem<InvalidRequest>()("InvalidRequest", kind("invalid-request"), {
  detail: Schema.String,
  /** The name of the invalid field or option. */
  field: Schema.String
}) {}

/**
 * The lock cannot be granted until something times out: its holders are waiting for locks that the caller holds. An
 * acquire with a bounded wait fails with `WaitTimeout` instead.
 * @example
 * ```ts
 * import { createClient, Deadlock } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.withLock("a", () => client.withLock("a", () => {})).catch((error) => error)
 * if (failure instanceof Deadlock) console.log(failure.circle.map(({ label, name }) => `${label} has ${name}`))
 * ```
 */
export class Deadlock extends HttpApiError.Problem<Deadlock>()("Deadlock", kind("deadlock"), {
  detail: detail("The lock's holders are waiting for locks that the caller holds. The request has left the queue."),
  /** The wait-for cycle, ending at the caller. */
  circle: Schema.Array(CycleStep)
}) {}

/**
 * A node runs an older release that does not support the request. Upgrade all nodes first. Nothing was done.
 * @example
 * ```ts
 * import { createClient, NodeTooOld } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.acquire("pool", { permits: 8, take: 2 }).catch((error: unknown) => error)
 * if (failure instanceof NodeTooOld) console.log(`upgrade ${failure.node} first`)
 * ```
 */
export class NodeTooOld extends HttpApiError.Problem<NodeTooOld>()("NodeTooOld", kind("node-too-old"), {
  detail: Schema.String,
  /** The first node that does not support the request. */
  node: Schema.String,
  /** True if the cluster does not know that node's release, because the node is down. */
  versionUnknown: Schema.optionalKey(Schema.Boolean)
}) {}

/**
 * The request requires an access key, and the key is missing or invalid. The client does not retry the request.
 * @example
 * ```ts
 * import { createClient, Unauthenticated } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.tryAcquire("report").catch((error: unknown) => error)
 * if (failure instanceof Unauthenticated) console.log(failure.detail)
 * ```
 */
export class Unauthenticated
  extends HttpApiError.Problem<Unauthenticated>()("Unauthenticated", kind("unauthenticated"), {
    detail: Schema.String,
    /** True if the node knows the access key as revoked or expired. Trying another node then does not help. */
    keyKnown: Schema.optionalKey(Schema.Boolean)
  })
{}

/**
 * The key's account lacks the permission named in `detail`. The client does not retry the request.
 * @example
 * ```ts
 * import { createClient, Forbidden } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.tryAcquire("report").catch((error: unknown) => error)
 * if (failure instanceof Forbidden) console.log(failure.detail)
 * ```
 */
export class Forbidden extends HttpApiError.Problem<Forbidden>()("Forbidden", kind("forbidden"), {
  detail: Schema.String
}) {}

/** The authentication and authorization errors, with which any request can fail. */
export type NotAllowed = Unauthenticated | Forbidden

export const isNotAllowed = (value: unknown): value is NotAllowed =>
  value instanceof Unauthenticated || value instanceof Forbidden

export class AccessRefused extends HttpApiError.Problem<AccessRefused>()("AccessRefused", kind("access-refused"), {
  detail: Schema.String,
  /** Why the change was rejected. `not-ready` means that a member is not ready for authentication to be enabled. */
  reason: Schema.Literals([...AccessRejectionReason.literals, "not-ready", "invalid-accounts"])
}) {}

export class NotFound extends HttpApiError.Problem<NotFound>()("NotFound", kind("not-found"), {
  detail: detail("This node serves nothing at this path. `/openapi.json` lists all paths.")
}) {}

export class MethodNotAllowed
  extends HttpApiError.Problem<MethodNotAllowed>()("MethodNotAllowed", kind("method-not-allowed"), {
    detail: Schema.String
  })
{}

export class TooLarge extends HttpApiError.Problem<TooLarge>()("TooLarge", kind("too-large"), {
  detail: Schema.String
}) {}

export class UnsupportedMediaType
  extends HttpApiError.Problem<UnsupportedMediaType>()("UnsupportedMediaType", kind("unsupported-media-type"), {
    detail: detail("The body must be JSON, with `Content-Type: application/json`.")
  })
{}

export class ForbiddenOrigin
  extends HttpApiError.Problem<ForbiddenOrigin>()("ForbiddenOrigin", kind("forbidden-origin"), {
    detail: detail(
      "The browser sent this request from a page of another origin, which may not change anything here. The " +
        "`ownOrigins` setting lists the origins that may."
    )
  })
{}

export class SnapshotFailed extends HttpApiError.Problem<SnapshotFailed>()("SnapshotFailed", kind("snapshot-failed"), {
  detail: Schema.String
}) {}

export class InternalError extends HttpApiError.Problem<InternalError>()("InternalError", kind("internal-error"), {
  detail: detail("The node has reached a state that should be impossible, and has logged it.")
}) {}

const headers = { "retry-after": Schema.Natural }

// RFC 9110 §10.2.3: whole seconds.
const retryAfter = (error: { readonly retryAfterMs: number }) => ({
  "retry-after": Math.ceil(error.retryAfterMs / 1000)
})

export const OverloadedResponse = Overloaded.pipe(
  HttpApiSchema.encodeToWithHeaders(
    { body: Overloaded, headers },
    { decode: ({ body }) => body, encode: (body) => ({ body, headers: retryAfter(body) }) }
  )
)

export const NoLeaderResponse = NoLeader.pipe(
  HttpApiSchema.encodeToWithHeaders(
    { body: NoLeader, headers },
    { decode: ({ body }) => body, encode: (body) => ({ body, headers: retryAfter(body) }) }
  )
)

/** The errors of a read that needs a leader. */
export const unreadable = [OverloadedResponse, NoLeaderResponse] as const
export type Unreadable = Overloaded | NoLeader

/** The errors of a write that needs a leader. The write either had no effect or has an unknown outcome. */
export const unavailable = [OverloadedResponse, NoLeaderResponse, OutcomeUnknown] as const
export type Unavailable = Unreadable | OutcomeUnknown

/** The validation errors of every write request: a forbidden origin or an invalid query. */
export const writeErrors = [ForbiddenOrigin, InvalidRequest] as const

/** The validation errors of a write request with a body, which may also be too large, not JSON, or invalid. */
export const bodyErrors = [...writeErrors, TooLarge, UnsupportedMediaType] as const

// Lists every error class in this file that the package exports.
matchInstanceofByName({
  Deadlock,
  Forbidden,
  InvalidRequest,
  LockHeld,
  ModeConflict,
  NoLeader,
  NodeTooOld,
  NotHolder,
  OutcomeUnknown,
  Overloaded,
  SessionExpired,
  Unauthenticated,
  WaitTimeout
})
