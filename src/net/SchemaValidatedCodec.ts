/**
 * Combines a hand-written binary codec with a Schema. The codec defines the byte layout, and the Schema validates every
 * decoded value.
 */
import { Effect, Predicate, Schema, SchemaGetter, SchemaIssue } from "effect"
import { SchemaJITCompiler } from "effect/schema"

export interface Layout<A> {
  readonly encode: (value: A) => Uint8Array
  /** Throws if the bytes do not match the layout. */
  readonly decode: (bytes: Uint8Array) => A
}

/**
 * A Schema that parses bytes and validates the result with `schema`. It only decodes: the compiler has checked the
 * types of outgoing messages.
 *
 * Decoding runs for every frame, so the decoder is compiled on first use. If code generation is disabled, Effect's
 * interpreter runs instead.
 */
export const fromBytes = <A, Parsed>(
  schema: Schema.Codec<A, Parsed>,
  parse: Layout<Parsed>["decode"]
): Schema.Codec<A, Uint8Array> => {
  const codec = satisfying(Predicate.isUint8Array).pipe(Schema.decodeTo(schema, {
    decode: SchemaGetter.transformEffect((bytes: Uint8Array) => {
      try {
        return Effect.succeed(parse(bytes))
      } catch (error) {
        return Effect.fail(new SchemaIssue.InvalidValue({ message: String(error) }))
      }
    }),
    encode: SchemaGetter.forbidden(() => "outgoing messages are encoded without a Schema")
  }))
  SchemaJITCompiler.enable(codec.ast)
  return codec
}

/**
 * Like `Schema.declare`, but the result can be compiled. Effect cannot compile a struct, array or union that contains a
 * declared schema, and falls back to its much slower interpreter.
 */
export const satisfying = <A>(is: (value: unknown) => value is A): Schema.Codec<A> =>
  Schema.toType(Schema.Unknown.pipe(Schema.refine(is)))
