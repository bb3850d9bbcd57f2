/**
 * Fields that a program has not set. Many libraries write `null` for them, and programs in Go, C# and Java 0 or "".
 *
 * An optional field counts as left out if it is `null`, or if it is 0 or "" and cannot have this value. Where 0 or ""
 * is valid, it keeps its own meaning.
 */
import { Option, Schema, SchemaAST } from "effect"
import { neverUnset } from "../../api/Leniency.ts"

/** The values that stand for a field that is not set, by the name of the field. */
export type Zeros = ReadonlyMap<string, ReadonlyArray<unknown>>

/** Schemas may have several shapes. It is enough if a field is optional in one of them. */
export const zerosIn = (schemas: Iterable<Schema.Top>): Zeros => {
  const optional = [...schemas].flatMap(({ ast }) => fieldsOf(ast)).filter(({ type }) =>
    SchemaAST.isOptional(SchemaAST.toEncoded(type))
  )
  return new Map(optional.flatMap(({ name, type }) => {
    const decode = Schema.decodeUnknownOption(Schema.make<Schema.Codec<unknown>>(type))
    const zeros = zerosOf(type).filter((zero) => Option.isNone(decode(zero)))
    return zeros.length === 0 || neverUnset.has(String(name)) ? [] : [[String(name), zeros]]
  }))
}

/** The same fields without those that are not set; the same object if all are. */
export const withoutUnset = <Fields extends Readonly<Record<string, unknown>>>(
  fields: Fields,
  zeros: Zeros
): Fields => {
  // The `seq` of a request is greater than its `seqDone`.
  const isUnnumbered = fields["seq"] === 0 && fields["seqDone"] === 0
  const isSet = ([name, value]: readonly [string, unknown]): boolean =>
    (value !== null || neverUnset.has(name)) && zeros.get(name)?.includes(value) !== true &&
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
  // In a URL numbers are text.
  if (SchemaAST.isNumber(SchemaAST.toType(type))) return ["", "0"]
  return isText(sent) ? [""] : []
}

/** `Never` is the session that an acquire must not name if the node is to make one. */
const isText = (ast: SchemaAST.AST): boolean =>
  SchemaAST.isString(ast) || SchemaAST.isLiteral(ast) || SchemaAST.isUnion(ast) || SchemaAST.isNever(ast)
