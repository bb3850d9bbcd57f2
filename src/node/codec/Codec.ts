/**
 * Binary encodings of commands, replies, queries and query results, for log entries and peer messages.
 *
 * An entry's payload starts with its format version, so that other releases can recognize the format. Decoders throw on
 * invalid bytes. Invalid bytes are not expected, because the data is verified before it reaches this module.
 */
import { Schema } from "effect"
import { SchemaBinary } from "effect/encoding"
import {
  AccessCommand,
  accessFormatFor,
  AccessQuery,
  AccessQueryResult,
  AccessReply
} from "../../access/AccessCommand.ts"
import { AccessState } from "../../access/AccessState.ts"
import { ByteReader } from "../../data/ByteReader.ts"
import { ByteWriter } from "../../data/ByteWriter.ts"
import { currentRelease, firstReleaseWith, oldestSupportedRelease } from "../../data/Releases.ts"
import type { Note } from "../../lock/EventRecorder.ts"
import { FlatCommand, formatFor, gather, type LockCommand } from "../../lock/LockCommand.ts"
import { LockQuery, LockQueryResult } from "../../lock/LockQuery.ts"
import { LockReply } from "../../lock/LockReply.ts"
import { type FormatVersion, newerFormat } from "../../lock/snapshot/Format.ts"
import { type Command, fromWire, toWire, WireCommand } from "../Command.ts"
import { readCommands, writeCommands } from "./CommandBytes.ts"

type Bytes = Uint8Array<ArrayBuffer>

interface Codec<A> {
  readonly encode: (value: A) => Bytes
  readonly decode: (bytes: Uint8Array) => A
}

const make = <A, E>(schema: Schema.Codec<A, E>): Codec<A> => {
  const codec = SchemaBinary.toCodec(schema)
  const encode = Schema.encodeSync(codec)
  const decode = Schema.decodeSync(codec)
  // The encoder reuses its buffer, so the result is copied.
  return { encode: (value) => encode(value).slice(), decode: (bytes) => decode(bytes as Bytes) }
}

const wireCommand = make(WireCommand)
export const command: Codec<Command> = {
  encode: (value) => wireCommand.encode(toWire(value)),
  decode: (bytes) => fromWire(wireCommand.decode(bytes))
}
export const query = make(Schema.Union([LockQuery, AccessQuery]))

/** The outcome of a request: a state machine reply or a query result. */
export const outcome = make(Schema.Union([LockReply, LockQueryResult, AccessReply, AccessQueryResult]))

const flatCommands = make(Schema.Array(FlatCommand))
const accessCommands = make(Schema.Array(AccessCommand))

/** The content of a log entry: commands, and the leader's metadata (`note`), which entry format 1 lacks. */
export interface Batch {
  readonly commands: ReadonlyArray<LockCommand>
  /** Commands for the access table. Absent from most entries. */
  readonly access?: ReadonlyArray<AccessCommand> | undefined
  readonly note: Note | undefined
}

/** The encoding of the access table in snapshots. */
export const accessState = make(AccessState)

/**
 * An entry's payload starts with its format version. Formats that are older than the oldest supported release's are
 * only read.
 * - Format 1: schema-encoded commands.
 * - Formats 3, 4 and 6: the note as two numbers, then the commands in a custom layout.
 * - Formats 5 and 7 have schema-encoded access table commands between the note and the lock table commands.
 * - From format 8 on, that access section is always present, and may have length 0.
 *
 * Formats with the same layout differ in the commands and fields that they permit (see `Releases.ts`).
 */
export const batch = {
  encode: ({ access, commands, note }: Batch & { readonly note: Note }): Bytes => {
    writer.length = 0
    writer.byte(formatOf(commands, access))
    writer.number(note.wallMillis)
    writer.number(note.historyMax)
    if (access !== undefined) {
      const bytes = accessCommands.encode(access)
      writer.number(bytes.length)
      writer.append(bytes)
    } else writer.number(0)
    writeCommands(writer, commands)
    return writer.take()
  },
  decode: (bytes: Uint8Array): Batch => {
    const version = bytes[0]
    if (version === 1) return { commands: flatCommands.decode(bytes.slice(1)).map(gather), note: undefined }
    if (version! >= 3 && version! <= latestEntryFormat) return readBatch(new ByteReader(bytes, 1), version!)
    throw new Error(`entry format ${version} is not supported; this release supports 1 and 3 to ${latestEntryFormat}`)
  }
}

/** Whether an entry contains access table commands, which is rare. */
export const hasAccess = (bytes: Uint8Array): boolean =>
  bytes[0]! >= 8 ? readHead(new ByteReader(bytes, 1), bytes[0]!).accessLength > 0 : bytes[0] === 5 || bytes[0] === 7

const latestEntryFormat = currentRelease.entries.at(-1)!

/** The oldest format that supports the commands, so that a downgrade stays possible until a newer one is needed. */
const formatOf = (commands: Batch["commands"], access: Batch["access"] = []): number => {
  let needed = oldestSupportedRelease.lockSnapshot as FormatVersion
  for (const command of commands) needed = newerFormat(needed, formatFor(command))
  for (const command of access) needed = newerFormat(needed, accessFormatFor(command))
  return firstReleaseWith[needed].entries.at(-1)!
}

const writer = new ByteWriter()

const readHead = (from: ByteReader, format: number): { readonly note: Note; readonly accessLength: number } => ({
  note: { wallMillis: from.number(), historyMax: from.number() },
  accessLength: format === 5 || format >= 7 ? from.count() : 0
})

const readBatch = (from: ByteReader, format: number): Batch => {
  const { accessLength, note } = readHead(from, format)
  if (accessLength === 0) return { commands: readCommands(from), note }
  const access = accessCommands.decode(from.bytes(accessLength))
  return { commands: readCommands(from), access, note }
}
