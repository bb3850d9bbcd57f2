/**
 * Postprocesses the generated OpenAPI description:
 *
 * - It hides codec details: numbers in queries and headers are typed as numbers, and problems have their class names.
 * - It adds descriptions to fields, parameters and operations, examples, and security requirements.
 * - It relaxes the schemas, so that generated clients are no stricter than a node. Optional request fields are nullable
 *   and have no `default`, which generators would read as "always present". Responses allow additional fields.
 */
import { securitySchemes } from "./Authentication.ts"
import { fieldDescription } from "./FieldDescriptions.ts"
import { describeConstraints } from "./FieldSchemas.ts"
import type { Limits } from "./Limits.ts"
import { operationDescriptions, parameterExamples } from "./OperationDescriptions.ts"

type Json = Readonly<Record<string, unknown>>

export const transformOpenApi = (limits: Limits) => {
  const constraints = describeConstraints(limits)
  const overrides = schemaOverrides(limits)
  return (description: Json): Json => {
    const described = describeFields(
      constraints,
      JSON.parse(
        JSON.stringify(description).replaceAll(/(\w)Encoded"/g, "$1\""),
        (key, value: unknown) => {
          if (isOpenEnum(value)) return { ...value, allOf: undefined, enum: value.allOf[0].enum }
          if (!isDescribed(value)) return value
          const name = isParameter(value) ? value.name : key
          return { ...value, schema: overrides.get(name) ?? value.schema, description: fieldDescription("", name) }
        }
      )
    )
    const { components, paths, ...rest } = relax(described)
    return {
      ...rest,
      components: { ...components, securitySchemes },
      paths: mapEntries(paths, (path) => mapEntries(path, (operation) => withSecurity(withDescription(operation))))
    }
  }
}

/** Adds security requirements to operations that can return 401. `{}` covers clusters without authentication. */
const withSecurity = (operation: Json): Json => ({
  ...operation,
  security: Object.hasOwn(Object(operation["responses"]), "401") ? [{ key: [] }, { login: [] }, {}] : []
})

/** Adds the operation's description, and the examples that `/docs` prefills. */
const withDescription = (operation: Json): Json => {
  const { about, example, limitDefault } = operationDescriptions[String(operation["operationId"])] ?? {}
  const { parameters, requestBody } = operation as {
    readonly parameters: ReadonlyArray<Json>
    readonly requestBody?: { readonly content: Record<string, Json> }
  }
  return {
    ...operation,
    description: about,
    parameters: parameters.map((parameter) =>
      parameter["required"] === true
        ? { ...parameter, examples: namedExample(parameterExamples[String(parameter["name"])]) }
        : parameter["name"] === "limit" && limitDefault !== undefined
        ? { ...parameter, schema: { ...parameter["schema"] as Json, default: limitDefault } }
        : parameter
    ),
    ...(requestBody === undefined || example === undefined ? {} : {
      requestBody: {
        ...requestBody,
        content: mapEntries(requestBody.content, (media) => ({ ...media, examples: namedExample(example) }))
      }
    })
  }
}

/** Wraps a value as a named example. `/docs` prefills only named examples, with one name per request. */
const namedExample = (value: unknown) => ({ default: { value } })

const schemaOverrides = (limits: Limits): ReadonlyMap<string, Json> => {
  const constraints = describeConstraints(limits)
  return new Map<string, Json>([
    ["session", { type: "string", description: constraints.session }],
    ["cursor", { type: "string", description: constraints.cursor }],
    ["limit", {
      type: "integer",
      minimum: 1,
      maximum: limits.pageLengthMax,
      default: limits.pageLengthDefault,
      description: constraints.limit
    }],
    ["periodMs", { type: "integer", minimum: 1, description: constraints.periodMs }],
    ["retry-after", { type: "integer", minimum: 0 }]
  ])
}

/** Whether a JSON Schema describes an extensible enum, which the generator emits as a string with one `allOf` entry. */
const isOpenEnum = (value: unknown): value is { readonly allOf: readonly [{ readonly enum: ReadonlyArray<string> }] } =>
  typeof value === "object" && value !== null && "allOf" in value && Array.isArray(value.allOf) &&
  value.allOf.length === 1 && "enum" in value.allOf[0]

/** Whether an OpenAPI object has a `schema`, as parameters, headers and media types do. */
const isDescribed = (value: unknown): value is Json & { readonly schema: unknown } =>
  typeof value === "object" && value !== null && "schema" in value

