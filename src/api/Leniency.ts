/**
 * Relaxes the API description for generated clients, so that it demands no more than nodes do.
 *
 * In a request, `null` means that a field is not set, and fields with a default are optional: generators take
 * `default` for "always there". An answer may have additional fields, because a later release may add some.
 */
import { type Description, mapEntries, type ObjectSchema, sentSchemas } from "./Explanation.ts"

type Json = Readonly<Record<string, unknown>>

/**
 * Optional fields whose absence is dangerous: without `token` a force-release hits any holder, without `expiresInMs` a
 * key never expires, without `to` any node may become leader, and without `now` a revoked account keeps its locks. A
 * program that has lost such a value sends null, 0 or "", so these are rejected.
 */
export const neverUnset: ReadonlySet<string> = new Set(["token", "expiresInMs", "to", "now"])

export const lenient = (description: Description): Description => {
  const { components, paths } = description
  const sent = sentSchemas(description)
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
        (schema, name) => sent.has(name) ? withOptional(schema) : extensible(schema)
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
    : `${String(description)} Without it: ${JSON.stringify(fallback)}.`
  const { enum: choices, type } = property
  return {
    ...property,
    ...(typeof type === "string" ? { type: [type, "null"] } : {}),
    ...(Array.isArray(choices) ? { enum: [...choices, null] } : {}),
    description: about
  }
}
