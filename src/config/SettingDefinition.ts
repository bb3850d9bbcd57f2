/**
 * Defines a setting: its key, valid values and default. The key is its name in a configuration file; the environment
 * variable and the flag are derived from it.
 */
import { Config, Schema, SchemaGetter } from "effect"

export interface Setting<out A, out Fallback extends A | null = A | null> {
  /**
   * The setting's name in a config file, such as `httpPort`. `HOLDFAST_HTTP_PORT` and `--http-port` are derived from
   * it.
   */
  readonly key: string
  readonly about: string
  /** A description of the valid values, which follows "must be" in an error message. */
  readonly allowed: string
  /** The default value. Null if the node derives the value or the user must provide it. */
  readonly fallback: Fallback
  readonly config: Config.Config<A>
}

const splitCamelCase = (key: string, separator: string) => key.replace(/[A-Z]/g, (letter) => `${separator}${letter}`)

export const variableName = (key: string): string => `HOLDFAST_${splitCamelCase(key, "_").toUpperCase()}`

export const flagName = (key: string): string => splitCamelCase(key, "-").toLowerCase()

/** Defines an integer setting with a valid range. `unit` is used in error messages. */
const integer = <F extends number | null>(
  key: string,
  range: { readonly minimum: number; readonly maximum: number; readonly unit: string },
  fallback: F,
  about: string
): Setting<number, F> => ({
  key,
  about,
  allowed: `${range.unit}, from ${range.minimum} to ${range.maximum}`,
  fallback,
  config: Config.schema(Schema.Int.check(Schema.isBetween(range)), key)
})

export const port = <F extends number | null>(key: string, fallback: F, about: string): Setting<number, F> =>
  integer(key, { minimum: 1, maximum: 65_535, unit: "a port" }, fallback, about)

// Node's timers are limited to 31 bits; a longer delay fires immediately.
const millisMax = 2_147_483_647

export const millis = <F extends number | null>(
  key: string,
  fallback: F,
  about: string,
  minimum = 1
): Setting<number, F> => integer(key, { minimum, maximum: millisMax, unit: "whole milliseconds" }, fallback, about)

export const count = <F extends number | null>(
  key: string,
  maximum: number,
  unit: string,
  fallback: F,
  about: string
): Setting<number, F> => integer(key, { minimum: 1, maximum, unit }, fallback, about)

/** Defines a setting that is off by default. Its flag needs no value. */
export const toggle = (key: string, about: string): Setting<boolean, boolean> => ({
  key,
  about,
  allowed: "true or false",
  fallback: false,
  config: Config.Boolean(key)
})

/** Defines a string setting that is validated by a schema. */
export const text = <A extends string, F extends A | null>(
  key: string,
  schema: Schema.Codec<A, string>,
  allowed: string,
  fallback: F,
  about: string
): Setting<A, F> => ({ key, about, allowed, fallback, config: Config.schema(schema, key) })

/** Defines a setting that accepts one of a fixed set of values, ignoring case. */
export const choice = <const A extends ReadonlyArray<string>>(
  key: string,
  choices: A,
  fallback: A[number],
  about: string
): Setting<A[number], A[number]> => ({
  key,
  about,
  allowed: `one of ${choices.join(", ")}`,
  fallback,
  config: Config.schema(
    Schema.String.pipe(Schema.decodeTo(Schema.Literals(choices), {
      // The target schema checks that the value is one of the choices.
      decode: SchemaGetter.transform((written) => written.trim().toLowerCase() as A[number]),
      encode: SchemaGetter.transform((one: string) => one)
    })),
    key
  )
})

/** Defines a list setting. Its value is a comma-separated string, or an array in a config file. */
export const list = (
  key: string,
  allowed: string,
  about: string,
  each: Schema.Codec<string, string> = Schema.NonEmptyString
): Setting<ReadonlyArray<string>, null> => ({
  key,
  about,
  allowed,
  fallback: null,
  config: Config.Array(each, key)
})
