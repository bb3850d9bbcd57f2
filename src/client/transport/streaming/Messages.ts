/**
 * Translates between the client's operations and outcomes, and the JSON messages of the streaming API
 * (docs/reference/streaming.md). Unknown events and fields are ignored, because later releases may add them.
 */
import { Option, Predicate, Redacted, Schema } from "effect"
import { SessionId } from "../../../api/FieldSchemas.ts"
import { type Group, type Operation, Outcome, Problem } from "../../../api/rpc/StreamProtocol.ts"
import { proxyRejection } from "../../ClientErrors.ts"
import { isRetryableStatus } from "../HttpOperations.ts"

/** A success needs its exact status and fields. Otherwise a gateway's own 200 could extend a lease. */
const kind = (op: string, outcome: Outcome["_tag"], status: number, fields: Schema.Struct.Fields = {}) => ({
  op,
  outcome,
  isSuccess: Schema.is(Schema.Struct({ status: Schema.Literal(status), ...fields }))
})

/** The `op` of each operation, and its successful response. The schema of the outcome checks the other fields. */
const kinds = {
  Ping: kind("ping", "Pong", 204),
  OpenSession: kind("open", "SessionOpened", 201),
  RenewSession: kind("renew", "SessionRenewed", 200, { expiresInMs: Schema.Natural }),
  EndSession: kind("end", "SessionEnded", 204),
  Acquire: kind("acquire", "Granted", 200),
  Release: kind("release", "Released", 200, { released: Schema.Boolean }),
  Look: kind("get", "Seen", 200),
  Check: kind("check", "Checked", 200),
  Free: kind("free", "Freed", 200)
} satisfies Record<Operation["_tag"], unknown>

export const encodeRequest = ({ seqDone, session }: Group, operation: Operation): string => {
  if (operation._tag === "Ping" && operation.losses !== undefined) {
    return JSON.stringify({ op: "report", id: operation.id, losses: operation.losses })
  }
  const request: Record<string, unknown> = { op: kinds[operation._tag].op }
  for (const field in operation) {
    if (field !== "_tag") request[field === "lock" ? "name" : field] = operation[field as keyof Operation]
  }
  if (session !== undefined) request["session"] = Redacted.value(session)
  if (operation._tag !== "EndSession") request["seqDone"] = seqDone
  return JSON.stringify(request)
}

const Positive = Schema.Int.check(Schema.isGreaterThan(0))

const NodeEvent = Schema.Struct({
  nodeId: Schema.String,
  clusterId: Schema.optionalKey(Schema.String),
  leaderId: Schema.NullOr(Schema.String),
  ready: Schema.Boolean,
  limits: Schema.Struct({
    messageBytes: Positive,
    messageRequests: Positive,
    idleMs: Positive,
    sessions: Schema.optionalKey(Schema.NullOr(Schema.Int)),
    losses: Schema.optionalKey(Positive)
  })
})

export type Limits = typeof NodeEvent.Type["limits"]

/** Gateways limit the size of a message, often to 64 KiB. */
const batchBytes = 32_768

/** Joins encoded requests into as few messages as the limits allow. Each request must satisfy `fitsInMessage`. */
export const packMessages = (requests: ReadonlyArray<string>, limits: Limits): ReadonlyArray<string> => {
  const messages: Array<Array<string>> = []
  const bytesMax = Math.min(limits.messageBytes, batchBytes - 1)
  let bytes = Infinity
  for (const request of requests) {
    const added = Buffer.byteLength(request) + ",".length
    if (bytes + added > bytesMax || messages.at(-1)!.length === limits.messageRequests) {
      messages.push([])
      bytes = "[".length
    }
    messages.at(-1)!.push(request)
    bytes += added
  }
  return messages.map((message) => `[${message.join(",")}]`)
}

export const fitsInMessage = (request: string, { messageBytes }: Limits): boolean =>
  Buffer.byteLength(request) + "[]".length <= messageBytes

/** A response or an event. The schema of a response depends on its request, so its fields are decoded later. */
const Item = Schema.declare(Predicate.isObject)
export type Item = typeof Item.Type

export const decodeMessage = Schema.decodeOption(Schema.fromJsonString(Schema.Array(Item)))
export const decodeNodeEvent = Schema.decodeUnknownOption(NodeEvent)
export const decodeNoticeEvent = Schema.decodeUnknownOption(Schema.Struct({ session: SessionId }))

const decodeOutcome = Schema.decodeUnknownOption(Outcome)
const decodeProblem = Schema.decodeUnknownOption(Problem)

/** Decodes the response to an operation. Returns none for a malformed response or an internal error of the node. */
export const decodeResponse = (operation: Operation["_tag"], id: number, item: Item): Option.Option<Outcome> => {
  const { status } = item
  const { isSuccess, outcome: _tag } = kinds[operation]
  if (isSuccess(item)) return decodeOutcome(_tag === "Seen" ? { _tag, id, lock: item } : { _tag, ...item })
  if (typeof status !== "number" || status < 400) return Option.none()
  return decodeProblem(item).pipe(
    Option.orElse(() => isRetryableStatus(status) ? Option.none() : Option.some(proxyRejection(status))),
    Option.map((problem) => ({ _tag: "Failed", id, problem }))
  )
}
