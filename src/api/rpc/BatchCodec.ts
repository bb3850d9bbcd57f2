/**
 * The byte layout and decoding Schemas for batches in the stream protocol. Frequent operations and outcomes have a
 * hand-written layout, because decoding one acquire with `SchemaBinary` takes longer than executing the acquire. All
 * other message types are embedded as `SchemaBinary`.
 */
import { Redacted, Schema } from "effect"
import { ByteReader } from "../../data/ByteReader.ts"
import { ByteWriter } from "../../data/ByteWriter.ts"
import { bySchema, kindBySchema, type Mutable } from "../../data/EmbeddedSchemaCodec.ts"
import { newerParamNames } from "../../lock/AcquireParams.ts"
import { fromBytes, type Layout } from "../../net/SchemaValidatedCodec.ts"
import { type Acquire, type EncodedGroup, Group, Operation, Outcome, type Release } from "./StreamProtocol.ts"

/** Parses a batch without validating it. Throws if the bytes do not match the layout. */
export const parseBatch = (bytes: Uint8Array): ReadonlyArray<EncodedGroup> => readAll(bytes, readGroup)

/** Decodes a batch of operations without request limits. A node uses a stricter Schema that applies its limits. */
const BatchFromBytes = fromBytes(Schema.Array(Group), parseBatch)

/** The outcomes of a lock cycle. They contain no classes, so Effect compiles their Schema into a single function. */
const CycleOutcome = Schema.Union([Outcome.cases.Granted, Outcome.cases.Released])

export const OutcomesFromBytes: Schema.Codec<ReadonlyArray<Outcome>, Uint8Array> = fromBytes(
  Schema.toType(Schema.Union([Schema.Array(CycleOutcome), Schema.Array(Outcome)])),
  (bytes) => readAll(bytes, readOutcome)
)

/**
 * The codec for operation batches. `encode` trusts its typed input; `decode` throws on invalid bytes. The `encode`
 * functions share one buffer: each call overwrites the result of the previous one.
 */
export const batch: Layout<ReadonlyArray<Group>> = {
  encode: (groups) => writeAll(groups, writeGroup),
  decode: Schema.decodeSync(BatchFromBytes)
}

export const outcomes: Layout<ReadonlyArray<Outcome>> = {
  encode: (all) => writeAll(all, writeOutcome),
  decode: Schema.decodeSync(OutcomesFromBytes)
}

/**
 * Numbers and strings are encoded by `ByteWriter`, and numbers are non-negative integers. A flags byte marks which
 * optional fields are present, in layout order.
 *
 *     batch      group count, groups
 *     group      flags, [session], [seqDone], operation count, operations
 *     Acquire    1, id, flags, seq, lock, owner, waitMs,
 *                [mode: 1 is shared], [permits], [lockDelayMs], [maxHoldMs], [value]
 *     Release    2, id, seq, lock, owner, token
 *     with key   5, runKey, the Acquire without its key
 *     complete   6, as Release
 *     others     3 RenewSession, 4 Ping: id; 0: length, `SchemaBinary` bytes
 *
 *     outcomes   count, outcomes
 *     Granted    1, id, flags, token, expiresInMs, [holdEndsInMs]
 *     others     2 Released, 3 SessionRenewed, 4 Pong: id; 0: length, `SchemaBinary` bytes
 *
 * A run key is never a field of `SchemaBinary`, which an older node would skip before it grants the lock. Such a node
 * rejects a batch with an unknown kind.
 */
const operationKinds = { acquire: 1, release: 2, renew: 3, ping: 4, withRunKey: 5, complete: 6 }
const kinds = { ...operationKinds, granted: 1, released: 2, renewed: 3, pong: 4 }

const operationBySchema = bySchema(Operation)
const outcomeBySchema = bySchema(Outcome)

const readAll = <A>(bytes: Uint8Array, read: (from: ByteReader) => A): ReadonlyArray<A> => {
  const from = new ByteReader(bytes)
  const all: Array<A> = []
  for (let left = from.count(); left > 0; left--) all.push(read(from))
  if (!from.isAtEnd) throw new Error("trailing bytes after the batch")
  return all
}

