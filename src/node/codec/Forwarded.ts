/**
 * The bodies of `Propose` and `Answer`. The commands and replies of a lock cycle have a compact layout, which a Schema
 * validates after parsing. All others are schema-encoded.
 *
 * A compact body starts with a zero byte. No `SchemaBinary` body does.
 *
 *     command          0, a list of one command as in `CommandBytes.ts`
 *     Granted          0, 1, flags (1: shared, 2: holdEndsInMs), owner, token, ttlMs, expiresInMs, [holdEndsInMs]
 *     SessionRenewed   0, 2, ttlMs, expiresInMs
 *     Released         0, 3, ended (1 byte)
 */
import { Schema, Struct } from "effect"
import { ByteReader } from "../../data/ByteReader.ts"
import { ByteWriter } from "../../data/ByteWriter.ts"
import type { Mutable } from "../../data/EmbeddedSchemaCodec.ts"
import { AcquireParams } from "../../lock/AcquireParams.ts"
import { FlatCommand } from "../../lock/LockCommand.ts"
import { type Granted, LockReply } from "../../lock/LockReply.ts"
import { guardOf } from "../../net/SchemaValidatedCodec.ts"
import type { Answer, Command, Reply } from "../Command.ts"
import * as Codec from "./Codec.ts"
import { readCommands, writeCommands } from "./CommandBytes.ts"

type Outcome = Reply | Answer

const compactMark = 0
const kinds = { granted: 1, renewed: 2, released: 3 } as const
const flags = { shared: 1, holdEnds: 2 } as const

const { Acquire, Release, RenewSession } = FlatCommand.cases
const paramNames = Object.keys(AcquireParams.fields) as ReadonlyArray<keyof AcquireParams>

const isCompactCommand = guardOf(Schema.Union([
  Schema.Struct({ ...Struct.omit(Acquire.fields, paramNames), params: AcquireParams }),
  Release,
  RenewSession
]))

const isCompactReply = guardOf(
  Schema.Union([LockReply.cases.Granted, LockReply.cases.SessionRenewed, LockReply.cases.Released])
)

const writer = new ByteWriter()

export const encodeCommand = (command: Command): Uint8Array => {
  const isFrequent = command._tag === "Acquire" || command._tag === "Release" || command._tag === "RenewSession"
  if (!isFrequent) return Codec.command.encode(command)
  startBody()
  writeCommands(writer, [command])
  return writer.take()
}

/** Throws if the bytes are invalid. */
export const decodeCommand = (bytes: Uint8Array): Command => {
  if (bytes[0] !== compactMark) return Codec.command.decode(bytes)
  const commands = readCommands(new ByteReader(bytes, 1))
  const [command] = commands
  if (commands.length !== 1 || !isCompactCommand(command)) throw new Error("invalid forwarded command")
  return command
}

export const encodeOutcome = (outcome: Outcome): Uint8Array =>
  writeReply(outcome) ? writer.take() : Codec.outcome.encode(outcome)

/** Throws if the bytes are invalid. */
export const decodeOutcome = (bytes: Uint8Array): Outcome => {
  if (bytes[0] !== compactMark) return Codec.outcome.decode(bytes)
  const reader = new ByteReader(bytes, 1)
  const reply = readReply(reader)
  if (!reader.isAtEnd || !isCompactReply(reply)) throw new Error("invalid forwarded reply")
  return reply
}

const startBody = (): void => {
  writer.length = 0
  writer.byte(compactMark)
}

/** Returns false if the compact layout cannot represent the outcome. */
const writeReply = (reply: Outcome): boolean => {
  startBody()
  if (reply._tag === "Granted" && reply.expires === undefined) writeGranted(reply)
  else if (reply._tag === "SessionRenewed" && reply.expires === undefined && reply.notices === undefined) {
    writer.byte(kinds.renewed)
    writer.number(reply.ttlMs)
    writer.number(reply.expiresInMs)
  } else if (reply._tag === "Released" && reply.ended !== undefined && reply.completed === undefined) {
    writer.byte(kinds.released)
    writer.byte(Number(reply.ended))
  } else return false
  return true
}

const writeGranted = ({ expiresInMs, holdEndsInMs, mode, owner, token, ttlMs }: Granted): void => {
  writer.byte(kinds.granted)
  writer.byte((mode === "shared" ? flags.shared : 0) | (holdEndsInMs === undefined ? 0 : flags.holdEnds))
  writer.text(owner)
  writer.number(token)
  writer.number(ttlMs)
  writer.number(expiresInMs)
  if (holdEndsInMs !== undefined) writer.number(holdEndsInMs)
}

const readReply = (from: ByteReader): LockReply => {
  switch (from.byte()) {
    case kinds.granted:
      return readGranted(from)
    case kinds.renewed:
      return { _tag: "SessionRenewed", ttlMs: from.number(), expiresInMs: from.number() }
    case kinds.released:
      return { _tag: "Released", ended: from.byte() !== 0 }
    default:
      throw new Error("unknown reply kind")
  }
}

const readGranted = (from: ByteReader): Granted => {
  const present = from.byte()
  const granted: Mutable<Granted> = {
    _tag: "Granted",
    mode: (present & flags.shared) === 0 ? "exclusive" : "shared",
    owner: from.text(),
    token: from.number() as Granted["token"],
    ttlMs: from.number(),
    expiresInMs: from.number()
  }
  if ((present & flags.holdEnds) !== 0) granted.holdEndsInMs = from.number()
  return granted
}
