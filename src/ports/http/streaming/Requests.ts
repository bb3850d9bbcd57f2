/**
 * Decodes the messages of the streaming API, with the field Schemas and error messages of the HTTP API.
 *
 * A message fails to decode only if its requests cannot be identified. Any other invalid request is rejected alone.
 */
import { Effect, Predicate, Result, Schema, SchemaParser, Struct } from "effect"
import { tokenBytesMax } from "../../../access/IdentityTokenFormat.ts"
import { describeConstraints, makeFields } from "../../../api/FieldSchemas.ts"
import type { Limits } from "../../../api/Limits.ts"
import { defaultWithinMillis, hasValidPermits } from "../../../api/LockEndpoints.ts"
import { InvalidRequest } from "../../../api/Problems.ts"
import { BacklogReport, newerParamNames } from "../../../api/rpc/StreamProtocol.ts"
import { compiled } from "../../../net/SchemaValidatedCodec.ts"
import type { StreamOperation } from "../../../server/streams/ClientStream.ts"
import { describeSyntaxError } from "../RequestBody.ts"
import { unsetValuesByField, withoutUnset } from "../UnsetFields.ts"
import { toInvalidRequest } from "../ValidationErrors.ts"

export const messageBytesMax = 1024 * 1024
export const messageRequestsMax = 1_024

export interface Authenticate {
  readonly _tag: "Authenticate"
  readonly id: number
  readonly key: string
}

/** Never log a request: its session ID or key is a plain string. */
export type Request = Authenticate | StreamOperation & { readonly session?: string; readonly seqDone?: number }

/** The `op` label of the metrics. */
export const opNames: Readonly<Record<Request["_tag"], string>> = {
  OpenSession: "open",
  RenewSession: "renew",
  EndSession: "end",
  Acquire: "acquire",
  Release: "release",
  Look: "get",
  Check: "check",
  Free: "free",
  Authenticate: "authenticate",
  Ping: "ping",
  Report: "report",
  Rejected: "invalid"
}

type Unchecked = Readonly<Record<string, unknown>> & { readonly id: number }

export type DecodeMessage = (message: string | Uint8Array) => Effect.Effect<ReadonlyArray<Request>, InvalidRequest>

export const messageDecoder = (limits: Limits): DecodeMessage => {
  const decoders = new Map<unknown, (sent: Unchecked) => Request>(Object.entries(requestDecoders(limits)))
  const detail = `\`op\` must be one of: ${[...decoders.keys()].join(", ")}.`
  const unknownOp = new InvalidRequest({ field: "op", detail })
  const decode = (sent: Unchecked): Request =>
    Object.keys(sent).length > fieldsMax
      ? rejected(sent, tooManyFields)
      : decoders.get(sent["op"])?.(sent) ?? rejected(sent, unknownOp)
  return (message) => Effect.mapEager(parse(message), (requests) => requests.map(decode))
}

/** No operation has this many fields. Diagnosing thousands of them would block the node. */
const fieldsMax = 64
const tooManyFields = new InvalidRequest({ field: "request", detail: `The request has more than ${fieldsMax} fields.` })

const rejected = ({ id }: Unchecked, problem: InvalidRequest): Request => ({ _tag: "Rejected", id, problem })

const parse = (message: string | Uint8Array): Effect.Effect<ReadonlyArray<Unchecked>, InvalidRequest> => {
  if (typeof message !== "string") return malformed("is binary")
  let requests: unknown
  try {
    requests = JSON.parse(message)
  } catch {
    return malformed(`is not JSON${describeSyntaxError(message)}`)
  }
  if (!Array.isArray(requests)) return malformed("is not an array")
  if (requests.length > messageRequestsMax) return malformed(`has ${requests.length} requests`)
  return requests.every(hasId) ? Effect.succeed(requests) : malformed("has a request without a valid `id`")
}

const isId = Schema.is(Schema.Natural)

const hasId = (request: unknown): request is Unchecked => Predicate.isObject(request) && isId(request["id"])

const malformed = (fault: string) =>
  Effect.fail(
    new InvalidRequest({
      field: "message",
      detail: `The message ${fault}. Send text with a JSON array of at most ${messageRequestsMax} requests, each ` +
        "with a non-negative integer as its `id`."
    })
  )

/** Far above the length of a session ID. A request in flight retains the string. */
const sessionLengthMax = 256

