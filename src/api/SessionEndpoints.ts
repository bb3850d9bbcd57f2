/**
 * The HTTP endpoints for sessions. A session is a client's lease, which renewals keep alive.
 *
 * A session ID is a credential, and appears only in the response that opens the session. Lists show labels instead.
 */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"
import { expires, type Fields, kept, optionalAccount, orElse, SessionId } from "./FieldSchemas.ts"
import { pageQuery, sessionCursor } from "./Pagination.ts"
import {
  bodyErrors,
  InvalidRequest,
  NodeTooOld,
  NoLeader,
  OutcomeUnknown,
  Overloaded,
  SessionExpired,
  unavailable,
  unreadable
} from "./Problems.ts"

const makeOpenSession = (fields: Fields) =>
  Schema.Struct({
    ttlMs: fields.ttlMs,
    label: orElse(fields.label, ""),
    notices: Schema.optionalKey(fields.notices)
  }).annotate({ identifier: "OpenSession" })
export type OpenSession = ReturnType<typeof makeOpenSession>["Type"]

export const SessionOpened = Schema.Struct({
  session: SessionId,
  ttlMs: Schema.Natural,
  expiresInMs: Schema.Natural
}).annotate({ identifier: "SessionOpened" })
export type SessionOpened = typeof SessionOpened.Type

/** A revocation notice: the lock is being force-released. */
export const Notice = Schema.Struct({
  lock: Schema.String,
  token: Schema.Natural,
  endsInMs: Schema.Natural,
  by: Schema.String,
  reason: Schema.optionalKey(Schema.String)
}).annotate({ identifier: "Notice" })

const SessionRenewed = Schema.Struct({
  ttlMs: Schema.Natural,
  expiresInMs: Schema.Natural,
  notices: Schema.optionalKey(Schema.Array(Notice))
}).annotate({ identifier: "SessionRenewed" })

/** One result for each renewal, in request order: the response or the problem of a single renewal. */
const SessionsRenewed = Schema.Struct({
  results: Schema.Array(
    Schema.Union([SessionRenewed, SessionExpired, NodeTooOld, Overloaded, NoLeader, OutcomeUnknown])
  )
}).annotate({ identifier: "SessionsRenewed" })

/** A session as shown in lists. The session ID is omitted because it is a credential. */
const SessionView = Schema.Struct({
  label: Schema.String,
  ttlMs: Schema.Natural,
  expiresInMs: Schema.Natural,
  expires,
  holds: Schema.Natural,
  waits: Schema.Natural,
  kept,
  account: optionalAccount
}).annotate({ identifier: "SessionView" })

export const SessionPage = Schema.Struct({
  sessions: Schema.Array(SessionView),
  cursor: Schema.NullOr(sessionCursor)
}).annotate({ identifier: "SessionPage" })
export type SessionPage = typeof SessionPage.Type

const makeSessionPageOptions = (fields: Fields) => Schema.Struct(pageQuery(fields, sessionCursor))
export type SessionPageOptions = ReturnType<typeof makeSessionPageOptions>["Type"]

const makeRenewal = (fields: Fields) =>
  Schema.Struct({
    session: fields.session,
    /**
     * A new TTL. The TTL can be shortened only if the session has a single lock, to keep other locks from expiring
     * early.
     */
    ttlMs: Schema.optionalKey(fields.ttlMs),
    /** Declares that the client has finished. Its locks stay held until the TTL expires, but are no longer in use. */
    leaves: Schema.optionalKey(fields.leaves),
    /** The request's sequence number, which prevents a delayed duplicate from restoring an earlier `ttlMs`. */
    seq: Schema.optionalKey(fields.seq),
    seqDone: Schema.optionalKey(fields.seqDone)
  }).annotate({ identifier: "Renewal" })
export type Renewal = ReturnType<typeof makeRenewal>["Type"]

export const makeSessionsGroup = (fields: Fields) => {
  const payload = Schema.Struct({ session: fields.session }).annotate({ identifier: "Session" })
  return HttpApiGroup.make("sessions")
    .annotate(OpenApi.Description, "Client leases. A session's locks end with it.")
    .add(
      HttpApiEndpoint.post("open", "/v1/sessions", {
        payload: makeOpenSession(fields),
        success: SessionOpened.pipe(HttpApiSchema.status(201)),
        error: [...unavailable, ...bodyErrors]
      }).annotate(OpenApi.Summary, "Open a session"),
      HttpApiEndpoint.post("renewGiven", "/v1/sessions/renew", {
        payload: makeRenewal(fields),
        success: SessionRenewed,
        error: [SessionExpired, NodeTooOld, ...unavailable, ...bodyErrors]
      }).annotate(OpenApi.Summary, "Renew a session, and optionally change its TTL"),
      HttpApiEndpoint.post("renewMany", "/v1/sessions/renew-many", {
        payload: Schema.Struct({ sessions: fields.sessions }).annotate({ identifier: "Renewals" }),
        success: SessionsRenewed,
        error: bodyErrors
      }).annotate(OpenApi.Summary, "Renew many sessions, with a result for each"),
      HttpApiEndpoint.post("endGiven", "/v1/sessions/end", {
        payload,
        success: HttpApiSchema.NoContent,
        error: [...unavailable, ...bodyErrors]
      }).annotate(OpenApi.Summary, "End a session, which releases its locks and cancels its waits"),
      HttpApiEndpoint.get("list", "/v1/sessions", {
        query: makeSessionPageOptions(fields),
        success: SessionPage,
        error: [...unreadable, InvalidRequest]
      }).annotate(OpenApi.Summary, "List sessions in creation order")
    )
}
