/**
 * The frames that follow the preamble on a peer connection, and the Schema that validates them.
 *
 *     4 bytes  length of the body, big-endian
 *     4 bytes  CRC-32 of kind and body
 *     1 byte   kind
 *     n bytes  body, as the protocol version defines it
 *
 * Frames have their own checksum because TCP's 16-bit checksum misses some corruption, and a corrupt entry would be
 * synced to disk and kept.
 */
import { Data, Result, Schema } from "effect"
import { Buffer } from "node:buffer"
import { crc32 } from "node:zlib"
import * as Framing from "../net/Framing.ts"
import { guardOf, type Layout } from "../net/SchemaValidatedCodec.ts"
import { ConnectionEnded } from "./ByteTransport.ts"
import { FrequentMessage } from "./FixedLayout.ts"
import { PeerMessage } from "./PeerMessage.ts"
import { Hello, Refusal } from "./Transport.ts"

const KeyOffer = Schema.Struct({
  /** The fingerprints (pins) of the sender's cluster keys, current key first. Empty if the sender has no key. */
  pins: Schema.Array(Schema.String),
  /** Whether the sender requires encryption. */
  isStrict: Schema.Boolean
})
export type KeyOffer = typeof KeyOffer.Type

const FrameSchema = Schema.TaggedUnion({
  /** The sender's key fingerprints. Since protocol version 3, this is the first frame from each side. */
  Keys: KeyOffer.fields,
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

/** The parts of a frame that depend on the protocol version. `encode` may reuse its buffer on the next call. */
export interface BodyLayouts {
  readonly hello: Layout<Hello>
  readonly refusal: Layout<Refusal>
  readonly messages: Layout<ReadonlyArray<PeerMessage>>
  /** Whether the version has the `Keys` frame. */
  readonly exchangesKeys: boolean
}

/** Verifies the checksum and the kind of one complete frame, parses its body, and validates it with the Schema. */
export const decodeFrame = (bytes: Uint8Array, bodies: BodyLayouts): Result.Result<Frame, ConnectionEnded> => {
  if (crc32(bytes.subarray(kindOffset)) !== Framing.uint32At(bytes, checksumOffset)) return malformed()
  const kind = bytes[kindOffset]!
  if (kind < kinds.Hello || kind > (bodies.exchangesKeys ? kinds.Keys : kinds.Messages)) {
    return Result.fail(new ConnectionEnded({ reason: "unknown-kind" }))
  }
  try {
    const frame: unknown = parseBody(kind, bytes.subarray(frameHeaderBytes), bodies)
    return isFrequentFrame(frame) || isFrame(frame) ? Result.succeed(frame) : malformed()
  } catch {
    return malformed()
  }
}

const malformed = () => Result.fail(new ConnectionEnded({ reason: "malformed" }))

const parseBody = (kind: number, body: Uint8Array, bodies: BodyLayouts): Frame => {
  switch (kind) {
    case kinds.Messages:
      return { _tag: "Messages", messages: bodies.messages.decode(body) }
    case kinds.Hello:
      return { _tag: "Hello", hello: bodies.hello.decode(body) }
    case kinds.Refusal:
      return { _tag: "Refusal", refusal: bodies.refusal.decode(body) }
    case kinds.Keys:
      return { _tag: "Keys", ...keyOfferLayout.decode(body) }
    default:
      if (body.length > 0) throw new Error("unexpected frame body")
      return { _tag: kind === kinds.Ready ? "Ready" : "KeepAlive" }
  }
}

/** Encodes a frame. Outgoing frames skip Schema validation, because the compiler has checked their types. */
export const encodeFrame = (frame: Frame, bodies: BodyLayouts): Uint8Array => {
  const body = encodeBody(frame, bodies)
  // One buffer makes the frame one write. The copy costs less than a second system call.
  const bytes = Buffer.allocUnsafe(frameHeaderBytes + body.length)
  bytes.set(body, frameHeaderBytes)
  bytes[kindOffset] = kinds[frame._tag]
  bytes.writeUInt32BE(body.length, 0)
  bytes.writeUInt32BE(crc32(bytes.subarray(kindOffset)), checksumOffset)
  return bytes
}

const encodeBody = (frame: Frame, bodies: BodyLayouts): Uint8Array => {
  switch (frame._tag) {
    case "Messages":
      return bodies.messages.encode(frame.messages)
    case "Hello":
      return bodies.hello.encode(frame.hello)
    case "Refusal":
      return bodies.refusal.encode(frame.refusal)
    case "Keys":
      return keyOfferLayout.encode(frame)
    case "Ready":
    case "KeepAlive":
      return emptyBody
  }
}

const emptyBody = new Uint8Array(0)

const pinBytes = 32
const strictFlag = 1

/** The body of a `Keys` frame: a flags byte, then the key fingerprints. Unknown flags are ignored for compatibility. */
const keyOfferLayout: Layout<KeyOffer> = {
  encode: ({ isStrict, pins }) =>
    Buffer.concat([Buffer.of(isStrict ? strictFlag : 0), ...pins.map((pin) => Buffer.from(pin, "hex"))]),
  decode: (body) => {
    const count = (body.length - 1) / pinBytes
    if (!Number.isInteger(count)) throw new Error("truncated pin")
    const pins = Buffer.from(body.subarray(1))
    return {
      isStrict: (body[0]! & strictFlag) !== 0,
      pins: Array.from({ length: count }, (_, at) => pins.toString("hex", at * pinBytes, (at + 1) * pinBytes))
    }
  }
}
