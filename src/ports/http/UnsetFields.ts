/**
 * Detects request fields that a client has left unset. Many libraries send them as `null`; Go, C# and Java, as 0 or "".
 *
 * An optional field is treated as omitted if it is `null`, or if it is 0 or "" and the field does not allow that value.
 */
import { Option, Schema, SchemaAST } from "effect"
import { neverUnset } from "../../api/OpenApiTransform.ts"

/** The zero values that mean "unset", by field name. */
export type UnsetValues = ReadonlyMap<string, ReadonlyArray<unknown>>

/** Finds the values that mean "unset" for each optional field. In a union, any variant can make a field optional. */
export const unsetValuesByField = (schemas: Iterable<Schema.Top>): UnsetValues => {
  const optional = [...schemas].flatMap(({ ast }) => fieldsOf(ast)).filter(({ type }) =>
    SchemaAST.isOptional(SchemaAST.toEncoded(type))
  )
  return new Map(optional.flatMap(({ name, type }) => {
    const decode = Schema.decodeUnknownOption(Schema.make<Schema.Codec<unknown>>(type))
    const unsetValues = zerosOf(type).filter((zero) => Option.isNone(decode(zero)))
    return unsetValues.length === 0 || neverUnset.has(String(name)) ? [] : [[String(name), unsetValues]]
  }))
}

/** Removes the unset fields from an object. Returns the same object if all fields are set. */
export const withoutUnset = <Fields extends Readonly<Record<string, unknown>>>(
  fields: Fields,
  unsetValues: UnsetValues
): Fields => {
  // A real `seq` is always greater than `seqDone`.
  const isUnnumbered = fields["seq"] === 0 && fields["seqDone"] === 0
  const isSet = ([name, value]: readonly [string, unknown]): boolean =>
    (value !== null || neverUnset.has(name)) && unsetValues.get(name)?.includes(value) !== true &&
    !(isUnnumbered && (name === "seq" || name === "seqDone"))
  const entries = Object.entries(fields)
  return entries.every(isSet) ? fields : Object.fromEntries(entries.filter(isSet)) as Fields
}

const fieldsOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.PropertySignature> => {
  if (SchemaAST.isUnion(ast)) return ast.types.flatMap(fieldsOf)
  return SchemaAST.isObjects(ast) ? ast.propertySignatures : []
}

const zerosOf = (type: SchemaAST.AST): ReadonlyArray<unknown> => {
  const sent = SchemaAST.toEncoded(type)
  if (SchemaAST.isNumber(sent)) return [0]
  // In a query, numbers are strings.
  if (SchemaAST.isNumber(SchemaAST.toType(type))) return ["", "0"]
  return isText(sent) ? [""] : []
}

/** Whether a field holds a string. `Never` counts, as the type of `session` in an acquire with an implicit session. */
const isText = (ast: SchemaAST.AST): boolean =>
  SchemaAST.isString(ast) || SchemaAST.isLiteral(ast) || SchemaAST.isUnion(ast) || SchemaAST.isNever(ast)
