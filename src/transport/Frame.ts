/**
 * The frames that follow the preamble on a peer connection, and the Schema that validates them.
 *
 *     4 bytes  length of the body, big-endian
 *     4 bytes  CRC-32 of kind and body
 *     1 byte   kind
 *     n bytes  body, see `FrameBodies.ts`
 *
 * Frames have their own checksum because TCP's 16-bit checksum misses some corruption, and a corrupt entry would be
 * synced to disk and kept.
 */
import { Data, Result, Schema } from "effect"
import { Buffer } from "node:buffer"
import { crc32 } from "node:zlib"
import * as Framing from "../net/Framing.ts"
import { guardOf } from "../net/SchemaValidatedCodec.ts"
import { ConnectionEnded } from "./ByteTransport.ts"
import { FrequentMessage } from "./FixedLayout.ts"
import * as Bodies from "./FrameBodies.ts"
import { PeerMessage } from "./PeerMessage.ts"
import { Hello, Refusal } from "./Transport.ts"

const FrameSchema = Schema.TaggedUnion({
  /** The sender's key fingerprints. This is the first frame from each side. */
  Keys: Bodies.KeyOffer.fields,
  /** The sender's identity. Each side sends one `Hello`, starting with the dialer. */
  Hello: { hello: Hello },
  /** Why the sender rejects the receiver. No further frames follow. */
  Refusal: { refusal: Refusal },
  /** Completes the handshake: the dialing node has admitted the accepting node. Messages may follow. */
  Ready: {},
  /** A keep-alive, sent on an otherwise idle connection. */
  KeepAlive: {},
  Messages: { messages: Schema.Array(PeerMessage) }
})

const isFrame = Schema.is(FrameSchema)

/** A subset of `Messages` frames that covers almost all of the traffic, and validates much faster. */
const isFrequentFrame = guardOf(Schema.TaggedStruct("Messages", { messages: Schema.Array(FrequentMessage) }))

export type Frame = typeof FrameSchema.Type
export const Frame = Data.taggedEnum<Frame>()

export const frameHeaderBytes = 9
const checksumOffset = 4
const kindOffset = 8

/** The size limit for the body of a `Messages` frame. */
export const bodyBytesMax = 16 * 1024 * 1024

/** The frame body size limit during the handshake, and on connections that receive only keep-alives. */
export const smallBodyBytesMax = 4096

export const frameFormat = (bodyBytesMax: number): Framing.FrameFormat<Framing.FramingError> =>
  Framing.lengthPrefixed({ headerBytes: frameHeaderBytes, bodyBytesMax })

const kinds = { Hello: 1, Refusal: 2, Ready: 3, KeepAlive: 4, Messages: 5, Keys: 6 } as const

/** Verifies the checksum and the kind of one complete frame, parses its body, and validates it with the Schema. */
export const decodeFrame = (bytes: Uint8Array): Result.Result<Frame, ConnectionEnded> => {
  if (crc32(bytes.subarray(kindOffset)) !== Framing.uint32At(bytes, checksumOffset)) return malformed()
  const kind = bytes[kindOffset]!
  if (kind < kinds.Hello || kind > kinds.Keys) {
    return Result.fail(new ConnectionEnded({ reason: "unknown-kind" }))
  }
  try {
    const frame: unknown = parseBody(kind, bytes.subarray(frameHeaderBytes))
    return isFrequentFrame(frame) || isFrame(frame) ? Result.succeed(frame) : malformed()
  } catch {
    return malformed()
  }
}

const malformed = () => Result.fail(new ConnectionEnded({ reason: "malformed" }))

const parseBody = (kind: number, body: Uint8Array): Frame => {
  switch (kind) {
    case kinds.Messages:
      return { _tag: "Messages", messages: Bodies.messages.decode(body) }
    case kinds.Hello:
      return { _tag: "Hello", hello: Bodies.hello.decode(body) }
    case kinds.Refusal:
      return { _tag: "Refusal", refusal: Bodies.refusal.decode(body) }
    case kinds.Keys:
      return { _tag: "Keys", ...Bodies.keys.decode(body) }
    default:
      if (body.length > 0) throw new Error("unexpected frame body")
      return { _tag: kind === kinds.Ready ? "Ready" : "KeepAlive" }
  }
}

/** Encodes a frame. Outgoing frames skip Schema validation, because the compiler has checked their types. */
export const encodeFrame = (frame: Frame): Uint8Array => {
  const body = encodeBody(frame)
  // One buffer makes the frame one write. The copy costs less than a second system call.
  const bytes = Buffer.allocUnsafe(frameHeaderBytes + body.length)
  bytes.set(body, frameHeaderBytes)
  bytes[kindOffset] = kinds[frame._tag]
  bytes.writeUInt32BE(body.length, 0)
  bytes.writeUInt32BE(crc32(bytes.subarray(kindOffset)), checksumOffset)
  return bytes
}

const encodeBody = (frame: Frame): Uint8Array => {
  switch (frame._tag) {
    case "Messages":
      return Bodies.messages.encode(frame.messages)
    case "Hello":
      return Bodies.hello.encode(frame.hello)
    case "Refusal":
      return Bodies.refusal.encode(frame.refusal)
    case "Keys":
      return Bodies.keys.encode(frame)
    case "Ready":
    case "KeepAlive":
      return emptyBody
  }
}

const emptyBody = new Uint8Array(0)
