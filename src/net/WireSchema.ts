/**
 * Turns a hand-written byte layout into a Schema. The layout defines the bytes, and the Schema defines which values
 * are valid, so a decoder cannot let a value through that the Schema rejects.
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
 * It runs for every frame, so its decoder is compiled on first use. Where code generation is disabled, Effect's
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
