/**
 * Combines a hand-written binary codec with a Schema. The codec defines the byte layout, and the Schema validates every
 * decoded value.
 */
import { Effect, Schema, SchemaIssue, SchemaTransformation } from "effect"
import { SchemaJITCompiler } from "effect/schema"

export interface Layout<A> {
  readonly encode: (value: A) => Uint8Array
  /** Throws if the bytes do not match the layout. */
  readonly decode: (bytes: Uint8Array) => A
}

/**
 * A Schema that parses bytes with `layout` and validates the result with `schema`.
 *
 * Decoding runs for every frame, so the decoder is compiled on first use. If code generation is disabled, Effect's
 * interpreter runs instead.
 */
export const fromBytes = <A, Parsed>(
  schema: Schema.Codec<A, Parsed>,
  layout: Layout<Parsed>
): Schema.Codec<A, Uint8Array> => {
  const transformation = SchemaTransformation.transformEffect<Parsed, Uint8Array>({
    decode: (bytes) => {
      try {
        return Effect.succeed(layout.decode(bytes))
      } catch (error) {
        return Effect.fail(new SchemaIssue.InvalidValue({ message: String(error) }))
      }
    },
    encode: (value) => Effect.succeed(layout.encode(value))
  })
  const codec = Schema.Uint8Array.pipe(Schema.decodeTo(schema, transformation))
  SchemaJITCompiler.enable(codec.ast)
  return codec
}

/**
 * Like `Schema.declare`, but the result can be compiled. Effect cannot compile a struct, array or union that contains a
 * declared schema, and falls back to its much slower interpreter.
 */
export const satisfying = <A>(is: (value: unknown) => value is A): Schema.Codec<A> =>
  Schema.toType(Schema.Unknown.pipe(Schema.refine(is)))
