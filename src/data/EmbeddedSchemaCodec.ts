/**
 * Embeds schema-encoded values among values with a custom byte layout. The encoding is a kind byte of 0, a length, and
 * the schema's bytes.
 */
import { Schema } from "effect"
import { SchemaBinary } from "effect/encoding"
import type { ByteReader } from "./ByteReader.ts"
import type { ByteWriter } from "./ByteWriter.ts"
import { lazy } from "./Lazy.ts"

export const kindBySchema = 0

/** Makes the fields of a type writable, so that a decoder can assign them one by one. */
export type Mutable<A> = { -readonly [Key in keyof A]: A[Key] }

/**
 * Creates a writer and a reader for a schema-encoded value. `write` includes the kind byte, whereas `read` expects that
 * byte to have been consumed. Both throw if the value does not match the schema.
 */
export const bySchema = <A, E>(schema: Schema.Codec<A, E>) => {
  const codec = lazy(() => SchemaBinary.toCodec(schema))
  const [encoder, decoder] = [lazy(() => Schema.encodeSync(codec())), lazy(() => Schema.decodeSync(codec()))]
  return {
    write: (to: ByteWriter, value: A): void => {
      const bytes = encoder()(value)
      to.byte(kindBySchema)
      to.number(bytes.length)
      to.append(bytes)
    },
    read: (from: ByteReader): A => decoder()(from.bytes(from.count()) as Uint8Array<ArrayBuffer>)
  }
}
