/**
 * The Schema of each request field and a description of its valid values, both built from the node's limits.
 *
 * Each description completes a sentence such as "`ttlMs` must be …", in the API documentation and in 400 responses.
 * A session ID is a credential, so it is wrapped in `Redacted` as soon as it is decoded.
 */
import { Effect, Redacted, Result, Schema, type SchemaAST, SchemaTransformation } from "effect"
import { checked, permissionsMax, words } from "../access/Permissions.ts"
import { LockOrder } from "../lock/LockOrder.ts"
import { NodeId } from "../raft/Membership.ts"
import { Address } from "./Address.ts"
import type { Limits } from "./Limits.ts"
import { detailLengthMax, lossesPerRequestMax, lossReports } from "./LossReport.ts"

export { NodeId }

export const LockMode = Schema.Literals(["exclusive", "shared"])
// The type is spelled out because the package's declaration files include it without the Schema.
export type LockMode = "exclusive" | "shared"

const isRedactedText = (value: unknown): value is Redacted.Redacted<string> => Redacted.isRedacted(value)

/** A session ID, redacted in memory. `Schema.Redacted` is equivalent but ten times slower: 3 µs, twice per acquire. */
export const SessionId = Schema.String.pipe(
  Schema.decodeTo(
    Schema.declare(isRedactedText, { identifier: "SessionId" }),
    SchemaTransformation.transform({ decode: (id) => Redacted.make(id), encode: Redacted.value })
  )
)
export type SessionId = typeof SessionId.Type

/** `stale` reads what the responding node has applied; `linearizable` reads what the cluster has committed. */
export const Consistency = Schema.Literals(["linearizable", "stale"])
export type Consistency = typeof Consistency.Type

/** The account of the client. Absent if the client has no access key. */
export const optionalAccount = Schema.optionalKey(Schema.String)

/** The run key of a grant or waiter. Absent if its acquire had none. */
export const optionalRunKey = Schema.optionalKey(Schema.String)

/** Whether a grant that has ended completed its run key. Absent if the grant had no run key. */
export const completed = Schema.optionalKey(Schema.Boolean)

/**
 * Marks a grant or session that never expires. Its duration fields are then 2,147,483,647, for the benefit of clients
 * that ignore this marker.
 */
export const expires = Schema.optionalKey(Schema.Literal("never"))

/** Set if the client has finished and the lock is held only for its minimum hold. */
export const kept = Schema.optionalKey(Schema.Literal(true))

const nodeName = "a node name: 1 to 64 letters, digits, dots, dashes or underscores, starting with a letter or digit"

const eventId = "the ID of a received event: <log index>.<n>"

/** A lock that the caller holds while its acquire waits. */
const HeldLockRef = Schema.Struct({ name: Schema.String, token: Schema.Natural }).annotate({ identifier: "Kept" })

/** The longest grace period of a force-release: one day, the same as the default limit of `maxHoldMs`. */
const withinMillisMax = 86_400_000
const heldNamesMax = 64
const reasonBytesMax = 512
export const runKeyBytesMax = 128
const renewalsMax = 1_000

const clientConstraints = {
  losses:
    `a list of at most ${lossesPerRequestMax} objects, each with a lock's \`name\`, its \`token\`, a \`cause\`, ` +
    `\`agoMs\`, and a \`detail\` of at most ${detailLengthMax} characters`,
  periodMs: "a positive integer (milliseconds)",
  search: "a string",
  transport: `"stream", "rpc", "http", "redis" or "etcd"`
}

