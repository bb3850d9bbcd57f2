/**
 * The HTTP endpoints for locks: acquire, release, force-release, forget, check and read.
 *
 * An acquire either names an existing session in `session`, or omits `session` to open an implicit session. Fields that
 * have a default are always present after decoding.
 */
import { Schema, Struct } from "effect"
import { HttpApiEndpoint, HttpApiGroup, OpenApi } from "effect/http-api"
import { type AcquireInput, newerParamNames } from "../lock/AcquireParams.ts"
import { Explanation, History, waitingOn } from "./ExplainAndHistorySchemas.ts"
import { completed, type Fields, LockMode, orElse, SessionId } from "./FieldSchemas.ts"
import { makeSearchOptions } from "./LockListQuery.ts"
import { lockCursor } from "./Pagination.ts"
import {
  AlreadyDone,
  bodyErrors,
  Deadlock,
  Holder,
  InvalidRequest,
  LockHeld,
  ModeConflict,
  NodeTooOld,
  NotHolder,
  RequestStale,
  SessionExpired,
  unavailable,
  unreadable,
  WaitTimeout
} from "./Problems.ts"
import { Notice } from "./SessionEndpoints.ts"

const sequenceFields = (fields: Fields) => ({
  seq: Schema.optionalKey(fields.seq),
  seqDone: Schema.optionalKey(fields.seqDone)
})

const acquireFields = (fields: Fields) => ({
  owner: orElse(fields.owner, ""),
  mode: orElse(fields.mode, "exclusive"),
  permits: orElse(fields.permits, 1),
  waitMs: orElse(fields.waitMs, 0),
  pollMs: Schema.optionalKey(fields.pollMs),
  lockDelayMs: orElse(fields.lockDelayMs, 0),
  maxHoldMs: Schema.optionalKey(fields.maxHoldMs),
  value: Schema.optionalKey(fields.value),
  ...Struct.map(Struct.pick(fields, newerParamNames), Schema.optionalKey),
  ...sequenceFields(fields)
})

export const hasValidPermits = Schema.makeFilter(
  ({ mode, permits = 1, runKey, take = 1 }: Pick<AcquireInput, "mode" | "permits" | "runKey" | "take">) => {
    // Shared holders do not exclude each other, so a number of permits would be meaningless.
    if (mode === "shared" && permits > 1) return { path: ["permits"], issue: "must be 1 for a shared lock" }
    // Two holders could run the same key at once.
    if (runKey !== undefined && (mode === "shared" || permits > 1)) {
      return { path: ["runKey"], issue: "requires an exclusive lock with one permit" }
    }
    return take > permits ? { path: ["take"], issue: "must be at most `permits`" } : undefined
  }
)

const ignored = Schema.optionalKey(Schema.Unknown.annotate({ description: "Ignored: the session has its own" }))

/** The fields of an acquire in an existing session, which the client or an earlier long-poll request opened. */
const inSessionFields = (fields: Fields) => ({
  session: fields.session,
  ttlMs: ignored,
  label: ignored,
  ...acquireFields(fields)
})

/** The fields of an acquire for which the node opens an implicit session. */
const implicitSessionFields = (fields: Fields) => ({
  session: Schema.optionalKey(Schema.Never),
  ttlMs: fields.ttlMs,
  label: orElse(fields.label, ""),
  ...acquireFields(fields)
})

const makeAcquireInSession = (fields: Fields) =>
  Schema.Struct(inSessionFields(fields))
    .check(hasValidPermits, fields.waitIsWithinLimit)
    .annotate({ identifier: "AcquireInSession" })

const makeAcquireAlone = (fields: Fields) =>
  Schema.Struct(implicitSessionFields(fields))
    .check(hasValidPermits, fields.waitIsWithinLimit)
    .annotate({ identifier: "AcquireAlone" })

const makeAcquire = (fields: Fields) => Schema.Union([makeAcquireInSession(fields), makeAcquireAlone(fields)])
export type AcquireInSession = ReturnType<typeof makeAcquireInSession>["Type"]
export type AcquireAlone = ReturnType<typeof makeAcquireAlone>["Type"]
export type Acquire = AcquireInSession | AcquireAlone

const makeAcquireNamed = (fields: Fields) => {
  const { name } = fields
  return Schema.Union([
    Schema.Struct({ name, ...inSessionFields(fields) })
      .check(hasValidPermits, fields.waitIsWithinLimit)
      .annotate({ identifier: "AcquireNamedInSession" }),
    Schema.Struct({ name, ...implicitSessionFields(fields) })
      .check(hasValidPermits, fields.waitIsWithinLimit)
      .annotate({ identifier: "AcquireNamedAlone" })
  ])
}

const releaseFields = (fields: Fields) => ({
  session: fields.session,
  owner: Schema.optionalKey(fields.owner),
  token: fields.token,
  complete: Schema.optionalKey(fields.complete),
  ...sequenceFields(fields)
})

const makeRelease = (fields: Fields) => Schema.Struct(releaseFields(fields)).annotate({ identifier: "Release" })
export type Release = ReturnType<typeof makeRelease>["Type"]

