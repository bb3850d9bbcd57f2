/**
 * Rewrites the exact OpenAPI description into the one that a node serves, from which OpenAPI Generator produces working
 * clients with its default settings. Every message that matches the exact description also matches the result.
 * `npm run check -- generated` runs such clients.
 */
import { Array as Arr, Record, Struct } from "effect"

interface Json {
  readonly [key: string]: unknown
}

interface JsonSchema extends Json {
  readonly $ref?: string
  readonly anyOf?: ReadonlyArray<JsonSchema>
  readonly enum?: ReadonlyArray<unknown>
  readonly maximum?: number
  readonly properties?: Readonly<Record<string, JsonSchema>>
  readonly required?: ReadonlyArray<string>
}

type Schemas = Readonly<Record<string, JsonSchema>>

interface Operation extends Json {
  readonly responses: Readonly<Record<string, Json>>
  readonly security: ReadonlyArray<Json>
}

interface Description extends Json {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>
  readonly components: { readonly schemas: Schemas; readonly securitySchemes: Json }
}

export const forGenerators = (exact: object): object => {
  const { components: { schemas, securitySchemes }, paths, ...rest } = exact as Description
  const description = {
    ...rest,
    paths: Record.map(paths, (operations, path) => Record.map(operations, (one) => simplifyOperation(path, one))),
    components: {
      schemas: { ...schemas, AcquireResult: merge([schemas["Grant"]!, schemas["Waiting"]!]) },
      // Only browsers use the login cookie, and the Ruby generator emits invalid code for it.
      securitySchemes: Struct.omit(securitySchemes, ["login"])
    }
  }
  const isSchema = (value: unknown): value is JsonSchema => typeof value === "object" && value !== null
  const simplify = (key: string, value: unknown) => isSchema(value) ? simplifySchema(key, value, schemas) : value
  return JSON.parse(JSON.stringify(description, simplify))
}

const acquireResult = { content: { "application/json": { schema: { $ref: "#/components/schemas/AcquireResult" } } } }

const simplifyOperation = (path: string, { responses, security, ...operation }: Operation): Operation => ({
  ...operation,
  security: security.filter((scheme) => !("login" in scheme)),
  // Most generated clients decode every successful response with the first one's schema.
  responses: path === "/v1/locks/acquire"
    ? Record.map(responses, (response, status) => status < "300" ? { ...response, ...acquireResult } : response)
    : responses,
  // Generators skip these routes. Some encode a space or slash in a path differently, which selects another lock.
  ...path.startsWith("/v1/locks/{name}") && { "x-internal": true }
})

const simplifySchema = (key: string, schema: JsonSchema, schemas: Schemas): JsonSchema => {
  const { anyOf, enum: values, maximum = Infinity, type } = schema
  const fields = Struct.omit(schema, ["anyOf", "enum"])
  // Generators handle unions badly: some require the fields of all alternatives at once.
  if (anyOf?.every(({ $ref }) => $ref !== undefined)) {
    return { ...merge(anyOf.map(({ $ref }) => schemas[$ref!.split("/").at(-1)!]!)), ...fields }
  }
  // The API sends no infinite numbers.
  if (anyOf?.[1]?.enum?.includes("Infinity")) return { ...anyOf[0], ...fields }
  // Generators assume that the values of an enum are strings.
  if (values?.some((value) => typeof value === "boolean" || typeof value === "number")) return fields
  // A generated client would reject a problem whose title a later release has reworded.
  if (key === "title") return fields
  // Without a format, an integer has 32 bits.
  return [type].flat().includes("integer") && maximum >= 2 ** 31 ? { ...schema, format: "int64" } : schema
}

/** Returns one object schema that allows each of the alternatives. */
const merge = (alternatives: ReadonlyArray<JsonSchema>): JsonSchema => {
  const properties: Record<string, JsonSchema> = {}
  for (const [name, property] of alternatives.flatMap((one) => Object.entries(one.properties ?? {}))) {
    const values = properties[name]?.enum
    properties[name] = values && property.enum ? { ...property, enum: Arr.union(values, property.enum) } : property
  }
  const required = Object.keys(properties).filter((name) => alternatives.every((one) => one.required?.includes(name)))
  return { type: "object", properties, required }
}
