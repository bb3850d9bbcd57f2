/**
 * The preambles and frames of a client RPC connection. One port carries two protocols. The client writes first, and its
 * preamble selects one:
 *
 *     node     "hold-rp" 1                    then frames of the selected protocol
 *     client   [key preamble] "hold-rp" 1     then `effect/rpc` frames
 *     client   [key preamble] "hold-cv" 2     then stream frames: a 4-byte big-endian length, and a batch
 *
 * The key preamble is "hold-au" 1, a 2-byte length and the access key. It is sent only over TLS. An empty stream frame
 * is a keep-alive, which the node echoes. Any other protocol is recognized by its first bytes.
 *
 * A node that cannot verify an identity token sends a rejection instead of frames: "hold-no" 1, a 2-byte length and the
 * reason.
 */
import { Effect, Layer, Result, Schema } from "effect"
import { RpcSerialization } from "effect/rpc"
import { Buffer } from "node:buffer"
import { tokenBytesMax } from "../../access/IdentityTokenFormat.ts"
import * as Framing from "../../net/Framing.ts"

const ascii = (text: string): Uint8Array => new TextEncoder().encode(text)

/** Whether the bytes received so far are consistent with input that starts with `expected`. */
const mayStartWith = (bytes: Uint8Array, expected: Uint8Array): boolean =>
  expected.every((byte, at) => at >= bytes.length || bytes[at] === byte)

/**
 * The RPC protocol version. Increase it for any change that an older release could misread. Additions that older
 * releases safely ignore need no new version.
 */
const protocolVersion = 1

const rpcMagic = ascii("hold-rp")

/** The protocol preamble that a node, or an `effect/rpc` client, sends first on a connection. */
export const preamble = Uint8Array.of(...rpcMagic, protocolVersion)

/** The remote side is not Holdfast, uses another protocol version, or sent a rejection. */
export class ProtocolMismatch extends Schema.TaggedError<ProtocolMismatch>()("ProtocolMismatch", {
  message: Schema.String
}) {}

/** The frame format of the protocol preamble. Fails at the first byte that does not match. */
export const preambleFormat: Framing.FrameFormat<ProtocolMismatch> = (bytes) => {
  if (mayStartWith(bytes, preamble)) return Result.succeed(preamble.length)
  const message = mayStartWith(bytes, rpcMagic)
    ? `uses RPC protocol version ${bytes[rpcMagic.length]}, but this release uses version ${protocolVersion}`
    : "is not a Holdfast RPC port; the default RPC port is 7081"
  return Result.fail(new ProtocolMismatch({ message }))
}

/**
 * The `effect/rpc` serialization: the remote side's preamble, and then binary frames. Decoding throws if a frame is
 * malformed or longer than `frameBytesMax`. The code that opens the connection sends the local preamble.
 */
export const layerSerialization = (frameBytesMax: number): Layer.Layer<RpcSerialization.RpcSerialization> =>
  Layer.effect(
    RpcSerialization.RpcSerialization,
    // Effect applies its limit in both directions, but a response, such as a snapshot, can be larger than a request.
    Effect.zipWith(binary(frameBytesMax), binary("unbounded"), (input, output) =>
      RpcSerialization.RpcSerialization.of({
        ...input,
        makeUnsafe: () => ({ decode: afterPreamble(input.makeUnsafe()), encode: output.makeUnsafe().encode })
      }))
  )

const binary = (maxFrameSize: number | "unbounded") =>
  Effect.provide(RpcSerialization.RpcSerialization, RpcSerialization.layerSchemaBinary({ maxFrameSize }))

/** Wraps one connection's parser, so that the remote preamble is verified and skipped before frames are decoded. */
const afterPreamble = (parser: RpcSerialization.Parser): RpcSerialization.Parser["decode"] => {
  let received: Uint8Array | null = new Uint8Array(0)
  return (data) => {
    if (received === null) return parser.decode(data)
    received = Buffer.concat([received, typeof data === "string" ? Buffer.from(data) : data])
    Result.getOrThrow(preambleFormat(received))
    const rest = received.subarray(preamble.length)
    const rejectionBytes = Result.getOrThrow(rejectionFormat(rest))
    if (rest.length < rejectionBytes) return []
    const message = decodeRejection(rest.subarray(0, rejectionBytes))
    if (message !== null) throw new ProtocolMismatch({ message })
    received = null
    return parser.decode(rest)
  }
}