const isParameter = (value: unknown): value is { readonly name: string } =>
  isDescribed(value) && typeof value["name"] === "string" && typeof value["in"] === "string"

interface ObjectSchema extends Json {
  readonly properties?: Readonly<Record<string, Json>>
  readonly required?: ReadonlyArray<string>
}

interface Description extends Json {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Json>>>>
  readonly components: Json & { readonly schemas: Readonly<Record<string, ObjectSchema>> }
}

/** Adds a description to each body field. For request fields, the description includes the valid values. */
const describeFields = (
  constraints: Readonly<Record<string, string | undefined>>,
  description: Description
): Description => {
  const { components } = description
  const requestBodies = requestSchemas(description)
  const schemas = mapEntries(components.schemas, (schema, name) => {
    const mustBe = requestBodies.has(name) ? constraints : {}
    return schema.properties === undefined
      ? schema
      : { ...schema, properties: mapEntries(schema.properties, describeField(name, mustBe)) }
  })
  return { ...description, components: { ...components, schemas } }
}

const describeField =
  (schema: string, mustBe: Readonly<Record<string, string | undefined>>) => (property: Json, field: string): Json => {
    const meaning = fieldDescription(schema, field)
    const sentence = isConstrained(property) ? mustBe[field] : undefined
    return { ...property, description: sentence === undefined ? meaning : `${meaning} It must be ${sentence}.` }
  }

/** Whether a field has a type. An untyped field is either ignored or forbidden, so no valid values are documented. */
const isConstrained = (property: Json): boolean => "type" in property || "$ref" in property

/** The names of the schemas that are request bodies. */
const requestSchemas = ({ paths }: Description): ReadonlySet<string> => {
  const operations = Object.values(paths).flatMap((path) => Object.values(path))
  const bodies = operations.map(({ requestBody = null }) => JSON.stringify(requestBody))
  return new Set(bodies.flatMap((body) => [...body.matchAll(/schemas\/(\w+)/g)].map(([, name = ""]) => name)))
}

const mapEntries = <A, B>(
  record: Readonly<Record<string, A>>,
  f: (value: A, key: string) => B
): Record<string, B> => Object.fromEntries(Object.entries(record).map(([key, value]) => [key, f(value, key)]))

/**
 * The optional fields that reject null, 0 and "" instead of treating those values as absent. Omitting one of these
 * fields has a broad effect, which a client bug must not trigger:
 *
 * - Without `token`, a force-release affects any holder.
 * - Without `expiresInMs`, a key never expires.
 * - Without `to`, any node may become leader.
 * - Without `now`, a revoked account keeps its locks.
 * - Without `runKey`, a job runs again, and `forget` deletes every key.
 */
export const neverUnset: ReadonlySet<string> = new Set(["token", "expiresInMs", "to", "now", "runKey"])

const relax = (description: Description): Description => {
  const { components, paths } = description
  const requestBodies = requestSchemas(description)
  return {
    ...description,
    paths: mapEntries(
      paths,
      (path) => mapEntries(path, (operation) => ({ ...operation, responses: extensible(operation["responses"]) }))
    ),
    components: {
      ...components,
      schemas: mapEntries(
        components.schemas,
        (schema, name) => requestBodies.has(name) ? withOptional(schema) : extensible(schema)
      )
    }
  }
}

const extensible = <A>(schema: A): A =>
  JSON.parse(JSON.stringify(schema, (key, value: unknown) => key === "additionalProperties" ? undefined : value))

const withOptional = (schema: ObjectSchema): ObjectSchema => {
  const { properties = {}, required = [] } = schema
  const fields = Object.entries(properties).filter(([, property]) => !("not" in property))
  const isNullable = (name: string) => !required.includes(name) && !neverUnset.has(name)
  return {
    ...schema,
    properties: Object.fromEntries(
      fields.map(([name, property]) => [name, isNullable(name) ? optional(property) : property])
    )
  }
}

const optional = ({ default: fallback, description, ...property }: Json): Json => {
  const about = fallback === undefined || fallback === ""
    ? description
    : `${String(description)} Default: ${JSON.stringify(fallback)}.`
  const { enum: choices, type } = property
  return {
    ...property,
    ...(typeof type === "string" ? { type: [type, "null"] } : {}),
    ...(Array.isArray(choices) ? { enum: [...choices, null] } : {}),
    description: about
  }
}
