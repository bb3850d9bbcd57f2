/**
 * Lock events: server-sent events over HTTP, and the same events as a stream over client RPC.
 *
 * An event's ID is its position in the log, which is the same on every node. A watcher resumes on any node by sending
 * the ID of its last event. The stream reports missing events, and reports when the watcher is too slow.
 */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"
import { departures, losses, returns } from "../lock/EndReason.ts"
import { type Fields, LockMode, optionalAccount } from "./Fields.ts"
import { openEnum } from "./OpenEnum.ts"
import { InvalidRequest, OverloadedResponse } from "./Problems.ts"

const lockFields = {
  name: Schema.String,
  mode: LockMode,
  label: Schema.String,
  owner: Schema.String,
  // Earlier releases always omit it.
  at: Schema.optionalKey(Schema.String),
  account: optionalAccount
}
const token = Schema.Natural
const queueLength = Schema.Natural

/** All events, by name. */
const payloads = {
  granted: Schema.Struct({ ...lockFields, token, waitedMs: Schema.Natural, queueLength }),
  released: Schema.Struct({
    ...lockFields,
    token,
    heldMs: Schema.Natural,
    reason: openEnum(returns),
    queueLength
  }),
  expired: Schema.Struct({
    ...lockFields,
    token,
    heldMs: Schema.Natural,
    reason: openEnum(losses),
    queueLength
  }),
  queued: Schema.Struct({ ...lockFields, queueLength }),
  /** A revocation notice. Sent only with `words=2`. */
  notice: Schema.Struct({
    ...lockFields,
    token,
    endsInMs: Schema.Natural,
    by: Schema.String,
    reason: Schema.optionalKey(Schema.String),
    queueLength
  }),
  left: Schema.Struct({
    ...lockFields,
    waitedMs: Schema.Natural,
    reason: openEnum(departures),
    queueLength
  }),
  leader: Schema.Struct({ term: Schema.Natural, leaderId: Schema.NullOr(Schema.String) }),
  /** Events are missing between the ID that the watcher sent and the ID of this event. */
  gap: Schema.Struct({ after: Schema.String, reason: openEnum(["forgotten", "snapshot", "unknown"]) }),
  /** A progress marker: there are no other events up to this ID. */
  at: Schema.Struct({}),
  /** The last event of a stream that the node ends. */
  "cut-off": Schema.Struct({ reason: openEnum(["too-slow", "stopping"]) })
} as const

type Payloads = typeof payloads
type Name = keyof Payloads

const asJson = <const N extends Name>(event: N) =>
  Schema.Struct({ id: Schema.String, event: Schema.Literal(event), data: Schema.fromJsonString(payloads[event]) })

const asIs = <const N extends Name>(event: N) =>
  Schema.Struct({ id: Schema.String, event: Schema.Literal(event), data: payloads[event] })

/**
 * An event of a later release, which is passed through unchanged. A node must encode new events in this form, because
 * an unknown name in any other form fails the reader's stream.
 */
const later = <Data extends Schema.Top>(data: Data) =>
  Schema.Struct({ id: Schema.String, event: Schema.String, data }) as unknown as Schema.Never

const ServerSentEvent = Schema.Union([
  asJson("granted"),
  asJson("released"),
  asJson("expired"),
  asJson("queued"),
  asJson("left"),
  asJson("leader"),
  asJson("gap"),
  asJson("at"),
  asJson("cut-off"),
  asJson("notice"),
  later(Schema.fromJsonString(Schema.Unknown))
])

/** The same events, with `data` as an object instead of a JSON string. */
export const WatchEvent = Schema.Union([
  asIs("granted"),
  asIs("released"),
  asIs("expired"),
  asIs("queued"),
  asIs("left"),
  asIs("leader"),
  asIs("gap"),
  asIs("at"),
  asIs("cut-off"),
  asIs("notice"),
  later(Schema.Unknown)
])
export type WatchEvent = typeof WatchEvent.Type

export interface WatchOptions {
  /** Selects the locks whose names start with this. Every watcher gets the leader events. */
  readonly prefix: string
  /** Resumes after this event. Default: only new events. */
  readonly after?: string | undefined
  /** 2 opts in to the events and reasons that were added after the first release. */
  readonly words?: 2 | undefined
}

export const makeEventsGroup = (fields: Fields) =>
  HttpApiGroup.make("events")
    .annotate(OpenApi.Description, "A live stream of lock events.")
    .add(
      HttpApiEndpoint.get("watch", "/v1/events", {
        query: {
          prefix: Schema.optionalKey(fields.prefix),
          lastEventId: Schema.optionalKey(fields.lastEventId),
          words: Schema.optionalKey(fields.words)
        },
        headers: { "last-event-id": Schema.optionalKey(fields.lastEventId) },
        success: HttpApiSchema.StreamSse({ events: ServerSentEvent }),
        error: [OverloadedResponse, InvalidRequest]
      }).annotate(OpenApi.Summary, "Watch lock events")
    )
