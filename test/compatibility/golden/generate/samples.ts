/**
 * Enumerates sample values of a schema, such that every field, union member and literal occurs in at least one, and
 * every optional field occurs both alone and with all others. A value depends only on the name of its field, so the
 * samples are reproducible and two fields cannot be swapped unnoticed.
 */
import { Option, Redacted, Schema, SchemaAST } from "effect"
import { crc32 } from "node:zlib"

export const samplesOf = <A = unknown>(schema: { readonly ast: SchemaAST.AST }): ReadonlyArray<A> =>
  samples(schema.ast, "value") as ReadonlyArray<A>

/** Returns the samples of a schema. Throws if none is valid, so that no part of a schema is skipped silently. */
const samples = (ast: SchemaAST.AST, field: string): ReadonlyArray<unknown> => {
  if (ast._tag === "Never") return []
  const found = candidates(ast, field)
  if (found.length === 0) throw new Error(`no sample satisfies the ${ast._tag} schema of the field ${field}`)
  return found
}

const schemaOf = (ast: SchemaAST.AST) => Schema.make<Schema.Codec<unknown, unknown>>(ast)

const firstValid = (ast: SchemaAST.AST, values: ReadonlyArray<unknown>): ReadonlyArray<unknown> =>
  values.filter(Schema.is(schemaOf(ast))).slice(0, 1)

const candidates = (ast: SchemaAST.AST, field: string): ReadonlyArray<unknown> => {
  const number = 2 + crc32(field) % 9_000
  switch (ast._tag) {
    case "Literal":
      return [ast.literal]
    case "Null":
      return [null]
    case "Void":
    case "Undefined":
      return [undefined]
    case "Unknown":
      return [{ field }]
    case "Boolean":
      return [true, false]
    case "Number":
      return firstValid(ast, [number, 2 + number % 90, 1])
    case "String":
      return openEnumValues(ast) ?? firstValid(ast, [`${field} é`, field, "10.0.0.1:9081", "17.2"])
    case "Union":
      return ast.types.flatMap((member) => samples(member, field))
    case "Arrays":
      return samples(ast.rest[0]!, field).map((element) => [element])
    case "Objects":
      return structSamples(ast)
    case "Declaration":
      return ast.encoding === undefined
        ? firstValid(ast, [Uint8Array.of(0, 1, 254, 255), Redacted.make(field)])
        : samples(ast.encoding[0].to, field).flatMap((encoded) =>
          Option.toArray(Schema.decodeUnknownOption(schemaOf(ast))(encoded))
        )
    default:
      throw new Error(`cannot sample the ${ast._tag} schema of the field ${field}`)
  }
}

/** Returns the known values of an open enum, which is a string schema that lists them only in its JSON Schema. */
const openEnumValues = (ast: SchemaAST.AST): ReadonlyArray<unknown> | undefined =>
  Schema.toJsonSchemaDocument(schemaOf(ast)).schema["enum"] as ReadonlyArray<unknown> | undefined

const structSamples = ({ propertySignatures }: SchemaAST.Objects): ReadonlyArray<unknown> => {
  const fields = propertySignatures.map(({ name, type }) => ({
    name: String(name),
    isOptional: SchemaAST.isOptional(type),
    values: samples(type, String(name))
  }))
  const struct = (included: typeof fields, index: number) =>
    Object.fromEntries(included.map(({ name, values }) => [name, values[index % values.length]]))
  const required = fields.filter(({ isOptional }) => !isOptional)
  const optional = fields.filter(({ isOptional }) => isOptional)
  const count = Math.max(1, ...fields.map(({ values }) => values.length))
  return [
    ...Array.from({ length: count }, (_, index) => struct(fields, index)),
    ...optional.length > 0 ? [struct(required, 0)] : [],
    ...optional.length > 1 ? optional.map((field) => struct([...required, field], 0)) : []
  ]
}

/** The path of every property in a JSON value, qualified by the tags of the union members around it. */
export const pathsIn = (value: unknown, parent = ""): ReadonlyArray<string> => {
  if (Array.isArray(value)) return value.flatMap((element) => pathsIn(element, parent))
  if (typeof value !== "object" || value === null) return []
  const path = "_tag" in value ? `${parent}<${String(value._tag)}>` : parent
  return Object.entries(value).flatMap(([key, field]) => [`${path}.${key}`, ...pathsIn(field, `${path}.${key}`)])
}
