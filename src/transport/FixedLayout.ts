/**
 * The byte layout of the frequent peer messages, which is much cheaper than `SchemaBinary`. Numbers are 8 bytes,
 * big-endian. Bytes and UTF-8 strings follow their length, which is 4 bytes. The decoder throws on an unknown kind or
 * missing bytes; the frame's Schema then validates the values.
 *
 *     AppendEntries   1, term, prevLogIndex, prevLogTerm, leaderCommit, round, count (4 bytes), entries
 *     entry           term, time, kind (1 byte: 0 Noop, 1 Command); for a command, its bytes
 *     Appended        2, term, matchIndex, round
 *
 * Since protocol version 8:
 *
 *     Propose         3, or 4 with `isPrompt`; term, request, command
 *     Answer          5, request, answer
 *     Probe           6, sentAt
 *     ProbeResponse   7, sentAt, term, commitIndex
 */
import { Schema } from "effect"
import { Buffer } from "node:buffer"
import { uint32At } from "../net/Framing.ts"
import { satisfying } from "../net/SchemaValidatedCodec.ts"
import { Entry, type LogIndex, Payload, type Term } from "../raft/Entry.ts"
import { RaftMessage } from "../raft/RaftMessage.ts"
import { PeerMessage, type PeerMessageOf } from "./PeerMessage.ts"

type AppendEntries = Extract<RaftMessage, { _tag: "AppendEntries" }>

const Bytes = satisfying((value): value is Uint8Array<ArrayBuffer> => value instanceof Uint8Array)

const CommandEntry = Schema.Struct({
  ...Entry.fields,
  payload: Schema.Union([Schema.Struct({ ...Payload.cases.Command.fields, bytes: Bytes }), Payload.cases.Noop])
})

/** The kinds of messages that this layout can represent. Unlike `PeerMessage`, this Schema compiles to one function. */
export const FrequentMessage = Schema.Union([
  Schema.TaggedStruct("Raft", {
    message: Schema.Union([
      Schema.Struct({ ...RaftMessage.cases.AppendEntries.fields, entries: Schema.Array(CommandEntry) }),
      RaftMessage.cases.Appended
    ])
  }),
  Schema.Struct({ ...PeerMessage.cases.Propose.fields, command: Bytes }),
  Schema.Struct({ ...PeerMessage.cases.Answer.fields, answer: Bytes }),
  PeerMessage.cases.Probe,
  PeerMessage.cases.ProbeResponse
])

const kinds = { appendEntries: 1, appended: 2, propose: 3, prompt: 4, answer: 5, probe: 6, probeResponse: 7 } as const
const payloadKinds = { noop: 0, command: 1 } as const
const [kindBytes, lengthBytes, numberBytes] = [1, 4, 8]

/** Returns the encoded size of the messages, or null if any message cannot be represented in this layout. */
export const sizeOf = (messages: ReadonlyArray<PeerMessage>): number | null => {
  let size = 0
  for (const message of messages) {
    const more = sizeOfFields(message)
    if (more === null) return null
    size += kindBytes + more
  }
  return size
}

const sizeOfFields = (message: PeerMessage): number | null => {
  switch (message._tag) {
    case "Raft":
      if (message.message._tag === "Appended") return 3 * numberBytes
      return message.message._tag === "AppendEntries" ? sizeOfAppendEntries(message.message) : null
    case "Propose":
      if (message.term === undefined || message.traceparent !== undefined) return null
      return numberBytes + 2 * lengthBytes + Buffer.byteLength(message.request) + message.command.length
    case "Answer":
      return 2 * lengthBytes + Buffer.byteLength(message.request) + message.answer.length
    case "Probe":
      return message.sentAt < 0 ? null : numberBytes
    case "ProbeResponse":
      return message.sentAt < 0 ? null : 3 * numberBytes
    default:
      return null
  }
}

const sizeOfAppendEntries = ({ entries, prevLogIndex }: AppendEntries): number | null => {
  let size = 5 * numberBytes + lengthBytes
  let index: number = prevLogIndex
  for (const { index: entryIndex, payload } of entries) {
    // An entry's index is not encoded: it follows from the entry's position.
    if (payload._tag === "Config" || entryIndex !== ++index) return null
    size += 2 * numberBytes + kindBytes + (payload._tag === "Command" ? lengthBytes + payload.bytes.length : 0)
  }
  return size
}

/** Writes messages that `sizeOf` accepted into `bytes`, at offset `start`. */
export const encode = (messages: ReadonlyArray<PeerMessage>, bytes: Buffer, start: number): void => {
  const writer = new Writer(bytes, start)
  for (const message of messages) writeOne(writer, message)
}