/** Describes the valid values of each request field, as a phrase that follows "must be". */
export const describeConstraints = (limits: Limits) => ({
  body: "a JSON object",
  name: `1 to ${count(limits.nameBytesMax)} bytes of UTF-8, percent-encoded in a URL, other than "." and "..", ` +
    "and without NUL",
  session: "a session ID, as a string",
  sessions: `a list of at most ${count(renewalsMax)} objects, each with only a \`session\``,
  ttlMs: integerText(limits.ttlMillisMin, limits.ttlMillisMax, "milliseconds"),
  label: stringText(limits.labelBytesMax),
  owner: stringText(limits.ownerBytesMax),
  mode: `"exclusive" or "shared"`,
  permits: `${integerText(1, limits.permitsMax)}, and 1 for a shared lock`,
  waitMs: `${integerText(0, limits.waitMillisMax, "milliseconds")}, or longer with \`pollMs\``,
  pollMs: integerText(pollMillisMin, pollMillisMax, "milliseconds"),
  lockDelayMs: integerText(0, limits.lockDelayMillisMax, "milliseconds"),
  maxHoldMs: integerText(limits.maxHoldMillisMin, limits.maxHoldMillisMax, "milliseconds"),
  value: stringText(limits.valueBytesMax),
  take: `${integerText(1, limits.permitsMax)}, no more than \`permits\`, and 1 for a shared lock`,
  resize: "true or false",
  takeBackMs: integerText(0, withinMillisMax, "milliseconds"),
  holding: `at most ${heldNamesMax} locks, each with a valid \`name\` and its \`token\``,
  runKey: `1 to ${runKeyBytesMax} bytes of UTF-8, and absent for a shared lock or a lock with several permits`,
  complete: "true or false",
  byPrefix: "true or false",
  withinMs: integerText(0, withinMillisMax, "milliseconds"),
  reason: stringText(reasonBytesMax),
  scope: `"lock" or "session"`,
  notices: "true or false",
  leaves: "true or false",
  dryRun: "true or false",
  words: "2",
  seq: integerText(0, Number.MAX_SAFE_INTEGER),
  seqDone: integerText(0, Number.MAX_SAFE_INTEGER),
  token: `a fencing token: ${integerText(1, Number.MAX_SAFE_INTEGER)}`,
  prefix: `at most ${count(limits.nameBytesMax)} bytes of UTF-8, percent-encoded, and without NUL`,
  contains: stringText(limits.nameBytesMax),
  holder: stringText(limits.labelBytesMax),
  order: `"name", "holder", "held", "waiting" or "waited"`,
  limit: integerText(1, limits.pageLengthMax),
  cursor: "the `cursor` of an earlier page of this list; only lists ordered by name have more than one page",
  consistency: `"linearizable" or "stale"`,
  "last-event-id": eventId,
  lastEventId: eventId,
  id: nodeName,
  nodeId: nodeName,
  account: `${nodeName.replace("a node", "an account")}; not "operator", which stands for the cluster key`,
  key: "a key ID from the list of accounts: 8 hexadecimal digits",
  may: `a list of 1 to 64 permissions: ${words}; NAME may end in *`,
  expiresInMs: integerText(1, 3_650 * 86_400_000, "milliseconds"),
  limits: `an object with any of "sessions", "locks", "waiters" and "rate": each ${integerText(0, limitMax)}`,
  issuer: "kubernetes or an https:// URL, as in the node's oidcIssuers",
  subject: "a token's `sub` claim: 1 to 1,024 characters, without control characters or the wildcard *",
  subjectPrefix: "the start of a `subject`, ending with one of the separators : / |",
  accounts: "a list of accounts, each with a valid `account` and `may`, and optionally `limits` and `identities`, " +
    "each of which has an `issuer` and either a `subject` or a `subjectPrefix`",
  prune: "true or false",
  now: "true or false",
  raft: `the node's Raft address: host:port, or [host]:port for IPv6`,
  to: nodeName,
  ...clientConstraints
})

const limitMax = 1_000_000_000
const accountLimit = Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: limitMax })))

const AccountLimits = Schema.Struct({
  sessions: accountLimit,
  locks: accountLimit,
  waiters: accountLimit,
  rate: accountLimit
}).annotate({ identifier: "AccountLimits" })

const SessionList = Schema.Array(Schema.Struct({ session: SessionId })).check(Schema.isMaxLength(renewalsMax))

