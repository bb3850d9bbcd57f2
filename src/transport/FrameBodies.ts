/** The byte layouts of the frames that have a body. `encode` may reuse its buffer on the next call. */
import { Schema } from "effect"
import { SchemaBinary } from "effect/encoding"
import { Buffer } from "node:buffer"
import type { Layout } from "../net/SchemaValidatedCodec.ts"
import * as FixedLayout from "./FixedLayout.ts"
import { PeerMessage } from "./PeerMessage.ts"
import { Hello, Refusal } from "./Transport.ts"

const schemaBinary = <A, E>(schema: Schema.Codec<A, E>): Layout<A> => {
  const codec = SchemaBinary.toCodec(schema)
  const decode = Schema.decodeSync(codec)
  return { encode: Schema.encodeSync(codec), decode: (body) => decode(body as Uint8Array<ArrayBuffer>) }
}

export const hello = schemaBinary(Hello)

export const refusal = schemaBinary(Refusal)

/** The first byte of a `Messages` body selects the encoding of the rest. */
const encodings = { schemaBinary: 0, fixed: 1 } as const

const anyMessages = schemaBinary(Schema.Array(PeerMessage))

export const messages: Layout<ReadonlyArray<PeerMessage>> = {
  encode: (all) => {
    const size = FixedLayout.sizeOf(all)
    if (size === null) return Buffer.concat([Buffer.of(encodings.schemaBinary), anyMessages.encode(all)])
    const body = Buffer.allocUnsafe(1 + size)
    body[0] = encodings.fixed
    FixedLayout.encode(all, body, 1)
    return body
  },
  decode: (body) => {
    if (body[0] === encodings.schemaBinary) return anyMessages.decode(body.subarray(1))
    if (body[0] === encodings.fixed) return FixedLayout.decode(body, 1)
    throw new Error("unknown message encoding")
  }
}

export const KeyOffer = Schema.Struct({
  /** The fingerprints (pins) of the sender's cluster keys, current key first. Empty if the sender has no key. */
  pins: Schema.Array(Schema.String),
  /** Whether the sender requires encryption. */
  isStrict: Schema.Boolean
})
export type KeyOffer = typeof KeyOffer.Type

const pinBytes = 32
const strictFlag = 1

/** The body of a `Keys` frame: a flags byte, then the key fingerprints. Unknown flags are ignored for compatibility. */
export const keys: Layout<KeyOffer> = {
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