/** The Schemas have no defaults or transformations, so that Effect can compile them. */
const requestDecoders = (limits: Limits) => {
  const fields = makeFields(limits)
  const { name, seq, token, ttlMs } = fields
  const decoder = makeDecoder(limits)
  const optional = <Key extends keyof typeof fields>(...keys: ReadonlyArray<Key>) =>
    Struct.map(Struct.pick(fields, keys), Schema.optionalKey)
  const session = Schema.String.check(Schema.isMaxLength(sessionLengthMax))
  const onLock = { session, name, seq, ...optional("seqDone", "owner") }
  const options = optional("waitMs", "mode", "permits", "lockDelayMs", "maxHoldMs", "value", ...newerParamNames)
  return {
    open: decoder(
      request({ ttlMs, ...optional("label", "notices") }),
      ({ label = "", notices, ...open }) => ({
        ...open,
        _tag: "OpenSession",
        label,
        ...notices === true && { notices }
      })
    ),
    renew: decoder(
      request({ session, ...optional("ttlMs", "leaves", "seq", "seqDone") }),
      ({ leaves, ...renewal }) => ({ ...renewal, _tag: "RenewSession", ...leaves === true && { leaves } })
    ),
    end: decoder(request({ session }), (end) => ({ ...end, _tag: "EndSession" })),
    // Acquires and releases are completed in place, because they are the hot path.
    acquire: decoder(
      request({ ...onLock, ...options, traceparent: Schema.optionalKey(Schema.String) }).check(hasValidPermits),
      (acquire) => {
        const { name: lock, owner = "", waitMs = 0 } = acquire
        return Object.assign(acquire, { _tag: "Acquire", lock, owner, waitMs } as const)
      }
    ),
    release: decoder(
      request({ ...onLock, token, ...optional("complete") }),
      (release) => Object.assign(release, { _tag: "Release", lock: release.name } as const)
    ),
    get: decoder(request({ name }), (get) => ({ ...get, _tag: "Look", lock: get.name })),
    check: decoder(request({ name, token }), (check) => ({ ...check, _tag: "Check", lock: check.name })),
    free: decoder(
      request({ name, ...optional("token", "withinMs", "reason", "label", "scope") }),
      (free) => ({ _tag: "Free", lock: free.name, ...freeDefaults, ...Struct.omit(free, ["name", "op"]) })
    ),
    authenticate: decoder(
      request({ key: Schema.String.check(Schema.isMaxLength(tokenBytesMax)) }),
      ({ id, key }) => ({ _tag: "Authenticate", id, key })
    ),
    report: decoder(request({ losses: fields.losses }), ({ id, losses }) => ({ _tag: "Report", id, losses })),
    ping: decoder(request(BacklogReport.fields), (ping) => ({ _tag: "Ping", ...Struct.omit(ping, ["op"]) }))
  }
}

const freeDefaults = { withinMs: defaultWithinMillis, label: "", scope: "lock" } as const

const request = <Fields extends Schema.Struct.Fields>(fields: Fields) =>
  Schema.Struct({ id: Schema.Natural, op: Schema.String, ...fields })

/** A nested value that has lost an unknown field is a copy, so it also differs. */
const hasAllFields = (decoded: Unchecked, sent: Unchecked): boolean =>
  Object.keys(sent).every((field) => decoded[field] === sent[field])

const makeDecoder = (limits: Limits) => {
  const sentences = {
    ...describeConstraints(limits),
    waitMs: "a non-negative integer (milliseconds)",
    heldBack: "a non-negative integer",
    failed: "a non-negative integer",
    key: "an access key or an identity token",
    traceparent: "a W3C Trace Context header, as a string"
  }
  return <A extends Unchecked>(schema: Schema.Codec<A, unknown>, toRequest: (decoded: A) => Request) => {
    const decode = SchemaParser.decodeUnknownResult(compiled(schema))
    const unsetValues = unsetValuesByField([schema])
    return (sent: Unchecked): Request => {
      // Effect's check for unknown fields costs more than decoding, so a request that decodes unchanged skips it.
      const known = decode(sent)
      const isComplete = Result.isSuccess(known) && hasAllFields(known.success, sent)
      const result = isComplete ? known : decode(withoutUnset(sent, unsetValues), { onExcessProperty: "error" })
      return Result.isSuccess(result)
        ? toRequest(result.success)
        : rejected(sent, toInvalidRequest(result.failure, sentences, ""))
    }
  }
}