const writeOne = (to: Writer, message: PeerMessage): Writer => {
  switch (message._tag) {
    case "Raft": {
      const raft = message.message
      if (raft._tag === "AppendEntries") return writeAppendEntries(to, raft)
      if (raft._tag !== "Appended") break
      return to.byte(kinds.appended).natural(raft.term).natural(raft.matchIndex).natural(raft.round)
    }
    case "Propose":
      to.byte(message.isPrompt ? kinds.prompt : kinds.propose)
      return to.natural(message.term!).text(message.request).bytes(message.command)
    case "Answer":
      return to.byte(kinds.answer).text(message.request).bytes(message.answer)
    case "Probe":
      return to.byte(kinds.probe).natural(message.sentAt)
    case "ProbeResponse":
      return to.byte(kinds.probeResponse).natural(message.sentAt).natural(message.term).natural(message.commitIndex)
    default:
  }
  throw new Error("broken invariant: a message has no fixed layout")
}

const writeAppendEntries = (to: Writer, message: AppendEntries): Writer => {
  to.byte(kinds.appendEntries).natural(message.term).natural(message.prevLogIndex).natural(message.prevLogTerm)
  to.natural(message.leaderCommit).natural(message.round).uint32(message.entries.length)
  for (const { payload, term, time } of message.entries) {
    to.natural(term).natural(time)
    if (payload._tag === "Command") to.byte(payloadKinds.command).bytes(payload.bytes)
    else to.byte(payloadKinds.noop)
  }
  return to
}

/** Reads all messages from offset `start` to the end. */
export const decode = (bytes: Uint8Array, start: number): ReadonlyArray<PeerMessage> => {
  const reader = new Reader(bytes, start)
  const messages: Array<PeerMessage> = []
  while (!reader.isAtEnd) messages.push(readOne(reader))
  return messages
}

const readOne = (from: Reader): PeerMessage => {
  switch (from.byte()) {
    case kinds.appendEntries:
      return { _tag: "Raft", message: readAppendEntries(from) }
    case kinds.appended: {
      const [term, matchIndex] = [from.natural() as Term, from.natural() as LogIndex]
      return { _tag: "Raft", message: { _tag: "Appended", term, matchIndex, round: from.natural() } }
    }
    case kinds.propose:
      return readPropose(from)
    case kinds.prompt:
      return { ...readPropose(from), isPrompt: true }
    case kinds.answer:
      return { _tag: "Answer", request: from.text(), answer: from.bytes() }
    case kinds.probe:
      return { _tag: "Probe", sentAt: from.natural() }
    case kinds.probeResponse: {
      const [sentAt, term] = [from.natural(), from.natural() as Term]
      return { _tag: "ProbeResponse", sentAt, term, commitIndex: from.natural() as LogIndex }
    }
    default:
      throw new Error("unknown message kind")
  }
}

const readPropose = (from: Reader): PeerMessageOf<"Propose"> => ({
  _tag: "Propose",
  term: from.natural() as Term,
  request: from.text(),
  command: from.bytes()
})

const readAppendEntries = (from: Reader): AppendEntries => {
  const term = from.natural() as Term
  const prevLogIndex = from.natural() as LogIndex
  const prevLogTerm = from.natural() as Term
  const leaderCommit = from.natural() as LogIndex
  const round = from.natural()
  const entries: Array<Entry> = []
  for (let left = from.uint32(); left > 0; left--) {
    const index = (prevLogIndex + entries.length + 1) as LogIndex
    entries.push({ index, term: from.natural() as Term, time: from.natural(), payload: readPayload(from) })
  }
  return { _tag: "AppendEntries", term, prevLogIndex, prevLogTerm, entries, leaderCommit, round }
}

const noop: Payload = { _tag: "Noop" }

const readPayload = (from: Reader): Payload => {
  switch (from.byte()) {
    case payloadKinds.noop:
      return noop
    case payloadKinds.command:
      return { _tag: "Command", bytes: from.bytes() }
    default:
      throw new Error("unknown entry payload kind")
  }
}

/** A cursor over a buffer of the size that `sizeOf` has returned. */
class Writer {
  readonly #bytes: Buffer
  #at: number

  constructor(bytes: Buffer, start: number) {
    this.#bytes = bytes
    this.#at = start
  }

  byte(value: number): this {
    this.#bytes[this.#at++] = value
    return this
  }

  uint32(value: number): this {
    this.#at = this.#bytes.writeUInt32BE(value, this.#at)
    return this
  }

  natural(value: number): this {
    return this.uint32(Math.floor(value / 2 ** 32)).uint32(value >>> 0)
  }

  bytes(bytes: Uint8Array): this {
    this.uint32(bytes.length)
    this.#bytes.set(bytes, this.#at)
    this.#at += bytes.length
    return this
  }

  text(text: string): this {
    const length = this.#bytes.write(text, this.#at + lengthBytes)
    this.uint32(length).#at += length
    return this
  }
}

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true })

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
  bytes(): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.#view())
  }

  text(): string {
    return utf8.decode(this.#view())
  }

  #view(): Uint8Array {
    return this.#bytes.subarray(this.#advance(this.uint32()), this.#at)
  }

  /** Skips `length` bytes, and returns their offset. */
  #advance(length: number): number {
    if (length > this.#bytes.length - this.#at) throw new RangeError("truncated message")
    this.#at += length
    return this.#at - length
  }
}
