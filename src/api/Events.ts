/**
 * Lock events: server-sent events over HTTP, and the same events as a stream over client RPC.
 *
 * An event's ID is its position in the log, which is the same on every node. A watcher resumes on any node by sending
 * the ID of its last event. The node notifies a watcher that has missed events or is reading too slowly.
 */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"
import { departures, losses, returns } from "../lock/EndReason.ts"
import { completed, type Fields, LockMode, optionalAccount, optionalRunKey } from "./FieldSchemas.ts"
import { openEnum } from "./OpenEnum.ts"
import { InvalidRequest, OverloadedResponse } from "./Problems.ts"

const lockFields = {
  name: Schema.String,
  mode: LockMode,
  label: Schema.String,
  owner: Schema.String,
  // The time of the event, if its log entry has one.
  at: Schema.optionalKey(Schema.String),
  account: optionalAccount,
  runKey: optionalRunKey
}
const token = Schema.Natural
const queueLength = Schema.Natural

/** The payload Schema of each event type. */
const payloads = {
  granted: Schema.Struct({ ...lockFields, token, waitedMs: Schema.Natural, queueLength }),
  released: Schema.Struct({
    ...lockFields,
    token,
    heldMs: Schema.Natural,
    reason: openEnum(returns),
    completed,
    queueLength
  }),
  expired: Schema.Struct({
    ...lockFields,
    token,
    heldMs: Schema.Natural,
    reason: openEnum(losses),
    completed,
    queueLength
  }),
  queued: Schema.Struct({ ...lockFields, queueLength }),
  /** A revocation notice. */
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
  /** The watcher has missed events between the ID that it resumed from and the ID of this event. */
  gap: Schema.Struct({ after: Schema.String, reason: openEnum(["forgotten", "snapshot", "unknown"]) }),
  /** A progress marker: the watcher has received all events up to this ID. */
  at: Schema.Struct({}),
  /** The final event of a stream. The watcher is too slow, or the node is stopping or has a stale state. */
  "cut-off": Schema.Struct({ reason: openEnum(["too-slow", "stopping"]) })
} as const

type Payloads = typeof payloads
type Name = keyof Payloads

const asJson = <const N extends Name>(event: N) =>
  Schema.Struct({ id: Schema.String, event: Schema.Literal(event), data: Schema.fromJsonString(payloads[event]) })

const asObject = <const N extends Name>(event: N) =>
  Schema.Struct({ id: Schema.String, event: Schema.Literal(event), data: payloads[event] })

/**
 * The Schema for event types that future releases add. Such events are passed through unchanged. A node must encode
 * every new event type in this form, which is the only form that older clients can decode.
 */
const unknownEvent = <Data extends Schema.Top>(data: Data) =>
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
  unknownEvent(Schema.fromJsonString(Schema.Unknown))
])

/** A watch event as sent over RPC. Unlike in a server-sent event, `data` is an object instead of a JSON string. */
export const WatchEvent = Schema.Union([
  asObject("granted"),
  asObject("released"),
  asObject("expired"),
  asObject("queued"),
  asObject("left"),
  asObject("leader"),
  asObject("gap"),
  asObject("at"),
  asObject("cut-off"),
  asObject("notice"),
  unknownEvent(Schema.Unknown)
])
export type WatchEvent = typeof WatchEvent.Type

export interface WatchOptions {
  /** Selects the locks whose names start with this prefix. Leader change events are sent regardless of the prefix. */
  readonly prefix: string
  /** The ID of the event after which to resume. By default, only new events are sent. */
  readonly after?: string | undefined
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