/** The default grace period of a force-release. */
export const defaultWithinMillis = 30_000

const freeFields = (fields: Fields) => ({
  token: Schema.optionalKey(fields.token),
  withinMs: orElse(fields.withinMs, defaultWithinMillis),
  reason: Schema.optionalKey(fields.reason),
  label: orElse(fields.label, ""),
  scope: orElse(fields.scope, "lock"),
  dryRun: Schema.optionalKey(fields.dryRun)
})

const makeFree = (fields: Fields) => Schema.Struct(freeFields(fields)).annotate({ identifier: "Free" })
export type Free = ReturnType<typeof makeFree>["Type"]

const Freed = Schema.Struct({
  freed: Schema.Literal(true),
  endsInMs: Schema.Natural,
  /** The other locks that are also released. A null entry stands for a lock that the caller may not read. */
  alsoEnds: Schema.Array(Schema.NullOr(Schema.String))
}).annotate({ identifier: "Freed" })
export type Freed = typeof Freed.Type

const forgetFields = (fields: Fields) => ({
  runKey: Schema.optionalKey(fields.runKey),
  byPrefix: Schema.optionalKey(fields.byPrefix)
})

const makeForget = (fields: Fields) => Schema.Struct(forgetFields(fields)).annotate({ identifier: "Forget" })
export type Forget = ReturnType<typeof makeForget>["Type"]

export const Forgotten = Schema.Struct({ forgotten: Schema.Natural }).annotate({ identifier: "Forgotten" })
export type Forgotten = typeof Forgotten.Type

export const Grant = Schema.Struct({
  name: Schema.String,
  mode: LockMode,
  session: SessionId,
  owner: Schema.String,
  token: Schema.Natural,
  ttlMs: Schema.Natural,
  expiresInMs: Schema.Natural,
  holdEndsInMs: Schema.optionalKey(Schema.Natural)
}).annotate({ identifier: "Grant" })
export type Grant = typeof Grant.Type

/** The long-poll response when the lock is not granted yet. The waiter keeps its position in the queue. */
export class Waiting extends Schema.Error<Waiting>("Waiting")(
  {
    waiting: Schema.tag(true),
    session: SessionId,
    owner: Schema.String,
    position: Schema.Natural,
    expiresInMs: Schema.Natural
  },
  { httpApiStatus: 202 }
) {
  // The tag is not part of the response body, because status 202 already identifies this response.
  get _tag() {
    return "Waiting" as const
  }
}

export const LockView = Schema.Struct({
  name: Schema.String,
  mode: Schema.NullOr(LockMode),
  permits: Schema.Natural,
  holders: Schema.Array(Holder),
  queueLength: Schema.Natural,
  lockDelayLeftMs: Schema.Natural,
  lastToken: Schema.NullOr(Schema.Natural),
  /** How long the first waiter has waited. Present only in searches, for locks with waiters. */
  longestWaitMs: Schema.optionalKey(Schema.Natural),
  waitingOn,
  /** The grants that are being force-released. Present only in searches, for locks that have such grants. */
  notices: Schema.optionalKey(Schema.Array(Notice))
}).annotate({ identifier: "Lock" })
export type LockView = typeof LockView.Type

export const LockPage = Schema.Struct({
  locks: Schema.Array(LockView),
  cursor: Schema.NullOr(lockCursor)
}).annotate({ identifier: "LockPage" })
export type LockPage = typeof LockPage.Type

const Released = Schema.Struct({ released: Schema.Literal(true), completed }).annotate({ identifier: "Released" })
const Checked = Schema.Struct({ valid: Schema.Boolean }).annotate({ identifier: "Checked" })

const acquireErrors = [
  Waiting,
  LockHeld,
  WaitTimeout,
  SessionExpired,
  ModeConflict,
  AlreadyDone,
  Deadlock,
  NodeTooOld,
  RequestStale,
  ...unavailable,
  ...bodyErrors
] as const
const releaseErrors = [NotHolder, NodeTooOld, RequestStale, ...unavailable, ...bodyErrors] as const
const freeErrors = [NotHolder, NodeTooOld, ...unavailable, ...bodyErrors] as const
const forgetErrors = [NodeTooOld, ...unavailable, ...bodyErrors] as const
const checkErrors = [...unreadable, ...bodyErrors] as const
const readErrors = [...unreadable, InvalidRequest] as const

export const makeLocksGroup = (fields: Fields) =>
  HttpApiGroup.make("locks")
    .annotate(OpenApi.Description, "Locks, read/write locks and semaphores, with fencing tokens and FIFO queues.")
    .add(
      ...operations(fields),
      ...reads(fields),
      ...namedOperations(fields),
      ...namedReads(fields)
    )