const writer = new ByteWriter()

const writeAll = <A>(all: ReadonlyArray<A>, write: (to: ByteWriter, one: A) => void): Uint8Array => {
  writer.length = 0
  writer.number(all.length)
  for (const one of all) write(writer, one)
  return writer.since(0)
}

const writeGroup = (to: ByteWriter, { operations, seqDone, session }: Group): void => {
  to.byte((session === undefined ? 0 : 1) | (seqDone === undefined ? 0 : 2))
  if (session !== undefined) to.text(Redacted.value(session))
  if (seqDone !== undefined) to.number(seqDone)
  to.number(operations.length)
  for (const operation of operations) writeOperation(to, operation)
}

const readGroup = (from: ByteReader): EncodedGroup => {
  const flags = from.byte()
  const operations: Array<Operation> = []
  const group: Mutable<EncodedGroup> = { operations }
  if ((flags & 1) !== 0) group.session = from.text()
  if ((flags & 2) !== 0) group.seqDone = from.count()
  for (let left = from.count(); left > 0; left--) operations.push(readOperation(from))
  return group
}

const writeOperation = (to: ByteWriter, operation: Operation): void => {
  switch (operation._tag) {
    case "Acquire":
      if (operation.runKey !== undefined) return writeWithRunKey(to, operation)
      return fitsLayout(operation) ? writeAcquire(to, operation) : operationBySchema.write(to, operation)
    case "Release":
      to.byte(operation.complete === true ? kinds.complete : kinds.release)
      to.number(operation.id)
      to.number(operation.seq)
      to.text(operation.lock)
      to.text(operation.owner)
      return to.number(operation.token)
    case "RenewSession":
      if (operation.ttlMs !== undefined || operation.leaves) return operationBySchema.write(to, operation)
      to.byte(kinds.renew)
      return to.number(operation.id)
    case "Ping":
      if ((operation.client ?? operation.losses ?? operation.heldBack ?? operation.failed) !== undefined) {
        return operationBySchema.write(to, operation)
      }
      to.byte(kinds.ping)
      return to.number(operation.id)
    default:
      return operationBySchema.write(to, operation)
  }
}

const writeWithRunKey = (to: ByteWriter, { runKey, ...acquire }: Acquire): void => {
  to.byte(kinds.withRunKey)
  to.text(runKey!)
  writeOperation(to, acquire)
}

const readWithRunKey = (from: ByteReader): Acquire => {
  const [runKey, kind] = [from.text(), from.byte()]
  const acquire = kind === kinds.withRunKey ? undefined : readOperation(from, kind)
  if (acquire?._tag !== "Acquire") throw new Error("a run key precedes an operation that is not an acquire")
  return { ...acquire, runKey }
}

const readRelease = (from: ByteReader): Release => ({
  _tag: "Release",
  id: from.count(),
  seq: from.count(),
  lock: from.text(),
  owner: from.text(),
  token: from.count()
})

const readOperation = (from: ByteReader, kind = from.byte()): Operation => {
  switch (kind) {
    case kindBySchema:
      return operationBySchema.read(from)
    case kinds.acquire:
      return readAcquire(from)
    case kinds.release:
      return readRelease(from)
    case kinds.withRunKey:
      return readWithRunKey(from)
    case kinds.complete:
      return { ...readRelease(from), complete: true }
    case kinds.renew:
      return { _tag: "RenewSession", id: from.count() }
    case kinds.ping:
      return { _tag: "Ping", id: from.count() }
    default:
      throw new Error("unknown operation kind")
  }
}

/**
 * Whether an acquire fits the hand-written binary layout. An acquire that has a trace context, a newer field or an
 * invalid number is sent as `SchemaBinary` instead. The node can then report the invalid value.
 */