export type Field = keyof ReturnType<typeof describeConstraints>

export type Fields = ReturnType<typeof makeFields>

/** An event ID: `<log index>.<n>`. */
export const EventId = Schema.String.check(Schema.isPattern(/^(0|[1-9]\d{0,14})\.(0|[1-9]\d{0,8})$/))

const Subject = Schema.String.check(Schema.isPattern(/^(?!.*\*)[ -~\u00a1-\u2027\u202a-\ud7ff\ue000-\uffff]{1,1024}$/))

const describedBy = (constraints: Readonly<Record<Field, string>>) => <S extends Schema.Top>(field: Field, schema: S) =>
  schema.annotate({ description: constraints[field] })

export const makeFields = (limits: Limits) => {
  const described = describedBy(describeConstraints(limits))
  return {
    name: described("name", text(1, limits.nameBytesMax, hasNoNul, isNoDotSegment)),
    session: described("session", SessionId),
    sessions: described("sessions", SessionList),
    ttlMs: described("ttlMs", integer(limits.ttlMillisMin, limits.ttlMillisMax)),
    label: described("label", text(0, limits.labelBytesMax)),
    owner: described("owner", text(0, limits.ownerBytesMax)),
    mode: described("mode", LockMode),
    permits: described("permits", integer(1, limits.permitsMax)),
    waitMs: described("waitMs", Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))),
    waitIsWithinLimit: waitIsWithin(limits.waitMillisMax),
    pollMs: described("pollMs", integer(pollMillisMin, pollMillisMax)),
    lockDelayMs: described("lockDelayMs", integer(0, limits.lockDelayMillisMax)),
    maxHoldMs: described("maxHoldMs", integer(limits.maxHoldMillisMin, limits.maxHoldMillisMax)),
    value: described("value", text(0, limits.valueBytesMax)),
    take: described("take", integer(1, limits.permitsMax)),
    resize: described("resize", Schema.Boolean),
    takeBackMs: described("takeBackMs", integer(0, withinMillisMax)),
    holding: described("holding", heldLocks(limits.nameBytesMax)),
    runKey: described("runKey", text(1, runKeyBytesMax)),
    complete: described("complete", Schema.Boolean),
    byPrefix: described("byPrefix", Schema.Boolean),
    losses: described("losses", lossReports(limits.nameBytesMax)),
    periodMs: described("periodMs", integer(1, Number.MAX_SAFE_INTEGER)),
    withinMs: described("withinMs", integer(0, withinMillisMax)),
    reason: described("reason", text(0, reasonBytesMax)),
    scope: described("scope", Schema.Literals(["lock", "session"])),
    notices: described("notices", Schema.Boolean),
    leaves: described("leaves", Schema.Boolean),
    dryRun: described("dryRun", Schema.Boolean),
    words: described("words", Schema.Literal("2")),
    seq: described("seq", integer(0, Number.MAX_SAFE_INTEGER)),
    seqDone: described("seqDone", integer(0, Number.MAX_SAFE_INTEGER)),
    token: described("token", integer(1, Number.MAX_SAFE_INTEGER)),
    prefix: described("prefix", text(0, limits.nameBytesMax, hasNoNul)),
    contains: described("contains", text(0, limits.nameBytesMax)),
    holder: described("holder", text(0, limits.labelBytesMax)),
    order: described("order", LockOrder),
    limit: orElse(described("limit", integer(1, limits.pageLengthMax)), limits.pageLengthDefault),
    limitWithoutDefault: described("limit", integer(1, limits.pageLengthMax)),
    consistency: orElse(described("consistency", Consistency), "linearizable"),
    lastEventId: described("last-event-id", EventId),
    id: described("id", NodeId),
    nodeId: described("nodeId", NodeId),
    account: described("account", Schema.String.check(Schema.isPattern(/^(?!operator$)[A-Za-z0-9][\w.-]{0,63}$/))),
    key: described("key", Schema.String.check(Schema.isPattern(/^[0-9a-f]{8}$/))),
    may: described("may", permissionList()),
    expiresInMs: described("expiresInMs", integer(1, 3_650 * 86_400_000)),
    limits: described("limits", AccountLimits),
    issuer: described("issuer", Schema.String.check(Schema.isPattern(/^(kubernetes|https:\/\/[!-~]{1,1024})$/))),
    subject: described("subject", Subject),
    subjectPrefix: described("subjectPrefix", Subject.check(Schema.isPattern(/.[:/|]$/))),
    now: described("now", Schema.Literals(["true", "false"])),
    raft: described("raft", Address),
    to: described("to", NodeId)
  }
}