/** The POST endpoints that have the lock name in the path: acquire, release, force-release, forget and check. */
const operations = (fields: Fields) => {
  const params = { name: fields.name }
  return [
    HttpApiEndpoint.post("acquire", "/v1/locks/:name/acquire", {
      params,
      payload: makeAcquire(fields),
      success: Grant,
      error: acquireErrors
    }).annotate(OpenApi.Summary, "Acquire a lock, in your session or in an implicit one"),
    HttpApiEndpoint.post("release", "/v1/locks/:name/release", {
      params,
      payload: makeRelease(fields),
      success: Released,
      error: releaseErrors
    }).annotate(OpenApi.Summary, "Release a lock"),
    HttpApiEndpoint.post("free", "/v1/locks/:name/free", {
      params,
      payload: makeFree(fields),
      success: Freed,
      error: freeErrors
    }).annotate(OpenApi.Summary, "Force-release a lock"),
    HttpApiEndpoint.post("forget", "/v1/locks/:name/forget", {
      params,
      payload: makeForget(fields),
      success: Forgotten,
      error: forgetErrors
    }).annotate(OpenApi.Summary, "Forget completed run keys"),
    HttpApiEndpoint.post("check", "/v1/locks/:name/check", {
      params,
      payload: Schema.Struct({ token: fields.token }).annotate({ identifier: "Check" }),
      success: Checked,
      error: checkErrors
    }).annotate(OpenApi.Summary, "Check whether a token belongs to a current holder")
  ] as const
}

const withEnumOptIn = <Query extends object, Options extends { readonly query: Query }>(
  fields: Fields,
  options: Options
) => ({
  ...options,
  query: { ...options.query, words: Schema.optionalKey(fields.words) }
})

const reads = (fields: Fields) => {
  const options = { params: { name: fields.name }, query: { consistency: fields.consistency }, error: readErrors }
  return [
    HttpApiEndpoint.get("get", "/v1/locks/:name", { ...options, success: LockView })
      .annotate(OpenApi.Summary, "Read one lock"),
    HttpApiEndpoint.get("explain", "/v1/locks/:name/explain", { ...options, success: Explanation })
      .annotate(OpenApi.Summary, "Show a lock's holders and queue, with estimated waits"),
    HttpApiEndpoint.get("history", "/v1/locks/:name/history", { ...withEnumOptIn(fields, options), success: History })
      .annotate(OpenApi.Summary, "List a lock's current and past holders, newest first"),
    HttpApiEndpoint.get("list", "/v1/locks", {
      query: makeSearchOptions(fields),
      success: LockPage,
      error: [NodeTooOld, ...readErrors]
    }).annotate(OpenApi.Summary, "List or search the locks that are held or waited for")
  ] as const
}

/** The POST endpoints that have the lock name in the body, where a proxy cannot rewrite the name. */
const namedOperations = (fields: Fields) => {
  const { name } = fields
  return [
    HttpApiEndpoint.post("acquireNamed", "/v1/locks/acquire", {
      payload: makeAcquireNamed(fields),
      success: Grant,
      error: acquireErrors
    }).annotate(OpenApi.Summary, "Acquire a lock, with its name in the body"),
    HttpApiEndpoint.post("releaseNamed", "/v1/locks/release", {
      payload: Schema.Struct({ name, ...releaseFields(fields) }).annotate({ identifier: "ReleaseNamed" }),
      success: Released,
      error: releaseErrors
    }).annotate(OpenApi.Summary, "Release a lock, with its name in the body"),
    HttpApiEndpoint.post("freeNamed", "/v1/locks/free", {
      payload: Schema.Struct({ name, ...freeFields(fields) }).annotate({ identifier: "FreeNamed" }),
      success: Freed,
      error: freeErrors
    }).annotate(OpenApi.Summary, "Force-release a lock, with its name in the body"),
    HttpApiEndpoint.post("forgetNamed", "/v1/locks/forget", {
      payload: Schema.Struct({ name, ...forgetFields(fields) }).annotate({ identifier: "ForgetNamed" }),
      success: Forgotten,
      error: forgetErrors
    }).annotate(OpenApi.Summary, "Forget completed run keys, with the lock's name in the body"),
    HttpApiEndpoint.post("checkNamed", "/v1/locks/check", {
      payload: Schema.Struct({ name, token: fields.token }).annotate({ identifier: "CheckNamed" }),
      success: Checked,
      error: checkErrors
    }).annotate(OpenApi.Summary, "Check a token, with the lock's name in the body")
  ] as const
}

const namedReads = (fields: Fields) => {
  const options = { query: { name: fields.name, consistency: fields.consistency }, error: readErrors }
  return [
    HttpApiEndpoint.get("getNamed", "/v1/lock", { ...options, success: LockView })
      .annotate(OpenApi.Summary, "Read a lock, with its name in the query"),
    HttpApiEndpoint.get("explainNamed", "/v1/lock/explain", { ...options, success: Explanation })
      .annotate(OpenApi.Summary, "Show a lock's holders and queue, with its name in the query"),
    HttpApiEndpoint.get("historyNamed", "/v1/lock/history", { ...withEnumOptIn(fields, options), success: History })
      .annotate(OpenApi.Summary, "List a lock's current and past holders, with its name in the query")
  ] as const
}