const fitsLayout = (acquire: Acquire): boolean => {
  const { lockDelayMs = 0, maxHoldMs = 0, permits = 0, traceparent, waitMs } = acquire
  return traceparent === undefined && isNatural(waitMs) && isNatural(permits) && isNatural(lockDelayMs) &&
    isNatural(maxHoldMs) && newerParamNames.every((field) => acquire[field] === undefined)
}

const isNatural = (value: number): boolean => Number.isSafeInteger(value) && value >= 0

const writeAcquire = (to: ByteWriter, acquire: Acquire): void => {
  const { lockDelayMs, maxHoldMs, mode, permits, value } = acquire
  to.byte(kinds.acquire)
  to.number(acquire.id)
  to.byte(
    (mode === undefined ? 0 : 1) | (permits === undefined ? 0 : 2) | (lockDelayMs === undefined ? 0 : 4) |
      (maxHoldMs === undefined ? 0 : 8) | (value === undefined ? 0 : 16)
  )
  to.number(acquire.seq)
  to.text(acquire.lock)
  to.text(acquire.owner)
  to.number(acquire.waitMs)
  if (mode !== undefined) to.byte(mode === "shared" ? 1 : 0)
  if (permits !== undefined) to.number(permits)
  if (lockDelayMs !== undefined) to.number(lockDelayMs)
  if (maxHoldMs !== undefined) to.number(maxHoldMs)
  if (value !== undefined) to.text(value)
}

const readAcquire = (from: ByteReader): Acquire => {
  const id = from.count()
  const flags = from.byte()
  const acquire: Mutable<Acquire> = {
    _tag: "Acquire",
    id,
    seq: from.count(),
    lock: from.text(),
    owner: from.text(),
    waitMs: from.count()
  }
  if ((flags & 1) !== 0) acquire.mode = from.byte() === 1 ? "shared" : "exclusive"
  if ((flags & 2) !== 0) acquire.permits = from.count()
  if ((flags & 4) !== 0) acquire.lockDelayMs = from.count()
  if ((flags & 8) !== 0) acquire.maxHoldMs = from.count()
  if ((flags & 16) !== 0) acquire.value = from.text()
  return acquire
}

const writeOutcome = (to: ByteWriter, outcome: Outcome): void => {
  switch (outcome._tag) {
    case "Granted":
      to.byte(kinds.granted)
      to.number(outcome.id)
      to.byte(outcome.holdEndsInMs === undefined ? 0 : 1)
      to.number(outcome.token)
      to.number(outcome.expiresInMs)
      if (outcome.holdEndsInMs !== undefined) to.number(outcome.holdEndsInMs)
      return
    case "Released":
      if (outcome.completed !== undefined) return outcomeBySchema.write(to, outcome)
      to.byte(kinds.released)
      return to.number(outcome.id)
    case "SessionRenewed":
      if (outcome.notices !== undefined || outcome.ttlMs !== undefined) return outcomeBySchema.write(to, outcome)
      to.byte(kinds.renewed)
      return to.number(outcome.id)
    case "Pong":
      if (outcome.queued !== undefined) return outcomeBySchema.write(to, outcome)
      to.byte(kinds.pong)
      return to.number(outcome.id)
    default:
      return outcomeBySchema.write(to, outcome)
  }
}

const readOutcome = (from: ByteReader): Outcome => {
  switch (from.byte()) {
    case kindBySchema:
      return outcomeBySchema.read(from)
    case kinds.granted: {
      const id = from.count()
      const hasHoldEnd = from.byte() === 1
      const granted = { _tag: "Granted", id, token: from.count(), expiresInMs: from.count() } as const
      return hasHoldEnd ? { ...granted, holdEndsInMs: from.count() } : granted
    }
    case kinds.released:
      return { _tag: "Released", id: from.count() }
    case kinds.renewed:
      return { _tag: "SessionRenewed", id: from.count() }
    case kinds.pong:
      return { _tag: "Pong", id: from.count() }
    default:
      throw new Error("unknown outcome kind")
  }
}
