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
 * A Schema that parses bytes and validates the result with `schema`. It cannot encode: TypeScript checks the types of
 * outgoing messages.
 */
export const fromBytes = <A, Parsed>(
  schema: Schema.Codec<A, Parsed>,
  parse: Layout<Parsed>["decode"]
): Schema.Codec<A, Uint8Array> =>
  compiled(
    satisfying(Predicate.isUint8Array).pipe(Schema.decodeTo(schema, {
      decode: SchemaGetter.transformEffect(orInvalid(parse)),
      encode: SchemaGetter.forbidden(() => "outgoing messages are encoded without a Schema")
    }))
  )

/** Reports a parser's exceptions as Schema issues. */
export const orInvalid =
  <A>(parse: Layout<A>["decode"]) => (bytes: Uint8Array): Effect.Effect<A, SchemaIssue.Issue> => {
    try {
      return Effect.succeed(parse(bytes))
    } catch (error) {
      return Effect.fail(new SchemaIssue.InvalidValue({ message: String(error) }))
    }
  }

/** Compiles a Schema's decoder on first use. If code generation is disabled, Effect's interpreter runs instead. */
export const compiled = <S extends Schema.Top>(schema: S): S => {
  SchemaJITCompiler.enable(schema.ast)
  return schema
}

/** Returns a compiled type guard. It costs less than a decoder, which copies the value. */
export const guardOf = <S extends Schema.Top>(schema: S): (value: unknown) => value is S["Type"] =>
  Schema.is(compiled(Schema.toType(schema)))

/**
 * Like `Schema.declare`, but the result can be compiled. Effect cannot compile a struct, array or union that contains a
 * declared schema, and falls back to its much slower interpreter.
 */
export const satisfying = <A>(is: (value: unknown) => value is A): Schema.Codec<A> =>
  Schema.toType(Schema.Unknown.pipe(Schema.refine(is)))
