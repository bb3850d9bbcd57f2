/**
 * The byte layout of `AppendEntries` and `Appended`. Nodes exchange these two messages for every batch of commands, so
 * they have a fixed layout that is cheaper than `SchemaBinary`. Numbers are 8 bytes, big-endian. The decoder throws on
 * an unknown kind or missing bytes; the frame's Schema then validates the values.
 *
 *     AppendEntries   1, term, prevLogIndex, prevLogTerm, leaderCommit, round, count (4 bytes), entries
 *     entry           term, time, kind (1 byte: 0 Noop, 1 Command); for a command, its length (4 bytes) and bytes
 *     Appended        2, term, matchIndex, round
 */
import { Schema } from "effect"
import type { Buffer } from "node:buffer"
import { uint32At } from "../net/Framing.ts"
import { satisfying } from "../net/SchemaValidatedCodec.ts"
import { Entry, type LogIndex, Payload, type Term } from "../raft/Entry.ts"
import { RaftMessage } from "../raft/RaftMessage.ts"
import type { PeerMessage } from "./PeerMessage.ts"

type AppendEntries = Extract<RaftMessage, { _tag: "AppendEntries" }>
type Appended = Extract<RaftMessage, { _tag: "Appended" }>

export const Bytes = satisfying((value): value is Uint8Array<ArrayBuffer> => value instanceof Uint8Array)

const CommandEntry = Schema.Struct({
  ...Entry.fields,
  payload: Schema.Union([Schema.Struct({ ...Payload.cases.Command.fields, bytes: Bytes }), Payload.cases.Noop])
})

/** The peer messages that this layout can represent. Unlike `PeerMessage`, this Schema compiles to one function. */
export const ReplicationMessage = Schema.TaggedStruct("Raft", {
  message: Schema.Union([
    Schema.Struct({ ...RaftMessage.cases.AppendEntries.fields, entries: Schema.Array(CommandEntry) }),
    RaftMessage.cases.Appended
  ])
})

const [appendEntriesBytes, appendedBytes, entryBytes, commandBytes] = [45, 25, 17, 4]
const kinds = { appendEntries: 1, appended: 2, noop: 0, command: 1 } as const

/** Returns the encoded size of the messages, or null if any message cannot be represented in this layout. */
export const sizeOf = (messages: ReadonlyArray<PeerMessage>): number | null => {
  let size = 0
  for (const message of messages) {
    const more = message._tag === "Raft" ? sizeOfOne(message.message) : null
    if (more === null) return null
    size += more
  }
  return size
}

const sizeOfOne = (message: RaftMessage): number | null => {
  if (message._tag === "Appended") return appendedBytes
  if (message._tag !== "AppendEntries") return null
  let size = appendEntriesBytes
  let index: number = message.prevLogIndex
  for (const entry of message.entries) {
    // An entry's index is not encoded: it follows from the entry's position.
    if (entry.payload._tag === "Config" || entry.index !== ++index) return null
    size += entryBytes + (entry.payload._tag === "Command" ? commandBytes + entry.payload.bytes.length : 0)
  }
  return size
}

/** Writes messages that `sizeOf` accepted into `bytes`, at offset `start`. */
export const encode = (messages: ReadonlyArray<PeerMessage>, bytes: Buffer, start: number): void => {
  let at = start
  for (const message of messages) {
    const raft = message._tag === "Raft" ? message.message : null
    if (raft?._tag === "AppendEntries") at = writeAppendEntries(bytes, at, raft)
    else if (raft?._tag === "Appended") at = writeAppended(bytes, at, raft)
  }
}

const writeNatural = (bytes: Buffer, at: number, value: number): void => {
  bytes.writeUInt32BE(Math.floor(value / 2 ** 32), at)
  bytes.writeUInt32BE(value >>> 0, at + 4)
}

