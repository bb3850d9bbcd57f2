/**
 * The subset of OpenAPI 3.1 and JSON Schema that the API reference reads, and functions that interpret it.
 */

export interface JsonSchema {
  readonly $ref?: string
  readonly type?: string | ReadonlyArray<string>
  readonly description?: string | undefined
  readonly enum?: ReadonlyArray<unknown>
  readonly anyOf?: ReadonlyArray<JsonSchema>
  readonly items?: JsonSchema
  readonly properties?: Schemas
  readonly required?: ReadonlyArray<string>
}

export type Schemas = Readonly<Record<string, JsonSchema>>

interface Examples<A> {
  readonly examples?: { readonly default: { readonly value: A } }
}

type Content = Readonly<Record<string, Examples<object> & { readonly schema?: JsonSchema }>>

export interface Field {
  readonly name: string
  readonly required: boolean
  readonly schema: JsonSchema
}

export interface ResponseSpec {
  readonly description: string
  readonly content?: Content
}

interface OperationSpec {
  readonly operationId: string
  readonly summary?: string
  readonly description?: string
  readonly tags: ReadonlyArray<string>
  readonly parameters: ReadonlyArray<Field & Examples<string> & { readonly in: string; readonly description?: string }>
  readonly requestBody?: { readonly content: Content }
  readonly responses: Readonly<Record<string, ResponseSpec>>
}

export interface Operation extends OperationSpec {
  readonly method: string
  readonly path: string
}

export interface OpenApiDocument {
  readonly info: { readonly description?: string }
  readonly tags: ReadonlyArray<{ readonly name: string; readonly description?: string }>
  readonly paths: Readonly<Record<string, Readonly<Record<string, OperationSpec>>>>
  readonly components: { readonly schemas: Schemas }
}

export const operationsOf = ({ paths }: OpenApiDocument): ReadonlyArray<Operation> =>
  Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, spec]) => ({ ...spec, path, method: method.toUpperCase() }))
  )

export const bodyOf = ({ requestBody }: Operation): Content[string] =>
  Object.values(requestBody?.content ?? {})[0] ?? {}

export const resolve = (schema: JsonSchema, schemas: Schemas): JsonSchema =>
  schema.$ref === undefined ? schema : schemas[schema.$ref.split("/").at(-1) ?? ""] ?? {}

/** The fields of each alternative that the schema allows. */
export const variantsOf = (schema: JsonSchema, schemas: Schemas): ReadonlyArray<ReadonlyArray<Field>> => {
  const { anyOf, items, properties, required = [] } = resolve(schema, schemas)
  if (anyOf !== undefined) return anyOf.flatMap((variant) => variantsOf(variant, schemas))
  if (items !== undefined) return variantsOf(items, schemas)
  if (properties === undefined) return []
  return [
    Object.entries(properties).map(([name, field]) => ({ name, required: required.includes(name), schema: field }))
  ]
}

export const typeName = (schema: JsonSchema, schemas: Schemas): string => {
  const { anyOf, enum: values, items, type } = resolve(schema, schemas)
  if (anyOf !== undefined) return [...new Set(anyOf.map((variant) => typeName(variant, schemas)))].join(" or ")
  if (values !== undefined) {
    return values.filter((value) => value !== null).map((value) => JSON.stringify(value)).join(" or ")
  }
  return items === undefined ? [type ?? "any"].flat().join(" or ") : `array of ${typeName(items, schemas)}`
}