/** The version of the stream protocol. A node refuses a client with a lower one. */
export const streamVersion = 2

const streamMagic = ascii("hold-cv")

/** The preamble that a client sends to select the stream protocol instead of `effect/rpc`. */
export const streamPreamble = (version: number): Uint8Array => Uint8Array.of(...streamMagic, version)

/** Matches a stream preamble up to this version. Any other input yields an empty frame and is not consumed. */
export const streamPreambleFormat: Framing.FrameFormat<never> = (bytes) => {
  const matches = mayStartWith(bytes, streamMagic) && (bytes[streamMagic.length] ?? 0) <= streamVersion
  return Result.succeed(matches ? streamMagic.length + 1 : 0)
}

/** Decodes a frame of `streamPreambleFormat`. Null if the client did not select the stream protocol. */
export const decodeStreamVersion = (frame: Uint8Array): number | null => frame[streamMagic.length] ?? null

const keyMagic = Uint8Array.of(...ascii("hold-au"), 1)
const rejectionMagic = Uint8Array.of(...ascii("hold-no"), 1)
const textHeaderBytes = keyMagic.length + 2

/** The maximum length of a key, an identity token or a reason: small enough to buffer before authentication. */
const textBytesMax = tokenBytesMax

const encodeText = (magic: Uint8Array, text: string): Uint8Array => {
  const length = Buffer.alloc(2)
  length.writeUInt16BE(text.length)
  return Buffer.concat([magic, length, Buffer.from(text, "latin1")])
}

const textFormat = (magic: Uint8Array): Framing.FrameFormat<Framing.FramingError> => (bytes) => {
  if (!mayStartWith(bytes, magic)) return Result.succeed(0)
  if (bytes.length < textHeaderBytes) return Result.succeed(textHeaderBytes)
  const textBytes = bytes[magic.length]! << 8 | bytes[magic.length + 1]!
  return textBytes > textBytesMax
    ? Result.fail(new Framing.FramingError({ reason: "too-long" }))
    : Result.succeed(textHeaderBytes + textBytes)
}

const decodeText = (frame: Uint8Array): string | null =>
  frame.length === 0 ? null : Buffer.from(frame.subarray(textHeaderBytes)).toString("latin1")

export const encodeKey = (key: string): Uint8Array => encodeText(keyMagic, key)

/** Matches a key preamble. Any other input yields an empty frame and is not consumed. */
export const keyPreambleFormat = textFormat(keyMagic)

/** Decodes a frame of `keyPreambleFormat`. Null if the client sent no key. */
export const decodeKey = decodeText

export const encodeRejection = (reason: string): Uint8Array => encodeText(rejectionMagic, reason.slice(0, textBytesMax))

/** Matches a rejection. Any other input yields an empty frame and is not consumed. */
export const rejectionFormat = textFormat(rejectionMagic)

/** Decodes a frame of `rejectionFormat` into printable text. Null if the node sent no rejection. */
export const decodeRejection = (frame: Uint8Array): string | null => decodeText(frame)?.replace(/[^ -~]/g, "?") ?? null

const lengthBytes = 4

/** Builds a length-prefixed frame. `body` is copied, because the encoder reuses its buffer. */
export const framed = (body: Uint8Array): Uint8Array => {
  // A pooled buffer saves a native allocation for each frame.
  const frame = Buffer.allocUnsafe(lengthBytes + body.length)
  frame.writeUInt32BE(body.length)
  frame.set(body, lengthBytes)
  return frame
}

export const keepAliveFrame = framed(new Uint8Array(0))

/** Splits the bytes after the preambles into stream frames, and decodes each frame's body. */
export const frameBodies = <A, E>(bodyBytesMax: number, decode: (body: Uint8Array) => Effect.Effect<A, E>) =>
  Framing.frames(
    Framing.lengthPrefixed({ headerBytes: lengthBytes, bodyBytesMax }),
    (frame) => decode(frame.subarray(lengthBytes))
  )