const writeAppended = (bytes: Buffer, at: number, { matchIndex, round, term }: Appended): number => {
  bytes[at] = kinds.appended
  writeNatural(bytes, at + 1, term)
  writeNatural(bytes, at + 9, matchIndex)
  writeNatural(bytes, at + 17, round)
  return at + appendedBytes
}

const writeAppendEntries = (bytes: Buffer, start: number, message: AppendEntries): number => {
  bytes[start] = kinds.appendEntries
  writeNatural(bytes, start + 1, message.term)
  writeNatural(bytes, start + 9, message.prevLogIndex)
  writeNatural(bytes, start + 17, message.prevLogTerm)
  writeNatural(bytes, start + 25, message.leaderCommit)
  writeNatural(bytes, start + 33, message.round)
  bytes.writeUInt32BE(message.entries.length, start + 41)
  let at = start + appendEntriesBytes
  for (const { payload, term, time } of message.entries) {
    writeNatural(bytes, at, term)
    writeNatural(bytes, at + 8, time)
    bytes[at + 16] = payload._tag === "Command" ? kinds.command : kinds.noop
    at += entryBytes
    if (payload._tag !== "Command") continue
    bytes.writeUInt32BE(payload.bytes.length, at)
    bytes.set(payload.bytes, at + commandBytes)
    at += commandBytes + payload.bytes.length
  }
  return at
}

/** Reads all messages from offset `start` to the end. */
export const decode = (bytes: Uint8Array, start: number): ReadonlyArray<PeerMessage> => {
  const reader = new Reader(bytes, start)
  const messages: Array<PeerMessage> = []
  while (!reader.isAtEnd) messages.push({ _tag: "Raft", message: readOne(reader) })
  return messages
}

const readOne = (reader: Reader): RaftMessage => {
  switch (reader.byte()) {
    case kinds.appendEntries:
      return readAppendEntries(reader)
    case kinds.appended:
      return {
        _tag: "Appended",
        term: reader.natural() as Term,
        matchIndex: reader.natural() as LogIndex,
        round: reader.natural()
      }
    default:
      throw new Error("unknown replication message kind")
  }
}

const readAppendEntries = (reader: Reader): AppendEntries => {
  const term = reader.natural() as Term
  const prevLogIndex = reader.natural() as LogIndex
  const prevLogTerm = reader.natural() as Term
  const leaderCommit = reader.natural() as LogIndex
  const round = reader.natural()
  const entries: Array<Entry> = []
  for (let left = reader.uint32(); left > 0; left--) {
    const index = (prevLogIndex + entries.length + 1) as LogIndex
    entries.push({ index, term: reader.natural() as Term, time: reader.natural(), payload: readPayload(reader) })
  }
  return { _tag: "AppendEntries", term, prevLogIndex, prevLogTerm, entries, leaderCommit, round }
}

const noop: Payload = { _tag: "Noop" }

const readPayload = (reader: Reader): Payload => {
  switch (reader.byte()) {
    case kinds.noop:
      return noop
    case kinds.command:
      return { _tag: "Command", bytes: reader.copy(reader.uint32()) }
    default:
      throw new Error("unknown entry payload kind")
  }
}

/** A cursor over a message body. Throws on a read past the end. */
class Reader {
  readonly #bytes: Uint8Array
  #at: number

  constructor(bytes: Uint8Array, start: number) {
    this.#bytes = bytes
    this.#at = start
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length
  }

  byte(): number {
    return this.#bytes[this.#advance(1)]!
  }

  uint32(): number {
    return uint32At(this.#bytes, this.#advance(4))
  }

  natural(): number {
    return this.uint32() * 2 ** 32 + this.uint32()
  }

  /** Copies bytes out of the receive buffer, so that a long-lived entry does not keep that large buffer in memory. */
  copy(length: number): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.#bytes.subarray(this.#advance(length), this.#at))
  }

  /** Skips `length` bytes, and returns their offset. */
  #advance(length: number): number {
    if (length > this.#bytes.length - this.#at) throw new RangeError("truncated message")
    this.#at += length
    return this.#at - length
  }
}