/** An optional field with a default value. */
export const orElse = <S extends Schema.Top & Schema.WithoutConstructorDefault & { readonly Rebuild: S }>(
  schema: S,
  value: S["Type"] & S["Encoded"] & S["~type.make.in"]
) =>
  schema.annotate({ default: value }).pipe(
    Schema.withDecodingDefaultKey(Effect.succeed(value)),
    Schema.withConstructorDefault(Effect.succeed(value))
  )

const integer = (minimum: number, maximum: number) => Schema.Int.check(Schema.isBetween({ minimum, maximum }))

/**
 * Enforces the limit on `waitMs`. A long-polling acquire (`pollMs`) consists of many short requests, and may exceed the
 * limit for a single request.
 */
const waitIsWithin = (waitMillisMax: number) =>
  Schema.makeFilter(({ pollMs, waitMs }: { readonly pollMs?: number; readonly waitMs: number }) =>
    pollMs !== undefined || waitMs <= waitMillisMax ? undefined : { path: ["waitMs"], issue: "is too long" }
  )

const heldLocks = (nameLengthMax: number) =>
  Schema.Array(HeldLockRef).check(
    Schema.makeFilter((locks) => locks.every(({ name }) => name.length <= nameLengthMax)),
    Schema.isMaxLength(heldNamesMax)
  )

const isPermission = Schema.makeFilter((text: string) => Result.isSuccess(checked(text)))

const permissionList = () =>
  Schema.Array(Schema.String.check(isPermission)).check(Schema.isBetweenLength(1, permissionsMax))

const pollMillisMin = 1_000

/** The maximum long-poll duration. Many proxies close a request after 60 seconds without data. */
const pollMillisMax = 60_000

// The length check comes last, because the API description shows the last check.
const text = (minimum: number, maximum: number, ...checks: ReadonlyArray<SchemaAST.Check<string>>) =>
  Schema.String.check(isUtf8Within(maximum), ...checks, Schema.isBetweenLength(minimum, maximum))

// Limits count UTF-8 bytes, of which a UTF-16 code unit needs at most three. A lone surrogate cannot be encoded.
const isUtf8Within = (bytesMax: number) =>
  Schema.makeFilter((text: string) =>
    text.isWellFormed() && (3 * text.length <= bytesMax || utf8Length(text) <= bytesMax)
  )

const hasNoNul = Schema.makeFilter((text: string) => !text.includes("\0"))

const isNoDotSegment = Schema.makeFilter((name: string) => name !== "." && name !== "..")

const utf8Length = (text: string): number => {
  let bytes = text.length
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    // A surrogate pair has two units and four bytes.
    if (unit >= 0x80) bytes += unit < 0x800 || (unit >= 0xd800 && unit < 0xe000) ? 1 : 2
  }
  return bytes
}

/** Groups the digits of an integer. `toLocaleString` would load the locale data, which slows down every start. */
const count = (n: number) => String(n).replace(/\B(?=(\d{3})+$)/g, ",")

const integerText = (minimum: number, maximum: number, of = "") =>
  `an integer from ${count(minimum)} to ${count(maximum)}${of === "" ? "" : ` (${of})`}`

const stringText = (bytesMax: number) => `a string of at most ${count(bytesMax)} bytes of UTF-8`
