/**
 * The Redis serialization protocol: parses commands, and encodes replies as RESP2 or RESP3.
 */
import { Buffer } from "node:buffer"
import { printable } from "./Errors.ts"
import { MapReply, nullArray, Pushes, RedisError, type Reply, Status } from "./Reply.ts"

/** A command's name and arguments. */
export type CommandArgs = ReadonlyArray<string>

/** A command over the size limit. Its bytes were discarded as they arrived. */
export const oversized = Symbol("oversized")

export type Command = CommandArgs | typeof oversized

/** Thrown when the input is not valid RESP. Parsing cannot continue, because the next command's start is unknown. */
export class ProtocolError extends Error {}

const wordsMax = 1_024

/** The maximum length of a RESP header line, or of an inline command such as people and health checks send. */
const lineBytesMax = 1_024

/** The maximum length of a bulk string, as in Redis. */
const bulkBytesMax = 512 * 1024 * 1024

/** Parses one command at a time, so that the commands before a protocol error are still executed. */
export class CommandParser {
  readonly #commandBytesMax: number
  #buffer: Buffer = Buffer.alloc(0)
  #offset = 0
  #words: Array<string> = []
  #wordsLeft = 0
  /** The sum of the declared argument lengths of the command being parsed. */
  #commandBytes = 0
  /** The bytes still to be read of the current bulk string, including CRLF. Null while a header line is expected. */
  #bulkLeft: number | null = null
  #isOversized = false

  constructor(commandBytesMax: number) {
    this.#commandBytesMax = commandBytesMax
  }

  /** The memory held for unparsed input and for an incomplete command. */
  get bufferedBytes(): number {
    return this.#buffer.length + (this.#isOversized ? 0 : this.#commandBytes)
  }

  push(chunk: Uint8Array): void {
    const rest = this.#buffer.subarray(this.#offset)
    this.#buffer = rest.length === 0
      ? Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)
      : Buffer.concat([rest, chunk])
    this.#offset = 0
  }

  /** Returns the next command, or null if more input is needed. Throws a `ProtocolError` on malformed input. */
  next(): Command | null {
    while (true) {
      if (this.#bulkLeft !== null) {
        if (!this.#readBulk(this.#bulkLeft)) return this.#compact()
        if (this.#wordsLeft === 0) return this.#finishCommand()
        continue
      }
      const line = this.#readLine()
      if (line === null) return this.#compact()
      if (this.#wordsLeft > 0) this.#startBulk(line)
      else if (line.startsWith("*")) this.#wordsLeft = /^\*-\d+$/.test(line) ? 0 : lengthIn(line, wordsMax)
      else if (/[^ \t]/.test(line)) return splitInline(line)
    }
  }

  /** Copies the unparsed remainder of the buffer, so that a large input chunk can be garbage collected. */
  #compact(): null {
    if (this.#offset > 0) this.#buffer = Buffer.from(this.#buffer.subarray(this.#offset))
    this.#offset = 0
    return null
  }

  #readLine(): string | null {
    const [buffer, start] = [this.#buffer, this.#offset]
    const end = buffer.indexOf(lineFeed, start)
    if ((end < 0 ? buffer.length : end) - start > lineBytesMax) throw new ProtocolError("line too long")
    if (end < 0) return null
    this.#offset = end + 1
    return buffer.toString("latin1", start, end > start && buffer[end - 1] === carriageReturn ? end - 1 : end)
  }

  #startBulk(line: string): void {
    if (!line.startsWith("$")) throw new ProtocolError(`expected '$', got '${printable(line.slice(0, 1))}'`)
    this.#bulkLeft = lengthIn(line, bulkBytesMax) + 2
    this.#commandBytes += this.#bulkLeft
    if (this.#commandBytes <= this.#commandBytesMax) return
    this.#isOversized = true
    this.#words = []
  }

  #readBulk(length: number): boolean {
    const available = this.#buffer.length - this.#offset
    if (available < length) {
      if (this.#isOversized) {
        this.#bulkLeft = length - available
        this.#offset += available
      }
      return false
    }
    if (!this.#isOversized) this.#words.push(this.#buffer.toString("latin1", this.#offset, this.#offset + length - 2))
    this.#offset += length
    this.#bulkLeft = null
    this.#wordsLeft -= 1
    return true
  }

  #finishCommand(): Command {
    const command = this.#isOversized ? oversized : this.#words
    this.#words = []
    this.#commandBytes = 0
    this.#isOversized = false
    return command
  }
}

const lineFeed = 0x0a
const carriageReturn = 0x0d

const lengthIn = (line: string, max: number): number => {
  const length = Number(line.slice(1))
  if (!/^.\d+$/.test(line) || length > max) throw new ProtocolError("invalid length")
  return length
}

/** Splits an inline command. Quoted escapes, which Redis decodes, are rejected so that no argument is misread. */
const splitInline = (line: string): CommandArgs => {
  const word = /[ \t]*(?:"([^"\\]*)"|'([^'\\]*)'|([^ \t"']+))(?:[ \t]+|$)/y
  const words: Array<string> = []
  while (word.lastIndex < line.length) {
    const match = word.exec(line)
    if (match === null) throw new ProtocolError("unbalanced quotes or an escape in an inline command")
    words.push(match[1] ?? match[2] ?? match[3]!)
  }
  return words
}

export type Protocol = 2 | 3

export const encode = (reply: Reply | Pushes, protocol: Protocol): string => {
  if (reply === null) return protocol === 3 ? "_\r\n" : "$-1\r\n"
  if (reply === nullArray) return protocol === 3 ? "_\r\n" : "*-1\r\n"
  if (typeof reply === "boolean") return protocol === 3 ? `#${reply ? "t" : "f"}\r\n` : `:${Number(reply)}\r\n`
  if (typeof reply === "number") return `:${Number.isSafeInteger(reply) ? reply : BigInt(reply)}\r\n`
  if (typeof reply === "string") return `$${reply.length}\r\n${reply}\r\n`
  if (reply instanceof Status) return `+${oneLine(reply.text)}\r\n`
  if (reply instanceof RedisError) return `-${oneLine(reply.message)}\r\n`
  if (reply instanceof MapReply) {
    const { entries } = reply
    return aggregate(protocol === 3 ? `%${entries.length}` : `*${2 * entries.length}`, entries.flat(), protocol)
  }
  if (reply instanceof Pushes) {
    const kind = protocol === 3 ? ">" : "*"
    return reply.messages.map((message) => aggregate(`${kind}${message.length}`, message, protocol)).join("")
  }
  return aggregate(`*${reply.length}`, reply, protocol)
}

const aggregate = (header: string, items: ReadonlyArray<Reply>, protocol: Protocol): string =>
  `${header}\r\n${items.map((item) => encode(item, protocol)).join("")}`

/** Replaces line breaks in a status or error reply. Scripts control this text, and a break would end the reply. */
const oneLine = (text: string): string => text.replaceAll(/[\r\n]/g, " ")
