/**
 * The Schema with which a node decodes a client's batches. It applies the node's request limits, using the same field
 * Schemas and error messages as the HTTP API.
 *
 * A malformed batch fails to decode. A well-formed operation that exceeds a limit decodes to `Rejected`, so its client
 * gets an error response and the rest of the batch proceeds.
 */
import { Effect, Result, Schema, SchemaGetter, SchemaIssue, SchemaParser, Struct } from "effect"
import { describeConstraints, type Field, makeFields } from "../../api/FieldSchemas.ts"
import type { Limits } from "../../api/Limits.ts"
import { hasValidPermits } from "../../api/LockEndpoints.ts"
import { InvalidRequest } from "../../api/Problems.ts"
import { parseBatch } from "../../api/rpc/BatchCodec.ts"
import { type EncodedGroup, Group, newerParamNames, Operation } from "../../api/rpc/StreamProtocol.ts"
import { compiled, orInvalid } from "../../net/SchemaValidatedCodec.ts"

const Rejected = Schema.TaggedStruct("Rejected", { id: Schema.Natural, problem: InvalidRequest })

type CheckedOperation = Operation | typeof Rejected.Type

/** Never log a group: its session ID is a plain string, because `Redacted` would cost 3% of a request. */
export interface CheckedGroup extends Omit<EncodedGroup, "operations"> {
  readonly operations: ReadonlyArray<CheckedOperation>
}

export type DecodeBatch = (bytes: Uint8Array) => Effect.Effect<ReadonlyArray<CheckedGroup>, SchemaIssue.Issue>

export const batchDecoder = (limits: Limits): DecodeBatch => {
  const check = make(limits)
  const OverLimit = Schema.toType(Operation).pipe(Schema.decodeTo(Schema.toType(Rejected), {
    decode: SchemaGetter.transform((operation) => Rejected.make({ id: operation.id, problem: check(operation)! })),
    encode: SchemaGetter.forbidden(() => "a rejected operation is never sent")
  }))
  const batchOf = (operation: Schema.Codec<CheckedOperation, Operation>) =>
    compiled(Schema.Array(Schema.Struct({
      session: Schema.optionalKey(Schema.String),
      seqDone: Group.fields.seqDone,
      operations: Schema.Array(operation)
    })))
  const valid = withinLimits(limits)
  const parse = orInvalid(parseBatch)
  // The transformation in `OverLimit` prevents compilation, so valid batches have a separate Schema.
  const decodeValid = SchemaParser.decodeEffect(batchOf(valid))
  const decodeAny = SchemaParser.decodeEffect(batchOf(Schema.Union([valid, OverLimit])))
  const validate = (groups: ReadonlyArray<EncodedGroup>) =>
    Effect.catchEager(decodeValid(groups), () => decodeAny(groups))
  return (bytes) => Effect.flatMapEager(parse(bytes), validate)
}

/** The `Operation` Schema with the node's request limits applied, using the field Schemas of the HTTP API. */
const withinLimits = (limits: Limits): Schema.Codec<Operation> => {
  const fields = makeFields(limits)
  const { label, name: lock, owner, token, ttlMs, waitMs, withinMs } = fields
  const optional = <Key extends keyof typeof fields>(...keys: ReadonlyArray<Key>) =>
    Struct.map(Struct.pick(fields, keys), Schema.optionalKey)
  const acquireOptions = optional("permits", "lockDelayMs", "maxHoldMs", "value", ...newerParamNames)
  const { Acquire, Check, EndSession, Free, Look, OpenSession, Ping, Release, RenewSession } = Operation.cases
  return Schema.toType(Schema.Union([
    Schema.Struct({ ...Acquire.fields, lock, owner, waitMs, ...acquireOptions }).check(hasValidPermits),
    Schema.Struct({ ...Release.fields, lock, owner, token }),
    Schema.Struct({ ...RenewSession.fields, ...optional("ttlMs") }),
    Schema.Struct({ ...OpenSession.fields, ttlMs, label }),
    Schema.Struct({ ...Look.fields, lock }),
    Schema.Struct({ ...Check.fields, lock, token }),
    Schema.Struct({ ...Free.fields, lock, withinMs, label, ...optional("token", "reason") }),
    EndSession,
    Schema.Struct({ ...Ping.fields, ...optional("losses") })
  ]))
}

/** Creates a validator that returns an error for the first field that exceeds a limit, or null for valid input. */
export const make = (limits: Limits): (operation: Operation) => InvalidRequest | null => {
  const validate = SchemaParser.decodeResult(withinLimits(limits))
  const constraints = describeConstraints(limits)
  return (operation) => {
    const result = validate(operation)
    if (Result.isSuccess(result)) return null
    const key = formatIssue(result.failure).issues[0]?.path?.[0]
    const field = (key === "lock" ? "name" : key) as Field
    return new InvalidRequest({ field, detail: `\`${field}\` must be ${constraints[field]}.` })
  }
}

const formatIssue = SchemaIssue.makeFormatterStandardSchemaV1()
